// Keeps a tunnel and its co-located nats-server in agreement about which regions exist. To do that, the
// tunnel probes the server: it logs in as an inbound gateway, reads the answer, and disconnects. A probe has
// two uses:
//
// - Its INFO gives the server a region's loopback URLs. The server's configuration can list only a few,
//   because a new JetStream cluster counts each URL as a server. So a server that has just started is probed
//   before its first dial.
// - The server answers with gossip about every region that it knows. That is the only way to learn that it
//   has discovered a region over a route, or has given up on one.
//
// Source: gateway.md §5.2. Specification: docs/develop/protocol/tunnel.md §5.

import { latin1TextOf, textOf } from "../lib/bytes.ts";
import { type Millis, NEVER } from "../lib/clock.ts";
import { parseJson } from "../lib/json.ts";
import { printableName } from "../lib/printable.ts";
import { number, text } from "../protocol/documents.ts";
import type { Frame } from "../protocol/frame.ts";
import { Op } from "../protocol/op.ts";
import type { TunnelPartCore } from "./base/core.ts";
import { hopUrls, type LoopbackHop } from "./base/loopback.ts";
import type { Destination } from "./dialing/destination.ts";
import { Dial } from "./dialing/dial.ts";
import type { Directory } from "./dialing/directory.ts";
import { realUrlsIn } from "./lines/addresses.ts";
import { lineOf } from "./lines/known-fields.ts";
import type { DialedSession } from "./sockets/dialed-session.ts";

/** The gateway name of a probe that only asks for the regions. Its INFO has no URL, so the server does not
 *  dial back. */
const PROBE_GATEWAY = "isthmus-tunnel";

/** The delays of the two probes that follow a change, such as a new server or a failed region. The second is
 *  needed because the server takes several dials to react. Probes are otherwise rare, since each one adds
 *  three lines to the server's log and makes it send its interest. */
const AFTER_CHANGE_MILLIS = { first: 1_000, second: 5_000 } as const;

/** The intervals of routine probes. `unsure` applies while the server's STATSZ messages might not reveal a
 *  new server: when they have stopped arriving, or a region was recently down. */
const ASK_MILLIS = { sure: 300_000, unsure: 10_000 } as const;

/** A server publishes its STATSZ message at least twice within this time. */
const STATSZ_MILLIS: Millis = 60_000;

const PROBE_TIMEOUT_MILLIS: Millis = 5_000;

const GOSSIP_COMMAND = 1;
const STATSZ = /^\$SYS\.SERVER\.\w+\.STATSZ$/;
/** A longer STATSZ message is truncated. For comparison, a server with 100 routes sends 15 kB. */
const STATSZ_BYTES_MAX = 256 * 1024;
const LAST_OF_STATSZ = "Z".charCodeAt(0);

interface ProbeCore extends TunnelPartCore {
  readonly cluster: Destination;
  readonly regions: ReadonlyMap<string, Destination>;
  readonly directory: Pick<Directory, "learn" | "forgetExcept">;
  connectionsOf(region: string, direction: "outbound"): readonly unknown[];
}

export class ServerProbe {
  #serverId = "";
  /** For each region, its `reconnects` count at the time when the running server was given its URLs. */
  #introduced = new WeakMap<Destination, number>();
  /** The number of active servers in the last STATSZ message, and when that message arrived. */
  #servers = 0;
  countedAt: Millis = Number.NEGATIVE_INFINITY;
  /** The running server's last STATSZ message, or "" before the first. It is parsed only on demand. */
  #statsz = "";
  /** How many regions are down, and when one was last down. During an outage, departing servers can hide a
   *  new one in the count of active servers. */
  #regionsDown = 0;
  #downAt: Millis = Number.NEGATIVE_INFINITY;
  #askedAt: Millis;
  #asksAt: Millis[] = [];
  /** The probes in progress, each with the time at which it times out. */
  readonly #sessions = new Map<DialedSession, Millis>();

  constructor(
    private readonly tunnel: ProbeCore,
    private readonly hop: LoopbackHop,
  ) {
    this.#askedAt = tunnel.core.now();
  }

  /** Called with the server ID in the first INFO of each socket. A new ID means that the server has
   *  restarted, and must be given the loopback URLs again. */
  reached(serverId: string, now: Millis): void {
    if (serverId === this.#serverId) return;
    this.#serverId = serverId;
    this.#introduced = new WeakMap();
    this.#servers = 0;
    this.#statsz = "";
    this.#askSoon(now);
    this.tick(now);
  }

  /** The sorted names of the servers to which the nats-server has routes. */
  get clusterPeers(): readonly string[] {
    return [...new Set(routePeersIn(this.#statsz))].sort();
  }

  /** @hot Call it for each message that the server sends in the system account. */
  observe(frame: Frame, now: Millis): void {
    // Allocates only for a subject that may be STATSZ.
    if (frame.buf[frame.subjectTo - 1] === LAST_OF_STATSZ) this.#readStatsz(frame, now);
  }

  /** Schedules probes if the number of active servers has grown. A server publishes STATSZ as soon as it
   *  hears of a new server. */
  #readStatsz({ buf, subjectFrom, subjectTo, payloadFrom, size }: Frame, now: Millis): void {
    const subject = latin1TextOf(buf, subjectFrom, subjectTo);
    if (!STATSZ.test(subject)) return;
    const statsz = textOf(buf, payloadFrom, payloadFrom + Math.min(size, STATSZ_BYTES_MAX));
    // The STATSZ messages of leaf nodes in the system account pass through here too.
    if (subject === `$SYS.SERVER.${this.#serverId}.STATSZ`) this.#statsz = statsz;
    const found = /"active_servers": ?(\d+)/.exec(statsz);
    const servers = Number(found?.[1] ?? 0);
    if (servers > this.#servers) this.#askSoon(now);
    this.#servers = servers;
    this.countedAt = now;
  }

  /** Schedules the two probes that follow a change. An earlier probe keeps its time, so that a series of
   *  changes cannot postpone it. */
  #askSoon(now: Millis): void {
    const { first, second } = AFTER_CHANGE_MILLIS;
    this.#asksAt = [Math.min(now + first, this.deadline), now + second];
  }

  /** The time of the next probe that a change has scheduled, or NEVER. */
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
      // The server may have dropped a discovered region during an outage, so it is given the URLs again.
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

  /** Handles one line of the server's answer. The gossip ends at the PONG, or at the first INFO that starts
   *  an interest snapshot. `known` collects the regions in the gossip. It is null for a probe that introduces
   *  a region, because the server leaves that region out of its answer. */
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

/** The most routes that are read. It is more than any cluster has, even with a pool of routes per server and
 *  one route per pinned account. */
const ROUTES_MAX = 1_024;

/** Reads the name of each route's peer from the JSON of a `$SYS.SERVER.<id>.STATSZ` message. It never
 *  throws, and skips whatever is malformed. */
export function routePeersIn(statsz: string): string[] {
  let routes: unknown;
  try {
    routes = Object(parseJson(statsz)).statsz.routes;
  } catch {
    return [];
  }
  return (Array.isArray(routes) ? routes.slice(0, ROUTES_MAX) : []).flatMap((route) => {
    const { name } = Object(route);
    if (typeof name !== "string" || name === "") return [];
    return printableName(name);
  });
}
