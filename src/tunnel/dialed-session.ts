// The socket of a tunneled connection that leads to the accepting nats-server: it is sent messages, and
// receives interest. The peer is a server of our cluster, or a tunnel or nats-server of another region. A
// probe, a visit, a redial notice and a resumption use such a socket too, up to the peer's first INFO.

import { loginFor } from "../accounts/passwords.ts";
import { type Millis, NEVER } from "../lib/clock.ts";
import { Count } from "../lib/counters.ts";
import { UNKNOWN_LINE_BYTES } from "../lib/limits.ts";
import { makeLinkId } from "../lib/random.ts";
import { type Fields, gatewayInfo } from "../protocol/documents.ts";
import { Op } from "../protocol/op.ts";
import { REPORT_FIELD, type Report, readReport } from "../protocol/report.ts";
import { resumableField } from "../protocol/resumable-field.ts";
import type { CloseReason } from "../sessions/common/close.ts";
import { Kind } from "../sessions/common/kind.ts";
import type { Address, Connection } from "../sessions/common/session.ts";
import type { GatewayLogin } from "../sessions/gateway/admission.ts";
import { optionsOf } from "../sessions/gateway/options.ts";
import { type ActionOf, Handshake, type HandshakeTable } from "../sessions/inter-server/handshake.ts";
import { carriedBy } from "../wan/resumable/line-owners.ts";
import { isPlain, type ResumableOptions } from "../wan/resumable/options.ts";
import type { AcceptedSession } from "./accepted-session.ts";
import type { TunnelConnection } from "./connection.ts";
import type { Dial } from "./dial.ts";
import { type Purpose, readGreeting, TUNNEL_FIELD, type TunnelGreeting } from "./greeting.ts";
import { lineOf } from "./known-fields.ts";
import { Resumption } from "./resumption.ts";
import { TunnelSession } from "./session.ts";
import type { Sightings } from "./sightings.ts";

/** Maximum time until the peer's first INFO. A nats-server sends it at once. A tunnel across the WAN gets
 *  more time, because it must first dial its own cluster, and may wait there for a server that does not
 *  answer. */
const GREETING_MILLIS = { cluster: 2_000, wan: 8_000 } as const;

export class DialedSession extends TunnelSession {
  readonly kind = Kind.GatewayOutbound;
  /** The opposite socket is paused while more bytes than this are pending outside the queue. Messages then
   *  wait at their sender, which can still prioritize them. */
  readonly unsortedBytesMax = 4 * 1024 * 1024;
  /** The number of messages that the socket is known to have taken. It grows to `#markedMessages` when the
   *  output is sent up to `#markedPosition`. */
  #takenMessages = 0;
  #markedMessages = 0;
  #markedPosition = 0;
  /** null: the socket is not part of a connection, or not yet. */
  connection: TunnelConnection | null = null;
  /** The peer's first INFO; null before. */
  greeting: Fields | null = null;
  /** null: the peer is no tunnel. */
  peerTunnel: TunnelGreeting | null = null;
  /** The last report of the peer; null before the first one. Only monitoring may read it. */
  report: Report | null = null;
  /** True once the handshake allows the dialing nats-server's lines to be written to this socket. */
  isOpen = false;
  /** True once the peer has accepted the login, which it shows by sending any line other than -ERR. */
  confirmed = false;
  /** Dials again while the resumable link has no socket; null without such a link. */
  resumption: Resumption | null = null;
  /** If set, it gets the peer's further lines, and nothing is passed on. */
  listener: ((op: Op, now: Millis) => void) | null = null;
  readonly #handshake: DialedHandshake;

  /** `local`: our end of the socket. */
  constructor(
    socket: Connection,
    readonly dial: Dial,
    readonly local: Address,
  ) {
    const { tunnel, side } = dial.destination;
    super(socket, tunnel.options, tunnel.host, side);
    this.reader.messageFault = "message-from-acceptor";
    this.reader.lineMax = 4 * UNKNOWN_LINE_BYTES;
    this.#handshake = new DialedHandshake(this, STEPS, "AwaitingInfo", socket.now + GREETING_MILLIS[side]);
  }

  get opposite(): AcceptedSession | null {
    return this.connection?.accepted ?? null;
  }

  protected get unknown(): Sightings {
    return this.dial.destination.tunnel.unknown;
  }

  /** Identifies the peer process: it is equal for all sockets that lead to that process. */
  get peerId(): string {
    return this.peerTunnel?.id ?? this.serverId;
  }

  override get deadline(): Millis {
    if (this.closing !== null) return NEVER;
    return Math.min(this.#handshake.deadline, this.silentAt, this.resumption?.deadline ?? NEVER);
  }

  tick(now: Millis): void {
    if (now >= this.#handshake.deadline) this.#handshake.on("Late", now);
    else if (now >= this.silentAt) this.close("Stale Connection", "Stale Connection");
    else this.resumption?.tick(now);
  }

  /** Passes the dialer's CONNECT on. `isOpen` is set at once, or when the resumable link has begun. */
  logIn({ asked, fields }: GatewayLogin & { readonly fields: Fields }, now: Millis): void {
    const { url, destination } = this.dial;
    const { options } = destination.tunnel;
    // Replace the credentials if the URL has its own, if the peer used a login specific to its region, or if
    // it is the nats-server of this host, which has none.
    const isOwnLogin = options.logins.has(asked.gateway) || (options.hop !== null && this.side === "wan");
    const isReplaced = url.user !== null || (isOwnLogin && options.user !== null);
    const [user, pass] = loginFor(url, options);
    const isOffered = this.side === "wan" && gatewayInfo(this.greeting!).resumableVersion > 0;
    const isResumable = isOffered && !isPlain(this.#resumableOptions());
    const lineFor = (purpose: Purpose): string =>
      lineOf("CONNECT", fields, {
        ...(isReplaced ? { user, pass: pass ?? "" } : {}),
        ...(this.peerTunnel === null ? {} : { [TUNNEL_FIELD]: purpose }),
        ...resumableField(isResumable),
      });
    this.egress.text(lineFor("connect"));
    if (!isResumable) return this.#handshake.on("Open", now);
    this.resumption = new Resumption(this, lineFor("resume"));
    this.continueLink(null);
  }

  /** Switches this socket to resumable framing. It continues the link of `earlier`, or a new one if null. */
  continueLink(earlier: DialedSession | null): void {
    const options = (): ResumableOptions => this.#resumableOptions();
    const carries = carriedBy(this.core);
    this.requestResumable({ side: "dialer", id: makeLinkId(this.core.random), earlier, options, carries });
  }

  #resumableOptions(): ResumableOptions {
    const { tunnel, name } = this.dial.destination;
    return optionsOf(tunnel.options.resumable, name);
  }

  /** Closes a socket on which no login was sent. Anyone can cause such sockets. After an orderly close each
   *  would keep its local port in TIME_WAIT for a minute, so 500 a second would use up all ports. */
  reset(reason: CloseReason): void {
    this.close(reason);
    this.abort = true;
  }

  /** Never called: the reader reports a message on this socket as a fault. */
  protected onMessage(): void {}

  protected onLine(op: Op, now: Millis): void {
    if (op === Op.Err) return this.closeForError();
    if (op === Op.Broken) return this.closeForFault(this.reader.fault);
    if (this.listener !== null) return this.listener(op, now);
    if (!this.confirmed) this.#handshake.on("Answered", now);
    if (this.#handshake.takes(op, now)) return;
    this.notePing(op, now);
    this.connection!.relay!.passAnswer(op, now);
  }

  override resumableBegins(now: Millis): void {
    this.#handshake.on("Open", now);
  }

  override linkPaused(why: string, now: Millis): void {
    const wasConnected = this.disconnectedAt === NEVER;
    super.linkPaused(why, now);
    if (this.closing === null) this.resumption!.lost(why, wasConnected, now);
  }

  override linkResumed(now: Millis): void {
    this.resumption!.resumed(now);
    super.linkResumed(now);
  }

  override flushed(now: Millis): void {
    super.flushed(now);
    const { egress } = this;
    if (egress.sentBytes < this.#markedPosition) return;
    const written = this.counters[Count.OutMessages]!;
    this.#takenMessages = egress.pendingBytes === 0 ? written : this.#markedMessages;
    this.#markedPosition = egress.position;
    this.#markedMessages = written;
  }

  /** An upper bound of the messages that the socket had not taken when it ended. It is needed only for
   *  sockets to our cluster: on a WAN socket, the queue counts the lost messages. */
  get untakenMessages(): number {
    return this.lostBytes === 0 ? 0 : this.counters[Count.OutMessages]! - this.#takenMessages;
  }

  protected onClosing(): void {
    this.resumption?.cancel();
    this.dial.closed(this, this.core.now());
    this.connection?.closing(this);
  }

  protected onEnd(reason: CloseReason, now: Millis): void {
    if (this.connection === null) this.dial.destination.tunnel.forget(this);
    else this.connection.ended(this, reason, now);
  }
}

type DialedStep = "AwaitingInfo" | "AwaitingLogin" | "AwaitingAnswer" | "Done";

/** Open: the CONNECT is written, and the resumable link has begun if there is one. Answered: any line but
 *  -ERR, since the protocol does not confirm a login. */
type DialedResult = "Open" | "Answered";

const TOO_EARLY = {
  CONNECT: ["Closed", "unexpected"],
  Ping: ["Closed", "unexpected"],
  Interest: ["Closed", "unexpected"],
} as const;

const STEPS: HandshakeTable<DialedStep, DialedResult, ActionOf<DialedHandshake>> = {
  AwaitingInfo: { ...TOO_EARLY, INFO: ["AwaitingLogin", "greeted"], Late: ["Closed", "timeOut"] },
  AwaitingLogin: { ...TOO_EARLY, INFO: ["AwaitingLogin", "none"], Open: ["AwaitingAnswer", "open"] },
  AwaitingAnswer: { Answered: ["Done", "confirm"] },
  Done: { CONNECT: ["Closed", "unexpected"], INFO: ["Done", "passInfo"] },
};

class DialedHandshake extends Handshake<DialedSession, DialedStep, DialedResult> {
  greeted(now: Millis): void {
    const { session } = this;
    const fields = session.readInfo("first");
    if (fields === null) return;
    const { serverId, serverName, version } = gatewayInfo(fields);
    Object.assign(session, { serverId, serverName, version });
    session.greeting = fields;
    session.peerTunnel = readGreeting(fields);
    this.deadline = NEVER;
    session.dial.greeted(session, now);
  }

  open(now: Millis): void {
    const { session } = this;
    session.isOpen = true;
    session.useServerLimits();
    session.opposite!.resume(now);
  }

  confirm(): void {
    this.session.confirmed = true;
    this.session.connection!.confirmed();
  }

  passInfo(now: Millis): void {
    const { session } = this;
    const fields = session.readInfo("later");
    if (fields === null) return;
    if (!fields.has(REPORT_FIELD)) return session.connection!.relay!.passInfo(fields, session.opposite!, now);
    session.report = readReport(fields.get(REPORT_FIELD), session.dial.remote, session.report);
  }

  override timeOut(): void {
    const { session } = this;
    session.lastError = `no INFO within ${GREETING_MILLIS[session.side] / 1_000} s`;
    session.close("Stale Connection", null, true);
  }
}
