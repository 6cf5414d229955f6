// Decides when the WAN socket of an outbound connection is resumed, when the connection continues at another
// server of the region, and when it is closed. Its nats-server notices only the last. Specification:
// docs/develop/protocol/tunnel.md §6.

import type { Fields } from "../../protocol/documents.ts";
import type { FlowQueue } from "../../sending/flow-queue.ts";
import { type Millis, NEVER } from "../../lib/clock.ts";
import type { CloseReason, DialFailure } from "../../sessions/common/close.ts";
import { DOUBT_MILLIS, SILENCE_MILLIS } from "../../wan/resumable/timeouts.ts";
import { SILENT_MILLIS } from "../common/round-trips.ts";
import type { Destination, LastFailover } from "../dialing/destination.ts";
import { canReplace, type Notice, noticeLine } from "../lines/extensions.ts";
import { ConnectionHealth } from "../relay/interest-cache.ts";
import type { Relay } from "../relay/relay.ts";
import type { GreetedSession, LoginSource, SocketFailover } from "../sockets/dialed-session.ts";
import { PlainGateway } from "./plain-gateway.ts";
import { replaceSocket, PeerSearch } from "./search.ts";
import { SentMessages } from "./sent-messages.ts";
import { FAILOVER, type FailoverEvent, type FailoverState } from "./states.ts";

/** Messages wait in all other states. */
const PASSING: ReadonlySet<FailoverState> = new Set(["Connected", "Leaving"]);
const NOT_SEARCHING: ReadonlySet<FailoverState> = new Set(["Connected", "Joining", "Settling"]);

/** The time limit for finding another server, and again for logging in there. */
const STEP_MILLIS: Millis = 5_000;
/** From a move until the first message. */
const SETTLING_MILLIS: Millis = 50;

/** The interval of heartbeats while messages pass, and otherwise. */
const HEARTBEAT_MILLIS = { busy: 1_000, idle: 5_000 } as const;

/** More moves than this in FLAP_MILLIS close the connection. */
const FAILOVERS_MAX = 10;
const FLAP_MILLIS: Millis = 30_000;

/** The ends of a socket that say nothing against another server. */
const SURVIVED: ReadonlySet<CloseReason> = new Set([
  "Client Closed",
  "Read Error",
  "Write Error",
  "Not Resumed",
]);

const CANNOT_FAIL_OVER = "the connection cannot continue elsewhere";

const CAUSES: Readonly<Partial<Record<FailoverEvent, string>>> = {
  leaving: "its server is in lame duck mode",
  stopped: "its server or tunnel has stopped",
  Silent: "Stale Connection",
};

interface FailingConnection extends LoginSource {
  readonly destination: Destination;
  readonly ready: boolean;
  readonly isOldestWorking: boolean;
}

export class TunnelFailover implements SocketFailover {
  state: FailoverState = "Connected";
  /** Since when messages wait for a peer; NEVER while they pass. */
  heldSince: Millis = NEVER;
  /** While they wait: when the fault began, which is before it was noticed. */
  faultSince: Millis = NEVER;
  /** When the peer was last heard again after a silence or a cut. */
  resumedAt: Millis = Number.NEGATIVE_INFINITY;
  /** When the far tunnel last said that it, or its server, is slow. */
  readonly slowAt = { tunnel: Number.NEGATIVE_INFINITY, server: Number.NEGATIVE_INFINITY };
  readonly sent: SentMessages;
  readonly #plainGateway: PlainGateway;
  /** What the remote tunnel has said of its server. */
  #hasPeerStopped = false;
  #hasPeerClosed = false;
  #isPeerLeaving = false;
  #isUnreachable = false;
  /** The socket has outlasted a long outage, and has neither answered a PING nor been replaced since. */
  #mayBeStalled = false;
  /** Why the connection has left the state Connected. */
  #cause = "";
  /** The peer that it is leaving, if that has failed without announcing a stop. */
  #failedPeer: Pick<LastFailover, "server" | "suspect"> | null = null;
  #search: PeerSearch | null = null;
  /** The failure of the search with which the connection was given up. */
  #finalFailure: DialFailure | null = null;
  #enteredAt: Millis = 0;
  #failedAt: Millis = NEVER;
  readonly #failoverTimes: Millis[] = [];
  #heartbeatAt: Millis;
  #heartbeatMessages = 0;
  /** The first INFO, by which the nats-server has chosen how it speaks. */
  readonly #firstGreeting: Fields;

  constructor(
    private readonly connection: FailingConnection,
    private readonly session: GreetedSession,
    private readonly relay: Relay,
    private readonly queue: FlowQueue,
  ) {
    this.sent = new SentMessages(session, queue);
    this.#plainGateway = new PlainGateway(session);
    this.#firstGreeting = session.greeting;
    this.#heartbeatAt = session.core.now();
  }

  /** `cause` is shown in the log, and in the -ERR if the connection is closed. */
  on(event: FailoverEvent, now: Millis, cause = CAUSES[event] ?? ""): void {
    if (event === "Disconnected" || event === "Ended" || this.#hasPeerClosed) this.#plainGateway.disconnected(now);
    if (event === "Recovered") this.#mayBeStalled = false;
    if (event === "Silent" && this.state === "Draining" && !this.mayLeavePeer(now)) return;
    const next = FAILOVER[this.state][event];
    if (next === undefined || this.session.closing !== null) return;
    const obstacle = ["Leaving", "Draining", "Failed"].includes(next) ? this.#obstacle(now) : null;
    if (next === "Leaving" && obstacle !== null) return;
    if (cause !== "" && this.state !== "Draining") this.#cause = cause;
    if (event === "Recovered") this.resumedAt = now;
    if (next === "Closed") this.#close(this.#lateText);
    else if (obstacle !== null) this.#close(`${CANNOT_FAIL_OVER}: ${obstacle}`);
    else {
      if (event === "Unreachable") this.#blamePeer();
      this.#enter(next, now);
    }
    if (now >= this.#unreachableAt) this.#stopConsumers();
  }

  /** The peer of a resumable link is heard again on the socket that was silent. After a long outage, each
   *  direction of a TCP connection waits for its own next retransmission, so ours may stay stalled for as
   *  long again. The link therefore moves to a new socket, unless the old one answers a PING first. */
  silenceEnded(now: Millis): void {
    const { session } = this;
    const silentMillis = now - this.#enteredAt + DOUBT_MILLIS;
    this.on("Recovered", now);
    if (silentMillis < SILENCE_MILLIS || session.resumeLine === null || !PASSING.has(this.state)) return;
    this.#mayBeStalled = true;
    this.relay.toAcceptor.sendHeartbeat(() => {
      this.#mayBeStalled = false;
    }, now);
    const isNeeded = (): boolean => this.#mayBeStalled && session.closing === null && PASSING.has(this.state);
    replaceSocket(this.connection.destination, session, isNeeded);
  }

  /** Returns why the connection cannot continue at another server; null if it can. */
  #obstacle(now: Millis): string | null {
    const failovers = this.#failoverTimes;
    if (!this.connection.ready || (failovers.length === 0 && !this.session.confirmed))
      return "its login is not finished";
    if (this.session.resumableOptions.resumeMillisMax === 0) return "link.resume is false";
    if (failovers.length >= FAILOVERS_MAX && now - failovers[0]! < FLAP_MILLIS)
      return `it has moved ${FAILOVERS_MAX} times in ${FLAP_MILLIS / 1_000} s`;
    return this.relay.interest.gap;
  }

  /** Only an unreachable peer has failed. One that ends the link after a silence may have given up on us. */
  #blamePeer(): void {
    const { peerTunnel, serverName, serverId } = this.session;
    const suspect = peerTunnel === null || this.isServerAtFault ? "far server" : "far tunnel";
    this.#failedPeer ??= { server: serverName || serverId, suspect };
  }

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
      this.#isUnreachable = false;
      this.relay.interest.setReachable();
      if (this.#hasPeerStopped) this.on("stopped", now);
      else if (this.#isPeerLeaving) this.on("leaving", now);
    }
  }

  #hold(isHeld: boolean, before: FailoverState, now: Millis): void {
    if (isHeld === (this.heldSince !== NEVER)) return;
    const { session } = this;
    const { destination } = this.connection;
    const failoverCause = before === "Settling" ? this.#cause : null;
    if (!isHeld) destination.recovered(session, failoverCause, this.faultSince, now);
    if (this.#failedPeer !== null)
      destination.lastFailover = {
        ...this.#failedPeer,
        why: this.#cause,
        since: this.faultSince,
        endedAt: now,
      };
    this.#failedPeer = null;
    this.heldSince = isHeld ? now : NEVER;
    const noticedMillis = this.state === "Suspect" ? DOUBT_MILLIS : 0;
    this.faultSince = isHeld ? Math.min(now - noticedMillis, this.relay.toAcceptor.unansweredSince) : NEVER;
    session.egress.holdMessages(isHeld);
    if (isHeld) this.relay.interest.setHealth(ConnectionHealth.Down);
    if (isHeld) destination.interrupted(session, this.#cause, this.state === "Draining", now);
  }

  #failOverToCandidate(search: PeerSearch, now: Millis): void {
    this.#failedAt = Math.min(this.#failedAt, now);
    const candidate = search.takeCandidate(now);
    if (candidate === null) {
      search.retry(now);
      return this.dialFailed(now);
    }
    if (this.#fits(candidate)) return candidate.giveSocketTo(this.session);
    candidate.reset("Client Closed");
    this.#close(`the connection cannot continue at "${candidate.serverName}", which is older`);
  }

  /** Whether the server understands all that our nats-server sends by the first INFO. */
  #fits({ greeting }: GreetedSession): boolean {
    return canReplace(greeting, this.#firstGreeting);
  }

  /** Whether the connection would move to this peer, in its current state. */
  accepts(candidate: GreetedSession): boolean {
    const { state, session } = this;
    const isSameServer = candidate.serverId === session.serverId;
    if (state === "Leaving")
      return !isSameServer && !candidate.peerTunnel?.isLeaving && this.#fits(candidate);
    return !(isSameServer && state === "Draining" && session.hasPeerOf(candidate));
  }

  /** Whether a peer that does not answer may be given up, because a plain gateway would have left it. */
  mayLeavePeer(now: Millis): boolean {
    return now >= this.#plainGateway.closesAt;
  }

  /** Whether another server of the region has answered while the peer is silent. */
  get hasOtherAnswered(): boolean {
    return this.#search?.hasOtherAnswered === true;
  }

  /** Whether the peer itself is dialed, to resume the link or to see that it is alive. */
  get isRedialingPeer(): boolean {
    return this.state === "Suspect" || this.state === "Broken";
  }

  get isSuspect(): boolean {
    return this.state === "Suspect";
  }

  /** Whether the session waits for the socket of another peer. */
  get takesSocket(): boolean {
    return this.state === "Failed";
  }

  /** Whether a message from the peer is one that it returns. */
  get takesReturned(): boolean {
    return this.#hasPeerStopped || this.state === "Draining" || this.state === "Failed";
  }

  /** Whether the remote tunnel has said that its server has stopped, or keeps saying that it is slow. */
  get isServerAtFault(): boolean {
    return this.#hasPeerStopped || this.session.core.now() - this.slowAt.server < SILENT_MILLIS;
  }

  /** Whether the socket has failed, and the link waits to be resumed. */
  get wasReset(): boolean {
    return this.state === "Broken";
  }

  /** See Search.failure. */
  get dialFailure(): DialFailure | null {
    return this.#search?.failure ?? this.#finalFailure;
  }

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

  /** Only now would a plain gateway be disconnected. After `stopped` alone, the server may still read. */
  #peerClosed(now: Millis): void {
    if (!this.#hasPeerStopped) return;
    this.#hasPeerClosed = true;
    this.#plainGateway.disconnected(now);
    this.#stopConsumers();
  }

  /** The transport has closed. Returns whether the session stays, to get another one. */
  survives(reason: CloseReason, now: Millis): boolean {
    const { session } = this;
    if (!SURVIVED.has(reason)) return false;
    const isExpired = this.state === "Broken" && now >= this.#lateAt;
    const obstacle = isExpired ? null : this.#obstacle(now);
    if (obstacle !== null) {
      if (session.confirmed) session.lastError ||= `${CANNOT_FAIL_OVER}: ${obstacle}`;
      return false;
    }
    this.sent.settle();
    this.on(isExpired ? "Late" : "Ended", now, this.state === "Failed" ? "" : session.lastError || reason);
    return !isExpired;
  }

  /** The session has left the socket of `earlier` for that of another peer, and logs in there. */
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

  /** Closes the connection at once if its peer is lost and the whole region is down, so that callers get "no
   *  responders" as they do with gateways. A silent peer is not lost, even if dials are refused: an ICMP
   *  error from a router looks the same as a refusal. */
  dialFailed(now: Millis): void {
    const outcome = this.#search?.outcome ?? "open";
    const isDown = this.state === "Failed" ? outcome !== "open" : this.wasReset && outcome === "refused";
    if (isDown) this.on("Down", now);
  }

  /** A plain gateway would have closed the connection, which stops the JetStream consumers that deliver to
   *  the region. Waiting to see if a reconnect succeeds would cost their messages delivery attempts. */
  #stopConsumers(): void {
    this.#isUnreachable = true;
    if (!this.relay.interest.setUnreachable()) this.giveUp();
  }

  /** Closes the connection because there is no other way to stop the consumers. */
  giveUp(): void {
    if (this.session.closing === null) this.#close(`consumers cannot be paused: ${this.relay.interest.gap}`);
  }

  /** An attempt to resume has failed. `refusal`: the peer's error, if no later attempt can succeed. */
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

  // ---- time ----

  get deadline(): Millis {
    const ownDeadline = Math.min(this.#lateAt, this.#silentAt, this.#nextHeartbeatAt, this.#unreachableAt);
    return Math.min(ownDeadline, this.#search?.deadline ?? NEVER);
  }

  get #unreachableAt(): Millis {
    return this.#isUnreachable ? NEVER : this.#plainGateway.closesAt;
  }

  get #lateAt(): Millis {
    const { state } = this;
    if (state === "Broken") return this.#enteredAt + this.session.resumableOptions.resumeMillisMax;
    if (state === "Failed") return this.#failedAt + STEP_MILLIS;
    if (state === "Joining") return this.#enteredAt + STEP_MILLIS;
    return state === "Settling" ? this.#enteredAt + SETTLING_MILLIS : NEVER;
  }

  /** A resumable link reports silence by itself, from its acknowledgements. */
  get #silentAt(): Millis {
    const { session } = this;
    if (!PASSING.has(this.state) || session.resumable !== null) return NEVER;
    const waitingSince = Math.min(this.relay.toAcceptor.unansweredSince, session.blockedSince);
    return Math.max(waitingSince, session.lastAliveAt) + DOUBT_MILLIS;
  }

  get #nextHeartbeatAt(): Millis {
    const { session } = this;
    if (!PASSING.has(this.state) || !session.confirmed || !this.connection.ready) return NEVER;
    const isBusy = session.sentMessages !== this.#heartbeatMessages;
    return this.#heartbeatAt + HEARTBEAT_MILLIS[isBusy ? "busy" : "idle"];
  }

  tick(now: Millis): void {
    if (this.isRedialingPeer) this.#plainGateway.silent(now);
    if (now >= this.#unreachableAt) this.#stopConsumers();
    if (now >= this.#lateAt) this.on("Late", now);
    else if (now >= this.#silentAt) this.on("Silent", now);
    else if (now >= this.#nextHeartbeatAt) {
      this.#heartbeatAt = now;
      this.relay.toAcceptor.sendHeartbeat(this.sent.mark(), now);
      // One connection asks for all of its nats-server, unless the queue of another one may hold it up.
      if (this.connection.isOldestWorking || this.queue.bytes > 0) this.relay.toDialer.sendHeartbeat(() => {}, now);
      this.#heartbeatMessages = this.session.sentMessages;
    }
    this.#search?.tick(now);
  }
}
