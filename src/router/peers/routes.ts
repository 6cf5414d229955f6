// Keeps the routes to the cluster's other servers. It creates their sessions, and serves them as their
// RouteHost.

import { isDeepStrictEqual } from "node:util";
import type { CloseReason, DialFailure } from "../../connection/session/close.ts";
import type { AskPassword } from "../../connection/session/password-checks.ts";
import { RoutedReplies } from "../../connection/session/routed-replies.ts";
import type { Address } from "../../connection/session/session.ts";
import type { Millis } from "../../lib/clock.ts";
import { Count } from "../../lib/counters.ts";
import type { LineReader } from "../../protocol/line-reader.ts";
import type { PoolSlot, RouteInfo } from "../../protocol/route-documents.ts";
import { routeMovedLine, routeReplyKeyLine } from "../../protocol/route-writer.ts";
import { ONE_TRAFFIC_CLASS } from "../../wan/queueing/options.ts";
import type { RouteLogin } from "../route/handshake.ts";
import type { RouteOptions } from "../route/options.ts";
import type { InterestSource } from "../route/remote-interest.ts";
import { RouteRemote, RouteRemotes } from "../route/remotes.ts";
import { type RouteHost, RouteSession } from "../route/session.ts";
import { addVolume, type RouteTable, type Volumes } from "../routing/receivers/targets.ts";
import { ClusterGossip } from "./cluster-gossip.ts";
import { PoolCheck } from "./pool-check.ts";
import type { RoutesCore } from "./routes-core.ts";

export class Routes implements RouteHost, RouteTable {
  /** All route sessions, including closing ones, until they have ended. */
  readonly all = new Set<RouteSession>();
  /** The established routes: a pool to each other server, or a single one if either end has no pool. */
  ready: readonly RouteSession[] = [];
  readonly remotes: RouteRemotes;
  readonly prefixed = new RoutedReplies();
  readonly gossip: ClusterGossip;
  readonly #poolCheck: PoolCheck;
  /** Duplicate connections to servers that already have a route. They wait here until the other end has
   *  decided which of the two connections stays. */
  readonly #waiting = new Set<RouteSession>();
  /** Owners of interest rows, until their last row is removed. */
  readonly #sources = new Map<number, InterestSource>();

  constructor(
    private readonly core: RoutesCore,
    /** The options of routes, or null if this server is alone in its cluster. */
    public options: RouteOptions | null,
  ) {
    this.remotes = new RouteRemotes(core.environment, options, (id) => this.isConnected(id));
    this.gossip = new ClusterGossip(core, this);
    this.#poolCheck = new PoolCheck(core, this);
  }

  // ---- called by the network driver ----

  /** Creates the session for a new connection, after any TLS handshake. `remote` is null if the other server
   *  dialed. Call it only when routes are configured. */
  opened(remote: RouteRemote | null, address: Address, now: Millis): RouteSession {
    const { core, options } = this;
    const connection = core.connection({ remote: address, now }, options!.pendingMax, ONE_TRAFFIC_CLASS);
    const session = new RouteSession(connection, options!, core, this, remote);
    core.opened(session);
    this.all.add(session);
    if (remote === null) return session;
    if (this.remotes.all.get(remote.name) === remote) this.remotes.opened(remote, session);
    else session.close("Configuration Changed");
    return session;
  }

  dialFailed(remote: RouteRemote, failure: DialFailure, now: Millis): void {
    this.remotes.dialFailed(remote, failure, now);
  }

  /** Applies new options. Closes the routes to servers that are no longer configured, or all routes if
   *  `options` is null. */
  reconfigure(options: RouteOptions | null, now: Millis): void {
    const rules = (of: RouteOptions | null) => [
      ...[of?.import, of?.export, of?.compression],
      ...[of?.poolSize, of?.dedicated],
    ];
    // A change of these options needs a new route. Compression and the pool are negotiated only in the
    // handshake, and the interest that `import` and `export` filter is sent in full only when a route begins.
    const isOther = !isDeepStrictEqual(rules(this.options), rules(options));
    const known = this.options?.password ?? null;
    this.options = options;
    // A connection can outlive its remote, which is dropped whenever the first connection of its pool closes.
    const gone = new Set(this.remotes.reconfigure(options).map(({ server }) => server));
    // This includes routes that are still in their handshake, which the other server can prolong.
    for (const session of [...this.all]) {
      const isGone = session.solicited instanceof RouteRemote && gone.has(session.solicited.server);
      if (options === null || isOther || isGone) session.close("Configuration Changed");
      else {
        session.setLimits(options.pendingMax, options.pingMillis, options.pingMax, now);
        this.#recheckLogin(session, known);
      }
    }
  }

  /** Resumes each waiting duplicate connection once the route that it duplicates has closed. */
  tick(now: Millis): void {
    for (const session of this.#waiting) {
      if (this.#duplicateOf(session) === undefined) session.resume();
    }
    this.#poolCheck.tick(now);
  }

  get deadline(): Millis {
    return Math.min(this.remotes.deadline, this.#poolCheck.deadline);
  }

  /** One connection to each other server, for control lines that concern no particular account. Two boxes
   *  both use the first of their pool, because what they report to each other is valid until it closes. */
  get servers(): readonly RouteSession[] {
    const usable = this.ready.filter(({ peer, share }) => !peer.isIsthmus || share.slot === 0);
    return [...new Map(usable.map((session) => [session.peer.serverId, session])).values()];
  }

  // ---- called by forward ----

  source(owner: number): InterestSource | undefined {
    return this.#sources.get(owner);
  }

  volumesOf(account: number): Volumes {
    return this.core.past.volumes.of(account).routes;
  }

  // ---- called by sessions ----

  accountMissing(account: number): void {
    this.core.operator?.needed(this.core.accounts.text(account));
  }

  newSource(session: RouteSession, origin: string): InterestSource {
    const source = { id: this.core.nextId(), session, origin, rows: 0 };
    this.#sources.set(source.id, source);
    return source;
  }

  sourceGone({ id }: InterestSource): void {
    this.#sources.delete(id);
  }

  admits(login: RouteLogin, from: RouteSession): boolean | "waits" {
    return this.#isRight(login, this.core.logins.passwords.checkFor(from));
  }

  #isRight({ user, pass }: RouteLogin, matches: AskPassword): boolean | "waits" {
    const { user: wanted = null, password = null } = this.options ?? {};
    if (wanted === null) return true;
    const isRight = matches(pass, password ?? "");
    return isRight === true ? user === wanted : isRight;
  }

  /** Closes the connection if the new options would refuse its login. `known` is the configured password that
   *  the login matched before. */
  #recheckLogin(session: RouteSession, known: string | null): void {
    const { login } = session.peer;
    if (login === null) return;
    this.core.logins.passwords.repeat(session, known, (check) => {
      const isRight = this.#isRight(login, check);
      const why = `Closed after the reload: server "${session.peer.serverName}" is no longer accepted`;
      if (isRight === false) session.refuse("Authentication Failure", why, "Authorization Violation");
    });
  }

  hasRoute(serverId: string, slot: PoolSlot): boolean {
    return this.poolTo(serverId).some(
      ({ peer, share, isMutual }) => peer.isIsthmus && isMutual && (share.size === 0 || share.slot === slot),
    );
  }

  routeReady(session: RouteSession, info: RouteInfo, now: Millis): "ready" | "duplicate" | "waits" {
    const { name, fields } = session;
    const { serverId, serverName } = session.peer;
    const other = this.#duplicateOf(session);
    const stays = other === undefined ? session : this.#routeToKeep(other, session);
    if (stays === other) return "duplicate";
    if (stays === null) {
      // Let only one duplicate wait: each may hold megabytes of input until the decision.
      for (const each of this.#waiting) if (each !== session && isSame(each, session)) return "duplicate";
      this.#waiting.add(session);
      return "waits";
    }
    other?.close("Duplicate Route");
    this.#waiting.delete(session);
    const { slot } = session.share;
    const isFirst = session.peer.isIsthmus ? slot === 0 : !this.isConnected(serverId);
    this.ready = [...this.ready, session];
    this.remotes.ready(session);
    this.#poolCheck.routeReady(session, now);
    const whose = typeof slot === "string" ? ` for account "${slot}"` : "";
    const line = `${name} - Route to server "${serverName}" (${serverId}) registered${whose}`;
    this.core.environment.log.info(line, { ...fields, peer: serverName });
    if (session.solicited === null) this.#joined(session, now);
    // The connections of a pool have no common order, so each gets what must precede its messages.
    if (session.peer.isIsthmus && this.core.hasGateways)
      session.egress.text(routeReplyKeyLine(this.options!.identity.serverId, this.core.replyKeys.own));
    this.gossip.announceIfLame(session);
    if (!isFirst) return "ready";
    this.gossip.introduce(session, info);
    this.core.gateways?.routeJoined(session);
    this.gossip.addressesChanged(session.peer.addresses, now);
    return "ready";
  }

  routeAccepted(session: RouteSession, now: Millis): void {
    this.remotes.accepted(session, now);
    this.#joined(session, now);
  }

  #joined(session: RouteSession, now: Millis): void {
    const { cluster } = this.core.knownServers;
    const { serverId } = session.peer;
    if (!this.#isComplete(serverId)) return cluster.joining(session, now);
    // Only the remote of the first connection lasts, and tells why the server cannot be dialed.
    cluster.joined(this.poolTo(serverId).find(({ share }) => share.slot === 0) ?? session);
  }

  isConnected(serverId: string): boolean {
    return this.poolTo(serverId).length > 0;
  }

  /** Whether all numbered connections to this server are up. Readiness and drains ask for no more, because
   *  the dedicated routes are missing during a rolling change of `system_account` or `cluster.accounts`. */
  hasPool(serverId: string): boolean {
    // A nats-server with a smaller pool than ours also opens connections that carry no account.
    const used = this.poolTo(serverId).filter(
      ({ share: { slot, size } }) => typeof slot === "number" && slot < Math.max(1, size),
    );
    return used.length > 0 && used.length >= used[0]!.share.size;
  }

  /** Whether no connection to this server is missing. A nats-server's dedicated routes do not count, because
   *  it refuses those of accounts that it has not loaded. */
  #isComplete(serverId: string): boolean {
    if (!this.hasPool(serverId)) return false;
    const pool = this.poolTo(serverId);
    const { share, peer, options } = pool[0]!;
    if (share.size === 0 || !peer.isIsthmus) return true;
    return options.dedicated.isSubsetOf(new Set(pool.map((route) => route.share.slot)));
  }

  /** The established routes to one server. */
  poolTo(serverId: string): RouteSession[] {
    return this.ready.filter(({ peer }) => peer.serverId === serverId);
  }

  /** Returns the ready connection that carries the same accounts to the same server. */
  #duplicateOf(session: RouteSession): RouteSession | undefined {
    return this.ready.find((other) => isSame(other, session));
  }

  /** Returns which of two connections to the same server stays; null if the other end decides. If two servers
   *  dial each other, both must keep the same connection. A nats-server keeps the one whose INFO it reads
   *  first, which we cannot know, so we leave the decision to it. */
  #routeToKeep(one: RouteSession, other: RouteSession): RouteSession | null {
    if (!other.peer.isIsthmus) return null;
    const isOurs = one.solicited !== null;
    if (isOurs === (other.solicited !== null)) return isOurs ? one : null;
    const isOursFirst = this.options!.identity.serverId < other.peer.serverId;
    return isOurs === isOursFirst ? one : other;
  }

  infoReceived(session: RouteSession, info: RouteInfo, now: Millis): void {
    if (info.moveId !== "") this.#accountMoves(session, info);
    else if (info.gateway !== "")
      this.core.gateways?.advertisedByRoute(session, info.gateway, info.gatewayUrls, now);
    else if (info.serverId !== session.peer.serverId) this.#introduced(info, now);
    else if (info.regionServers !== null) session.identified({ regionServers: info.regionServers });
    else if (info.replyKey !== "") this.core.replyKeys.learn(info.replyKey);
    else if (info.report !== null) this.core.knownServers.links.statusReceived(session, info.report);
    else if (info.peerChanges !== null)
      this.core.knownServers.changesReceived(session, info.peerChanges, now);
    else if (info.lameDuck) {
      this.core.knownServers.cluster.leaving(info.serverId);
      this.gossip.lameDuckReceived(session, now);
    }
  }

  #introduced(info: RouteInfo, now: Millis): void {
    const remote = this.gossip.learn(info, now);
    if (remote !== undefined) this.core.knownServers.cluster.introduced(info, remote, now);
  }

  /** Another server has moved an account to a dedicated route. It does not withdraw the account's interest on
   *  the old route, so we reconnect and get all interest again. */
  #accountMoves({ peer: { serverId }, egress }: RouteSession, { moveId }: RouteInfo): void {
    egress.text(routeMovedLine(moveId));
    for (const each of this.poolTo(serverId)) each.close("Configuration Changed");
  }

  routeMessage(session: RouteSession, now: Millis): void {
    const { account, size } = this.core.frame;
    if (this.core.hasAccount(account)) addVolume(this.volumesOf(account).received, 1, size);
    this.core.forwarder.fromRoute(session, now);
  }

  routeMessages(session: RouteSession, input: LineReader, now: Millis): number {
    const { account } = input;
    const { counters } = session;
    const before = counters[Count.InBytes]!;
    const taken = this.core.forwarder.fastPath?.fromRoute(session, account, input, now) ?? 0;
    if (taken > 0) addVolume(this.volumesOf(account).received, taken, counters[Count.InBytes]! - before);
    return taken;
  }

  scheduleRemoval(session: RouteSession): void {
    // Replace the list instead of changing it, because a caller may be iterating over it.
    this.ready = this.ready.filter((other) => other !== session);
    const { interest } = session;
    for (const account of interest.accounts) this.core.stale(account);
    this.core.cleanup.removeRows(
      () => interest.pop(),
      () => interest.release(),
    );
  }

  routeEnded(session: RouteSession, reason: CloseReason, now: Millis): void {
    const { name, fields, ready } = session;
    const { serverId, serverName } = session.peer;
    const { log } = this.core.environment;
    const wasWaiting = this.#waiting.delete(session);
    const isServed = [...this.ready, ...this.#waiting].some((other) => isSame(other, session));
    this.core.knownServers.peers.routeEnded(session);
    if (ready && !this.#isComplete(serverId)) this.core.knownServers.cluster.left(session, now);
    if (ready && !this.isConnected(serverId)) this.gossip.addressesChanged(session.peer.addresses, now);
    // A waiting duplicate counts too, because it may have been the replacement for a route that has ended.
    if ((ready || wasWaiting) && !isServed) this.remotes.dialJoined(serverId, session.share.slot, now);
    this.remotes.ended(session, reason, isServed, now);
    this.remotes.tick(now);
    const said = serverName === "" ? "" : ` - Remote: "${serverName}"`;
    const line = `${name} - Route connection closed: ${reason}${said}`;
    // A duplicate is normal: it is closed when two servers dial each other, or a server dials itself.
    const isUsual = reason === "Duplicate Route" || !ready;
    log[isUsual ? "debug" : "info"](line, { ...fields, reason });
    this.all.delete(session);
    this.core.ended(session, reason, now);
    this.core.cleanup.continueTurn();
  }
}

function isSame(one: RouteSession, other: RouteSession): boolean {
  return one.peer.serverId === other.peer.serverId && one.share.slot === other.share.slot;
}
