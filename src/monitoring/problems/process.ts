// Problems of the process around the core: its configuration file and its certificates.

import type { Running } from "../../config/running.ts";
import { dayText, type Millis } from "../../lib/clock.ts";
import { EXPIRY_WARNING_MILLIS } from "../../server/auth/credentials-problems.ts";
import type { Found } from "./kinds.ts";

/** `date`: the present, since 1970. */
export function* processProblems({ reloadFailed, notAfter }: Running, date: Millis): Iterable<Found> {
  if (reloadFailed)
    yield { kind: "reload failed", reason: "the last reload failed, so an older configuration is in use" };
  for (const [about, at] of Object.entries(notAfter)) {
    if (at == null || at - date >= EXPIRY_WARNING_MILLIS) continue;
    const reason = `the ${about} certificate ${at <= date ? "has expired" : "expires"} on ${dayText(at)}`;
    yield { kind: "certificate expires", about, reason };
  }
}
