// Whether each other region can be reached, for monitoring and the log. A region needs only one of its
// servers, so a stopped standby does not change its state.

import { type Millis, NEVER } from "../../lib/clock.ts";
import type { Log } from "../../lib/log.ts";
import { isOwnRegion, namesServer, regionOf } from "../../lib/region-name.ts";
import type { Session } from "../../sessions/common/session.ts";
import type { Routes } from "../routes/routes.ts";
import type { GatewayState } from "./reached-regions.ts";

export interface RegionState {
  /** up: one of its gateways is connected in both directions, and makes progress. */
  readonly state: "up" | "one way" | "down";
  readonly configured: boolean;
  /** The names of its gateways, sorted. The region's own name stands for URLs that have not answered yet. */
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
  const { remotes, options, outbounds, inbounds } = gateways;
  const own = options.identity.gateway;
  const dialed = liveNames(outbounds.filter(({ confirmed }) => confirmed));
  const accepted = liveNames([...inbounds].filter(({ ready }) => ready));
  // A region connects to any one server of our cluster, and nats-servers do not report its connections.
  for (const { isIsthmus, regionServers } of routes.servers)
    for (const name of isIsthmus ? regionServers : dialed) accepted.add(name);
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

/** Leaves out resumable links that wait for their next connection, and links that make no progress. */
function liveNames(sessions: readonly (Session & { readonly gateway: string })[]): Set<string> {
  const live = sessions.filter(
    ({ disconnectedAt, progress }) => disconnectedAt === NEVER && !progress.isStalled,
  );
  return new Set(live.map(({ gateway }) => gateway));
}

/** Logs when a region of several servers is reached or lost. The lines of single gateways do not say that. */
export class RegionStateLog {
  /** By region: the number of checks in a row that found it lost. Absent until it is first reached. */
  readonly #misses = new Map<string, number>();
  #checksAt: Millis = 0;

  constructor(
    private readonly log: Log,
    private readonly states: () => Map<string, RegionState>,
  ) {}

  tick(now: Millis): void {
    if (now < this.#checksAt) return;
    this.#checksAt = now + CHECK_MILLIS;
    const states = this.states();
    for (const region of this.#misses.keys()) if (!states.has(region)) this.#misses.delete(region);
    for (const [region, { state, gateways }] of states)
      if (gateways.some(namesServer)) this.#check(region, state === "up");
  }

  /** A single miss is a reconnection, as after a reload. */
  #check(region: string, isUp: boolean): void {
    const { log } = this;
    const about = { kind: "gateway", peer: region } as const;
    const misses = this.#misses.get(region);
    if (isUp) {
      if (misses === undefined || misses > 1) log.info(`Region "${region}" can be reached`, about);
      this.#misses.set(region, 0);
    } else if (misses !== undefined) {
      const why = "none of its servers is connected in both directions";
      if (misses === 1) log.warn(`Region "${region}" cannot be reached: ${why}`, about);
      this.#misses.set(region, misses + 1);
    }
  }
}
