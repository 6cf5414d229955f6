// One gateway connection of a nats-server on its way through this tunnel. It consists of an accepted socket,
// a dialed socket, and the relay between them. This file pairs the two sockets during the handshake and
// closes them together. Only a failover replaces the dialed socket while the accepted one stays open.
//
// Inbound and outbound are meant as the local cluster sees them:
//
//   outbound:  local nats-server ──▶ tunnel_port │ accepted ─ relay ─ dialed │ ══▶ remote region
//   inbound:   local nats-server ◀── tunnel.urls │ dialed ─ relay ─ accepted │ ◀══ listen

import { UnfinishedMessage } from "../access/budgets/unfinished-message.ts";
import { offersResumable, optionsOf, urlKey } from "../connection/gateway/options.ts";
import type { RegionBudgets } from "../connection/gateway/region-budgets.ts";
import type { CloseReason, DialFailure } from "../connection/session/close.ts";
import type { Address, Connection } from "../connection/session/session.ts";
import { assert } from "../lib/assert.ts";
import { type Millis, NEVER } from "../lib/clock.ts";
import { isTestedNats } from "../lib/version.ts";
import type { Fields } from "../protocol/documents.ts";
import { REPORTS_FIELD } from "../protocol/report.ts";
import { resumableField } from "../protocol/resumable-field.ts";
import { DRAIN_MILLIS } from "../wan/queueing/constants.ts";
import type { FlowQueue } from "../wan/queueing/flow-queue.ts";
import { SUSPECT_MILLIS } from "../wan/resumption/timeouts.ts";
import type { LoadMonitor } from "./base/load-monitor.ts";
import type { Destination } from "./dialing/destination.ts";
import type { GreetingEvents } from "./dialing/dial-limiter.ts";
import { serversOf } from "./dialing/outages.ts";
import { suspectOf } from "./failover/diagnosis.ts";
import { TunnelFailover } from "./failover/failover.ts";
import { type Departures, RemoteEnd } from "./failover/remote-end.ts";
import { addressesTowards } from "./lines/addresses.ts";
import { canReplace, tunnelField } from "./lines/extensions.ts";
import { lineOf } from "./lines/known-fields.ts";
import { ConnectionHealth } from "./relay/interest-cache.ts";
import { QueueMonitor } from "./relay/queue-monitor.ts";
import { Relay, type RelayCore } from "./relay/relay.ts";
import {
  type AcceptedCore,
  AcceptedSession,
  type LoggedInSession,
  type LoginListener,
} from "./sockets/accepted-session.ts";
import type { TunnelLogin, TunnelRefusal } from "./sockets/admission.ts";
import type { GreetedSession } from "./sockets/dialed-session.ts";
import type { TunnelSession } from "./sockets/session.ts";

/** Delay before the other side is dialed. It gives a tunnel that resumes a link time to send its CONNECT, and
 *  a load balancer's health check time to disconnect. Neither should cause a connection to a nats-server. */
export const DIAL_DELAY_MILLIS: Millis = 20;

/** How long consumers stay paused after the login that follows a stale connection. A remote server that has
 *  just woken up accepts our connection at once, but waits up to 1.1 s before it dials its own, and cannot
 *  send anything until that handshake is over. A mirror that saw a gap in that time would lose its request
 *  for a new consumer, and repeat it only after 40 s. Source: reconnectGateway in gateway.go, and
 *  setupMirrorConsumer in stream.go of nats-server. */
const RETURN_PATH_MILLIS: Millis = 2_000;

/** The most entries in a destination's `staleDeliveries`. A server that never redials leaves one behind. */
const STALE_SERVERS_MAX = 32;

/** What a connection needs from its tunnel, in addition to what its accepted socket and its relay need. */
interface ConnectionCore extends AcceptedCore, RelayCore {
  readonly connections: ReadonlySet<AdmittedConnection>;
  readonly cluster: Destination;
  readonly regions: ReadonlyMap<string, Destination>;
  readonly localRegion: Destination;
  readonly budgets: Pick<RegionBudgets, "of">;
  readonly departures: Departures;
  readonly load: LoadMonitor;
  hasDialed(from: Address, toPort: number): boolean;
  updateListener(destination: Destination): void;
  admitted(connection: AdmittedConnection): void;
  identified(connection: AdmittedConnection): void;
  forget(session: TunnelSession): void;
  ended(connection: TunnelConnection, now: Millis): void;
}

/** A connection whose dialer has logged in. Its sockets and its relay exist from then until it ends. */
export type AdmittedConnection = AdmittedInbound | AdmittedOutbound;

/** The part of an admitted connection that both directions have. */
export interface Admitted extends TunnelConnection {
  readonly accepted: LoggedInSession;
  dialed: GreetedSession;
  wan: TunnelSession;
  relay: Relay;
}

interface AdmittedInbound extends Admitted {
  readonly direction: "inbound";
}

export interface AdmittedOutbound extends Admitted {
  readonly direction: "outbound";
  queue: FlowQueue;
  failover: TunnelFailover;
}

export class TunnelConnection {
  readonly accepted: AcceptedSession;
  /** The socket towards the accepting nats-server. It is null until that side has sent its INFO. */
  dialed: GreetedSession | null = null;
  /** Whichever of the two sockets crosses the WAN. It is set at admission. */
  wan: TunnelSession | null = null;
  /** Forwards the traffic between the two sockets. It is set at admission. */
  relay: Relay | null = null;
  /** The WAN queue of the dialed socket. It is set at admission, for an outbound connection only. */
  queue: FlowQueue | null = null;
  /** Handles failures of the remote side. It is set at admission, for an outbound connection only. */
  failover: TunnelFailover | null = null;
  /** Supports the dialing tunnel's failover. It is set for an inbound connection from another tunnel, once
   *  the local nats-server has accepted the login. */
  remoteEnd: RemoteEnd | null = null;
  readonly queueMonitor = new QueueMonitor();
  /** The dialer's first INFO, which is sent again after a failover. It is null until it arrives. */
  #dialerInfo: Fields | null = null;
  /** The name of the remote region. For an inbound connection it is "" until the login. */
  region: string;
  /** Whether the dialer has sent its INFO, which completes the handshake and allows messages. */
  ready = false;
  /** The socket that closed first, or null while both are open. */
  closedBy: TunnelSession | null = null;
  #dialsAt: Millis;
  #cancelDial: (() => void) | null = null;
  #closedAt: Millis = NEVER;
  #consumersResumeAt: Millis = NEVER;

  constructor(
    readonly tunnel: ConnectionCore,
    readonly direction: "outbound" | "inbound",
    readonly destination: Destination,
    socket: Connection,
    private readonly localPort: number,
  ) {
    this.region = direction === "outbound" ? destination.name : "";
    this.accepted = new AcceptedSession(socket, tunnel, this);
    this.#dialsAt = socket.now + DIAL_DELAY_MILLIS;
  }

  isAdmitted(): this is AdmittedConnection {
    return this.relay !== null;
  }

  /** Whether a remote nats-server dialed this connection directly, without a tunnel of its own. It is false
   *  before the login. */
  get isDirect(): boolean {
    return this.direction === "inbound" && this.accepted.login?.purpose === null;
  }

  get deadline(): Millis {
    if (this.#closedAt !== NEVER) return this.#closedAt + DRAIN_MILLIS[this.direction];
    const ownDeadline = Math.min(this.#dialsAt, this.#consumersResumeAt);
    return Math.min(ownDeadline, this.failover?.deadline ?? NEVER, this.remoteEnd?.deadline ?? NEVER);
  }

  /** All open outbound connections of the same local nats-server, including this one, oldest first. */
  get siblings(): AdmittedOutbound[] {
    const { serverId } = this.accepted;
    return [...this.tunnel.connections]
      .filter((each) => each.direction === "outbound")
      .filter(
        ({ ready, closedBy, accepted }) => ready && closedBy === null && accepted.serverId === serverId,
      );
  }

  /** Whether this is the oldest of the local nats-server's outbound connections that can deliver messages
   *  now. */
  get isOldestWorking(): boolean {
    const oldest = this.siblings.find(({ dialed }) => dialed.confirmed && dialed.disconnectedAt === NEVER);
    return oldest?.accepted === this.accepted;
  }

  tick(now: Millis): void {
    if (this.isAdmitted() && this.ready && this.direction === "outbound") this.#watchDelay(now);
    this.remoteEnd?.explainDelay(now);
    if (now < this.deadline) return;
    if (this.#closedAt !== NEVER) return this.abort("Slow Consumer (Write Deadline)");
    if (now >= this.#dialsAt) this.#dial(now);
    if (now >= this.#consumersResumeAt) {
      this.#consumersResumeAt = NEVER;
      this.relay?.interest.advertisePostponed();
    }
    this.failover?.tick(now);
    this.remoteEnd?.tick(now);
  }

  /** Steers queue messages away from a congested region. */
  #watchDelay(this: AdmittedOutbound, now: Millis): void {
    const { queue } = this;
    const { interest, toAcceptor } = this.relay;
    this.queueMonitor.tick(queue, toAcceptor.roundTrips, now);
    if (!queue.isHeld)
      interest.setHealth(this.queueMonitor.isCongested ? ConnectionHealth.Congested : ConnectionHealth.Good);
  }

  // ---- the handshake ----

  /** Dials the destination. This must happen before the peer logs in, because in the gateway protocol the
   *  acceptor sends the first INFO. Such dials are rate-limited, except on the loopback hop, where the peer's
   *  certificate has already authenticated it. */
  #dial(now: Millis): void {
    const { tunnel, accepted, destination } = this;
    if (tunnel.hasDialed(accepted.remote, this.localPort))
      return accepted.close("Wrong Gateway", "it is this tunnel itself");
    this.#dialsAt = NEVER;
    const events: GreetingEvents = {
      greeted: (dialed, at) => {
        this.#attach(dialed);
        this.#greet(dialed, (loggedIn, later) => this.#admit(loggedIn, dialed, later), at);
      },
      shared: (shared, at) =>
        this.#greet(shared, (loggedIn, later) => this.#dialAfterLogin(loggedIn, shared, later), at),
      failed: (failure) => this.#unreached(failure),
    };
    this.#cancelDial = this.#isOnHop
      ? destination.reach(events, now)
      : destination.limiter.request(events, now);
  }

  get #isOnHop(): boolean {
    return this.direction === "outbound" && this.tunnel.options.hop !== null;
  }

  #attach(dialed: GreetedSession): void {
    this.dialed = dialed;
    dialed.connection = this;
    dialed.egress.soleSource = this.accepted.source;
  }

  /** Forwards the destination's first INFO to the dialer, with rewritten addresses. `onLogin` is called when
   *  the dialer has logged in. */
  #greet({ greeting, serverId }: GreetedSession, onLogin: LoginListener, now: Millis): void {
    const { accepted } = this;
    const addresses = addressesTowards(accepted.side, greeting, this.tunnel.options);
    const own = accepted.side === "wan" ? this.#ownFields(serverId) : {};
    accepted.egress.text(lineOf("INFO", greeting, { ...addresses, ...own }));
    accepted.greeted(onLogin, now);
  }

  /** Opens this connection's own dialed socket after the login. Until now the peer has only seen the INFO of
   *  a dial that several peers shared; see dial-limiter.ts. The same URL may lead to a different server by
   *  now, which is acceptable if that server has the same features. */
  #dialAfterLogin(accepted: LoggedInSession, shared: GreetedSession, now: Millis): void {
    const greeted = (dialed: GreetedSession): void => {
      this.#attach(dialed);
      if (canReplace(dialed.greeting, shared.greeting))
        accepted.dialFinished((at) => this.#admit(accepted, dialed, at));
      else accepted.close("Destination Down", "the server has changed during the handshake");
    };
    const failed = (failure: DialFailure): void => this.#unreached(failure);
    accepted.awaitDial();
    this.#cancelDial = this.destination.limiter.dial([shared.dial.url], { greeted, failed }, now);
  }

  #ownFields(serverId: string): object {
    const { options, departures } = this.tunnel;
    const resumable = resumableField(offersResumable(options.resumable));
    return {
      ...tunnelField(options, departures.leaving.has(serverId)),
      ...resumable,
      [REPORTS_FIELD]: true,
    };
  }

  /** Closes the connection because no URL of the destination answers. The peer may be unauthenticated, so the
   *  -ERR reveals no address. */
  #unreached({ why }: DialFailure): void {
    const { accepted, destination, tunnel } = this;
    const { serverName } = tunnel.options.identity;
    const target = destination.isOwnServer ? "its nats-server" : `any URL in ${destination.key}`;
    accepted.lastError = why;
    accepted.close("Destination Down", `tunnel "${serverName}" cannot reach ${target}`);
  }

  /** Drops the dialed socket, or cancels the dial. Another tunnel needs no nats-server to resume a link,
   *  announce a redial or query this tunnel. */
  dropOpposite(): void {
    const { dialed } = this;
    this.#stopDialing();
    this.dialed = null;
    if (dialed === null) return;
    dialed.connection = null;
    dialed.reset("Client Closed");
  }

  refuse(refusal: TunnelRefusal, login: TunnelLogin, now: Millis): void {
    const { reason, why, answer, isUnlisted, isUnknownHost } = refusal;
    const { gateway } = login.asked;
    const region = this.tunnel.regions.get(gateway);
    if (isUnknownHost && login.purpose !== "ask")
      region?.refusedServer.refused(login, this.accepted.remote.ip, serversOf(region), now);
    if (isUnlisted) this.tunnel.directory.unlisted.note(gateway, "refused", now);
    this.accepted.refuse(reason, why, answer);
  }

  /** Admits a dialer that has logged in: creates the relay and, for an outbound connection, the failover. */
  #admit(accepted: LoggedInSession, dialed: GreetedSession, now: Millis): void {
    const { tunnel, direction } = this;
    if (direction === "inbound") this.region = accepted.login.asked.gateway;
    tunnel.regions.get(this.region)?.refusedServer.admitted(accepted.login, accepted.remote.ip);
    const budget = tunnel.budgets.of(this.region);
    const wan = direction === "outbound" ? dialed : accepted;
    wan.region = this.region;
    const relay = new Relay(this, accepted, dialed, budget);
    // Object.assign() returns this object with a type that includes the new fields.
    const common: Admitted = Object.assign(this, { accepted, dialed, wan, relay });
    let admitted: AdmittedConnection;
    if (direction === "inbound") {
      accepted.arriving = new UnfinishedMessage(budget);
      admitted = Object.assign(common, { direction });
    } else {
      const { queue } = dialed.egress;
      assert(queue !== null, "a socket to another region has a queue");
      const failover = new TunnelFailover(common, dialed, relay, queue);
      admitted = Object.assign(common, { direction, queue, failover });
      admitted.#postponeConsumers(now);
    }
    tunnel.admitted(admitted);
    accepted.admitted(admitted, now);
  }

  /** Keeps consumers paused for RETURN_PATH_MILLIS if the dialer's previous connection went stale. */
  #postponeConsumers(this: Admitted, now: Millis): void {
    const { staleDeliveries } = this.destination;
    const serverId = this.accepted.login.asked.name;
    const subjects = staleDeliveries.get(serverId);
    if (subjects === undefined) return;
    staleDeliveries.delete(serverId);
    this.relay.interest.postpone(subjects);
    this.#consumersResumeAt = now + RETURN_PATH_MILLIS;
  }

  /** Forwards the dialer's CONNECT, and stops reading from the dialer until the dialed socket is ready for
   *  more. */
  passLogin(this: AdmittedConnection, now: Millis): void {
    const { accepted, dialed } = this;
    dialed.logIn(this, now);
    if (!dialed.isOpen) accepted.postpone(() => {});
  }

  /** Called with the dialer's first INFO, which completes the handshake. */
  identified(this: AdmittedConnection, info: Fields, now: Millis): void {
    this.ready = true;
    this.#dialerInfo = info;
    this.configureQueue();
    this.tunnel.identified(this);
    this.relay.passInfo(info, this.dialed, now);
  }

  /** Applies the current options to the WAN queue, if this connection has one. The fair queue relies on
   *  details of nats-server to decide which messages must stay in order, so by default it is enabled only for
   *  tested server versions. */
  configureQueue(): void {
    const { links, writeDeadlineMillis } = this.tunnel.options;
    const link = optionsOf(links, this.region);
    const isFair = link.isFair ?? isTestedNats(this.accepted.version);
    this.dialed?.egress.queue?.configure({ ...link, isFair, sourceDeadlineMillis: writeDeadlineMillis });
  }

  /** Called when the dialed socket is ready for the dialer's traffic. After a failover, it repeats the
   *  handshake and the unanswered PINGs for the new server. */
  opened(this: Admitted, now: Millis): void {
    if (this.#dialerInfo === null) return this.accepted.resume();
    const { relay, dialed } = this;
    relay.passInfo(dialed.greeting, this.accepted, now);
    relay.passInfo(this.#withCurrentUrls(this.#dialerInfo), dialed, now);
    relay.toAcceptor.restart(now);
    relay.toAcceptor.sendHeartbeat(() => relay.interest.snapshotsStarted(), now);
  }

  /** Returns the dialer's INFO with the cluster's current URLs. A nats-server sends only one INFO on an
   *  outbound connection, so the list in it becomes outdated. The tunnel learns the current list from that
   *  server's inbound connections. */
  #withCurrentUrls(info: Fields): Fields {
    const { announced } = this.tunnel.localRegion;
    return announced.length === 0 ? info : new Map(info).set("gateway_urls", announced.map(urlKey));
  }

  /** Called when the accepting nats-server has accepted the login, at first and after each failover. */
  confirmed(this: Admitted, now: Millis): void {
    const { accepted, dialed, direction, region } = this;
    this.destination.provenLogin = accepted.login.asked;
    this.destination.refusal = this.destination.suspect = null;
    if (this.failover?.state === "Joining") return this.failover.on("Confirmed", now);
    if (accepted.resumable !== null && accepted.login.purpose === "connect") {
      this.remoteEnd = new RemoteEnd(this, accepted, dialed, this.relay.toAcceptor);
      if (this.tunnel.departures.leaving.has(dialed.serverId)) this.remoteEnd.notify("leaving");
    }
    const way = `${direction === "outbound" ? "Outbound" : "Inbound"} gateway connection`;
    const ends = `"${accepted.serverName || accepted.serverId}" to "${dialed.serverName || dialed.serverId}"`;
    accepted.log.info(`${accepted.name} - ${way} from ${ends} registered`, {
      ...accepted.fields,
      peer: region,
    });
  }

  // ---- closing ----

  /** Called when either socket starts to close. The other socket flushes its pending output and then closes
   *  too, unless the dialing tunnel can fail over. */
  closing(first: TunnelSession, reason: CloseReason): void {
    if (this.#closedAt !== NEVER) return;
    const now = this.tunnel.core.now();
    const { dialed } = this;
    if (this.ready && first.side === "cluster" && this.tunnel.serverProbe !== null)
      this.tunnel.cluster.probeSoon();
    const isBlocked = reason === "Slow Consumer (Write Deadline)" && first.peerError === null;
    // A server that closed with an -ERR would send the same error again, so that does not cause a failover.
    const hasServerFailed = first === dialed && (first.ended || isBlocked);
    if (hasServerFailed && this.remoteEnd !== null) return this.remoteEnd.serverClosed(now);
    this.#closedAt = now;
    this.closedBy = first;
    this.#stopDialing();
    if (this.isAdmitted()) this.#closeAfterLogin(first, reason, now);
    else this.#closeBeforeLogin(first, reason);
  }

  #closeAfterLogin(this: AdmittedConnection, first: TunnelSession, reason: CloseReason, now: Millis): void {
    const { dialed, relay, destination } = this;
    const { opposite, lastError, peerError } = first;
    if (this.direction === "outbound") {
      destination.lastArrivalAt = relay.toAcceptor.roundTrips.answeredAt ?? destination.lastArrivalAt;
      destination.suspect = dialed.disconnectedAt === NEVER ? null : suspectOf(this);
      // The nats-server redials at once, and its new connection should not wait for the same silent peer.
      if (now - relay.toAcceptor.unansweredSince >= SUSPECT_MILLIS) destination.avoid(dialed.dial.url, now);
      if (first === this.accepted && reason === "Stale Connection") this.#rememberConsumers();
    }
    // Until the resumable link has started, only an -ERR from the peer means that the login was refused.
    const isRefused = dialed.isOpen ? lastError !== "" : peerError !== null;
    if (first === dialed && !dialed.confirmed && isRefused) destination.refused(dialed, reason, now);
    const isOurs = reason === "Not Resumed" || reason === "Over Budget";
    // Without an -ERR, the dialing tunnel would fail over and so hide a fault of the local server.
    const isFault = first === dialed && this.remoteEnd !== null && !reason.startsWith("Slow Consumer");
    const fault = isFault ? `tunnel: ${reason}` : null;
    if (first === this.accepted && reason === "Stale Connection") this.#discardBacklog();
    opposite?.close(reason, isOurs ? `tunnel: ${lastError || reason}` : (peerError ?? fault));
    this.tunnel.updateListener(this.destination);
  }

  #rememberConsumers(this: Admitted): void {
    const { staleDeliveries } = this.destination;
    const subjects = this.relay.interest.takeDeliveries();
    if (subjects.size === 0) return;
    if (staleDeliveries.size >= STALE_SERVERS_MAX) staleDeliveries.clear();
    staleDeliveries.set(this.accepted.login.asked.name, subjects);
  }

  /** Discards the backlog after the dialing nats-server has closed the connection as stale. That server now
   *  dials another peer, so the backlog could otherwise arrive behind newer messages.
   *  If only the remote server is at fault, the socket stays open for the -ERR, which makes the remote tunnel
   *  discard its own backlog too. Otherwise a TCP reset discards everything, including the socket's
   *  buffer. */
  #discardBacklog(this: Admitted): void {
    const { dialed, failover } = this;
    if (failover?.isServerAtFault && dialed.disconnectedAt === NEVER) dialed.egress.dropQueued();
    else dialed.reset("Stale Connection");
  }

  /** Closes both sockets of a connection that was never admitted. The dialer is unauthenticated, so its -ERR
   *  is not forwarded, and the close does not count against the destination. */
  #closeBeforeLogin({ peerError }: TunnelSession, reason: CloseReason): void {
    const { accepted, dialed } = this;
    // "Stale Connection" is not a rejection. It only means that the nats-server got no INFO in time.
    if (accepted.peerError !== null && reason !== "Stale Connection")
      this.#logRejection(accepted.peerError, reason);
    accepted.close(reason, peerError);
    dialed?.reset(reason);
  }

  /** Logs the -ERR with which a nats-server answered our INFO. It sends one if it expected a different region
   *  on this port. */
  #logRejection(text: string, reason: CloseReason): void {
    const { accepted, direction, destination, region } = this;
    const key = direction === "inbound" ? "gateway.listen" : `gateway.gateways[${region}].tunnel_port`;
    const why = `${key} leads to "${destination.name}", but the peer answers: ${text}`;
    accepted.log.error(`${accepted.name} - ${why}`, { ...accepted.fields, reason });
  }

  #stopDialing(): void {
    this.#dialsAt = NEVER;
    this.#cancelDial?.();
    this.#cancelDial = null;
  }

  /** Closes the connection because the tunnel is shutting down. If the dialing tunnel is responsive, it first
   *  gets its undelivered messages back, so that it can fail over without loss. */
  stop(now: Millis): void {
    const { remoteEnd, accepted } = this;
    if (remoteEnd !== null && accepted.disconnectedAt === NEVER && !accepted.isOverdue)
      return remoteEnd.stop(now);
    for (const session of [accepted, this.dialed]) session?.close("Server Shutdown");
  }

  /** Closes both sockets at once, and discards their pending output. */
  abort(reason: CloseReason): void {
    for (const session of [this.accepted, this.dialed]) {
      session?.close(reason);
      session?.closeBlocked();
    }
  }

  /** Called when either socket has been closed completely. The connection ends with the second one. */
  ended(session: TunnelSession, reason: CloseReason, now: Millis): void {
    if (this.ready) this.tunnel.core.ended(session, reason, now);
    else this.tunnel.forget(session);
    if (this.accepted.ended && this.dialed?.ended !== false) this.tunnel.ended(this, now);
  }
}
