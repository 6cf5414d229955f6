// Starts lame duck mode for `isthmus drain`, but only if another server could take over. A signal is never
// refused, because its sender would not learn of that. See docs/develop/decisions/0044-readiness.md.

import type { Clock, Millis } from "../lib/clock.ts";
import type { Problem } from "../monitoring/api/shapes/servers.ts";
import { EXPIRED } from "../monitoring/status/problems/process.ts";
import { isNoticeKind, isStoppingKind } from "../monitoring/status/problems/severity.ts";
import { type ProblemGroup, REPORT_PROBLEMS_MAX, readGroup } from "../protocol/report.ts";
import { peerText } from "../protocol/route-peers.ts";
import type { RouteSession } from "../router/route/session.ts";
import type { Core } from "../server/router-core.ts";

/** How long the other boxes have to answer, and to report the links that they have just made. */
const ANSWER_MILLIS: Millis = 3_000;
const POLL_MILLIS: Millis = 20;

/** A link with one of these problems carries nothing, so the other box's unstable link is still better. */
const OUTAGE_KINDS: readonly string[] = ["region down", "account down", "no progress"];

export interface DrainingServer {
  readonly core: Pick<Core, "pair" | "routes" | "knownServers">;
  readonly clock: Clock;
  /** The problems of this server when the drain begins. */
  readonly problems: readonly Problem[];
  /** Schedules a flush of the connections' output. */
  planTurn(): void;
  lameDuck(): void;
}

/** Resolves to null once lame duck mode has begun, or else to the reason why no other server could take
 *  over. */
export async function drain(server: DrainingServer): Promise<string | null> {
  const { core, clock } = server;
  // Each box announces its drain before it reads the answers to its PINGs. So of two boxes that are drained
  // at the same moment, at least one learns of the other in time.
  const stay = core.knownServers.links.announceLeaving();
  const routes = core.routes.servers;
  for (const route of routes) route.sync();
  server.planTurn();
  const whyNot = (): string | null => {
    if (core.pair !== null) return core.pair.isForwarding ? core.pair.whyNoYield(clock.now()) : null;
    const reasons = routes.map((route) => whyNoTakeover(server, route));
    return reasons.includes(null) ? null : reasons.join("; ") || "this server has no route to another one";
  };
  const until = clock.now() + (routes.length === 0 ? 0 : ANSWER_MILLIS);
  let refusal = whyNot();
  while (refusal !== null && clock.now() < until) {
    await Bun.sleep(POLL_MILLIS);
    refusal = whyNot();
  }
  if (refusal === null) server.lameDuck();
  stay();
  server.planTurn();
  return refusal;
}

function whyNoTakeover({ core, problems }: DrainingServer, route: RouteSession): string | null {
  const { links } = core.knownServers;
  const name = `"${route.peer.serverName}"`;
  const report = links.reportOf(route);
  if (route.closing !== null || !route.isSynced) return `${name} does not answer`;
  if (report === undefined) return `it is unknown what ${name} reaches, because only a box reports that`;
  if (report.leaving) return `${name} is being drained too`;
  const lacked = links.lackedBy(report);
  if (lacked !== undefined) return `${name} does not reach ${lacked}`;
  const theirs = links.statusOf(route)?.problems;
  if (theirs === undefined) return `${name} has sent no recent report`;
  const worse = theirs.find((group) => isWorse(group, problems));
  if (worse !== undefined) return `${name} has a problem (${worse.kind}): ${worse.reason}`;
  // A full report may have been truncated. Notices come last, so if it ends with one, it lacks no problem.
  const isComplete = theirs.length < REPORT_PROBLEMS_MAX || isNoticeKind(theirs.at(-1)!.kind);
  return isComplete ? null : `${name} has more problems than it can report`;
}

/** Whether clients would lose something by moving to a box with this problem. An expired certificate counts
 *  even if ours has expired too, because only new connections check it. */
function isWorse(theirs: ProblemGroup, own: readonly Problem[]): boolean {
  const { kind, code, hop, about, accounts, count } = theirs;
  if (code === EXPIRED) return true;
  // A server is cut off from all boxes or from none, but a box that has restarted may know only its host.
  if (kind === "server cut off") return false;
  // An unstable route may well be the fault of the box that is being drained.
  const losesMessages = isStoppingKind(kind) || (kind === "link unstable" && hop !== "routes");
  if (!losesMessages) return false;
  const isAsBad = (other: string): boolean =>
    other === kind || (kind === "link unstable" && OUTAGE_KINDS.includes(other));
  const same = own.filter((problem) => isAsBad(problem.kind));
  if (count === 0) return !same.some((problem) => readGroup(problem).about === about);
  const ours = new Set(same.flatMap(({ account }) => (account === undefined ? [] : peerText(account))));
  return count > ours.size || accounts.some((account) => !ours.has(account));
}
