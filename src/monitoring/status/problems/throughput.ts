// Finds links that are connected but stalled or too slow.

import type { Session } from "../../../connection/session/session.ts";
import { type Millis, NEVER } from "../../../lib/clock.ts";
import { timeText } from "../../../lib/go-time.ts";
import { LeafAccepted } from "../../../router/leaf/accepted.ts";
import type { LeafSession } from "../../../router/leaf/session.ts";
import type { AnyCore } from "../../../server/any-core.ts";
import type { Direction } from "../../../server/statistics/region-connection.ts";
import { type Bottleneck, RECONNECT_MILLIS } from "../../../wan/link-progress.ts";
import { largestOf } from "../../../wan/queueing/backlog-bound.ts";
import type { FlowQueue } from "../../../wan/queueing/flow-queue.ts";
import { topTalkerText } from "../../../wan/queueing/top-talker.ts";
import { whoseLink } from "./health.ts";
import type { Found } from "./kinds.ts";

/** These checks are for routers only. A tunnel detects stalls and delays in ../delivery. */
export const THROUGHPUT_CHECKS = [noProgress, stalledLeafNodes, tooSlow];
export const CAPACITY_CHECKS = [bottlenecks, highBacklog];

/** Requests that wait for this long have usually timed out. */
const LONG_WAIT_MILLIS: Millis = 10_000;

/** The backlog is reported once it exceeds this share of `max_backlog`. One link may hold twice this
 *  share. */
const HIGH_BACKLOG_SHARE = 0.4;

type Whose = { readonly account?: string; readonly about: string };

export type SendingLink = readonly [session: Session, whose: Whose];

export function* noProgress(core: AnyCore): Iterable<Found> {
  const stalls = new Map<string, Found>();
  const add = (whose: Whose, stalledSince: Millis, disconnectedAt: Millis): void => {
    if (whose.about === "" || core.now() - disconnectedAt > RECONNECT_MILLIS) return;
    const reason = `the link to ${whose.about} is connected, but what it sends is not acknowledged`;
    const since = timeText(core.environment.clock, stalledSince);
    stalls.set(`${whose.account} ${whose.about}`, { kind: "no progress", ...whose, reason, since });
  };
  for (const [session, whose] of [...regionLinks(core, "inbound"), ...senders(core)]) {
    const { progress, disconnectedAt } = session;
    if (progress.isStalled && !(session instanceof LeafAccepted))
      add(whose, progress.stalledSince, disconnectedAt);
  }
  for (const remote of core.regions.remotes.values()) {
    if (!("stall" in remote) || remote.stall === null || remote.session?.confirmed === true) continue;
    add({ about: remote.name }, remote.stall.since, remote.stall.endedAt);
  }
  for (const link of core.linkWatch.all) {
    const { name, isSilent, health } = link;
    if (isSilent && (name.kind === "route" || name.kind === "hub"))
      add(whoseLink(link), health.downSince, NEVER);
  }
  yield* stalls.values();
}

/**
 * Finds stalled leaf nodes that dialed this server. Such a leaf node may disappear at any time, so a stall is
 * a problem only while data still arrives from it.
 */
function* stalledLeafNodes(core: AnyCore): Iterable<Found> {
  for (const session of core.leafs?.all ?? []) {
    const { isStalled, stalledSince } = session.progress;
    if (!isStalled || !(session instanceof LeafAccepted) || session.lastActivity <= stalledSince) continue;
    const whose = whoseLeaf(core, session);
    const reason = `the leaf node ${whose.about} is sending, but does not acknowledge the data sent to it`;
    yield {
      kind: "leaf node stalled",
      ...whose,
      reason,
      since: timeText(core.environment.clock, stalledSince),
    };
  }
}

function* bottlenecks(core: AnyCore): Iterable<Found> {
  for (const [session, whose] of senders(core)) {
    const { bottleneck, congestionControl, isStalled } = session.progress;
    if (bottleneck === null || isStalled) continue;
    const { cause: kind, bytesPerSecond, rttMillis, since } = bottleneck;
    const figures = `${(bytesPerSecond / 1e6).toFixed(1)} MB/s at ${Math.round(rttMillis)} ms`;
    const reason = `the link to ${whose.about} ${symptomOf(bottleneck, congestionControl)}: ${figures}`;
    yield {
      kind,
      ...whose,
      ...(core.isTunnel ? { hop: "WAN" } : {}),
      reason,
      since: timeText(core.environment.clock, since),
    };
  }
}

function symptomOf({ cause, retransmitted }: Bottleneck, congestionControl: string): string {
  if (cause === "send buffer") return "waits for its send buffer";
  if (cause === "receive window") return "waits for the receiver's window";
  return `loses ${(retransmitted * 100).toFixed(1)} % of its packets, which slows ${congestionControl}`;
}

/**
 * Finds links that drop messages or delay them for long, because messages arrive faster than the link can
 * send.
 */
function* tooSlow(core: AnyCore): Iterable<Found> {
  for (const [whose, queues] of queuesByLink(core)) {
    let [since, messages, waitedMillis] = [NEVER, 0, 0];
    for (const queue of queues) {
      since = Math.min(since, queue.drops.lossPeriod.since ?? NEVER);
      messages += queue.drops.lossPeriod.messages;
      // The wait in a stalled queue is ignored here, because a stall is reported as "no progress".
      if (queue.isStalled) continue;
      waitedMillis = Math.max(waitedMillis, queue.waitedMillis(core.now() - queue.ageMillis()));
    }
    if (since === NEVER && waitedMillis < LONG_WAIT_MILLIS) continue;
    const effect =
      since === NEVER
        ? `messages wait for ${Math.round(waitedMillis / 1_000)} s`
        : `${messages} messages were dropped`;
    yield {
      kind: "link too slow",
      ...whose,
      reason: `the link to ${whose.about} is too slow for its traffic: ${effect}${topTalkerText(queues)}`,
      code: "Link Too Slow",
      ...(since === NEVER ? {} : { since: timeText(core.environment.clock, since) }),
    };
  }
}

/** Warns before `max_backlog` pauses a sender, and names the link with the largest backlog. */
function* highBacklog(core: AnyCore): Iterable<Found> {
  const { usedBytes, bytesMax } = core.backlogBound;
  const links = usedBytes > bytesMax * HIGH_BACKLOG_SHARE ? queuesByLink(core) : [];
  if (links.length === 0) return;
  const [[whose, queues]] = largestOf(links, ([, all]) => all.reduce((sum, each) => sum + each.heldBytes, 0));
  const used = `waiting messages take ${Math.round((100 * usedBytes) / bytesMax)} % of max_backlog`;
  const effect = queues.some(({ isOverBound }) => isOverBound) ? ", which is full" : "";
  const reason = `${used}, most of them for the link to ${whose.about}${effect}${topTalkerText(queues)}`;
  yield { kind: "backlog high", ...whose, ...(core.isTunnel ? { hop: "WAN" } : {}), reason };
}

/** Groups the queues by peer and account, because a tunnel or a pool has several connections to one. */
function queuesByLink(core: AnyCore): [Whose, FlowQueue[]][] {
  const routes = core.isTunnel ? [] : core.routes.ready;
  const all = [
    ...senders(core),
    ...routes.map((each): SendingLink => [each, { about: each.peer.serverName }]),
  ];
  const links = Map.groupBy(all, ([, { account, about }]) => `${account} ${about}`);
  return Array.from(links.values(), (own) => [own[0]![1], own.flatMap(([{ egress }]) => egress.queue ?? [])]);
}

/** The links on which this server sends messages. */
export function senders(core: AnyCore): SendingLink[] {
  const leafs = Array.from(core.leafs?.all ?? [], (leaf): SendingLink => [leaf, whoseLeaf(core, leaf)]);
  return [...regionLinks(core, "outbound"), ...leafs];
}

function regionLinks(core: AnyCore, direction: Direction): SendingLink[] {
  const connections = core.regions.connections.filter((each) => each.direction === direction);
  return connections.map(({ session, gateway }) => [session, { about: gateway }]);
}

function whoseLeaf({ accounts }: AnyCore, { account, peer }: LeafSession): Whose {
  return { account: accounts.text(account), about: peer.serverName };
}
