// Finds links that lose no messages, but whose round trip is so long that requests time out.

import type { Millis } from "../../../lib/clock.ts";
import { arePeers } from "../../../lib/region-name.ts";
import { LeafAccepted } from "../../../router/leaf/accepted.ts";
import type { AnyCore } from "../../../server/any-core.ts";
import { LATE_MILLIS } from "../../../wan/queueing/overdue.ts";
import { isStandby, receivedReports } from "./all-regions.ts";
import type { Found } from "./kinds.ts";
import { type SendingLink, senders } from "./throughput.ts";

/** Finds links with slow round trips. Links to a standby are skipped because they carry no messages, and
 *  accepted leaf nodes are skipped because they may be behind any kind of network. */
export function* slowRoundTrips(core: AnyCore): Iterable<Found> {
  const delayOf = ([{ keepalive }]: SendingLink): Millis => keepalive.steadyDelayMillis(core.now());
  const slow = senders(core).filter((link) => delayOf(link) >= LATE_MILLIS);
  if (slow.length === 0) return;
  const standbys = new Set(receivedReports(core).flatMap((each) => (isStandby(each) ? each.gateway : [])));
  const own = core.regions.options?.identity.gateway ?? "";
  const carrying = slow.filter(
    ([session, { about }]) =>
      !(session instanceof LeafAccepted || standbys.has(about) || arePeers(own, about)),
  );
  for (const links of Map.groupBy(carrying, ([, { account, about }]) => `${account} ${about}`).values()) {
    const [, whose] = links[0]!;
    const seconds = (Math.max(...links.map(delayOf)) / 1_000).toFixed(1);
    const reason = `a round trip to ${whose.about} takes ${seconds} s or more, so requests time out`;
    yield { kind: "slow round trip", ...whose, reason };
  }
}
