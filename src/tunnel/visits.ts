// Keeps a tunnel and the nats-server of its host in agreement about the regions. Both directions use a
// *visit*: the tunnel logs in as an inbound gateway, and closes again.
//
// - The INFO of a visit gives the server a region's loopback URLs. The server's own file can have only a few,
//   because a new JetStream counts each as a server. So a new server is visited in the second before it
// dials. - The server answers each visit with all regions that it knows. That is the only way to learn of a
// region
//   that another server of the cluster has announced on a route.
//
// Source: gateway.md §5.2. Specification: docs/develop/protocol/tunnel.md §5.

import { latin1TextOf } from "../lib/bytes.ts";
import { type Millis, NEVER } from "../lib/clock.ts";
import { number, text } from "../protocol/documents.ts";
import type { Frame } from "../protocol/frame.ts";
import { Op } from "../protocol/op.ts";
import { realUrlsIn } from "./addresses.ts";
import type { Destination } from "./destination.ts";
import { Dial } from "./dial.ts";
import type { DialedSession } from "./dialed-session.ts";
import { lineOf } from "./known-fields.ts";
import { hopUrls, type LoopbackHop } from "./loopback.ts";
import type { Tunnel } from "./tunnel.ts";

/** The gateway name of a visit that only asks. Its INFO has no URL, so the server does not dial back. */
const ASKER = "isthmus-tunnel";

/** A visit leaves three lines in the server's log, and makes it list its interest. So the tunnel asks when
 *  the super-cluster has grown: twice, since a route announces a region only after it was dialed. */
const AFTER_GROWTH_MILLIS: readonly Millis[] = [1_000, 5_000];

/** It also asks at these intervals: seldom, or often while it has no outbound connection on which it could
 *  see the growth. */
const ASK_MILLIS = { connected: 600_000, alone: 10_000 } as const;

const VISIT_MILLIS: Millis = 5_000;

const GOSSIP_COMMAND = 1;
const STATSZ = /^\$SYS\.SERVER\.\w+\.STATSZ$/;
const LAST_OF_STATSZ = "Z".charCodeAt(0);

export class Visits {
  #serverId = "";
  /** For each region: its `reconnects` when the running server was given its URLs. */
  #introduced = new WeakMap<Destination, number>();
  /** The largest number of servers in the super-cluster since the last regular question. */
  #serversMax = 0;
  #askedAt: Millis;
  #asksAt: Millis[] = [];
  /** The open visits, each with the time at which it is given up. */
  readonly #visits = new Map<DialedSession, Millis>();

  constructor(
    private readonly tunnel: Tunnel,
    private readonly hop: LoopbackHop,
  ) {
    this.#askedAt = tunnel.host.now();
  }

  /** The server has greeted a socket with this id, which is new after each of its starts. */
  reached(serverId: string, now: Millis): void {
    if (serverId === this.#serverId) return;
    this.#serverId = serverId;
    this.#introduced = new WeakMap();
    this.#serversMax = 0;
    this.#askSoon(now);
    this.tick(now);
  }

  /** @hot Call it for each message of the system account that the server sends. */
  observe(frame: Frame, now: Millis): void {
    if (frame.buf[frame.subjectTo - 1] === LAST_OF_STATSZ) this.#readStatsz(frame, now);
  }

  /** A server publishes its statistics as soon as it hears of a new server. */
  #readStatsz({ buf, subjectFrom, subjectTo, payloadFrom, size }: Frame, now: Millis): void {
    if (!STATSZ.test(latin1TextOf(buf, subjectFrom, subjectTo))) return;
    const found = /"active_servers": ?(\d+)/.exec(latin1TextOf(buf, payloadFrom, payloadFrom + size));
    const servers = Number(found?.[1] ?? 0);
    if (servers <= this.#serversMax) return;
    this.#serversMax = servers;
    this.#askSoon(now);
  }

  /** Keeps the time of the next question, so that steady growth cannot postpone it. */
  #askSoon(now: Millis): void {
    const [first, ...later] = AFTER_GROWTH_MILLIS.map((millis) => now + millis);
    this.#asksAt = [Math.min(first!, this.#asksAt[0] ?? NEVER), ...later];
  }

  tick(now: Millis): void {
    const { cluster, regions } = this.tunnel;
    for (const [session, endsAt] of this.#visits) {
      if (now >= endsAt) session.reset("Stale Connection");
      if (session.closing !== null) this.#visits.delete(session);
    }
    if (cluster.state !== "connected") return;
    let isAlone = true;
    for (const region of regions.values()) {
      if (this.tunnel.connectionsOf(region.name, "outbound").length > 0) isAlone = false;
      // The server may have given up a region of gossip during an outage, so it is introduced again.
      else if (region.outage.attempts === 0 && this.#introduced.get(region) !== region.reconnects)
        this.#introduce(region);
    }
    if (now >= (this.#asksAt[0] ?? NEVER)) this.#asksAt.shift();
    else if (now - this.#askedAt >= ASK_MILLIS[isAlone ? "alone" : "connected"]) this.#serversMax = 0;
    else return;
    this.#askedAt = now;
    this.#visit(ASKER, []);
  }

  #introduce(region: Destination): void {
    this.#introduced.set(region, region.reconnects);
    this.#visit(region.name, hopUrls(this.hop, region.name));
  }

  #visit(gateway: string, urls: readonly string[]): void {
    const { cluster, options } = this.tunnel;
    const { serverId: name } = options.identity;
    const lines = [
      lineOf("CONNECT", new Map(), { name, gateway }),
      lineOf("INFO", new Map(), { server_id: name, gateway, gateway_urls: urls }),
      "PING\r\n",
    ];
    const greeted = (session: DialedSession, now: Millis): void => {
      this.#visits.set(session, now + VISIT_MILLIS);
      session.useServerLimits();
      session.listener = (op, at) => this.#answered(session, op, at);
      this.reached(session.serverId, now);
    };
    new Dial(cluster, cluster.urls[0]!, { greeted, failed: () => cluster.probeSoon() }, lines.join(""));
  }

  /** The gossip ends with the first INFO of another kind, which begins the interest, or else with the
   *  PONG. */
  #answered(session: DialedSession, op: Op, now: Millis): void {
    const info = op === Op.Info ? session.readInfo("later") : null;
    const command = info === null ? 0 : number(info, "gateway_cmd");
    if (op === Op.Pong || command > GOSSIP_COMMAND) session.close("Client Closed");
    else if (command === GOSSIP_COMMAND)
      this.tunnel.directory.learn(text(info!, "gateway"), realUrlsIn(info!), now);
  }
}
