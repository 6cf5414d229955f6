// Decides whether a link is congested, and collects other signs of trouble between the regions.

import { bytes, duration, many } from "../../monitoring/api/format.ts";
import { BUSY_RATE_MIN, PENDING_BYTES_MIN, type WatchedLink } from "./gateway-counters.ts";
import type { SurveyLink } from "./shape.ts";
import type { Watch } from "./watch.ts";

/** A backlog counts only if the link needs at least this long to send it. */
const PENDING_SECONDS_MIN = 0.1;
/** Responses that are this late are a sign of congestion. A backlog in socket buffers shows only as such a
 *  delay. */
const LATE_MILLIS = 500;
/** No round trip on earth takes this long, not even by satellite. */
const RTT_MILLIS_MAX = 1_500;

/** Fewer polls cannot distinguish a congested link from a brief delay. */
export const POLLS_MIN = 6;

/** Returns a link's state and the evidence for it. `rate` and `reverseRate` are the bytes per second on this
 *  link and in the opposite direction. */
export function stateOf(
  watch: Watch,
  link: WatchedLink,
  rate: number,
  reverseRate: number,
): Pick<SurveyLink, "state" | "signs"> {
  const signs: string[] = [];
  const pending = Object.values(link.pending);
  const backlogs = pending.filter((each) => each >= Math.max(PENDING_BYTES_MIN, rate * PENDING_SECONDS_MIN));
  // A backlog at a single poll is only a burst.
  if (backlogs.length >= Math.max(2, pending.length / 4))
    signs.push(`up to ${bytes(Math.max(...backlogs))} pending`);

  const lostCount = Math.max(link.sender.lostCount, link.receiver.lostCount);
  // Late responses and slow consumers do not show which direction is congested, so blame the busier one.
  if (rate >= Math.max(BUSY_RATE_MIN, reverseRate)) {
    if (holdsResponses(watch, link)) signs.push("responses stuck behind other messages");
    const late = lateMillis(watch, link);
    if (late >= LATE_MILLIS) signs.push(`responses ${duration(late)} late`);
    const rtt = medianOf(Object.values(link.rtts));
    if (rtt >= RTT_MILLIS_MAX) signs.push(`a round trip of ${duration(rtt)}`);
    if (lostCount > 0 && watch.slowConsumers.has(link.from)) signs.push("a slow consumer");
  }
  const mayBeOurLoad = watch.system.regionsOverBudget.some((region) => [link.from, link.to].includes(region));
  const isCongested = signs.length > 0 && !mayBeOurLoad;
  if (lostCount > 0) signs.push(`${many(lostCount, "connection")} lost`);
  const hasStopped = [link.from, link.to]
    .flatMap((region) => watch.gateways.serversOf(region))
    .some(({ hasRestarted, poll }) => hasRestarted || poll < watch.pollCount - 1);
  return { state: isCongested ? "congested" : lostCount > 0 && !hasStopped ? "unstable" : "ok", signs };
}

/** The signs that belong to no single link. */
export function commonSigns({ gateways, metaLeaders, slowConsumers, streams }: Watch): string[] {
  const signs = [...slowConsumers].map(([region, count]) => `${many(count, "slow gateway")} in ${region}`);
  const leaders = metaLeaders.filter((leader) => leader !== "");
  const changes = leaders.filter((leader, at) => at > 0 && leader !== leaders[at - 1]).length;
  if (changes > 0) signs.push(`${many(changes, "meta leader election")}`);
  if (leaders.length < metaLeaders.length)
    signs.push(`no meta leader in ${metaLeaders.length - leaders.length} of ${metaLeaders.length} polls`);
  if (streams.electionCount > 0) signs.push(`${many(streams.electionCount, "stream")} with a new leader`);
  const restarted = gateways.servers.filter(({ hasRestarted }) => hasRestarted);
  if (restarted.length > 0) signs.push(`${listOf(restarted.map(({ name }) => name))} restarted`);
  return signs;
}

/** Such as "a", "a and b", or "a, b and 3 more". */
export function listOf(names: readonly string[]): string {
  const shown = names.length > 3 ? [...names.slice(0, 2), `${names.length - 2} more`] : names;
  return shown.length < 2 ? shown.join() : `${shown.slice(0, -1).join(", ")} and ${shown.at(-1)}`;
}

/** Whether a remote server's responses are stuck behind its other traffic: it has missed the last two polls,
 *  but its messages keep arriving. A region that has never responded does not count, because it may just use
 *  another system account. */
function holdsResponses({ gateways, system, pollCount }: Watch, { from, to, dialers }: WatchedLink): boolean {
  const servers = gateways.serversOf(from);
  if (to !== system.home.region || servers.length === 0) return false;
  const answeredAt = (id: string): number => servers.find((server) => server.id === id)?.poll ?? -1;
  return dialers.entries().some(([id, busyAt]) => busyAt === pollCount - 1 && answeredAt(id) < busyAt - 1);
}

export function isLate(watch: Watch, link: WatchedLink): boolean {
  return lateMillis(watch, link) >= LATE_MILLIS;
}

/** Returns the median time by which the remote region responded later than our own, minus one round trip. */
function lateMillis({ gateways, system }: Watch, { from, to, rttMillisMin }: WatchedLink): number {
  const home = system.home.region;
  if (from !== home && to !== home) return 0;
  const [local = [], remote = []] = [home, from === home ? to : from].map((region) =>
    gateways.delays.get(region),
  );
  const extras = remote.flatMap((millis, poll) => millis - (local[poll] ?? millis));
  // Cap the round trip, because congestion may have inflated even the shortest one.
  return medianOf(extras) - Math.min(rttMillisMin, LATE_MILLIS);
}

/** Returns 0 for too few polls. */
function medianOf(values: readonly number[]): number {
  return values.length < POLLS_MIN ? 0 : values.toSorted((a, b) => a - b)[(values.length - 1) >> 1]!;
}
