// Determines whether each other region is reachable, for monitoring and the log. A region needs only one of
// its servers, so a stopped standby does not change its state.

import type { Session } from "../../connection/session/session.ts";
import { type Millis, NEVER } from "../../lib/clock.ts";
import { Lasting } from "../../lib/lasting.ts";
import type { Log } from "../../lib/log.ts";
import { isOwnRegion, namesServer, regionOf } from "../../lib/region-name.ts";
import type { GatewayState } from "./reached-regions.ts";
import type { Routes } from "./routes.ts";

export interface RegionState {
  /** A region is "up" if one of its gateways is connected in both directions and makes progress. */
  readonly state: "up" | "one way" | "down";
  readonly configured: boolean;
  /** The names of its gateways, sorted. A configured URL that has not answered yet has no gateway name, and
   *  is listed under the region's name. */
  readonly gateways: readonly string[];
}

interface Links {
  readonly gateways: GatewayState | null;
  readonly routes: Pick<Routes, "servers">;
}

const CHECK_MILLIS: Millis = 1_000;

/** Returns the other regions that are configured, discovered or connected, sorted by name. */
export function regionStates({ gateways, routes }: Links): Map<string, RegionState> {
  if (gateways === null) return new Map();
  const { remotes, options, inbounds } = gateways;
  const own = options.identity.gateway;
  const dialed = dialedGateways(gateways);
  const accepted = liveNames([...inbounds].filter(({ ready }) => ready));
  // A region may connect to any server of our cluster, so add the inbound gateways of the other servers. A
  // nats-server does not report those. We assume that every gateway we have dialed is connected to it.
  for (const { peer } of routes.servers)
    for (const name of peer.isIsthmus ? peer.regionServers : dialed) accepted.add(name);
  const names = [...new Set([...remotes.all.keys(), ...accepted])].filter((name) => !isOwnRegion(own, name));
  const states = new Map<string, RegionState>();
  for (const [region, gateways] of Map.groupBy(names.sort(), regionOf)) {
    const isUp = gateways.some((name) => dialed.has(name) && accepted.has(name));
    const isOneWay = gateways.some((name) => dialed.has(name) || accepted.has(name));
    const configured = gateways.some((name) => remotes.all.get(name)?.explicit === true);
    states.set(region, { state: isUp ? "up" : isOneWay ? "one way" : "down", configured, gateways });
  }
  return states;
}

/** Returns the names of the gateways to which this server has a working outbound connection. */
export function dialedGateways({ outbounds }: GatewayState): Set<string> {
  return liveNames(outbounds.filter(({ confirmed }) => confirmed));
}

/** Returns the regions with which this server itself has a working connection, sorted by name. */
export function connectedRegions(gateways: GatewayState): Record<"outbound" | "inbound", string[]> {
  const regions = (names: Set<string>): string[] => [...new Set(names.values().map(regionOf))].sort();
  const accepted = liveNames([...gateways.inbounds].filter(({ ready }) => ready));
  return { outbound: regions(dialedGateways(gateways)), inbound: regions(accepted) };
}

/** Returns these sessions' gateway names, leaving out disconnected resumable links and stalled links. */
function liveNames(sessions: readonly (Session & { readonly gateway: string })[]): Set<string> {
  const live = sessions.filter(
    ({ disconnectedAt, progress }) => disconnectedAt === NEVER && !progress.isStalled,
  );
  return new Set(live.map(({ gateway }) => gateway));
}

/** Logs when a region of several servers is reached or lost. The log lines of the individual gateways do not
 *  show that. */
export class RegionStateLog {
  /** The regions that were reached before. Only these can be lost. */
  readonly #reached = new Set<string>();
  /** A region counts as lost only if several checks find it down. A single check may have caught a brief
   *  reconnect, such as after a reload. */
  readonly #lost = new Lasting<RegionState>();
  #checksAt: Millis = 0;

  constructor(
    private readonly log: Log,
    private readonly states: () => Map<string, RegionState>,
  ) {}

  tick(now: Millis): void {
    if (now < this.#checksAt) return;
    this.#checksAt = now + CHECK_MILLIS;
    const states = new Map([...this.states()].filter(([, { gateways }]) => gateways.some(namesServer)));
    for (const region of this.#reached) if (!states.has(region)) this.#reached.delete(region);
    const lost = [...states].filter(([region, { state }]) => state !== "up" && this.#reached.has(region));
    const { begun, ended } = this.#lost.check(lost, now);
    const why = "none of its servers is connected in both directions";
    for (const { key: peer } of begun)
      this.log.warn(`Region "${peer}" cannot be reached: ${why}`, { kind: "gateway", peer });
    for (const { key } of ended) this.#reached.delete(key);
    for (const [peer, { state }] of states) {
      if (state !== "up" || this.#reached.has(peer)) continue;
      this.#reached.add(peer);
      this.log.info(`Region "${peer}" can be reached`, { kind: "gateway", peer });
    }
  }
}
