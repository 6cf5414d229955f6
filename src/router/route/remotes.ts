// Tracks the cluster's other servers, configured or learned, and decides when to dial each of them. There is
// one route or one pool of routes to each server, whichever end opened it. Source: route.md §5, §7.

import { Remote, Remotes, type RemotesEnvironment } from "../../connection/dialing/remotes.ts";
import type { ServerUrl } from "../../connection/dialing/server-url.ts";
import { isAddress, tlsNameOf } from "../../connection/dialing/tls-name.ts";
import { type CloseReason, missingTlsHint } from "../../connection/session/close.ts";
import { type Millis, NEVER } from "../../lib/clock.ts";
import { IMPLICIT_ROUTE_MAX, REDIAL_MILLIS, REDIAL_MILLIS_MAX } from "../../lib/limits.ts";
import { authority } from "../../lib/system-error.ts";
import type { GossipMode, PoolSlot } from "../../protocol/route-documents.ts";
import type { Solicited } from "./handshake.ts";
import type { RouteOptions } from "./options.ts";
import type { RouteSession } from "./session.ts";

/** One route that we dial. With a pool, there are several to the same server. It has two extra states:
 *  "joined" if another route to that server already exists, and "itself" if the URL leads to our own
 *  server. */
export class RouteRemote extends Remote<RouteSession, "joined" | "itself"> implements Solicited {
  url: ServerUrl;
  isExplicit: boolean;
  readonly gossipMode: GossipMode;
  readonly slot: PoolSlot;
  /** The server's address, as `host:port`. */
  readonly server: string;
  /** Like `server`, with `/slot` appended for the additional connections of a pool. */
  readonly name: string;
  /** The host name for verifying the server's certificate. */
  tlsName = "";
  /** For the rest of a pool, the IP address of its first connection, or else "". The URL's host name may also
   *  have the addresses of other servers, which would each get a part of the pool. */
  address = "";
  /** The id of the server that answered last, or "" if none has answered. */
  serverId = "";
  /** The number of dials in a row that have not reached the server's INFO. Only these use up the retries. */
  unanswered = 0;
  /** The IP addresses of the URL's host name that lead to our own server. Its other addresses may lead to the
   *  rest of the cluster. */
  readonly ownAddresses = new Set<string>();

  constructor({ url, isExplicit, gossipMode, slot }: Solicited) {
    super();
    this.url = url;
    this.isExplicit = isExplicit;
    this.gossipMode = gossipMode;
    this.slot = slot;
    this.server = authority(url.host, url.port);
    this.name = slot === 0 ? this.server : `${this.server}/${slot}`;
  }
}

type DialOptions = Pick<RouteOptions, "urls" | "dedicated" | "connectRetries" | "connectBackoff">;

const ALONE: DialOptions = { urls: [], dedicated: new Set(), connectRetries: 0, connectBackoff: false };

export class RouteRemotes extends Remotes<RouteSession, RouteRemote> {
  /** The remotes by name. */
  readonly all = new Map<string, RouteRemote>();
  #options = ALONE;

  /** `options` is null if this server is alone in its cluster. */
  constructor(
    private readonly environment: RemotesEnvironment & { dialRoute(remote: RouteRemote): void },
    options: RouteOptions | null,
    private readonly isConnected: (serverId: string) => boolean,
  ) {
    super(environment);
    this.reconfigure(options);
  }

  /** Applies new options. Returns the removed remotes. */
  reconfigure(options: RouteOptions | null): RouteRemote[] {
    this.#options = options ?? ALONE;
    const { urls } = this.#options;
    const gone: RouteRemote[] = [];
    for (const remote of this.all.values()) {
      const url = urls.find(({ host, port }) => authority(host, port) === remote.server);
      if (url !== undefined) Object.assign(remote, { url, isExplicit: true });
      else if (remote.isExplicit) gone.push(remote);
    }
    for (const { name } of gone) this.all.delete(name);
    for (const url of urls) this.#add({ url, isExplicit: true, gossipMode: 0, slot: 0 });
    return gone;
  }

  /** Dials a server that a member of the cluster has announced. */
  learn(url: ServerUrl, gossipMode: GossipMode, now: Millis): RouteRemote | undefined {
    const learned = [...this.all.values()].filter(({ isExplicit, slot }) => !isExplicit && slot === 0);
    if (learned.length < IMPLICIT_ROUTE_MAX) this.#add({ url, isExplicit: false, gossipMode, slot: 0 });
    const remote = this.all.get(authority(url.host, url.port));
    this.tick(now);
    return remote;
  }

  /** Call it when a route has completed its handshake, whichever end opened it. */
  ready(session: RouteSession): void {
    const remote = this.#remoteOf(session);
    if (remote === undefined) return;
    remote.serverId = session.peer.serverId;
    remote.unanswered = 0;
    this.#addPool(remote, session);
  }

  /** Call it when the other server has accepted our login. Only that ends an outage. */
  accepted(session: RouteSession, now: Millis): void {
    const remote = this.#remoteOf(session);
    remote?.connected(this.log, `route "${remote.name}"`, now);
  }

  /** Call it when a route has ended, whichever end opened it. `isServed` means that another route to the same
   *  server replaces it. */
  ended(session: RouteSession, reason: CloseReason, isServed: boolean, now: Millis): void {
    const { ready, lastError } = session;
    const { serverId } = session.peer;
    const remote = this.#remoteOf(session);
    if (remote === undefined) return;
    this.closed(remote, session, reason, now);
    if (serverId !== "") remote.serverId = serverId;
    if (reason === "Duplicate Route" || isServed) {
      remote.outage.end(now);
      remote.unanswered = 0;
      if (serverId === "") return this.#foundItself(remote, session.remote.ip, now);
      remote.enter("joined");
      return this.#addPool(remote, session);
    }
    if (session.isAccepted) return this.#waitAfterLoss(remote, now);
    remote.lastError = lastError || reason;
    if (ready && lastError === "") {
      // A nats-server closes a duplicate route without an error, so this is neither logged nor given up.
      remote.outage.failed(reason, now);
      return this.#waitAfterLoss(remote, now);
    }
    if (serverId === "" && remote.serverId === "" && !session.options.identity.tlsRequired)
      remote.lastError += missingTlsHint(reason, lastError);
    this.tryNext(remote, now, ready);
  }

  protected dialNext(remote: RouteRemote, now: Millis): void {
    remote.tlsName = tlsNameOf(remote.url.host, this.#options.urls);
    this.attempt(remote, now);
  }

  protected dial(remote: RouteRemote): void {
    this.environment.dialRoute(remote);
  }

  protected tryNext(remote: RouteRemote, now: Millis, hasAnswered = false): void {
    const { name, isExplicit } = remote;
    const { connectRetries, connectBackoff } = this.#options;
    remote.failed(this.log, `Error trying to connect to route "${name}"`, { kind: "route", peer: name }, now);
    // A server with a part of its pool is still running, and no other server would introduce it again.
    const isRunning = hasAnswered || remote.slot !== 0 || this.isConnected(remote.serverId);
    if (!isExplicit && !isRunning && ++remote.unanswered > connectRetries) this.all.delete(name);
    else this.wait(remote, now + this.pauseAfter(remote, connectBackoff));
  }

  /** The rest of a pool is dialed only while its first connection is up. */
  protected override wait(remote: RouteRemote, earliest: Millis): void {
    super.wait(remote, earliest);
    if (remote.slot !== 0) return;
    for (const { name, server, slot } of this.all.values()) {
      if (slot !== 0 && server === remote.server) this.all.delete(name);
    }
  }

  /** Schedules the next dial after a route is lost. wait() adds a random delay. Without it, two servers could
   *  keep dialing each other at the same moment, and close both connections as duplicates each time. */
  #waitAfterLoss(remote: RouteRemote, now: Millis): void {
    this.wait(remote, now + (remote.isExplicit ? REDIAL_MILLIS : 0));
  }

  /** Schedules a dial for the remotes in state "joined" whose server has just lost its route. */
  dialJoined(serverId: string, slot: PoolSlot, now: Millis): void {
    for (const remote of this.all.values()) {
      const isSame = remote.serverId === serverId && remote.slot === slot;
      if (remote.state === "joined" && isSame) this.#waitAfterLoss(remote, now);
    }
  }

  /** Handles a URL that led to our own server. A host name is dialed again, because it may also resolve to
   *  other servers of the cluster, including ones that start later. */
  #foundItself(remote: RouteRemote, address: string, now: Millis): void {
    const { url, ownAddresses } = remote;
    const nextAt = ownAddresses.has(address) ? now + REDIAL_MILLIS_MAX : now;
    ownAddresses.add(address);
    remote.enter("itself", isAddress(url.host) ? NEVER : nextAt);
  }

  /** Adds remotes for the rest of the pool once its first connection is up. If one of these connections
   *  already exists, the other server closes ours as a duplicate. */
  #addPool(first: Solicited, { share, remote }: RouteSession): void {
    if (share.size === 0 || first.slot !== 0) return;
    const indexes = Array.from({ length: share.size - 1 }, (_, index) => index + 1);
    for (const slot of [...indexes, ...this.#options.dedicated]) this.#add({ ...first, slot }, remote.ip);
  }

  #add(solicited: Solicited, address = ""): void {
    const remote = new RouteRemote(solicited);
    remote.address = address;
    if (!this.all.has(remote.name)) this.all.set(remote.name, remote);
  }

  /** Returns undefined if the other end opened the connection, or if we no longer need it. */
  #remoteOf(session: RouteSession): RouteRemote | undefined {
    return [...this.all.values()].find((remote) => remote.session === session);
  }
}
