// Problems of links that are connected, but send nothing or too little.

import type { Millis } from "../../lib/clock.ts";
import type { Core } from "../../server/core.ts";
import { type Bottleneck, RECONNECT_MILLIS } from "../../sessions/common/link-progress.ts";
import type { GatewayInbound } from "../../sessions/gateway/inbound.ts";
import type { GatewayOutbound } from "../../sessions/gateway/outbound.ts";
import { LeafAccepted } from "../../sessions/leaf/accepted.ts";
import type { LeafSession } from "../../sessions/leaf/session.ts";
import { timeText } from "../common/format.ts";
import type { Found } from "./kinds.ts";

export const THROUGHPUT_CHECKS = [noProgress, stalledLeafNodes, bottlenecks, tooSlow];

/** Requests that wait for this long have usually timed out. */
const LONG_WAIT_MILLIS: Millis = 10_000;

type LinkSession = GatewayOutbound | GatewayInbound | LeafSession;

type Whose = { readonly account?: string; readonly about: string };

export function* noProgress(core: Core): Iterable<Found> {
  const stalls = new Map<string, Found>();
  const add = (whose: Whose, stalledSince: Millis, disconnectedAt: Millis): void => {
    if (whose.about === "" || core.now() - disconnectedAt > RECONNECT_MILLIS) return;
    const reason = `the link to ${whose.about} is connected, but what it sends is not acknowledged`;
    const since = timeText(core.world.clock, stalledSince);
    stalls.set(`${whose.account} ${whose.about}`, { kind: "no progress", ...whose, reason, since });
  };
  for (const session of [...core.inbounds, ...senders(core)]) {
    const { progress, disconnectedAt } = session;
    if (progress.isStalled && !(session instanceof LeafAccepted))
      add(whoseLink(core, session), progress.stalledSince, disconnectedAt);
  }
  for (const { name, stall, session } of core.remotes?.all.values() ?? [])
    if (stall !== null && session?.confirmed !== true) add({ about: name }, stall.since, stall.endedAt);
  yield* stalls.values();
}

/** An accepted leaf node may vanish at any time. It is a problem only if it is still heard from. */
function* stalledLeafNodes(core: Core): Iterable<Found> {
  for (const session of core.leafs?.all ?? []) {
    const { isStalled, stalledSince } = session.progress;
    if (!isStalled || !(session instanceof LeafAccepted) || session.lastActivity <= stalledSince) continue;
    const whose = whoseLink(core, session);
    const reason = `the leaf node ${whose.about} is heard from, but does not acknowledge what it is sent`;
    yield { kind: "leaf node stalled", ...whose, reason, since: timeText(core.world.clock, stalledSince) };
  }
}

function* bottlenecks(core: Core): Iterable<Found> {
  for (const session of senders(core)) {
    const { bottleneck, congestionControl, isStalled } = session.progress;
    if (bottleneck === null || isStalled) continue;
    const { cause: kind, bytesPerSecond, rttMillis, since } = bottleneck;
    const whose = whoseLink(core, session);
    const figures = `${(bytesPerSecond / 1e6).toFixed(1)} MB/s at ${Math.round(rttMillis)} ms`;
    const reason = `the link to ${whose.about} ${symptomOf(bottleneck, congestionControl)}: ${figures}`;
    yield { kind, ...whose, reason, since: timeText(core.world.clock, since) };
  }
}

function symptomOf({ cause, retransmitted }: Bottleneck, congestionControl: string): string {
  if (cause === "send buffer") return "waits for its send buffer";
  if (cause === "receive window") return "waits for the receiver's window";
  return `loses ${(retransmitted * 100).toFixed(1)} % of its packets, which slows ${congestionControl}`;
}

/** Links that drop messages or let them wait for long, because these come faster than the link takes them. */
function* tooSlow(core: Core): Iterable<Found> {
  for (const session of senders(core)) {
    const { lanes } = session.egress;
    if (lanes === null) continue;
    const { since, messages } = lanes.lossPeriod;
    // A link that takes nothing has a problem of another kind.
    const waitedMillis = lanes.awaitedBytes === 0 || lanes.isStalled ? 0 : lanes.ageMillis();
    if (since === null && waitedMillis < LONG_WAIT_MILLIS) continue;
    const whose = whoseLink(core, session);
    const effect =
      since === null ? `they wait for ${Math.round(waitedMillis / 1_000)} s` : `${messages} were dropped`;
    yield {
      kind: "link too slow",
      ...whose,
      reason: `the link to ${whose.about} is slower than messages come: ${effect}`,
      code: "Link Too Slow",
      ...(since === null ? {} : { since: timeText(core.world.clock, since) }),
    };
  }
}

/** The links on which this server sends messages. */
function senders({ outbounds, leafs }: Core): LinkSession[] {
  return [...outbounds, ...(leafs?.all ?? [])];
}

function whoseLink({ accounts }: Core, session: LinkSession): Whose {
  return "remoteName" in session
    ? { account: accounts.text(session.account), about: session.remoteName }
    : { about: session.gateway };
}
