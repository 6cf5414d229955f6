// Knows which edge servers and which servers of other regions are connected to this cluster. Each of them
// connects to only one of our servers, so our servers tell each other over their routes.

import type { Session } from "../../connection/session/session.ts";
import { type Millis, NEVER } from "../../lib/clock.ts";
import { SHARED_PEERS_MAX } from "../../lib/limits.ts";
import { type PeerChanges, type PeerEntry, peersLines, peerText } from "../../protocol/route-peers.ts";
import type { Routes } from "../peers/routes.ts";
import type { RouteSession } from "../route/session.ts";

/** An Isthmus server sends its first list within a second. One that has not by now is an older version. */
const FIRST_LIST_MILLIS: Millis = 10_000;

export interface ConnectedPeer extends PeerEntry {
  /** When the peer was last heard. It is set when its connection ends. */
  leftAt?: Millis;
  /** The name of the server to which it is connected; absent if that is this server. */
  box?: string;
}

export interface EdgeChanges {
  readonly joined: readonly ConnectedPeer[];
  readonly left: readonly ConnectedPeer[];
}

interface Cluster {
  readonly routes: Pick<Routes, "servers">;
}

export class ConnectedPeers {
  /** The connections of other regions' servers to the whole cluster. */
  readonly gateways = new Set<ConnectedPeer>();
  /** Edge servers may be so many that only their changes are passed on. */
  #edges = { joined: new Set<ConnectedPeer>(), left: [] as ConnectedPeer[] };
  /** The peers of this server, and those of each other server, by the number of their connection. */
  readonly #own = new Map<number, ConnectedPeer>();
  readonly #others = new Map<RouteSession, Map<number, ConnectedPeer>>();
  /** The routes that have got our whole list, and the changes that they have yet to get. */
  readonly #told = new WeakSet<RouteSession>();
  readonly #joined = new Map<number, ConnectedPeer>();
  readonly #left = new Map<number, Millis>();

  constructor(private readonly core: Cluster) {}

  /** Returns the connections of edge servers to the whole cluster that have begun or ended since the last
   *  call. One that did both is omitted. */
  takeEdgeChanges(): EdgeChanges {
    const { joined, left } = this.#edges;
    this.#edges = { joined: new Set(), left: [] };
    return { joined: [...joined], left };
  }

  /** Returns the first `count` edge servers of each other server of the cluster. */
  edgesElsewhere(count: number): ConnectedPeer[] {
    const edgesOf = (list: Map<number, ConnectedPeer>) => list.values().filter(({ kind }) => kind === "edge");
    return [...this.#others.values().flatMap((list) => edgesOf(list).take(count))];
  }

  #began(peer: ConnectedPeer): void {
    (peer.kind === "edge" ? this.#edges.joined : this.gateways).add(peer);
  }

  #ended(peer: ConnectedPeer): void {
    if (peer.kind === "gateway") this.gateways.delete(peer);
    else if (!this.#edges.joined.delete(peer)) this.#edges.left.push(peer);
  }

  /** Whether we know the whole cluster's peers. A nats-server does not tell us who is connected to it. */
  isComplete(now: Millis): boolean {
    return this.core.routes.servers.every(
      (route) =>
        route.peer.isIsthmus && (this.#others.has(route) || now - route.startedAt < FIRST_LIST_MILLIS),
    );
  }

  /** The number of edge servers that are connected to this server. */
  get ownEdgeCount(): number {
    return this.#own.values().reduce((count, { kind }) => count + Number(kind === "edge"), 0);
  }

  has({ id }: Session): boolean {
    return this.#own.has(id);
  }

  add(peer: PeerEntry): void {
    if (this.#own.has(peer.connection)) return;
    this.#own.set(peer.connection, peer);
    this.#joined.set(peer.connection, peer);
    this.#began(peer);
  }

  /** Does nothing if the connection was not added. */
  remove({ id, closing, lastActivity, disconnectedAt }: Session, now: Millis): void {
    const peer = this.#own.get(id);
    if (peer === undefined) return;
    // A connection is found to be stale long after its peer has gone.
    peer.leftAt = Math.min(now, disconnectedAt, closing === "Stale Connection" ? lastActivity : NEVER);
    this.#own.delete(id);
    if (!this.#joined.delete(id)) this.#left.set(id, peer.leftAt);
    this.#ended(peer);
  }

  received(route: RouteSession, { joined, left }: PeerChanges, now: Millis): void {
    const list = this.#others.getOrInsert(route, new Map());
    for (const [connection, silentMillis] of left) {
      const peer = list.get(connection);
      if (peer === undefined) continue;
      peer.leftAt = now - silentMillis;
      list.delete(connection);
      this.#ended(peer);
    }
    const box = peerText(route.peer.serverName);
    for (const entry of joined) {
      const peer = { ...entry, box };
      if (list.size >= SHARED_PEERS_MAX || list.has(peer.connection)) continue;
      list.set(peer.connection, peer);
      this.#began(peer);
    }
  }

  routeEnded(route: RouteSession): void {
    for (const peer of this.#others.get(route)?.values() ?? []) this.#ended(peer);
    this.#others.delete(route);
  }

  /** Sends the changes since the last call. Calls are spaced out, so that peers cannot flood the routes by
   *  reconnecting. */
  share(now: Millis): void {
    const joined = [...this.#joined.values()];
    const left = Array.from(this.#left, ([connection, at]) => [connection, Math.round(now - at)] as const);
    this.#joined.clear();
    this.#left.clear();
    for (const route of this.#isthmusRoutes) {
      if (!this.#told.has(route)) this.#send(route, { joined: [...this.#own.values()] });
      else if (joined.length + left.length > 0) this.#send(route, { joined, left });
      this.#told.add(route);
    }
  }

  shareDismissal(name: string): void {
    for (const route of this.#isthmusRoutes) this.#send(route, { dismissed: [name] });
  }

  /** A nats-server would misread our INFO as a change of permissions. */
  get #isthmusRoutes(): RouteSession[] {
    return this.core.routes.servers.filter(({ peer }) => peer.isIsthmus);
  }

  #send({ egress, options }: RouteSession, changes: Partial<PeerChanges>): void {
    egress.text(peersLines(options.identity.serverId, changes));
  }
}
