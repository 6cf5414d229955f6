// The socket that leads to the accepting nats-server. The tunnel sends messages on it, and receives interest.
// The peer is a local server, or a tunnel or nats-server in another region. In a failover the session stays,
// with its queue and counters, and takes over another session's socket.
//
// Probes, queries, redial notices and peer searches use this class too, without a connection. The two halves
// of the handshake are at the end of this file.

import { loginFor } from "../../access/accounts/passwords.ts";
import { optionsOf } from "../../connection/gateway/options.ts";
import { type CloseReason, reasonOfError } from "../../connection/session/close.ts";
import {
  type ActionOf,
  Handshake,
  type HandshakeTable,
  LEFT_TO_SESSION,
} from "../../connection/session/handshake.ts";
import { aliveAt } from "../../connection/session/keepalive.ts";
import { Kind } from "../../connection/session/kind.ts";
import type { Address, Connection, Session, Successor } from "../../connection/session/session.ts";
import { type Millis, NEVER } from "../../lib/clock.ts";
import { UNKNOWN_LINE_BYTES } from "../../lib/limits.ts";
import { makeLinkId } from "../../lib/random.ts";
import { type Fields, gatewayInfo, TUNNEL_FIELD } from "../../protocol/documents.ts";
import { LineReader } from "../../protocol/line-reader.ts";
import { Op } from "../../protocol/op.ts";
import { REPORT_FIELD, type Report, readReport } from "../../protocol/report.ts";
import { resumableField } from "../../protocol/resumable-field.ts";
import { GATEWAY } from "../../protocol/verbs.ts";
import { carriedBy } from "../../wan/compression/line-owners.ts";
import { isPlain, type ResumableOptions } from "../../wan/options.ts";
import { UNSORTED_BYTES_MAX } from "../../wan/queueing/constants.ts";
import type { Admitted, TunnelConnection } from "../connection.ts";
import type { Dial } from "../dialing/dial.ts";
import type { TunnelFailover } from "../failover/failover.ts";
import {
  NOTICE_FIELD,
  type PeerTunnel,
  type Purpose,
  readNotice,
  readPeerTunnel,
} from "../lines/extensions.ts";
import { lineOf } from "../lines/known-fields.ts";
import { type SocketCore, TunnelSession } from "./session.ts";

/** Returns how long to wait for the peer's first INFO. A local nats-server sends it at once, but a service
 *  mesh on the WAN may delay it by 10 s while it waits for our first byte. The wait must end before the
 *  dialing nats-server gives up after 45 s, or we would never learn to avoid a silent URL. */
function greetingMillisOf({ destination, firstLine }: Dial): Millis {
  if (destination.side === "cluster") return 2_000;
  return firstLine === null ? 12_000 : 8_000;
}

export interface DialedCore extends SocketCore {
  /** Receives each INFO from a local nats-server. */
  readonly localRegion: { heard(info: Fields, now: Millis): void };
  forget(session: Session): void;
}

/** A dialed socket whose peer has sent its first INFO. */
export interface GreetedSession extends DialedSession {
  greeting: Fields;
}

export class DialedSession extends TunnelSession implements Successor {
  readonly kind = Kind.GatewayOutbound;
  /** The connection that this socket belongs to, or null if it belongs to none yet. */
  connection: TunnelConnection | null = null;
  /** The peer's first INFO, or null until it arrives. */
  greeting: Fields | null = null;
  /** The identity of the peer if it is a tunnel, and otherwise null. */
  peerTunnel: PeerTunnel | null = null;
  /** The peer's latest report about its rules and certificates, or null before the first. */
  report: Report | null = null;
  /** Whether the handshake has reached the point where the dialer's traffic may be written to this socket. */
  isOpen = false;
  /** Whether the peer has accepted the login, which it shows by sending anything other than -ERR. */
  confirmed = false;
  /** The CONNECT that asks the peer to resume the link on a new socket, or null if the link cannot be
   *  resumed. */
  resumeLine: string | null = null;
  /** If this is set, it receives everything that the peer sends from then on, and nothing is forwarded. */
  listener: ((op: Op, now: Millis) => void) | null = null;
  onClosed: (() => void) | null = null;
  #handshake: GreetingHandshake | DialedLoginHandshake;
  /** When the peer last read output that had been blocked, or answered a dial of the peer search. */
  #aliveAt: Millis = 0;
  /** The output position at which the last flush left unsent data, or -1 if it sent everything. */
  #waitingAtPosition = -1;

  /** `local` is the address of our end of the socket. */
  constructor(
    socket: Connection,
    readonly tunnel: DialedCore,
    public dial: Dial,
    public local: Address,
  ) {
    super(socket, tunnel, dial.destination.side);
    this.#restrictReader();
    const deadline = socket.now + greetingMillisOf(dial);
    this.#handshake = new GreetingHandshake(this, GREETING_STEPS, "AwaitingInfo", deadline);
  }

  #restrictReader(): void {
    this.reader.messageFault = "message-from-acceptor";
    this.reader.lineMax = 4 * UNKNOWN_LINE_BYTES;
  }

  /** The backpressure limit. It is lifted while undelivered messages are being returned to the dialing
   *  tunnel, because the accepted socket must then keep reading until that tunnel's notice `release`
   *  arrives. */
  get unsortedBytesMax(): number {
    return this.connection?.remoteEnd?.isReturning ? Number.POSITIVE_INFINITY : UNSORTED_BYTES_MAX;
  }

  override get takesLines(): boolean {
    return this.closing === null && this.isOpen;
  }

  get opposite(): TunnelSession | null {
    return this.connection?.accepted ?? null;
  }

  get failover(): TunnelFailover | null {
    return this.connection?.failover ?? null;
  }

  /** Whether the other socket leads to the same process. */
  hasPeerOf(other: DialedSession): boolean {
    return (this.peerTunnel?.id ?? this.serverId) === (other.peerTunnel?.id ?? other.serverId);
  }

  get peerName(): string {
    return this.peerTunnel?.name ?? this.serverName;
  }

  /** When the peer last showed any sign of life. */
  get lastAliveAt(): Millis {
    return Math.max(this.#aliveAt, aliveAt(this, this.core.now()));
  }

  /** Called when the peer has answered on another socket, which shows that it is slow rather than dead. */
  provenAlive(now: Millis): void {
    this.#aliveAt = now;
    this.failover?.on("Recovered", now);
  }

  override get deadline(): Millis {
    if (this.closing !== null) return NEVER;
    return Math.min(this.#handshake.deadline, this.silentAt);
  }

  tick(now: Millis): void {
    if (now >= this.#handshake.deadline) this.#handshake.on("Late", now);
    else if (now >= this.silentAt) this.close("Stale Connection", "Stale Connection");
  }

  /** Forwards the dialer's CONNECT. `isOpen` becomes true at once, or when the resumable link has started. */
  logIn(this: GreetedSession, source: Admitted, now: Millis): void {
    const { asked, fields } = source.accepted.login;
    const { url } = this.dial;
    const { options } = this.tunnel;
    // Replace the credentials if the URL has its own, if the dialer's are specific to its region, or if the
    // dialer is the co-located nats-server, which sends none.
    const isOwnLogin = options.logins.has(asked.gateway) || (options.hop !== null && this.side === "wan");
    const isReplaced = url.user !== null || (isOwnLogin && options.user !== null);
    const [user, pass] = loginFor(url, options);
    const isOffered = this.side === "wan" && gatewayInfo(this.greeting).resumableVersion > 0;
    const isResumable = isOffered && !isPlain(this.resumableOptions);
    const lineFor = (purpose: Purpose): string =>
      lineOf("CONNECT", fields, {
        ...(isReplaced ? { user, pass: pass ?? "" } : {}),
        ...(this.peerTunnel === null ? {} : { [TUNNEL_FIELD]: purpose }),
        ...resumableField(isResumable),
      });
    this.#handshake = new DialedLoginHandshake(this, source);
    this.egress.text(lineFor("connect"));
    // A link that is only compressed ends with its socket, so there is nothing to resume.
    const mayResume = isResumable && this.resumableOptions.resumeMillisMax > 0;
    this.resumeLine = mayResume ? lineFor("resume") : null;
    if (isResumable) this.continueLink(null);
    else this.#handshake.on("Open", now);
  }

  /** Switches this socket to resumable framing. It resumes the link of `earlier`, or starts a new link if
   *  that is null. */
  continueLink(earlier: DialedSession | null): void {
    const options = (): ResumableOptions => this.resumableOptions;
    const carries = carriedBy(this.core);
    const id = makeLinkId(this.core.random);
    this.requestResumable({ side: "dialer", id, earlier, options, carries, keepsSilentSocket: true });
  }

  get resumableOptions(): ResumableOptions {
    return optionsOf(this.tunnel.options.resumable, this.dial.destination.name);
  }

  /** Closes the socket with a reset, which discards its unsent output. Use it for every socket on which no
   *  login was sent. Anyone can cause such sockets, and after an orderly close each would keep its local port
   *  in TIME_WAIT for a minute, so 500 per second would use up all ports. */
  reset(reason: CloseReason): void {
    this.close(reason);
    this.abandonOutput();
  }

  // ---- failing over to another peer ----

  /** Ends this session at the next flush, and lets `successor` log in on its socket. */
  giveSocketTo(successor: DialedSession): void {
    this.hold();
    this.requestHandover(successor);
  }

  get takesSocket(): boolean {
    return this.closing === null && this.failover?.takesSocket === true;
  }

  tookSocket(donor: GreetedSession, now: Millis): void {
    this.failover?.failOverTo(donor, now);
  }

  /** Resets the session's state for the socket that it has taken over, and copies the new peer's identity
   *  from `donor`. */
  adoptPeer(donor: GreetedSession, now: Millis): void {
    const { dial, local, remote, greeting, peerTunnel, serverId, serverName, version } = donor;
    this.forgetTransport();
    Object.assign(this, { dial, local, greeting, peerTunnel, serverId, serverName, version });
    Object.assign(this, { report: null, confirmed: false });
    this.movedTo(remote, now);
    this.#restrictReader();
  }

  override survives(reason: CloseReason, now: Millis): boolean {
    if (this.closing !== null || !this.failover?.survives(reason, now)) return false;
    this.forgetTransport();
    return true;
  }

  /** Counts the messages that may have been lost. None are lost if we closed in an orderly way and the peer
   *  works. In any other case, only a PONG proves that a message has arrived. A remote tunnel's
   *  acknowledgement does not, because that tunnel may still discard the message before its server has read
   *  it. */
  override lost(reason: CloseReason, now: Millis): void {
    const hasFailed = this.connection?.closedBy !== this.opposite || this.disconnectedAt !== NEVER;
    const isOrderly = !hasFailed && !this.abort && this.closing !== "Stale Connection";
    if (!isOrderly && !this.ended) this.failover?.sent.settle();
    super.lost(reason, now);
  }

  protected override forgetTransport(): void {
    super.forgetTransport();
    this.reader.drop();
    this.reader = new LineReader(GATEWAY, this.core);
    this.isOpen = false;
  }

  /** Handles a message from the acceptor's side. Only a remote tunnel may send one, either to return it or to
   *  answer a query. */
  protected onMessage(now: Millis): void {
    if (this.listener !== null) return this.listener(Op.Message, now);
    const { failover } = this;
    const isReturned = failover?.takesReturned && failover.sent.returned(this.core.frame);
    if (!isReturned) this.closeForFault("message-from-acceptor");
  }

  protected onLine(op: Op, now: Millis): void {
    if (op === Op.Err) return this.closeForError();
    if (op === Op.Broken) return this.closeForFault(this.reader.fault);
    if (this.listener !== null) return this.listener(op, now);
    if (!this.confirmed) this.#handshake.on("Answered", now);
    // Only a PONG proves that a stuck socket works in our direction too.
    const isProof = op === Op.Pong || !this.failover?.needsNewSocket(now);
    if (this.failover?.isSuspect && this.resumable === null && isProof) this.failover.on("Recovered", now);
    // A stopping server withdraws the interest of its routes. That interest still exists on the other
    // servers, so the withdrawal is not forwarded.
    if (this.connection?.remoteEnd?.isReturning && op !== Op.Pong) return;
    if (this.#handshake.takes(op, now)) return;
    const relay = this.connection?.relay;
    if (relay) relay.passFromAcceptor(op, now);
    else this.closeForFault("verb-unknown");
  }

  override resumableBegins(now: Millis): void {
    this.#handshake.on("Open", now);
  }

  override linkPaused(why: string, now: Millis): void {
    super.linkPaused(why, now);
    this.failover?.on("Disconnected", now, why);
    this.linkRefused(why, now);
  }

  override linkRefused(why: string, now: Millis): void {
    this.failover?.notResumed(reasonOfError(why) === "Authentication Failure" ? why : null, now);
  }

  override linkResumed(now: Millis): void {
    super.linkResumed(now);
    this.failover?.on("Recovered", now);
  }

  override linkOverdue(isOverdue: boolean): void {
    if (isOverdue) this.failover?.on("Silent", this.core.now());
    else if (this.failover?.isSuspect) this.failover.silenceEnded(this.core.now());
  }

  override get disconnectedAt(): Millis {
    return Math.min(super.disconnectedAt, this.failover?.heldSince ?? NEVER);
  }

  override flushed(now: Millis): void {
    super.flushed(now);
    const { egress } = this;
    if (this.#waitingAtPosition >= 0 && egress.sentBytes > this.#waitingAtPosition) this.#aliveAt = now;
    this.#waitingAtPosition = egress.sendableBytes > 0 ? egress.sentBytes : -1;
  }

  protected onClosing(reason: CloseReason): void {
    this.failover?.stop();
    this.dial.closed(this, reason, this.core.now());
    this.connection?.closing(this, reason);
    this.onClosed?.();
  }

  protected onEnd(reason: CloseReason, now: Millis): void {
    if (this.connection === null) this.tunnel.forget(this);
    else this.connection.ended(this, reason, now);
  }
}

/**
 * The handshake events of a dialed socket.
 *
 * - Open: the CONNECT has been written, and the resumable link has started if one is used.
 * - Answered: the peer has sent anything other than -ERR. The protocol has no explicit confirmation of a
 *   login.
 */
type DialedResult = "Open" | "Answered";

const TOO_EARLY = {
  ...LEFT_TO_SESSION,
  CONNECT: ["Closed", "unexpected"],
  Ping: ["Closed", "unexpected"],
  Interest: ["Closed", "unexpected"],
} as const;

// ---- the handshake up to the peer's INFO ----

type GreetingStep = "AwaitingInfo" | "Greeted";

const GREETING_STEPS: HandshakeTable<GreetingStep, DialedResult, ActionOf<GreetingHandshake>> = {
  AwaitingInfo: { ...TOO_EARLY, INFO: ["Greeted", "greeted"], Late: ["Closed", "timeOut"] },
  Greeted: { ...TOO_EARLY, INFO: ["Greeted", "none"] },
};

class GreetingHandshake extends Handshake<DialedSession, GreetingStep, DialedResult> {
  greeted(now: Millis): void {
    const greeting = this.session.readInfo("first");
    if (greeting === null) return;
    const { serverId, serverName, version } = gatewayInfo(greeting);
    const peerTunnel = readPeerTunnel(greeting);
    const session = Object.assign(this.session, { greeting, peerTunnel, serverId, serverName, version });
    this.deadline = NEVER;
    updateLocalRegion(session, greeting, now);
    session.dial.greeted(session, now);
  }

  override timeOut(): void {
    const { session } = this;
    session.lastError = `no INFO within ${greetingMillisOf(session.dial) / 1_000} s`;
    session.close("Stale Connection", null, true);
  }
}

function updateLocalRegion({ side, tunnel, peerTunnel }: DialedSession, info: Fields, now: Millis): void {
  if (side === "cluster" && peerTunnel === null) tunnel.localRegion.heard(info, now);
}

// ---- the handshake from our CONNECT on ----

type LoginStep = "Opening" | "AwaitingAnswer" | "Done";

const LOGIN_STEPS: HandshakeTable<LoginStep, DialedResult, ActionOf<DialedLoginHandshake>> = {
  Opening: { ...TOO_EARLY, INFO: ["Opening", "none"], Open: ["AwaitingAnswer", "open"] },
  AwaitingAnswer: { ...LEFT_TO_SESSION, Answered: ["Done", "confirm"] },
  Done: { ...LEFT_TO_SESSION, CONNECT: ["Closed", "unexpected"], INFO: ["Done", "passInfo"] },
};

class DialedLoginHandshake extends Handshake<DialedSession, LoginStep, DialedResult> {
  constructor(
    session: DialedSession,
    private readonly source: Admitted,
  ) {
    super(session, LOGIN_STEPS, "Opening", NEVER);
  }

  open(now: Millis): void {
    const { session } = this;
    session.isOpen = true;
    session.useServerLimits();
    if (session.resumable !== null && session.peerTunnel !== null) session.reader.messageFault = null;
    this.source.opened(now);
  }

  confirm(now: Millis): void {
    this.session.confirmed = true;
    this.source.confirmed(now);
  }

  passInfo(now: Millis): void {
    const { session, source } = this;
    const fields = session.readInfo("later");
    if (fields === null) return;
    updateLocalRegion(session, fields, now);
    const notice = session.resumable === null ? null : readNotice(fields);
    if (notice !== null) session.failover?.onNotice(notice, now);
    else if (fields.has(REPORT_FIELD))
      session.report = readReport(fields.get(REPORT_FIELD), session.dial.remote, session.report);
    else if (!fields.has(NOTICE_FIELD)) source.relay.passInfo(fields, source.accepted, now);
  }
}
