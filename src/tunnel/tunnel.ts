// The tunnel is a proxy for the gateway connections of an existing super-cluster. Each connection passes
// through one tunnel at each end of the WAN, and gains fair queueing, compression and a resumable link
// between the two. Names, interest and PINGs remain those of the nats-servers, so a tunnel needs no accounts,
// routing or election.
//
// This class owns the connections and the destinations, runs their timers, and applies reloads. Start with
// README.md in this folder, which follows a connection through the files.

import { isDeepStrictEqual } from "node:util";
import { configuredRules } from "../access/border/rules.ts";
import type { DialRequest } from "../connection/gateway/dial-request.ts";
import { isRemoved, optionsOf, pendingMaxOf } from "../connection/gateway/options.ts";
import { type BudgetUser, RegionBudgets } from "../connection/gateway/region-budgets.ts";
import type { DialFailure } from "../connection/session/close.ts";
import type { Address, Session } from "../connection/session/session.ts";
import { type CertificateNames, CLEAR } from "../connection/session/transport.ts";
import { type Millis, NEVER } from "../lib/clock.ts";
import { REGION_CONNECTIONS_MAX } from "../lib/limits.ts";
import type { Egress } from "../wan/queueing/egress.ts";
import { type Demand, RateShares } from "../wan/queueing/rate-shares.ts";
import type { TunnelingCore } from "./base/core.ts";
import { LoadMonitor } from "./base/load-monitor.ts";
import { hopAddress } from "./base/loopback.ts";
import type { TunnelOptions } from "./base/options.ts";
import { SeenNames } from "./base/seen-names.ts";
import { type AdmittedConnection, DIAL_DELAY_MILLIS, TunnelConnection } from "./connection.ts";
import { Destination } from "./dialing/destination.ts";
import type { Dial } from "./dialing/dial.ts";
import { Directory } from "./dialing/directory.ts";
import { LocalRegion } from "./dialing/local-region.ts";
import { Departures } from "./failover/remote-end.ts";
import { endEarlierConnections, redialAnnounced } from "./redial.ts";
import { TunnelInterestCache } from "./relay/interest-cache.ts";
import { SuperClusterRequests } from "./requests.ts";
import { ServerProbe } from "./server-probe.ts";
import { refusalAt, type TunnelLogin } from "./sockets/admission.ts";
import { DialedSession } from "./sockets/dialed-session.ts";

/** An estimate of the memory that a connection's two idle sessions use. */
const CONNECTION_BYTES = 64 * 1024;

/** While more sockets than this are in `pending`, no extra ticks are scheduled, because each tick visits all
 *  of them. */
const FLOOD_SOCKETS = 1_000;

type Direction = TunnelConnection["direction"];
type ConnectionIn<D extends Direction> = Extract<AdmittedConnection, { direction: D }>;

export class Tunnel {
  /** The local cluster's nats-servers, which inbound connections are dialed to. */
  readonly cluster: Destination;
  readonly localRegion: LocalRegion;
  readonly directory: Directory = new Directory(this);
  /** The remote regions, by name. */
  readonly regions: ReadonlyMap<string, Destination> = this.directory.all;
  /** Probes the co-located nats-server. It is null on a dedicated host. */
  readonly serverProbe: ServerProbe | null;
  /** The gateway connections, from their admission until both of their sockets have closed. */
  readonly connections = new Set<AdmittedConnection>();
  /** The accepted sockets that are not in `connections`: peers that have not logged in, and tunnels that only
   *  resume a link, announce a redial or send queries. Anyone can open thousands of these, which must not
   *  slow down the frequent searches of `connections`. */
  readonly pending = new Set<TunnelConnection>();
  /** The unknown parts of INFO and CONNECT lines that the tunnel has dropped, each with the name of the
   *  socket on which it arrived. */
  readonly unknown: SeenNames = new SeenNames((part, peer) =>
    this.core.environment.log.warn(
      `${peer} - Not forwarding ${part}, which this version does not know (logged once)`,
    ),
  );
  readonly budgets: RegionBudgets;
  readonly interestCache: TunnelInterestCache;
  readonly departures: Departures = new Departures(this.connections);
  readonly load = new LoadMonitor();
  readonly requests: SuperClusterRequests = new SuperClusterRequests(this);
  readonly rateShares = new RateShares();
  /** Called when a connection that completed its handshake has ended, before its counters are freed. */
  onEnded: (connection: AdmittedConnection, now: Millis) => void = () => {};
  /** The dialed sockets that do not belong to a connection yet. */
  readonly #dialed = new Set<DialedSession>();
  /** The regions whose loopback listener could not be opened. The error is logged only once. */
  readonly #unopened = new WeakSet<Destination>();
  #isStarted = false;
  #wakesAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(
    readonly core: TunnelingCore,
    public options: TunnelOptions,
  ) {
    this.cluster = new Destination(this, options.identity.gateway, "cluster");
    this.localRegion = new LocalRegion(this, options.identity.gateway, "wan");
    this.budgets = new RegionBudgets(
      () => this.options,
      () => this.#budgetUsers(),
      core.refusals,
    );
    this.interestCache = new TunnelInterestCache(core);
    this.serverProbe = options.hop && new ServerProbe(this, options.hop);
    this.#applyOptions();
  }

  // ---- called by the network driver ----

  /** Creates the session for a peer that has connected to `port`. `leadsTo` names the region that this
   *  listener serves, and is omitted for `gateway.listen`. */
  acceptGateway(
    remote: Address,
    now: Millis,
    certificate: CertificateNames | null,
    port: number,
    leadsTo?: string,
  ): Session {
    const { core, options } = this;
    const isTunnelPort = leadsTo !== undefined;
    const region = isTunnelPort ? this.regions.get(leadsTo) : undefined;
    const socket = core.connection({ remote, now, transport: { ...CLEAR, certificate } }, options.pendingMax);
    const direction = isTunnelPort ? "outbound" : "inbound";
    const connection = new TunnelConnection(this, direction, region ?? this.cluster, socket, port);
    this.pending.add(connection);
    this.#planTick(now);
    // A reload removed the region while the TLS handshake was in progress.
    if (isTunnelPort && region === undefined) connection.accepted.close("Configuration Changed");
    return core.opened(connection.accepted);
  }

  /** Requests an early tick, because a new connection must dial before the next regular one. All new
   *  connections share one timer, since each tick visits every connection. In a flood they wait for the
   *  regular tick. */
  #planTick(now: Millis): void {
    if (now < this.#wakesAt || this.pending.size > FLOOD_SOCKETS) return;
    this.#wakesAt = now + DIAL_DELAY_MILLIS;
    this.core.environment.wakeIn?.(DIAL_DELAY_MILLIS + 1);
  }

  /** Creates the session for a socket that a Dial has opened. `local` is the address of our end. */
  dialed(request: DialRequest, remote: Address, now: Millis, local: Address): Session {
    const dial = request as Dial;
    const { name, side } = dial.destination;
    const link =
      side === "wan" && !dial.destination.isLocalRegion ? optionsOf(this.options.links, name) : undefined;
    const socket = this.core.connection({ remote, now }, pendingMaxOf(this.options, name), link, true);
    if (socket.egress.queue !== null) socket.egress.queue.drops.gateway = name;
    const session = new DialedSession(socket, this, dial, local);
    this.#dialed.add(session);
    if (this.#isStarted) dial.opened(session);
    else session.close("Server Shutdown");
    return this.core.opened(session);
  }

  dialFailed(request: DialRequest, failure: DialFailure, now: Millis): void {
    if (this.#isStarted) (request as Dial).notOpened(failure, now);
  }

  // ---- called by the core ----

  /** Starts probing the local cluster and the remote regions. The listeners must already be open. */
  start(): void {
    this.#isStarted = true;
    for (const region of this.regions.values()) this.updateListener(region);
  }

  /** Closes all sockets. An inbound connection from another tunnel may stay open for one more round trip, so
   *  that the other tunnel can fail over without loss. */
  stop(): void {
    this.#isStarted = false;
    for (const destination of this.#destinations) destination.stop();
    for (const connection of this.#all) connection.stop(this.core.now());
    for (const session of this.#dialed) if (session.connection === null) session.close("Server Shutdown");
  }

  get #all(): TunnelConnection[] {
    return [...this.connections, ...this.pending];
  }

  get #destinations(): Destination[] {
    return [this.cluster, ...this.regions.values()];
  }

  get deadline(): Millis {
    if (!this.#isStarted) return NEVER;
    let earliest = Math.min(
      this.serverProbe?.deadline ?? NEVER,
      ...this.#destinations.map(({ deadline }) => deadline),
    );
    for (const { deadline } of this.#all) earliest = Math.min(earliest, deadline);
    return earliest;
  }

  /** Runs the timers. Call it at `deadline` and several times per second, or once per second while the tunnel
   *  is idle. */
  tick(now: Millis): void {
    if (!this.#isStarted) return;
    this.load.tick(now, this.core.environment.busyMillis?.() ?? 0);
    this.cluster.tick(now);
    this.directory.tick(now);
    this.serverProbe?.tick(now);
    for (const connection of this.connections) connection.tick(now);
    for (const connection of this.pending) {
      connection.tick(now);
      if (now - connection.accepted.startedAt < DIAL_DELAY_MILLIS) this.#planTick(now);
    }
    for (const session of this.#dialed) if (session.connection !== null) this.#dialed.delete(session);
    for (const region of this.regions.values()) {
      this.#divideRate(region.name, now);
      if (this.serverProbe !== null) this.updateListener(region);
    }
    this.interestCache.tick();
    this.budgets.tick(now);
  }

  #divideRate(region: string, now: Millis): void {
    const { rateMax } = optionsOf(this.options.links, region);
    if (rateMax !== undefined) this.rateShares.divide(region, rateMax, this.#outputsTo(region), now);
  }

  #outputsTo(region: string): Egress[] {
    return this.connectionsOf(region, "outbound").map(({ dialed }) => dialed.egress);
  }

  /** Returns the bandwidth demand of each outbound connection to the region, for sharing `max_rate`. */
  demandsOf(region: string): Demand[] {
    return this.#outputsTo(region).map((output) => this.rateShares.demandOf(output, this.core.now()));
  }

  /** Whether any connection is close to its share of `max_rate`. */
  get isRateLimited(): boolean {
    const outputs = [...this.regions.keys()].flatMap((region) => this.#outputsTo(region));
    return outputs.some((output) => this.rateShares.isLimited(output, this.core.now()));
  }

  get hasRules(): boolean {
    return this.regions.keys().some((region) => configuredRules(this.options.rules, region) !== null);
  }

  /** Returns the region's connections in one direction that have completed their handshake. This includes
   *  connections that are closing but still flushing their last messages. */
  connectionsOf<D extends Direction>(region: string, direction: D): ConnectionIn<D>[] {
    return [...this.connections].filter(
      (each): each is ConnectionIn<D> => each.ready && each.region === region && each.direction === direction,
    );
  }

  /** Yields the memory that each connection charges to its region's budget, such as input from the region,
   *  and interest that the region has not read yet. Our own messages that wait in a queue are not charged,
   *  because `max_backlog` limits them. */
  *#budgetUsers(): Iterable<BudgetUser> {
    for (const { relay, region, wan, accepted, dialed } of this.connections) {
      if (wan.ended) continue;
      const input = Math.max(0, wan.reader.heldBytes - (accepted.arriving?.reservedBytes ?? 0));
      const unconfirmed = accepted.resumable?.sent?.unconfirmedBytes ?? 0;
      const output = accepted.egress.pendingBytes + unconfirmed + dialed.egress.bytesBeforeLines;
      const heldBytes = CONNECTION_BYTES + input + output + wan.link.heldBytes;
      yield { session: wan, gateway: region, budget: relay.budget, heldBytes };
    }
  }

  /** Applies new options. A connection is closed only if its region was removed, if its login is now refused,
   *  or if new rules need interest that the relay has not kept. */
  reconfigure(options: TunnelOptions): void {
    const before = this.options;
    this.options = options;
    this.budgets.reconfigure();
    this.#applyOptions();
    this.requests.closeAll();
    for (const connection of this.#all) this.#review(connection, before);
    for (const region of this.regions.keys()) this.#divideRate(region, this.core.now());
  }

  #applyOptions(): void {
    const { core, options } = this;
    this.cluster.configure(options.clusterUrls);
    this.localRegion.configure(options.ownUrls);
    this.directory.configure();
    // Intern the configured accounts now, so that their rules apply even if a peer fills the name table.
    const listed = [options.rules.others, ...options.rules.remotes.values()].map((rules) => rules?.accounts);
    for (const name of [options.systemAccount, ...listed.flatMap((each) => [...(each?.keys() ?? [])])])
      core.accounts.intern(name);
  }

  #review(connection: TunnelConnection, before: TunnelOptions): void {
    const { accepted, dialed, relay, region } = connection;
    const { options } = this;
    if (isRemoved(before, options, region) && !this.regions.has(region))
      return accepted.close("Configuration Changed");
    if (dialed?.side === "wan") {
      dialed.egress.pendingMax = pendingMaxOf(options, region);
      connection.configureQueue();
    }
    const [old, next] = [before, options].map(({ rules }) => configuredRules(rules, region));
    // Apply new rules to a closing connection too, because it still sends its waiting messages.
    if (relay !== null && !isDeepStrictEqual(old, next) && !relay.reviewRules(this.core.now()))
      accepted.close("Configuration Changed");
    const { login } = accepted;
    if (login === null || accepted.closing !== null) return;
    const { password } = before.logins.get(login.asked.gateway) ?? before;
    this.core.logins.passwords.repeat(accepted, before.verifyAndMap ? null : password, (check) => {
      const refusal = refusalAt(this, connection, login, check);
      if (refusal === null || refusal === "waits") return;
      accepted.refuse(refusal.reason, `Closed after the reload: ${refusal.why}`, refusal.answer);
    });
  }

  // ---- called by connections and destinations ----

  /** Opens or closes the listener that leads to a destination, depending on whether the destination is
   *  reachable. Only a refused connection makes a nats-server try its next URL at once. */
  updateListener(region: Destination): void {
    const { name, side, outage } = region;
    const { ports, hop, identity } = this.options;
    const { environment } = this.core;
    if (side === "cluster") {
      // As without a tunnel, the gateway port is closed while its nats-server is down.
      if (hop !== null) environment.setAccepting?.("listen", outage.attempts === 0);
      return;
    }
    const port = ports.get(name);
    if (port !== undefined) environment.setAccepting?.(port, outage.attempts === 0);
    if (hop === null || !this.#isStarted) return;
    // The co-located server has no other path to the region, so the listener stays open early in an outage.
    // Later it is closed, because only refused dials make the server back off, or drop a region that it
    // discovered by gossip.
    const isWorthTrying = outage.attempts === 0 || (region.isOutageRecent && region.isConfigured);
    const isOpen = isWorthTrying && this.regions.get(name) === region && !this.#isInUse(name);
    const listener = isOpen
      ? { ...hopAddress(hop, name), names: region.hostNames, cluster: identity.gateway }
      : null;
    const error = environment.setLoopbackListener?.(name, listener) ?? null;
    if (error === null) this.#unopened.delete(region);
    else if (!this.#unopened.has(region)) {
      this.#unopened.add(region);
      environment.log.error(`Error listening for the connection to "${name}": ${error}; see --loopback-port`);
    }
  }

  /** Whether the co-located nats-server already has its connection to the region. The region's listener is
   *  then closed, because other servers on this machine also learn its URLs, and would lose a second on each
   *  dial to it. A paused socket may already be closed, with its FIN behind unread data, so it does not
   *  count. */
  #isInUse(region: string): boolean {
    const sockets = this.connectionsOf(region, "outbound").map(({ accepted }) => accepted);
    return sockets.length > 0 && sockets.every(({ closing, awaitsRoom }) => closing === null && !awaitsRoom);
  }

  /** Whether an accepted socket is one that this tunnel dialed itself, which means that the configuration has
   *  a loop. The source address alone is not enough, because the kernel reuses it for sockets with different
   *  destinations. Redial notices and queries do not count, since a tunnel may send those to itself. */
  hasDialed(from: Address, toPort: number): boolean {
    const own = this.#dialed
      .values()
      .find(
        ({ local, remote }) => local.port === from.port && local.ip === from.ip && remote.port === toPort,
      );
    return own?.dial.firstLine === null && own.dial.destination !== this.localRegion;
  }

  admitted(connection: AdmittedConnection): void {
    this.pending.delete(connection);
    this.connections.add(connection);
  }

  /** Called when a connection has completed its handshake. It closes the older connections of the same
   *  nats-server, and enforces the limit on connections per region. */
  identified(connection: AdmittedConnection): void {
    const { accepted, region, direction } = connection;
    endEarlierConnections(this, connection);
    this.updateListener(connection.destination);
    if (this.connectionsOf(region, direction).length <= REGION_CONNECTIONS_MAX) return;
    accepted.refuse("Maximum Connections Exceeded", `maximum connections exceeded for "${region}"`);
  }

  /** Handles another tunnel's redial notice. Only tunnels on dedicated hosts exchange these; see
   *  redial.ts. */
  redialAnnounced({ fields, asked }: TunnelLogin, now: Millis): void {
    if (this.serverProbe === null) redialAnnounced(this, fields, asked, now);
  }

  /** Removes a closed session that never carried messages, without counting it in the statistics. */
  forget(session: Session): void {
    this.core.sessions.delete(session.id);
    if (session instanceof DialedSession) this.#dialed.delete(session);
  }

  /** Called when both sockets of a connection have closed. */
  ended(connection: TunnelConnection, now: Millis): void {
    this.pending.delete(connection);
    if (connection.dialed !== null) connection.destination.release(connection.dialed.dial);
    if (!connection.isAdmitted()) return;
    const { accepted, dialed, ready, region, relay } = connection;
    this.connections.delete(connection);
    if (ready) {
      const { closing, lastError } = dialed.lastError === "" ? accepted : dialed;
      const reason = `${closing}`;
      const why = lastError === "" ? reason : `${reason}: ${lastError}`;
      const text = `${accepted.name} - Gateway connection closed: ${why} - Remote: "${region}"`;
      this.core.environment.log.info(text, { ...accepted.fields, peer: region, reason });
      this.regions.get(region)?.history.pushOver({ at: now, what: "closed", why });
      this.onEnded(connection, now);
    }
    relay.clear();
  }
}
