// Keeps a tunnel and the nats-server of its host in agreement about the regions. Both directions use a
// *visit*: the tunnel logs in as an inbound gateway, and closes again.
//
// - The INFO of a visit gives the server a region's loopback URLs. The server's own file can have only a few,
//   because a new JetStream counts each as a server. So a new server is visited before its first dial.
// - The server answers each visit with all regions that it knows. That is the only way to learn that a route
//   has announced a region, or that the server has given one up.
//
// Source: gateway.md §5.2. Specification: docs/develop/protocol/tunnel.md §5.

import { latin1TextOf, textOf } from "../lib/bytes.ts";
import { type Millis, NEVER } from "../lib/clock.ts";
import { printableName } from "../lib/printable.ts";
import { number, text } from "../protocol/documents.ts";
import type { Frame } from "../protocol/frame.ts";
import { Op } from "../protocol/op.ts";
import type { TunnelContext } from "./common/host.ts";
import { hopUrls, type LoopbackHop } from "./common/loopback.ts";
import type { Destination } from "./dialing/destination.ts";
import { Dial } from "./dialing/dial.ts";
import type { Directory } from "./dialing/directory.ts";
import { realUrlsIn } from "./lines/addresses.ts";
import { lineOf } from "./lines/known-fields.ts";
import type { DialedSession } from "./sockets/dialed-session.ts";

/** The gateway name of a visit that only asks. Its INFO has no URL, so the server does not dial back. */
const PROBE_GATEWAY = "isthmus-tunnel";

/** A visit leaves three lines in the server's log, and makes it list its interest. So the tunnel asks when
 *  the super-cluster has grown or a region has failed: twice, since the server needs some dials to react. */
const AFTER_CHANGE_MILLIS = { first: 1_000, second: 5_000 } as const;

/** It also asks at these intervals: seldom, or often while the server's statistics may not show growth. */
const ASK_MILLIS = { sure: 300_000, unsure: 10_000 } as const;

/** A server publishes its statistics at least twice in this time. */
const STATSZ_MILLIS: Millis = 60_000;

const PROBE_TIMEOUT_MILLIS: Millis = 5_000;

const GOSSIP_COMMAND = 1;
const STATSZ = /^\$SYS\.SERVER\.\w+\.STATSZ$/;
/** Longer statistics are not kept. Those of a server with 100 routes have 15 kB. */
const STATSZ_BYTES_MAX = 256 * 1024;
const LAST_OF_STATSZ = "Z".charCodeAt(0);

interface ProbeContext extends TunnelContext {
  readonly cluster: Destination;
  readonly regions: ReadonlyMap<string, Destination>;
  readonly directory: Pick<Directory, "learn" | "forgetExcept">;
  connectionsOf(region: string, direction: "outbound"): readonly unknown[];
}

export class ServerProbe {
  #serverId = "";
  /** For each region: its `reconnects` when the running server was given its URLs. */
  #introduced = new WeakMap<Destination, number>();
  /** The number of servers in the last statistics, and their time. */
  #servers = 0;
  countedAt: Millis = Number.NEGATIVE_INFINITY;
  /** The last statistics of the running server; "" before the first. They are parsed only on demand. */
  #statsz = "";
  /** How many regions are down, and when one last was. A new server can hide behind one that has left. */
  #regionsDown = 0;
  #downAt: Millis = Number.NEGATIVE_INFINITY;
  #askedAt: Millis;
  #asksAt: Millis[] = [];
  /** The open visits, each with the time at which it is given up. */
  readonly #sessions = new Map<DialedSession, Millis>();

  constructor(
    private readonly tunnel: ProbeContext,
    private readonly hop: LoopbackHop,
  ) {
    this.#askedAt = tunnel.host.now();
  }

  /** The server has greeted a socket with this id, which is new after each of its starts. */
  reached(serverId: string, now: Millis): void {
    if (serverId === this.#serverId) return;
    this.#serverId = serverId;
    this.#introduced = new WeakMap();
    this.#servers = 0;
    this.#statsz = "";
    this.#askSoon(now);
    this.tick(now);
  }

  /** The routes of the nats-server, by its last statistics. */
  get routes(): RouteStatistics[] {
    return routesIn(this.#statsz);
  }

  /** The names of the servers to which those lead, sorted. */
  get clusterPeers(): readonly string[] {
    return [...new Set(this.routes.map(({ peer }) => peer))].sort();
  }

  /** @hot Call it for each message of the system account that the server sends. */
  observe(frame: Frame, now: Millis): void {
    if (frame.buf[frame.subjectTo - 1] === LAST_OF_STATSZ) this.#readStatsz(frame, now);
  }

  /** A server publishes its statistics as soon as it hears of a new server. */
  #readStatsz({ buf, subjectFrom, subjectTo, payloadFrom, size }: Frame, now: Millis): void {
    const subject = latin1TextOf(buf, subjectFrom, subjectTo);
    if (!STATSZ.test(subject)) return;
    const statsz = textOf(buf, payloadFrom, payloadFrom + Math.min(size, STATSZ_BYTES_MAX));
    // Those of a leaf node in the system account pass too.
    if (subject === `$SYS.SERVER.${this.#serverId}.STATSZ`) this.#statsz = statsz;
    const found = /"active_servers": ?(\d+)/.exec(statsz);
    const servers = Number(found?.[1] ?? 0);
    if (servers > this.#servers) this.#askSoon(now);
    this.#servers = servers;
    this.countedAt = now;
  }

  /** Keeps the time of the next question, so that steady growth cannot postpone it. */
  #askSoon(now: Millis): void {
    const { first, second } = AFTER_CHANGE_MILLIS;
    this.#asksAt = [Math.min(now + first, this.deadline), now + second];
  }

  /** The time of the next question after growth. */
  get deadline(): Millis {
    return this.#asksAt[0] ?? NEVER;
  }

  tick(now: Millis): void {
    const { cluster, regions } = this.tunnel;
    for (const [session, endsAt] of this.#sessions) {
      if (now >= endsAt) session.reset("Stale Connection");
      if (session.closing !== null) this.#sessions.delete(session);
    }
    let down = 0;
    for (const region of regions.values()) {
      const isUp = region.outage.attempts === 0;
      const isDue = isUp && cluster.state === "connected";
      const isUnused = isDue && this.tunnel.connectionsOf(region.name, "outbound").length === 0;
      region.unusedSince = isUnused ? Math.min(region.unusedSince, now) : NEVER;
      if (!isUp) down++;
      // The server may have given up a region of gossip during an outage, so it is introduced again.
      if (isUnused && this.#introduced.get(region) !== region.reconnects) this.#introduce(region);
    }
    if (cluster.state !== "connected") return;
    if (down > this.#regionsDown) this.#askSoon(now);
    if (down > 0) this.#downAt = now;
    this.#regionsDown = down;
    const isSure = now - this.countedAt < STATSZ_MILLIS && now - this.#downAt >= STATSZ_MILLIS;
    if (now >= (this.#asksAt[0] ?? NEVER)) this.#asksAt.shift();
    else if (now - this.#askedAt < ASK_MILLIS[isSure ? "sure" : "unsure"]) return;
    this.#askedAt = now;
    this.#probe(PROBE_GATEWAY, []);
  }

  #introduce(region: Destination): void {
    this.#introduced.set(region, region.reconnects);
    this.#probe(region.name, hopUrls(this.hop, region.name));
  }

  #probe(gateway: string, urls: readonly string[]): void {
    const { cluster, options } = this.tunnel;
    const { serverId: name } = options.identity;
    const lines = [
      lineOf("CONNECT", new Map(), { name, gateway }),
      lineOf("INFO", new Map(), { server_id: name, gateway, gateway_urls: urls }),
      "PING\r\n",
    ];
    const known = gateway === PROBE_GATEWAY ? new Set<string>() : null;
    const greeted = (session: DialedSession, now: Millis): void => {
      this.#sessions.set(session, now + PROBE_TIMEOUT_MILLIS);
      session.useServerLimits();
      session.listener = (op, at) => this.#answered(session, op, known, at);
      this.reached(session.serverId, now);
    };
    new Dial(cluster, cluster.urls[0]!, { greeted, failed: () => cluster.probeSoon() }, lines.join(""));
  }

  /** The gossip ends with the first INFO of another kind, which begins the interest, or else with the PONG.
   *  `known` collects its regions; null if it leaves out the region that is introduced. */
  #answered(session: DialedSession, op: Op, known: Set<string> | null, now: Millis): void {
    const { directory } = this.tunnel;
    const info = op === Op.Info ? session.readInfo("later") : null;
    const command = info === null ? 0 : number(info, "gateway_cmd");
    if (info !== null && command === GOSSIP_COMMAND) {
      known?.add(text(info, "gateway"));
      directory.learn(text(info, "gateway"), realUrlsIn(info), now);
    } else if (op === Op.Pong || command > GOSSIP_COMMAND) {
      if (known !== null) directory.forgetExcept(known);
      session.close("Client Closed");
    }
  }
}

/** More than a cluster has: each other server takes a pool of routes, and one for each pinned account. */
const ROUTES_MAX = 1_024;

export interface RouteStatistics {
  /** The name of the server at its other end. */
  readonly peer: string;
  /** Bytes that the nats-server has not yet written to the socket. */
  readonly pendingBytes: number;
}

/** Never fails: what is unreadable counts as no route. */
export function routesIn(statsz: string): RouteStatistics[] {
  let routes: unknown;
  try {
    routes = JSON.parse(statsz).statsz.routes;
  } catch {
    return [];
  }
  return (Array.isArray(routes) ? routes.slice(0, ROUTES_MAX) : []).flatMap((route) => {
    const { name, pending } = Object(route);
    if (typeof name !== "string" || name === "") return [];
    return { peer: printableName(name), pendingBytes: Number.isSafeInteger(pending) ? pending : 0 };
  });
}
