// The core of a router, which is the whole server without its sockets. It wires the sessions, the interest
// store and the forwarder together. Every server that is not a tunnel is a router. The network driver calls
// it in production, and tests call it directly.

import { ReplyKeys } from "../access/border/reply-keys.ts";
import type { DialRequest } from "../connection/gateway/dial-request.ts";
import type { CloseReason, DialFailure } from "../connection/session/close.ts";
import type { Address, Session } from "../connection/session/session.ts";
import { type CertificateNames, CLEAR, type SessionTransport } from "../connection/session/transport.ts";
import type { ListenerKind } from "../connection/tls/settings.ts";
import { Generations } from "../interest/generation.ts";
import { InterestStore } from "../interest/store.ts";
import { Arena, arenaBytes } from "../lib/arena.ts";
import { type Millis, NEVER } from "../lib/clock.ts";
import { NameTable } from "../lib/intern.ts";
import { QUEUE_COUNT_MAX } from "../lib/limits.ts";
import { regionOf } from "../lib/region-name.ts";
import { S2Buffers } from "../protocol/s2/s2-buffers.ts";
import { S2Compressor } from "../protocol/s2/s2-compressor.ts";
import { ConfiguredUsers } from "../router/auth/configured-users.ts";
import { Logins } from "../router/auth/logins.ts";
import type { ClientSession } from "../router/client/session.ts";
import { SubscriptionTable } from "../router/client/subscriptions.ts";
import type { GatewayInbound } from "../router/gateway/inbound.ts";
import type { GatewayOutbound } from "../router/gateway/outbound.ts";
import type { GatewayRemotes } from "../router/gateway/remotes.ts";
import { KnownServers } from "../router/known-servers/known-servers.ts";
import { LeafAccepted } from "../router/leaf/accepted.ts";
import type { LeafDialRequest } from "../router/leaf/hub-session.ts";
import type { LeafSession } from "../router/leaf/session.ts";
import { Operator } from "../router/operator/operator.ts";
import { Clients } from "../router/peers/clients.ts";
import { ClosedReceivers } from "../router/peers/closed-receivers.ts";
import type { PeerCore } from "../router/peers/core.ts";
import { Gateways } from "../router/peers/gateways.ts";
import { InterestCleanup } from "../router/peers/interest-cleanup.ts";
import { LameDuck, type LameDuckTimes } from "../router/peers/lame-duck.ts";
import { Leafs } from "../router/peers/leafs.ts";
import { Routes } from "../router/peers/routes.ts";
import { RulesDigest } from "../router/peers/rules-digest.ts";
import { FastPathMemory } from "../router/routing/fast-path/memory.ts";
import { Forwarder } from "../router/routing/forward.ts";
import { ImportTable } from "../router/routing/imports/import-table.ts";
import { Propagator } from "../router/routing/propagate.ts";
import type { RoutingCore } from "../router/routing/receivers/core.ts";
import { ReplyWindow } from "../router/routing/receivers/reply-window.ts";
import { NONE } from "../router/routing/receivers/targets.ts";
import { ClashWatch } from "../router/sidecar/clashes/clash-watch.ts";
import { NameClashes } from "../router/sidecar/clashes/name-clashes.ts";
import { Failover, type Pair } from "../router/sidecar/failover/failover.ts";
import { Inspector } from "../router/sidecar/inspector/inspector.ts";
import { System } from "../router/system.ts";
import { BaseCore } from "./base-core.ts";
import { attempt, deadlineOfSessions, tickSessions } from "./deadlines.ts";
import { failoverCoreOf } from "./failover-core.ts";
import type { CoreOptions, Environment } from "./options.ts";
import type { RegionView } from "./region-view.ts";
import { Readiness } from "./router-readiness.ts";
import { RouterRegions } from "./router-regions.ts";
import { Digests } from "./settings-digests.ts";

/** The empty set, returned for a kind of connection that is not configured. */
const NO_SESSIONS: ReadonlySet<never> = Object.freeze(new Set<never>());

export class Core extends BaseCore implements PeerCore, RoutingCore {
  // The store must be created first: only the first few WebAssembly memories of a process grow without being
  // copied.
  readonly store: InterestStore = new InterestStore(this.seed);
  readonly #arenaBytes: number = arenaBytes(this.options.arenaBytes);
  /** null if the fast path is off or not available. */
  readonly fastPathMemory: FastPathMemory | null =
    this.options.fastPath === true ? FastPathMemory.load(this.#arenaBytes) : null;
  readonly arena: Arena = new Arena(this.options.arenaBytes, this.fastPathMemory?.arena(this.#arenaBytes));
  readonly generations: Generations = new Generations(
    this.fastPathMemory?.generations,
    this.fastPathMemory?.subjectGenerations,
  );
  readonly replyWindow: ReplyWindow = new ReplyWindow(this.seed);
  readonly queues: NameTable = new NameTable(this.seed, QUEUE_COUNT_MAX);
  readonly subscriptions: SubscriptionTable = new SubscriptionTable(this.store);

  readonly isTunnel = false;
  /** Always false, so that monitoring samples a router every second. Only an idle tunnel is sampled less
   *  often. */
  readonly isQuiet = false;
  readonly replyKeys = new ReplyKeys(() => this.failover.key);
  readonly s2Buffers = new S2Buffers();
  readonly s2Compressor = new S2Compressor();
  users: ConfiguredUsers;
  /** It is null if accounts and users come from the configuration. */
  readonly operator: Operator | null;
  readonly forwarder: Forwarder;
  readonly interest: Propagator;
  readonly clashes: NameClashes;
  readonly clashWatch = new ClashWatch(this);
  readonly traffic: ImportTable;
  readonly system: System;
  readonly cleanup: InterestCleanup;
  readonly gateways: Gateways | null;
  readonly regions: RegionView = new RouterRegions(this);
  readonly inspector: Inspector;
  readonly failover: Failover;
  /** The pair of sidecars to which this server belongs. It is null unless the gateway name has the form
   *  `region/server`. */
  readonly pair: Pair | null;
  readonly readiness = new Readiness(this);
  leafs: Leafs | null;
  readonly routes: Routes;
  /** It is null unless the server is in lame duck mode. */
  lame: LameDuck | null = null;
  readonly clients: Clients;
  readonly logins: Logins;
  readonly #closedReceivers = new ClosedReceivers(this);
  readonly knownServers: KnownServers = new KnownServers(this);
  readonly rulesDigest = new RulesDigest();
  readonly digests = new Digests();

  constructor(options: CoreOptions, environment: Environment) {
    super(options, environment);
    this.interest = new Propagator(this);
    this.cleanup = new InterestCleanup(this.store, this.interest, environment.log);
    this.logins = new Logins(this, environment);
    this.users = new ConfiguredUsers(options.accounts, this.accounts);
    for (const account of this.users.own) this.generations.bump(account);
    const cluster = options.gateway?.identity.gateway ?? options.client.cluster;
    this.clashes = new NameClashes(this, regionOf(cluster));
    this.traffic = new ImportTable(this, cluster);
    this.forwarder = new Forwarder(this, cluster, options.client.serverId, options.cacheSlots);
    this.system = new System(this, this.users.system);
    this.gateways = options.gateway === null ? null : new Gateways(this, options.gateway);
    this.inspector = new Inspector(this);
    this.failover = new Failover(failoverCoreOf(this));
    this.pair = this.failover.pair;
    this.leafs = options.leaf === null ? null : new Leafs(this, options.leaf);
    this.routes = new Routes(this, options.route ?? null);
    this.clients = new Clients(this);
    const { operator = null } = options.accounts;
    this.operator = operator === null ? null : new Operator(this, operator);
    if (operator === null) this.traffic.replace(options.traffic ?? []);
  }

  // ---- called by the network driver ----

  acceptClient(remote: Address, now: Millis, transport: SessionTransport = CLEAR): ClientSession {
    return this.opened(this.clients.accept({ remote, now, transport }));
  }

  /** Accepts an inbound gateway connection. Only called when a gateway is configured. */
  acceptGateway(remote: Address, now: Millis, certificate: CertificateNames | null = null): GatewayInbound {
    return this.opened(this.gateways!.accept({ remote, now, transport: { ...CLEAR, certificate } }));
  }

  /** Creates the session for an outbound gateway connection that is open and has completed any TLS
   *  handshake. */
  dialed(request: DialRequest, remote: Address, now: Millis): GatewayOutbound {
    return this.opened(this.gateways!.dialed(request, { remote, now }));
  }

  /** Accepts a leaf node connection. Only called when leaf nodes may connect. */
  acceptLeaf(remote: Address, now: Millis, transport: SessionTransport): LeafSession {
    return this.opened(this.leafs!.accept({ remote, now, transport }));
  }

  /** Creates the session for a newly opened connection to a hub. */
  leafDialed(
    request: LeafDialRequest,
    remote: Address,
    now: Millis,
    transport: SessionTransport,
  ): LeafSession {
    return this.opened(this.leafs!.dialed(request, { remote, now, transport }));
  }

  leafDialFailed(request: LeafDialRequest, failure: DialFailure, now: Millis): void {
    this.leafs!.dialFailed(request, failure, now);
  }

  /** Call it when the dial for an outbound gateway connection has failed. */
  dialFailed(request: DialRequest, failure: DialFailure, now: Millis): void {
    this.gateways?.dialFailed(request, failure, now);
  }

  handshakeFailed(kind: ListenerKind, host: string, why: string): void {
    this.knownServers.handshakeFailed(kind, host, why);
  }

  /** Starts dialing the remotes. The listeners must already be open. */
  start(now: Millis): void {
    this.remotes?.start(now);
    this.leafs?.remotes.start(now);
    this.routes.remotes.start(now);
    this.pair?.start(now);
    this.#dialAll(now);
  }

  #dialAll(now: Millis): void {
    this.remotes?.tick(now);
    this.leafs?.remotes.tick(now);
    this.routes.remotes.tick(now);
  }

  /** Call it at or after `deadline`, and at least every few hundred milliseconds while bytes are pending. */
  tick(now: Millis, sessions: Iterable<Session> = this.sessions.values()): void {
    const { log } = this.environment;
    attempt(log, () => this.#dialAll(now));
    tickSessions(sessions, this.options, now);
    for (const part of this.#timedParts) attempt(log, () => part?.tick(now));
    attempt(log, () => this.linkWatch.tick(now));
    attempt(log, () => this.readiness.tick(now));
    attempt(log, () => this.#closedReceivers.tick(now));
    attempt(log, () => this.cleanup.step());
  }

  /** The parts that have timers, in the order in which they tick. */
  get #timedParts(): ({ readonly deadline?: Millis; tick(now: Millis): void } | null | undefined)[] {
    const { failover, inspector, clashWatch, pair, operator, system, gateways, routes, lame } = this;
    const duplicates = this.leafs?.duplicates;
    const ofSidecar = [failover, inspector, clashWatch, pair, pair?.leafLogins];
    return [...ofSidecar, operator, system, gateways, duplicates, routes, this.knownServers, lame];
  }

  /** The earliest of all deadlines; 0 while interest of closed connections is still being removed. */
  get deadline(): Millis {
    let earliest = this.cleanup.isIdle ? deadlineOfSessions(this.sessions.values(), this.options) : 0;
    for (const part of [this.remotes, this.leafs?.remotes, ...this.#timedParts])
      earliest = Math.min(earliest, part?.deadline ?? NEVER);
    return earliest;
  }

  /** Applies new options; identity and listeners must be unchanged. Valid connections stay open. */
  reconfigure(options: CoreOptions): void {
    const { options: before, users } = this;
    const now = this.environment.clock.now();
    this.options = options;
    this.users = new ConfiguredUsers(options.accounts, this.accounts);
    this.operator?.reconfigure(options.accounts.operator?.preload ?? []);
    if (options.gateway !== null) this.gateways?.reconfigure(options.gateway, now);
    this.#reconfigureLeafs(options, now);
    this.routes.reconfigure(options.route ?? null, now);
    for (const account of this.users.own) {
      if (users.own.has(account)) continue;
      this.generations.bump(account);
      this.gateways?.accountAdded(account);
    }
    if (this.operator === null) this.traffic.replace(options.traffic ?? []);
    this.logins.review(before.accounts);
    this.clients.renew(now);
    this.#dialAll(now);
  }

  #reconfigureLeafs({ leaf }: CoreOptions, now: Millis): void {
    if (leaf === null) this.leafs?.closeHubs(now);
    else if (this.leafs !== null) this.leafs.reconfigure(leaf, now);
    else {
      this.leafs = new Leafs(this, leaf);
      this.leafs.remotes.start(now);
    }
  }

  /** Closes clients and leaf nodes one by one, then calls `over`. The caller must accept no new
   *  connections. */
  lameDuck(times: LameDuckTimes, now: Millis, over: () => void): void {
    if (this.lame !== null) return;
    this.routes.gossip.announceLameDuck(now);
    this.knownServers.links.announceLeaving();
    this.lame = new LameDuck(this.environment, [...this.sessions.values()], times, now, over);
  }

  override stop(): void {
    this.system.events?.stopping(this.now());
    this.pair?.stop();
    this.remotes?.stop();
    this.leafs?.remotes.stop();
    this.routes.remotes.stop();
    super.stop();
  }

  /** Why this server must not forward, if another server uses the same name; otherwise null. */
  get nameConflict(): string | null {
    return this.failover.conflicts.problem;
  }

  /** Called when a region has connected or disconnected, or a reload has changed the regions that accounts
   *  reach. */
  regionsChanged(): void {
    this.inspector.review();
    this.failover.regionsChanged();
  }

  get serverSessions(): Session[] {
    return [...this.routes.ready, ...this.outbounds, ...this.inbounds, ...(this.leafs?.all ?? [])];
  }

  /** A silent edge server counts as having left, although its connection is still open. */
  silenceChanged(session: Session, isSilent: boolean): void {
    if (!(session instanceof LeafAccepted)) return;
    if (isSilent) this.knownServers.peers.remove(session, session.lastActivity);
    else this.knownServers.leafConnected(session);
  }

  protected override accountForgotten(account: number): void {
    this.generations.bump(account);
  }

  get ownAccounts(): ReadonlySet<number> {
    return this.users.own;
  }

  isSystem(account: number): boolean {
    return account === this.users.system;
  }

  get systemAccountName(): string {
    return this.accounts.text(this.users.system);
  }

  /** Remembers a new subscription, so that replies to it are routed back to this cluster. */
  recentInterest(account: number, buf: Uint8Array, from: number, to: number, now: Millis): void {
    if (this.hasGateways) this.replyWindow.subscribed(account, buf, from, to, now);
  }

  /** Invalidates the cached receivers of the account and of the accounts from which it imports. */
  stale(account: number): void {
    this.generations.bump(account);
    for (const { exporter } of this.traffic.streamsOf(account) ?? []) this.generations.bump(exporter);
  }

  get fastPath() {
    return this.forwarder.fastPath;
  }

  get hasGateways(): boolean {
    return this.gateways !== null;
  }

  get remotes(): GatewayRemotes | null {
    return this.gateways?.remotes ?? null;
  }

  get inbounds(): ReadonlySet<GatewayInbound> {
    return this.gateways?.inbounds ?? NO_SESSIONS;
  }

  /** Outbound gateway connections whose handshake is done, nearest first. */
  get outbounds(): readonly GatewayOutbound[] {
    return this.gateways?.outbounds ?? NONE;
  }

  leafsOf(account: number): ReadonlySet<LeafSession> {
    return this.leafs?.leafsOf(account) ?? NO_SESSIONS;
  }

  leafsFor(account: number, holder: number): ReadonlySet<LeafSession> {
    return this.leafs?.leafsFor(account, holder) ?? NO_SESSIONS;
  }

  leaf(id: number): LeafSession | undefined {
    return this.leafs?.leaf(id);
  }

  override ended(session: Session, reason: CloseReason, now: Millis): void {
    super.ended(session, reason, now);
    this.#closedReceivers.add(session, now);
    this.system.ended(session, reason, now);
  }

  /** Whether leaf nodes may connect, over any transport. */
  get acceptsLeafs(): boolean {
    return (this.options.leaf?.listen ?? null) !== null;
  }
}
