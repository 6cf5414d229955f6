// Keeps the server's leaf node connections, by account. It creates their sessions, and serves them as their
// LeafHost.

import { isDeepStrictEqual } from "node:util";
import type { LoginResult } from "../../access/accounts/login.ts";
import type { CloseReason, DialFailure } from "../../connection/session/close.ts";
import { bytesOf } from "../../lib/bytes.ts";
import type { Millis } from "../../lib/clock.ts";
import { CLUSTER_PING_MILLIS_MAX } from "../../lib/limits.ts";
import { base62 } from "../../lib/random.ts";
import { gatewayOf } from "../../lib/region-name.ts";
import type { LeafConnect } from "../../protocol/leaf-documents.ts";
import { isPlain, type ResumableOptions } from "../../wan/options.ts";
import { type AccountsOptions, boundsOf } from "../auth/options.ts";
import { type Holders, hasHolder, RECEIVERS } from "../inter-server/receivers.ts";
import { LeafAccepted } from "../leaf/accepted.ts";
import type { AcceptedLeafHost } from "../leaf/accepted-handshake.ts";
import type { HubSession, LeafDialRequest } from "../leaf/hub-session.ts";
import type { LeafLimits, LeafListenOptions, LeafOptions, LeafRemoteOptions } from "../leaf/options.ts";
import { RefusedSizes } from "../leaf/payload-limit.ts";
import { LeafRemotes } from "../leaf/remotes.ts";
import type { LeafSession } from "../leaf/session.ts";
import { LeafSolicited } from "../leaf/solicited.ts";
import type { SolicitedLeafHost } from "../leaf/solicited-handshake.ts";
import type { Operator } from "../operator/operator.ts";
import type { RoutingCore } from "../routing/receivers/core.ts";
import { wrongAccount } from "../sidecar/cluster-account.ts";
import type { Failover, Pair } from "../sidecar/failover/failover.ts";
import { InspectSession } from "../sidecar/inspector/inspect-session.ts";
import type { Inspector } from "../sidecar/inspector/inspector.ts";
import type { OpenSocket, PeerCore } from "./core.ts";
import { DuplicateLinks } from "./duplicate-links.ts";
import type { Gateways } from "./gateways.ts";
import { closeOlderLeafs, peerOf } from "./returning-peers.ts";
import type { Routes } from "./routes.ts";

/** Number of random characters after `$LDS.` in a loop detection subject. */
const LOOP_CHARACTERS = 22;

/** Above this number of leaf nodes, new connections are not offered a resumable link, because each one can
 *  take 2 MB for its compression. */
const RESUMABLE_LEAFS_MAX = 500;

interface LeafsCore extends PeerCore, Pick<RoutingCore, "traffic"> {
  readonly options: { readonly accounts: AccountsOptions; readonly client: { readonly serverId: string } };
  readonly routes: Pick<Routes, "ready" | "options">;
  readonly gateways: Pick<Gateways, "regions" | "identities" | "outbounds" | "leafJoined"> | null;
  readonly failover: Failover;
  readonly inspector: Inspector;
  readonly pair: Pick<Pair, "admit" | "leafLogins"> | null;
  readonly operator: Pick<Operator, "isUsable" | "resolve"> | null;
  regionsChanged(): void;
}

export class Leafs implements AcceptedLeafHost, SolicitedLeafHost {
  readonly all = new Set<LeafSession>();
  readonly remotes: LeafRemotes;
  readonly hubAccounts = new Map<string, string>();
  readonly failover: Failover;
  readonly inspector: Inspector;
  readonly duplicates: DuplicateLinks;
  /** Connections by id, until their last interest row is removed. */
  readonly #byId = new Map<number, LeafSession>();
  readonly #ready = new Map<number, AccountLeafs>();
  readonly #none: ReadonlySet<LeafSession> = new Set();
  readonly #refusedSizes = new RefusedSizes();
  /** This server's loop detection subject in each account. Source: leafnode.md §6. */
  readonly #loopSubjects = new Map<number, Uint8Array>();

  constructor(
    private readonly core: LeafsCore,
    public options: LeafOptions,
  ) {
    this.remotes = new LeafRemotes(core.environment, options.remotes, core.pair !== null, (remote, then) => {
      const operator = this.#operatorOf(remote.options);
      if (operator === null) then(true);
      else operator.resolve(remote.options.account, then);
    });
    this.failover = core.failover;
    this.inspector = core.inspector;
    this.duplicates = new DuplicateLinks(core, this.remotes, core.options.client.serverId);
  }

  get resumableOptions(): ResumableOptions {
    return this.options.resumable;
  }

  get offersResumable(): boolean {
    if (isPlain(this.resumableOptions)) return false;
    let count = 0;
    for (const { all } of this.#ready.values()) count += all.size;
    return count <= RESUMABLE_LEAFS_MAX;
  }

  // ---- called by the network driver, through the core ----

  accept(socket: OpenSocket): LeafAccepted {
    const { core } = this;
    const { identity, limits } = this.options;
    const connection = core.connection(socket, limits.pendingMax, limits.link);
    const session = this.#open(
      new LeafAccepted(connection, { core, host: this, identity, limits }, this.#listen!),
    );
    core.pair?.admit(session);
    return session;
  }

  dialed(request: LeafDialRequest, socket: OpenSocket): LeafSolicited {
    const { core } = this;
    const { remote: to, fence = null } = request;
    const limits = this.#limitsOf(to.options);
    const instead = fence === null ? {} : { serverName: fence.seat.name, loginCluster: fence.seat.cluster };
    const identity = { ...this.options.identity, ...instead };
    const connection = core.connection(socket, limits.pendingMax, limits.link);
    const Session = to.options.inspect === true ? InspectSession : LeafSolicited;
    const session = new Session(connection, { core, host: this, identity, limits }, request);
    if (fence !== null) return this.#open(session);
    if (this.remotes.all.includes(to)) this.remotes.opened(to, session);
    else session.close("Configuration Changed");
    // The account may have ended during the dial.
    if (this.#operatorOf(to.options)?.isUsable(to.options.account) === false)
      session.close("Missing Account");
    return this.#open(session);
  }

  /** Returns the operator if this remote needs a valid JWT of its account. A sidecar leaves that to its
   *  cluster, because a standby can fetch no JWT, and must be logged in nevertheless. Source:
   *  account-updates.md §4. */
  #operatorOf({ hub, inspect }: LeafRemoteOptions): LeafsCore["operator"] {
    const { pair, hasGateways, operator } = this.core;
    const isSidecar = pair !== null || (hasGateways && !hub);
    return isSidecar || inspect === true ? null : operator;
  }

  /** Closes the connections to hubs in an account that has expired or was deleted. */
  accountEnded(account: string, reason: CloseReason, answer: string): void {
    for (const { options, session, next } of this.remotes.all) {
      if (options.account !== account || this.#operatorOf(options) === null) continue;
      for (const each of [session, next]) each?.close(reason, answer);
    }
  }

  /** Returns the limits for a connection to a hub. A server without a failover peer can detect that its own
   *  cluster has frozen only by PINGs, so their interval is capped. A remote counts as our own cluster if
   *  this server has gateways or the remote has `hub: true`. Other remotes may be behind a slow link. */
  #limitsOf({ hub }: LeafRemoteOptions): LeafLimits {
    const { limits } = this.options;
    const isCapped = this.core.pair === null && (this.core.hasGateways || hub);
    return isCapped
      ? { ...limits, pingMillis: Math.min(limits.pingMillis, CLUSTER_PING_MILLIS_MAX) }
      : limits;
  }

  dialFailed(request: LeafDialRequest, failure: DialFailure, now: Millis): void {
    this.remotes.logins?.end(request, true);
    if (request.fence !== undefined) request.fence.attemptEnded(false, failure);
    else this.remotes.dialFailed(request.remote, failure, now);
  }

  /** Closes the connections to all hubs. */
  closeHubs(now: Millis): void {
    this.reconfigure({ ...this.options, remotes: [] }, now);
  }

  /** Applies new options, and closes connections to hubs that are no longer configured. */
  reconfigure(options: LeafOptions, now: Millis): void {
    const listen = this.#listen;
    this.options = options;
    for (const { session, next } of this.remotes.reconfigure(options.remotes, isSameRemote, now)) {
      for (const each of [session, next]) each?.close("Configuration Changed");
    }
    for (const session of this.all) {
      const limits = session instanceof LeafSolicited ? this.#limitsOf(session.options) : options.limits;
      const { pendingMax, pingMillis, pingMax, link } = limits;
      session.setLimits(pendingMax, pingMillis, pingMax, now);
      session.egress.queue?.configure(link);
      this.limitPayload(session);
      if (session instanceof LeafAccepted) this.#sendUrls(session, listen, this.#listen);
      else if (session.account !== 0 && !this.core.hasAccount(session.account))
        session.close("Configuration Changed");
    }
  }

  /** The options of the listener, with the URLs of the whole cluster. */
  get #listen(): LeafListenOptions | null {
    const { listen } = this.options;
    const { routes } = this.core;
    const others = routes.ready.map(({ peer }) => peer.addresses);
    if (listen === null || others.length === 0) return listen;
    const webSockets = routes.options?.noAdvertise ? [] : others.flatMap(({ webSocket }) => webSocket);
    return {
      ...listen,
      urls: [...new Set([...listen.urls, ...others.flatMap(({ leafs }) => leafs)])],
      webSocketUrls: [...new Set([...listen.webSocketUrls, ...webSockets])],
    };
  }

  /** Call it when the URLs of this cluster have changed: advertises the new ones to accepted leaf nodes. */
  announceUrls(): void {
    const listen = this.#listen;
    if (listen === null) return;
    for (const session of this.all) if (session instanceof LeafAccepted) session.announceUrls(listen);
  }

  /** Sends the leaf node the new URLs at which this cluster accepts leaf nodes, if they changed. */
  #sendUrls(session: LeafAccepted, before: LeafListenOptions | null, after: LeafListenOptions | null): void {
    const same = isDeepStrictEqual(
      [before?.urls, before?.webSocketUrls],
      [after?.urls, after?.webSocketUrls],
    );
    if (after !== null && !same) session.announceUrls(after);
  }

  #open<S extends LeafSession>(session: S): S {
    this.all.add(session);
    this.#byId.set(session.id, session);
    return session;
  }

  // ---- called by forward ----

  leafsOf(account: number): ReadonlySet<LeafSession> {
    return this.#ready.get(account)?.all ?? this.#none;
  }

  leafsFor(account: number, holder: number): ReadonlySet<LeafSession> {
    return this.#ready.get(account)?.interestedIn(holder) ?? this.#none;
  }

  /** The number of an account's leaf nodes, without those that are disconnected. */
  linkedCount(account: number): number {
    const leafs = this.#ready.get(account);
    return leafs === undefined ? 0 : leafs.all.size - leafs.disconnected.size;
  }

  accountsInUse(): number[] {
    return [...this.#ready].filter(([, { all }]) => all.size > 0).map(([account]) => account);
  }

  leaf(id: number): LeafSession | undefined {
    return this.#byId.get(id);
  }

  // ---- called by sessions ----

  loopSubject(account: number): Uint8Array {
    let subject = this.#loopSubjects.get(account);
    if (subject === undefined) {
      subject = bytesOf(`$LDS.${base62(this.core.random, LOOP_CHARACTERS)}`);
      this.#loopSubjects.set(account, subject);
    }
    return subject;
  }

  delaysLogin(session: LeafAccepted): boolean {
    return this.core.pair?.leafLogins.delays(session) ?? false;
  }

  leafLogin(asked: LeafConnect, from: LeafAccepted): LoginResult {
    const login = this.core.logins.login(asked, from);
    if (login === null) this.core.knownServers.leafRefused(asked, from.remote.ip);
    return login;
  }

  replaceDuplicate(session: LeafAccepted): void {
    const namesakes = this.#ready.get(session.account)?.named(session.peer.serverName) ?? [];
    closeOlderLeafs(session, namesakes, this.core.environment.log);
  }

  checkAccount({ options, peer }: HubSession): string | null {
    const { gateways } = this.core;
    const wrong = wrongAccount(options, peer.remoteAccount, gateways !== null);
    return wrong ?? gateways?.identities.loggedIn(options, peer.remoteAccount) ?? null;
  }

  leafReady(session: LeafSession, now: Millis): void {
    const { account } = session;
    if (this.#closesLoop(session)) return session.closeForLoop();
    this.#refusedSizes.apply(peerOf(session), session, now);
    this.limitPayload(session);
    if (!session.isSidecarLink) {
      this.core.system.leafJoined(account);
      if (session.solicited) this.#noteHubAccount(session);
    }
    if (!this.#ready.has(account)) this.#ready.set(account, new AccountLeafs());
    this.#ready.get(account)!.add(session);
    this.remotes.ready(session, now);
    const role = session.peer.isSpoke ? "hub" : "spoke";
    this.core.environment.log.info(
      `${session.name} - Leafnode connection ${session.solicited ? "created" : "accepted"} for account ` +
        `"${this.core.accounts.text(account)}" with "${session.peer.serverName}", as ${role}`,
      { ...session.fields, peer: session.peer.serverName, account: this.core.accounts.text(account) },
    );
    this.duplicates.joined(session);
    this.core.knownServers.leafConnected(session);
    this.core.gateways?.leafJoined(account);
    this.core.system.loggingIn(session);
  }

  #noteHubAccount({ account, peer: { remoteAccount } }: LeafSession): void {
    const name = this.core.accounts.text(account);
    if (remoteAccount === "" || remoteAccount === name) this.hubAccounts.delete(name);
    else this.hubAccounts.set(name, remoteAccount);
  }

  /** nats-server announces neither the max_payload of an account nor that of a user. So messages to a hub are
   *  limited to the smallest max_payload of our own account, of our credentials, and of the account's JWT in
   *  the cluster. */
  limitPayload(session: LeafSession): void {
    if (!(session instanceof LeafSolicited)) return;
    const { core } = this;
    const { payload } = boundsOf(core.options.accounts, core.accounts.text(session.account));
    const ofUser = session.options.credentials?.payloadMax ?? -1;
    const ofCluster = this.inspector.detailsOf(session)?.payloadMax ?? -1;
    if (session.payload.configure(payload, ofUser, ofCluster)) core.stale(session.account);
  }

  /** Disconnects leaf nodes whose cluster is now also reached by a gateway. The leaf node connection and the
   *  gateway form a loop. The usual loop detection misses it, because `$LDS` interest does not cross
   *  gateways. */
  gatewayJoined(cluster: string): void {
    this.core.regionsChanged();
    for (const link of this.all) {
      const isRing =
        link.ready &&
        gatewayOf(link.peer.cluster) === cluster &&
        this.core.gateways?.regions.reaches(cluster, link.account);
      if (isRing === true && link.closing === null) link.closeForLoop();
    }
  }

  /** Whether this connection forms a loop that `$LDS` interest cannot detect. There are two such cases.
   *  First, the hub's cluster is also a spoke of this server: interest is never sent back to the cluster that
   *  it came from (source: leafnode.md §6). Second, a gateway also reaches the cluster: `$LDS` interest does
   *  not cross gateways. */
  #closesLoop({ solicited, account, peer: { cluster } }: LeafSession): boolean {
    if (cluster === "") return false;
    if (this.core.gateways?.regions.reaches(gatewayOf(cluster), account) === true) return true;
    if (!solicited) return false;
    return [...this.leafsOf(account)].some(
      (link) => !link.solicited && link.peer.isSpoke && link.peer.cluster === cluster,
    );
  }

  leafPaused(session: LeafSession, why: string, now: Millis): void {
    this.#ready.get(session.account)?.disconnected.add(session);
    this.duplicates.left(session);
    this.core.knownServers.peers.remove(session, now);
    this.remotes.paused(session, why, now);
  }

  leafResumed(session: LeafSession, now: Millis): void {
    this.#ready.get(session.account)?.disconnected.delete(session);
    this.duplicates.joined(session);
    this.core.knownServers.leafConnected(session);
    this.remotes.resumed(session, now);
  }

  payloadRefused(session: LeafSession): void {
    this.#refusedSizes.add(peerOf(session), session.payload, this.core.now());
  }

  leafWithdrawn(session: LeafSession): void {
    this.#ready.get(session.account)?.remove(session);
    this.core.stale(session.account);
  }

  scheduleRemoval(session: LeafSession): void {
    this.leafWithdrawn(session);
    this.core.cleanup.removeRows(
      () => session.rows.pop(),
      () => this.#byId.delete(session.id),
    );
  }

  leafEnded(session: LeafSession, reason: CloseReason, now: Millis): void {
    this.all.delete(session);
    this.core.knownServers.leafEnded(session, now);
    this.core.pair?.leafLogins.remove(session);
    this.duplicates.left(session);
    if (session instanceof LeafAccepted) this.core.logins.members.remove(session);
    if (session instanceof LeafSolicited) this.remotes.logins?.end(session.request);
    const isFence = session instanceof LeafSolicited && session.fence !== null;
    if (session.isReplaced || isFence) return void this.core.sessions.delete(session.id);
    if (session instanceof LeafSolicited) {
      this.remotes.ended(session, reason, now);
      this.remotes.tick(now);
    }
    const account = session.account === 0 ? "" : this.core.accounts.text(session.account);
    const said = account === "" ? "" : ` - Account: "${account}"`;
    const peer = session.peer.serverName || (session.fields.peer ?? "");
    const fields = { ...session.fields, peer, account, reason };
    this.core.environment.log.info(`${session.name} - Leafnode connection closed: ${reason}${said}`, fields);
    this.core.ended(session, reason, now);
    this.core.cleanup.continueTurn();
  }
}

/** Whether two remotes have the same options apart from their index, so that a connection can stay open. */
export function isSameRemote(one: LeafRemoteOptions, other: LeafRemoteOptions): boolean {
  return isDeepStrictEqual({ ...one, index: 0 }, { ...other, index: 0 });
}

const PASS_ISOLATION: Holders = RECEIVERS.isolatedSpoke.interest | RECEIVERS.isolatedHub.interest;

/** An account's leaf node connections that have completed their handshake. There may be thousands, so an
 *  operation on one connection must not iterate over all of them. */
class AccountLeafs {
  readonly all = new Set<LeafSession>();
  /** The leaf nodes whose resumable link is waiting for a new connection. */
  readonly disconnected = new Set<LeafSession>();
  readonly #unisolated = new Set<LeafSession>();
  /** The accepted connections, by server name. The lists are replaced rather than changed, because a member
   *  may close while its list is being iterated. */
  readonly #byName = new Map<string, readonly LeafSession[]>();

  add(session: LeafSession): void {
    const { isolated, serverName } = session.peer;
    this.all.add(session);
    if (!isolated) this.#unisolated.add(session);
    if (!session.solicited) this.#byName.set(serverName, [...this.named(serverName), session]);
  }

  remove(session: LeafSession): void {
    for (const set of [this.all, this.disconnected, this.#unisolated]) set.delete(session);
    const namesakes = this.named(session.peer.serverName).filter((other) => other !== session);
    if (namesakes.length === 0) this.#byName.delete(session.peer.serverName);
    else this.#byName.set(session.peer.serverName, namesakes);
  }

  /** The accepted connections with this server name. */
  named(name: string): readonly LeafSession[] {
    return this.#byName.get(name) ?? [];
  }

  /** The connections to which interest may be advertised if it comes from this kind of peer (`holder`). */
  interestedIn(holder: number): ReadonlySet<LeafSession> {
    return hasHolder(PASS_ISOLATION, holder) ? this.all : this.#unisolated;
  }
}
