// Finds problems of the process as a whole, such as unusable files, expiring certificates and failed reloads.

import type { Change } from "../../../config/plan.ts";
import type { Running } from "../../../config/running.ts";
import { dayText, type Millis } from "../../../lib/clock.ts";
import { timeText } from "../../../lib/go-time.ts";
import { EXPIRY_WARNING_MILLIS } from "../../../router/auth/credentials-problems.ts";
import type { AnyCore } from "../../../server/any-core.ts";
import type { RefusedLogin } from "../login-probes.ts";
import type { Found } from "./kinds.ts";

/** The results of the server's background checks; see appliance/self-checks.ts. */
export interface SelfCheckResults {
  /** Why the configuration or certificates on disk cannot be used. The texts never quote a file's
   *  contents. */
  readonly unusableFiles: readonly string[];
  /** What a reload would change. */
  readonly pendingChanges: readonly Change[];
  /** The edited keys of a tunnel's nats.conf that only a restart of the nats-server applies. */
  readonly waitingKeys: readonly string[];
  readonly refusedLogins: readonly RefusedLogin[];
  /** How often this server's certificates or CAs have changed since its start. */
  readonly certificateChanges: number;
}

/** The code of a certificate that has already expired. */
export const EXPIRED = "Expired";

/** Finds a failed reload and expiring certificates. `date` is the current time in milliseconds since 1970. */
export function* processProblems({ reloadFailed, notAfter }: Running, date: Millis): Iterable<Found> {
  if (reloadFailed)
    yield { kind: "reload failed", reason: "the last reload failed, so an older configuration is in use" };
  for (const [about, at] of Object.entries(notAfter)) {
    if (at == null || at - date >= EXPIRY_WARNING_MILLIS) continue;
    const reason = `the ${about} certificate ${at <= date ? "has expired, as of" : "expires on"} ${dayText(at)}`;
    yield { kind: "certificate expires", about, reason, ...(at <= date ? { code: EXPIRED } : {}) };
  }
}

export function* selfCheckProblems(
  { unusableFiles, pendingChanges, waitingKeys, refusedLogins }: SelfCheckResults,
  { core, running }: { readonly core: AnyCore; running(): Running },
): Iterable<Found> {
  const { clock } = core.environment;
  for (const { peer: about, code, why, since } of refusedLogins) {
    const reason = `the connection to ${about} works, but a new one is refused: ${why}`;
    yield { kind: "next login fails", about, code, reason, since: timeText(clock, since) };
  }
  if (waitingKeys.length > 0) {
    const reason = `the changes to ${waitingKeys.join(", ")} in nats.conf are not in use yet`;
    yield { kind: "restart pending", reason };
  }
  // After a failed reload, skip the checks of the files on disk: "reload failed" already covers them.
  if (running().reloadFailed) return;
  if (unusableFiles.length > 0)
    yield { kind: "file unusable", reason: `the files on disk cannot be used: ${unusableFiles.join("; ")}` };
  const [first, ...more] = pendingChanges;
  if (first === undefined) return;
  const keys = `${first.key}${more.length === 0 ? "" : ` and ${more.length} more`}`;
  const restart = pendingChanges.some(({ effect }) => effect === "restart") ? ", which needs a restart" : "";
  yield { kind: "file not reloaded", reason: `the configuration on disk differs in ${keys}${restart}` };
}
