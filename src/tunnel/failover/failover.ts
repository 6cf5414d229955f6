// Keeps an outbound connection alive when the remote side fails. It decides whether to resume the link with
// the same peer, fail over to another server in the region, or close the connection. The local nats-server
// notices only the last of these.
//
// The transitions are in the table in states.ts. This file applies them and acts on each new state. Events
// come from its own timers, the dialed socket, the connection and the search for a peer. The peer is whatever
// answers the dialed socket: usually a remote tunnel, but possibly a nats-server.
// Specification: docs/develop/protocol/tunnel.md §6.

import type { CloseReason, DialFailure } from "../../connection/session/close.ts";
import { type Millis, NEVER } from "../../lib/clock.ts";
import type { Fields } from "../../protocol/documents.ts";
import type { FlowQueue } from "../../wan/queueing/flow-queue.ts";
import { SILENCE_MILLIS, SUSPECT_MILLIS } from "../../wan/resumption/timeouts.ts";
import { SILENT_MILLIS } from "../base/round-trips.ts";
import type { Admitted } from "../connection.ts";
import { canReplace, type Notice, noticeLine } from "../lines/extensions.ts";
import { ConnectionHealth } from "../relay/interest-cache.ts";
import type { Relay } from "../relay/relay.ts";
import type { GreetedSession } from "../sockets/dialed-session.ts";
import { PlainGateway } from "./plain-gateway.ts";
import { PeerSearch, replaceSocket } from "./search.ts";
import { SentMessages } from "./sent-messages.ts";
import { FAILOVER, type FailoverEvent, type FailoverState } from "./states.ts";

/** The states in which messages are sent. In all other states they are held in the queue. */
const PASSING: ReadonlySet<FailoverState> = new Set(["Connected", "Leaving"]);
/** The states in which no PeerSearch runs. */
const NOT_SEARCHING: ReadonlySet<FailoverState> = new Set(["Connected", "Joining", "Settling"]);

/** The time limit for finding another server, and then again for logging in to it. */
const STEP_MILLIS: Millis = 5_000;
/** After a failover, messages are held for at least this long, so that they do not overtake the messages that
 *  the old server is still forwarding over its routes. */
const SETTLING_MILLIS: Millis = 50;

/** The interval between heartbeats, depending on whether messages have been sent since the last one. */
const HEARTBEAT_MILLIS = { busy: 1_000, idle: 5_000 } as const;

/** A connection that has failed over this often within FLAP_MILLIS is closed at its next failure. */
const FAILOVERS_MAX = 10;
const FLAP_MILLIS: Millis = 30_000;

/** The close reasons after which a failover is attempted. Any other reason would probably recur at the next
 *  server. */
const SURVIVED: ReadonlySet<CloseReason> = new Set([
  "Client Closed",
  "Read Error",
  "Write Error",
  "Not Resumed",
]);

const CANNOT_FAIL_OVER = "the connection cannot fail over";

const CAUSES: Readonly<Partial<Record<FailoverEvent, string>>> = {
  leaving: "its server is in lame duck mode",
  stopped: "its server or tunnel has stopped",
  Silent: "Stale Connection",
};

export class TunnelFailover {
  state: FailoverState = "Connected";
  /** Since when messages have been held, or NEVER while they are being sent. */
  heldSince: Millis = NEVER;
  /** When the current fault began, as opposed to when it was detected. It is NEVER while messages are being
   *  sent. */
  faultSince: Millis = NEVER;
  /** When the peer last recovered from a silence or a disconnect. */
  resumedAt: Millis = Number.NEGATIVE_INFINITY;
  /** When the remote tunnel last reported that it is slow, and that its server is slow. */
  readonly slowAt = { tunnel: Number.NEGATIVE_INFINITY, server: Number.NEGATIVE_INFINITY };
  readonly sent: SentMessages;
  readonly #plainGateway: PlainGateway;
  /** These three flags record the remote tunnel's notices `stopped`, `closed` and `leaving`. */
  #hasPeerStopped = false;
  #hasPeerClosed = false;
  #isPeerLeaving = false;
  /** Whether the socket has survived a long outage, and has not yet proved that it works; see
   *  silenceEnded(). */
  #mayBeStalled = false;
  /** Why the connection left the Connected state. */
  #cause = "";
  #search: PeerSearch | null = null;
  /** The search's dial failure at the time the connection was closed, kept for monitoring. */
  #finalFailure: DialFailure | null = null;
  #enteredAt: Millis = 0;
  #failedAt: Millis = NEVER;
  /** The times of the last FAILOVERS_MAX failovers, oldest first. */
  readonly #failoverTimes: Millis[] = [];
  #heartbeatAt: Millis;
  #heartbeatMessages = 0;
  /** The INFO of the first remote server. The local nats-server chose its protocol features from it, so every
   *  later server must support them. */
  readonly #firstGreeting: Fields;

  constructor(
    private readonly connection: Admitted,
    private readonly session: GreetedSession,
    private readonly relay: Relay,
    private readonly queue: FlowQueue,
  ) {
    this.sent = new SentMessages(session, queue, relay.toAcceptor);
    this.#plainGateway = new PlainGateway(session);
    this.#firstGreeting = session.greeting;
    this.#heartbeatAt = session.core.now();
  }

  /** Handles an event by making the transition in the FAILOVER table. `cause` appears in the log, and in the
   *  -ERR if the connection is closed. */
  on(event: FailoverEvent, now: Millis, cause = CAUSES[event] ?? ""): void {
    const isSocketLost =
      event === "Disconnected" || event === "Ended" || (event === "Unreachable" && this.needsNewSocket(now));
    if (isSocketLost || this.#hasPeerClosed) this.#plainGateway.disconnected(now);
    if (event === "Recovered") this.#mayBeStalled = false;
    if (event === "Silent" && this.state === "Draining" && !this.mayLeavePeer(now)) return;
    const next = FAILOVER[this.state][event];
    if (next === null || this.session.closing !== null) return;
    const obstacle = ["Leaving", "Draining", "Failed"].includes(next) ? this.#obstacle(now) : null;
    if (next === "Leaving" && obstacle !== null) return;
    if (cause !== "" && this.state !== "Draining") this.#cause = cause;
    if (event === "Recovered") this.resumedAt = now;
    if (next === "Closed") this.#close(this.#lateText);
    else if (obstacle !== null) this.#close(`${CANNOT_FAIL_OVER}: ${obstacle}`);
    else this.#enter(next, now);
    if (now >= this.#unreachableAt) this.#stopConsumers();
  }

  /** Called when the silent peer of a resumable link is heard again on the same socket. After a long outage,
   *  each direction of a TCP connection waits for its own retransmission timer, so our direction may stay
   *  stalled for as long again. The link therefore switches to a new socket, unless the old one answers a
   *  PING first. */
  silenceEnded(now: Millis): void {
    const { session } = this;
    const silentMillis = now - this.#enteredAt + SUSPECT_MILLIS;
    this.on("Recovered", now);
    if (silentMillis < SILENCE_MILLIS || session.resumeLine === null || !PASSING.has(this.state)) return;
    this.#mayBeStalled = true;
    this.relay.toAcceptor.sendHeartbeat(() => {
      this.#mayBeStalled = false;
    }, now);
    const isNeeded = (): boolean => this.#mayBeStalled && session.closing === null && PASSING.has(this.state);
    replaceSocket(this.connection.destination, session, isNeeded);
  }

  /** Returns why the connection cannot fail over, or null if it can. */
  #obstacle(now: Millis): string | null {
    const failovers = this.#failoverTimes;
    if (!this.connection.ready || (failovers.length === 0 && !this.session.confirmed))
      return "its login is not finished";
    if (this.session.resumableOptions.resumeMillisMax === 0) return "link.resume is false";
    if (failovers.length >= FAILOVERS_MAX && now - failovers[0]! < FLAP_MILLIS)
      return `it has failed over ${FAILOVERS_MAX} times in ${FLAP_MILLIS / 1_000} s`;
    return this.relay.interest.gap;
  }

  /** Enters a state, and performs its entry actions. */
  #enter(state: FailoverState, now: Millis): void {
    const { session } = this;
    const before = this.state;
    this.state = state;
    if (state !== "Settling") this.#enteredAt = now;
    this.#hold(!PASSING.has(state), before, now);
    if (NOT_SEARCHING.has(state)) this.stop();
    else {
      this.#search ??= new PeerSearch(this.connection.destination, session, this, now);
      if (state === "Draining") session.egress.text(noticeLine("release"));
      else if (state === "Failed") this.#failOverToCandidate(this.#search, now);
    }
    if (state === "Settling") this.tick(now);
    else if (state === "Connected") {
      this.#failedAt = NEVER;
      this.#plainGateway.connected();
      this.#resumeConsumers();
      if (this.#hasPeerStopped) this.on("stopped", now);
      else if (this.#isPeerLeaving) this.on("leaving", now);
    }
  }

  /** Starts or stops holding messages in the queue, and records the change for monitoring. */
  #hold(isHeld: boolean, before: FailoverState, now: Millis): void {
    if (isHeld === (this.heldSince !== NEVER)) return;
    const { session } = this;
    const { destination } = this.connection;
    const failoverCause = before === "Settling" ? this.#cause : null;
    if (!isHeld) destination.recovered(session, failoverCause, this.faultSince, now);
    this.heldSince = isHeld ? now : NEVER;
    const noticedMillis = this.state === "Suspect" ? SUSPECT_MILLIS : 0;
    this.faultSince = isHeld ? Math.min(now - noticedMillis, this.relay.toAcceptor.unansweredSince) : NEVER;
    session.egress.holdMessages(isHeld);
    if (isHeld) this.relay.interest.setHealth(ConnectionHealth.Down);
    if (isHeld) destination.interrupted(session, this.#cause, this.state === "Draining", now);
  }

  /** Fails over to the peer that the search has found, or keeps searching if there is none yet. */
  #failOverToCandidate(search: PeerSearch, now: Millis): void {
    this.#failedAt = Math.min(this.#failedAt, now);
    const candidate = search.takeCandidate(now);
    if (candidate === null) {
      search.retry(now);
      return this.dialFailed(now);
    }
    if (this.#fits(candidate)) return candidate.giveSocketTo(this.session);
    candidate.reset("Client Closed");
    this.#close(`the connection cannot fail over to "${candidate.serverName}", which is older`);
  }

  /** Whether this server supports the protocol features that the local nats-server is using. */
  #fits({ greeting }: GreetedSession): boolean {
    return canReplace(greeting, this.#firstGreeting);
  }

  /** Whether the candidate is an acceptable failover target in the current state. */
  accepts(candidate: GreetedSession): boolean {
    const { state, session } = this;
    const isSameServer = candidate.serverId === session.serverId;
    if (state === "Leaving")
      return !isSameServer && !candidate.peerTunnel?.isLeaving && this.#fits(candidate);
    return !(isSameServer && state === "Draining" && session.hasPeerOf(candidate));
  }

  /** Whether an unresponsive peer may be abandoned yet. That is allowed only once a plain gateway would have
   *  closed the connection. */
  mayLeavePeer(now: Millis): boolean {
    return now >= this.#plainGateway.closesAt;
  }

  /** Whether a plain socket is stuck, and a plain gateway would have closed it by now. After a long outage,
   *  TCP may wait as long again before it retransmits. */
  needsNewSocket(now: Millis): boolean {
    return this.isSuspect && this.session.resumable === null && this.#plainGateway.hasClosedStuckSocket(now);
  }

  /** Whether another server of the region has answered while the peer is silent. */
  get hasOtherAnswered(): boolean {
    return this.#search?.hasOtherAnswered === true;
  }

  /** Whether the search also dials the current peer, to resume the link or to check that the peer is
   *  alive. */
  get isRedialingPeer(): boolean {
    return this.state === "Suspect" || this.state === "Broken";
  }

  get isSuspect(): boolean {
    return this.state === "Suspect";
  }

  /** Whether the session is waiting to take over a socket to another peer. */
  get takesSocket(): boolean {
    return this.state === "Failed";
  }

  /** Whether the peer may now send messages back to us. At any other time, a message from it is a protocol
   *  error. */
  get takesReturned(): boolean {
    return this.#hasPeerStopped || this.state === "Draining" || this.state === "Failed";
  }

  /** Whether the remote tunnel has reported that its server has stopped, or has recently reported that it is
   *  slow. */
  get isServerAtFault(): boolean {
    return this.#hasPeerStopped || this.session.core.now() - this.slowAt.server < SILENT_MILLIS;
  }

  /** Whether the socket has failed, and the link is waiting to be resumed. */
  get wasReset(): boolean {
    return this.state === "Broken";
  }

  /** Why the search's dials have failed; see PeerSearch.failure. */
  get dialFailure(): DialFailure | null {
    return this.#search?.failure ?? this.#finalFailure;
  }

  /** Handles a notice from the remote tunnel. */
  onNotice(notice: Notice, now: Millis): void {
    if (notice === "slow server" || notice === "slow tunnel") {
      this.slowAt[notice === "slow server" ? "server" : "tunnel"] = now;
      return;
    }
    if (notice === "closed") return this.#peerClosed(now);
    if (notice === "delivered") this.sent.isDelivered = true;
    if (notice === "delivered" || notice === "release" || this.#hasPeerStopped) return;
    if (notice === "leaving") this.#isPeerLeaving = true;
    else this.#hasPeerStopped = true;
    this.on(notice, now);
  }

  /** Handles the notice that the remote server's socket has closed. Only at this point would a plain gateway
   *  be disconnected: after `stopped` alone, the server may still be reading. */
  #peerClosed(now: Millis): void {
    if (!this.#hasPeerStopped) return;
    this.#hasPeerClosed = true;
    this.#plainGateway.disconnected(now);
    this.#stopConsumers();
  }

  /** Called when the transport has closed. Returns true if the session stays open to wait for a new
   *  transport. */
  survives(reason: CloseReason, now: Millis): boolean {
    const { session } = this;
    if (!SURVIVED.has(reason)) return false;
    const isExpired = this.state === "Broken" && now >= this.#lateAt;
    const obstacle = isExpired ? null : this.#obstacle(now);
    if (obstacle !== null) {
      if (session.confirmed && session.lastError === "")
        session.lastError = `${CANNOT_FAIL_OVER}: ${obstacle}`;
      return false;
    }
    this.sent.settle();
    this.on(isExpired ? "Late" : "Ended", now, this.state === "Failed" ? "" : session.lastError || reason);
    return !isExpired;
  }

  /** Performs the failover: the session takes over the socket that the search opened as `donor`, and logs in
   *  to the new peer. */
  failOverTo(donor: GreetedSession, now: Millis): void {
    const { session, connection } = this;
    const earlier = session.dial;
    this.sent.settle();
    session.adoptPeer(donor, now);
    connection.destination.failedOver(earlier, session, now);
    this.#hasPeerStopped = this.#hasPeerClosed = this.#isPeerLeaving = false;
    this.slowAt.server = this.slowAt.tunnel = Number.NEGATIVE_INFINITY;
    if (this.#failoverTimes.push(now) > FAILOVERS_MAX) this.#failoverTimes.shift();
    this.relay.interest.restart();
    this.on("FailedOver", now);
    session.logIn(connection, now);
  }

  /** Closes the connection at once if the whole region is down; see FailedDials. This applies only after the
   *  peer's socket has failed or the peer was abandoned. */
  dialFailed(now: Millis): void {
    const outcome = this.#search?.outcome ?? "open";
    const isDown = this.state === "Failed" ? outcome !== "open" : this.wasReset && outcome === "refused";
    if (isDown) this.on("Down", now);
  }

  /** Withdraws the interest that JetStream consumers deliver to, which pauses them. A plain gateway would
   *  have closed the connection by now, with the same effect. Waiting to see whether a reconnect succeeds
   *  would use up the messages' delivery attempts. */
  #stopConsumers(): void {
    this.queue.unreachableUntil = NEVER;
    if (!this.relay.interest.setUnreachable()) this.giveUp();
  }

  #resumeConsumers(): void {
    if (this.#isUnreachable) this.queue.unreachableUntil = this.session.core.now();
    this.relay.interest.setReachable();
  }

  get #isUnreachable(): boolean {
    return this.queue.unreachableUntil === NEVER;
  }

  /** @cold Closes the connection because there is no other way to stop the consumers. It waits until a plain
   *  gateway would certainly have closed, because an earlier close could reorder messages. */
  giveUp(): void {
    const { session, relay } = this;
    if (session.core.now() < this.#plainGateway.closesAt) this.#resumeConsumers();
    else if (session.closing === null) this.#close(`consumers cannot be paused: ${relay.interest.gap}`);
  }

  /** Called when an attempt to resume the link has failed. `refusal` is the peer's error if retrying is
   *  pointless, and null otherwise. */
  notResumed(refusal: string | null, now: Millis): void {
    if (refusal === null) this.#search?.retry(now);
    else this.#close(refusal);
  }

  #close(detail: string): void {
    this.#finalFailure = this.dialFailure;
    this.session.lastError = `${this.#cause}; ${detail}`;
    this.session.close("Not Resumed", null, true);
  }

  get #lateText(): string {
    const failure = this.#search?.failure?.why ?? "";
    if (this.state === "Joining") return `"${this.session.serverName}" does not answer the login`;
    return `no other server answers${failure === "" ? "" : `: ${failure}`}`;
  }

  /** Ends the search, if there is one. */
  stop(): void {
    this.#search?.stop();
    this.#search = null;
  }

  // ---- timers ----

  get deadline(): Millis {
    const ownDeadline = Math.min(this.#lateAt, this.#silentAt, this.#nextHeartbeatAt, this.#unreachableAt);
    return Math.min(ownDeadline, this.#search?.deadline ?? NEVER);
  }

  /** When JetStream consumers must be paused, or NEVER if they already are. If only closing the connection
   *  can pause them, the later estimate applies; see giveUp(). */
  get #unreachableAt(): Millis {
    if (this.#isUnreachable) return NEVER;
    const { closesAt, probablyClosesAt } = this.#plainGateway;
    return this.relay.interest.gap === null ? Math.min(closesAt, probablyClosesAt) : closesAt;
  }

  /** When the current state's time limit expires, or NEVER if it has none. */
  get #lateAt(): Millis {
    const { state } = this;
    if (state === "Broken") return this.#enteredAt + this.session.resumableOptions.resumeMillisMax;
    if (state === "Failed") return this.#failedAt + STEP_MILLIS;
    if (state === "Joining") return this.#enteredAt + STEP_MILLIS;
    return state === "Settling" ? this.#enteredAt + SETTLING_MILLIS : NEVER;
  }

  /** When the peer will count as silent. This applies only without a resumable link, which detects silence
   *  itself from missing acknowledgements. */
  get #silentAt(): Millis {
    const { session } = this;
    if (!PASSING.has(this.state) || session.resumable !== null) return NEVER;
    const waitingSince = Math.min(this.relay.toAcceptor.unansweredSince, session.link.blockedSince);
    return Math.max(waitingSince, session.lastAliveAt) + SUSPECT_MILLIS;
  }

  get #nextHeartbeatAt(): Millis {
    const { session } = this;
    if (!PASSING.has(this.state) || !session.confirmed || !this.connection.ready) return NEVER;
    const isBusy = session.sentMessages !== this.#heartbeatMessages;
    return this.#heartbeatAt + HEARTBEAT_MILLIS[isBusy ? "busy" : "idle"];
  }

  tick(now: Millis): void {
    this.#plainGateway.watchSocket(now);
    if (this.isRedialingPeer) this.#plainGateway.silent(now);
    if (this.isSuspect || this.isServerAtFault) this.#plainGateway.unread(this.sent.unconfirmedBytes, now);
    else this.#plainGateway.reads();
    if (now >= this.#unreachableAt) this.#stopConsumers();
    if (now >= this.#lateAt) this.on("Late", now);
    else if (now >= this.#silentAt) this.on("Silent", now);
    else if (now >= this.#nextHeartbeatAt) {
      this.#heartbeatAt = now;
      const confirm = this.sent.mark();
      this.relay.toAcceptor.sendHeartbeat(() => {
        confirm();
        this.#plainGateway.reads();
        if (this.#plainGateway.closesAt === NEVER) this.#resumeConsumers();
      }, now);
      // Ping the local nats-server too. Normally only its oldest working connection does so. A connection
      // with a backlog always does, because backpressure may be holding the server up.
      if (this.connection.isOldestWorking || this.queue.bytes > 0)
        this.relay.toDialer.sendHeartbeat(() => {}, now);
      this.#heartbeatMessages = this.session.sentMessages;
    }
    this.#search?.tick(now);
  }
}
