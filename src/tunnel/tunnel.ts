// The tunnel: Isthmus in the path of a super-cluster's own gateways. Each gateway connection of a nats-server
// passes, one to one, through a tunnel at each end of the WAN. Names, interest and PINGs stay those of the
// nats-servers, so a tunnel needs no accounts, no routing and no election. Between two tunnels a connection
// gets a fair queue, compression and a resumable link. README.md in this folder follows a connection through
// the files.

import { isDeepStrictEqual } from "node:util";
import { configuredRules } from "../border/rules.ts";
import { type Millis, NEVER } from "../lib/clock.ts";
import { REGION_CONNECTIONS_MAX } from "../lib/limits.ts";
import type { Egress } from "../sending/egress.ts";
import { type Demand, RateShares } from "../sending/rate-shares.ts";
import type { DialFailure } from "../sessions/common/close.ts";
import type { Address, Session } from "../sessions/common/session.ts";
import { type CertificateNames, CLEAR } from "../sessions/common/transport.ts";
import type { DialRequest } from "../sessions/gateway-common/dial-request.ts";
import { isRemoved, optionsOf, pendingMaxOf } from "../sessions/gateway-common/options.ts";
import { type BudgetUser, RegionBudgets } from "../sessions/gateway-common/region-budgets.ts";
import type { TunnelHost } from "./common/host.ts";
import { hopAddress } from "./common/loopback.ts";
import type { TunnelOptions } from "./common/options.ts";
import { SeenNames } from "./common/seen-names.ts";
import { type AdmittedConnection, DIAL_DELAY_MILLIS, TunnelConnection } from "./connection.ts";
import { LoadMonitor } from "./common/load-monitor.ts";
import { Destination } from "./dialing/destination.ts";
import type { Dial } from "./dialing/dial.ts";
import { Directory } from "./dialing/directory.ts";
import { LocalRegion } from "./dialing/local-region.ts";
import { Departures } from "./failover/remote-end.ts";
import { ServerProbe } from "./server-probe.ts";
import { endEarlierConnections, redialAnnounced } from "./redial.ts";
import { TunnelInterestCache } from "./relay/interest-cache.ts";
import { EstateRequests } from "./requests.ts";
import { refusalAt, type TunnelLogin } from "./sockets/admission.ts";
import { DialedSession } from "./sockets/dialed-session.ts";

/** An estimate of the memory of two idle sessions. */
const CONNECTION_BYTES = 64 * 1024;

/** More pending sockets than this make an extra tick too expensive. */
const FLOOD_SOCKETS = 1_000;

type Direction = TunnelConnection["direction"];
type ConnectionIn<D extends Direction> = Extract<AdmittedConnection, { direction: D }>;

export class Tunnel {
  readonly cluster: Destination;
  readonly localRegion: LocalRegion;
  readonly directory: Directory = new Directory(this);
  /** The other regions, by name. */
  readonly regions: ReadonlyMap<string, Destination> = this.directory.all;
  /** null for a tunnel on a host of its own. */
  readonly serverProbe: ServerProbe | null;
  /** The gateway connections, from their login until both of their sockets have ended. */
  readonly connections = new Set<AdmittedConnection>();
  /** The other accepted sockets: those that have not logged in, and those of tunnels that need no
   *  nats-server. They are kept apart because anyone can open thousands, and `connections` is searched
   *  often. */
  readonly pending = new Set<TunnelConnection>();
  /** What the tunnel has left out of INFO and CONNECT. The detail names the socket that received it. */
  readonly unknown: SeenNames = new SeenNames((part, peer) =>
    this.host.world.log.warn(`${peer} - This version does not know ${part}, and leaves it out (logged once)`),
  );
  readonly budgets: RegionBudgets;
  readonly interestCache: TunnelInterestCache;
  readonly departures: Departures = new Departures(this.connections);
  readonly load = new LoadMonitor();
  readonly requests: EstateRequests = new EstateRequests(this);
  readonly rateShares = new RateShares();
  /** Called for each connection that was ready and has ended, while it still has its counts. */
  onEnded: (connection: AdmittedConnection, now: Millis) => void = () => {};
  /** Sockets that we have dialed, and that belong to no connection yet. */
  readonly #dialed = new Set<DialedSession>();
  /** The regions whose listener on the loopback hop could not be opened. */
  readonly #unopened = new WeakSet<Destination>();
  #isStarted = false;
  #wakesAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(
    readonly host: TunnelHost,
    public options: TunnelOptions,
  ) {
    this.cluster = new Destination(this, options.identity.gateway, "cluster");
    this.localRegion = new LocalRegion(this, options.identity.gateway, "wan");
    this.budgets = new RegionBudgets(
      () => this.options,
      () => this.#budgetUsers(),
      host.refusals,
    );
    this.interestCache = new TunnelInterestCache(host);
    this.serverProbe = options.hop && new ServerProbe(this, options.hop);
    this.#applyOptions();
  }

  // ---- called by the network driver ----

  /** A peer has connected to `port`. `leadsTo` is the region of that listener; absent for
   *  `gateway.listen`. */
  acceptGateway(
    remote: Address,
    now: Millis,
    certificate: CertificateNames | null,
    port: number,
    leadsTo?: string,
  ): Session {
    const { host, options } = this;
    const isTunnelPort = leadsTo !== undefined;
    const region = isTunnelPort ? this.regions.get(leadsTo) : undefined;
    const socket = host.connection({ remote, now, transport: { ...CLEAR, certificate } }, options.pendingMax);
    const direction = isTunnelPort ? "outbound" : "inbound";
    const connection = new TunnelConnection(this, direction, region ?? this.cluster, socket, port);
    this.pending.add(connection);
    this.#planTick(now);
    // A reload has removed the port during the TLS handshake.
    if (isTunnelPort && region === undefined) connection.accepted.close("Configuration Changed");
    return host.opened(connection.accepted);
  }

  /** Requests an early tick, because a new connection must dial before the next regular one. All new
   *  connections share one timer, since each tick visits every connection. In a flood they wait for the
   *  regular tick. */
  #planTick(now: Millis): void {
    if (now < this.#wakesAt || this.pending.size > FLOOD_SOCKETS) return;
    this.#wakesAt = now + DIAL_DELAY_MILLIS;
    this.host.world.wakeIn?.(DIAL_DELAY_MILLIS + 1);
  }

  /** A socket that a Dial has asked for is open. `local` is our end of it. */
  dialed(request: DialRequest, remote: Address, now: Millis, local: Address): Session {
    const dial = request as Dial;
    const { name, side } = dial.destination;
    const link = side === "wan" && !dial.destination.isLocalRegion ? optionsOf(this.options.links, name) : undefined;
    const socket = this.host.connection({ remote, now }, pendingMaxOf(this.options, name), link, true);
    if (socket.egress.queue !== null) socket.egress.queue.drops.gateway = name;
    const session = new DialedSession(socket, this, dial, local);
    this.#dialed.add(session);
    if (this.#isStarted) dial.opened(session);
    else session.close("Server Shutdown");
    return this.host.opened(session);
  }

  dialFailed(request: DialRequest, failure: DialFailure, now: Millis): void {
    if (this.#isStarted) (request as Dial).notOpened(failure, now);
  }

  // ---- called by the core ----

  /** Begins to probe the cluster and the regions. The listeners must accept connections already. */
  start(): void {
    this.#isStarted = true;
    for (const region of this.regions.values()) this.updateListener(region);
  }

  /** Closes all sockets. Those of a connection that moves close a round trip later. */
  stop(): void {
    this.#isStarted = false;
    for (const destination of this.#destinations) destination.stop();
    for (const connection of this.#all) connection.stop(this.host.now());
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

  /** Call it at `deadline`, and several times a second; at rest, once a second. */
  tick(now: Millis): void {
    if (!this.#isStarted) return;
    this.load.tick(now, this.host.world.busyMillis?.() ?? 0);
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

  /** What each connection to the region would like to send. */
  demandsOf(region: string): Demand[] {
    return this.#outputsTo(region).map((output) => this.rateShares.demandOf(output, this.host.now()));
  }

  /** Whether a connection is near its share of `max_rate`. */
  get isRateLimited(): boolean {
    const outputs = [...this.regions.keys()].flatMap((region) => this.#outputsTo(region));
    return outputs.some((output) => this.rateShares.isLimited(output, this.host.now()));
  }

  get hasRules(): boolean {
    return this.regions.keys().some((region) => configuredRules(this.options.rules, region) !== null);
  }

  /** The connections that are ready, including those that are closing and still send their last messages. */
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
      const heldBytes = CONNECTION_BYTES + input + output + wan.linkBytes();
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
    for (const region of this.regions.keys()) this.#divideRate(region, this.host.now());
  }

  #applyOptions(): void {
    const { host, options } = this;
    this.cluster.configure(options.clusterUrls);
    this.localRegion.configure(options.ownUrls);
    this.directory.configure();
    // Intern the configured accounts now, so that their rules apply even if a peer fills the name table.
    const listed = [options.rules.others, ...options.rules.remotes.values()].map((rules) => rules?.accounts);
    for (const name of [options.systemAccount, ...listed.flatMap((each) => [...(each?.keys() ?? [])])])
      host.accounts.intern(name);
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
    if (relay !== null && !isDeepStrictEqual(old, next) && !relay.reviewRules(this.host.now()))
      accepted.close("Configuration Changed");
    const { login } = accepted;
    if (login === null || accepted.closing !== null) return;
    const { password } = before.logins.get(login.asked.gateway) ?? before;
    this.host.logins.passwords.repeat(accepted, before.verifyAndMap ? null : password, (check) => {
      const refusal = refusalAt(this, connection, login, check);
      if (refusal === null || refusal === "waits") return;
      accepted.refuse(refusal.reason, `Closed after the reload: ${refusal.why}`, refusal.answer);
    });
  }

  // ---- called by connections and destinations ----

  /** Opens or closes the listeners that lead to a region, depending on whether it is reachable. A refused
   *  connection is the only thing that makes a nats-server try its next URL at once. */
  updateListener(region: Destination): void {
    const { name, side, outage } = region;
    const { ports, hop, identity } = this.options;
    const { world } = this.host;
    if (side === "cluster") {
      // As without a tunnel, the gateway port is closed while its nats-server is down.
      if (hop !== null) world.setAccepting?.("listen", outage.attempts === 0);
      return;
    }
    const port = ports.get(name);
    if (port !== undefined) world.setAccepting?.(port, outage.attempts === 0);
    if (hop === null || !this.#isStarted) return;
    // The server of this host has no other way to the region, so its dials pass early in an outage. Only
    // refused dials make it back off, or give up a region that it has learned by gossip.
    const isWorthTrying = outage.attempts === 0 || (region.isOutageRecent && region.isConfigured);
    const isOpen = isWorthTrying && this.regions.get(name) === region && !this.#isInUse(name);
    const listener = isOpen
      ? { ...hopAddress(hop, name), names: region.hostNames, cluster: identity.gateway }
      : null;
    const error = world.setLoopbackListener?.(name, listener) ?? null;
    if (error === null) this.#unopened.delete(region);
    else if (!this.#unopened.has(region)) {
      this.#unopened.add(region);
      world.log.error(`Error listening for the connection to "${name}": ${error}; see --loopback-port`);
    }
  }

  /** Whether our nats-server has its one connection to the region. The listener is closed meanwhile, since
   *  the other servers of this machine learn its URLs, and each dial would cost them a second. A paused
   *  socket does not count, because its end may wait behind unread bytes. */
  #isInUse(region: string): boolean {
    const sockets = this.connectionsOf(region, "outbound").map(({ accepted }) => accepted);
    return sockets.length > 0 && sockets.every(({ closing, awaitsRoom }) => closing === null && !awaitsRoom);
  }

  /** Whether we have dialed from this address to this port, which means that the tunnel has dialed itself.
   *  The address alone is not enough, because the system gives it to several sockets with different
   *  destinations. A redial notice or a request does not count, because it may go to this tunnel too. */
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

  /** Ends the earlier connections of the same nats-server, and enforces the limit on a region's
   *  connections. */
  identified(connection: AdmittedConnection): void {
    const { accepted, region, direction } = connection;
    endEarlierConnections(this, connection);
    this.updateListener(connection.destination);
    if (this.connectionsOf(region, direction).length <= REGION_CONNECTIONS_MAX) return;
    accepted.refuse("Maximum Connections Exceeded", `maximum connections exceeded for "${region}"`);
  }

  /** Another tunnel of this region has got a new connection. Only tunnels on hosts of their own say so. */
  redialAnnounced({ fields, asked }: TunnelLogin, now: Millis): void {
    if (this.serverProbe === null) redialAnnounced(this, fields, asked, now);
  }

  /** Removes an ended session that never passed messages, without counting it in the statistics. */
  forget(session: Session): void {
    this.host.sessions.delete(session.id);
    if (session instanceof DialedSession) this.#dialed.delete(session);
  }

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
      this.host.world.log.info(text, { ...accepted.fields, peer: region, reason });
      this.regions.get(region)?.history.pushOver({ at: now, what: "closed", why });
      this.onEnded(connection, now);
    }
    relay.clear();
  }
}
