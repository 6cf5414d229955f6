// Starts lame duck mode for `isthmus drain`, but only if another server could take over. A signal is never
// refused, because its sender would not learn of that. See docs/develop/decisions/0044-readiness.md.

import type { Clock, Millis } from "../lib/clock.ts";
import type { RouteSession } from "../router/route/session.ts";
import type { Core } from "../server/router-core.ts";

/** How long the other boxes have to answer, and to report the links that they have just made. */
const ANSWER_MILLIS: Millis = 3_000;
const POLL_MILLIS: Millis = 20;

export interface DrainingServer {
  readonly core: Pick<Core, "pair" | "routes" | "knownServers">;
  readonly clock: Clock;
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
    const reasons = routes.map((route) => whyNoTakeover(core, route));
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

function whyNoTakeover({ knownServers: { links } }: DrainingServer["core"], route: RouteSession) {
  const name = `"${route.peer.serverName}"`;
  const report = links.reportOf(route);
  if (route.closing !== null || !route.isSynced) return `${name} does not answer`;
  if (report === undefined) return `it is unknown what ${name} reaches, because only a box reports that`;
  if (report.leaving) return `${name} is being drained too`;
  const lacked = links.lackedBy(report);
  return lacked === undefined ? null : `${name} does not reach ${lacked}`;
}
