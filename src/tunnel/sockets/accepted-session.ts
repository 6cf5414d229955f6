// The socket of a tunneled connection that leads to the dialing nats-server: it receives messages, and is
// sent interest. On a `tunnel_port` the peer is a server of our cluster. On `listen` it is a tunnel or a
// nats-server of another region. Source: gateway.md §1.2, §1.4.

import type { UnfinishedMessage } from "../../border/budgets/unfinished-message.ts";
import { type Millis, NEVER } from "../../lib/clock.ts";
import { Count } from "../../lib/counters.ts";
import { HELD_BYTES_MAX, INPUT_BYTES, UNKNOWN_LINE_BYTES } from "../../lib/limits.ts";
import { connect } from "../../protocol/connect.ts";
import { type Fields, gatewayInfo } from "../../protocol/documents.ts";
import { Op } from "../../protocol/op.ts";
import type { CloseReason } from "../../sessions/common/close.ts";
import { Kind } from "../../sessions/common/kind.ts";
import type { Connection } from "../../sessions/common/session.ts";
import { ownerOf } from "../../sessions/gateway-common/admission.ts";
import { offersResumable, optionsOf } from "../../sessions/gateway-common/options.ts";
import {
  type ActionOf,
  BEFORE_LOGIN,
  Handshake,
  type HandshakeTable,
} from "../../sessions/inter-server/handshake.ts";
import { carriedBy } from "../../wan/resumable/line-owners.ts";
import { copyMessage } from "../lines/copy.ts";
import { greetingField, NOTICE_FIELD, readNotice, readPurpose } from "../lines/greeting.ts";
import { lineOf, READERS } from "../lines/known-fields.ts";
import { refusalAt, type TunnelLogin } from "./admission.ts";
import type { AcceptedOwner } from "./owners.ts";
import { type SocketContext, TunnelSession } from "./session.ts";

export interface AcceptedContext extends SocketContext {
  readonly regions: ReadonlyMap<string, unknown>;
  /** Serves the sockets of tunnels that ask about our state. */
  readonly requests: {
    opened(session: AcceptedSession): void;
    heard(session: AcceptedSession, info: Fields): void;
    closed(session: AcceptedSession): void;
  };
  redialAnnounced(login: TunnelLogin, now: Millis): void;
}

export class AcceptedSession extends TunnelSession {
  readonly kind = Kind.GatewayInbound;
  /** null until a login is accepted. */
  login: TunnelLogin | null = null;
  /** Reserves the region's memory for a large message; null on the cluster's side. */
  arriving: UnfinishedMessage | null = null;
  /** The peer of the resumable link has owed an acknowledgement for seconds. */
  isOverdue = false;
  readonly handshake: AcceptedHandshake = new AcceptedHandshake(this, STEPS, "AwaitingGreeting", NEVER);

  constructor(
    socket: Connection,
    readonly tunnel: AcceptedContext,
    readonly connection: AcceptedOwner,
  ) {
    super(socket, tunnel, connection.direction === "outbound" ? "cluster" : "wan");
    this.reader.lineMax = UNKNOWN_LINE_BYTES;
    this.reader.keepsMessage = (bytes) => this.#keeps(bytes);
    this.source.isTunneled = true;
  }

  get opposite(): TunnelSession | null {
    return this.connection.dialed;
  }

  /** This socket may buffer up to its full `pendingMax`, so that interest can wait here while the resumable
   *  link is disconnected. A lower limit would pause the opposite socket, and the nats-server on that socket
   *  closes a connection that we do not read. */
  get unsortedBytesMax(): number {
    return this.egress.pendingMax;
  }

  override get deadline(): Millis {
    return this.closing === null ? Math.min(this.handshake.deadline, this.silentAt) : NEVER;
  }

  tick(now: Millis): void {
    if (now >= this.handshake.deadline) this.handshake.on("Late", now);
    else if (now >= this.silentAt) this.close("Stale Connection", "Stale Connection");
  }

  /** Also pauses while the link holds its part of `max_backlog`, and while a login is being decided: a
   *  nats-server sends messages right after its INFO. */
  override get awaitsRoom(): boolean {
    const isFull = this.opposite?.egress.queue?.isOverBound === true;
    const isWaiting = this.held?.decide != null || this.arriving?.awaitsRoom === true || isFull;
    return (this.closing === null && isWaiting) || super.awaitsRoom;
  }

  /** Stops reading until resume(). A socket read that is already under way may still deliver input, which is
   *  buffered. */
  waitFor(decide: (now: Millis) => void): void {
    this.postpone(decide, this.opposite === null && this.login === null ? HELD_BYTES_MAX : 2 * INPUT_BYTES);
  }

  #keeps(bytes: number): boolean {
    if (this.arriving?.keeps(bytes, this.core.now()) !== false) return true;
    this.counters[Count.Dropped]!++;
    return false;
  }

  /** @hot */
  protected onMessage(now: Millis): void {
    const { counters, core } = this;
    this.arriving?.end();
    counters[Count.InMessages]!++;
    counters[Count.InBytes]! += core.frame.size;
    if (this.connection.farEnd?.isReturning) copyMessage(core.frame, this.egress);
    else this.connection.relay!.passMessage(core.frame, now);
  }

  protected onLine(op: Op, now: Millis): void {
    if (this.handshake.takes(op, now)) return;
    if (op === Op.Broken) return this.closeForFault(this.reader.fault);
    if (op === Op.Err) return this.closeForError();
    // An A- or A+ from a dialer crashes a nats-server. Source: gateway.md §0.6.
    if (op !== Op.Ping && op !== Op.Pong && op !== Op.Ok) return this.closeForFault("verb-unknown");
    if (!this.connection.farEnd?.isReturning) this.connection.relay!.passLine(op, this, now);
  }

  override linkOverdue(isOverdue: boolean): void {
    this.isOverdue = isOverdue;
  }

  override resumableBegins(now: Millis): void {
    this.handshake.on("Open", now);
  }

  protected onClosing(): void {
    this.arriving?.end();
    this.tunnel.requests.closed(this);
    this.connection.closing(this);
  }

  protected onEnd(reason: CloseReason, now: Millis): void {
    this.connection.ended(this, reason, now);
  }
}

type AcceptedStep =
  | "AwaitingGreeting"
  | "AwaitingConnect"
  | "Dialing"
  | "Opening"
  | "AwaitingInfo"
  | "Done"
  | "Responding";

/** Greeted: the other side's INFO has been passed to the peer. Admitted: the login is valid. Asked: the login
 *  is valid, and comes from a tunnel that resumes a link or announces a redial. Requesting: or from one that
 *  asks about our state. Dialed: the connection has its dialed socket. Open: the resumable link has begun, if
 *  there is one. */
type AcceptedResult = "Greeted" | "Admitted" | "Asked" | "Requesting" | "Dialed" | "Open";

/** Only a tunnel sends its CONNECT before it is greeted. */
const STEPS: HandshakeTable<AcceptedStep, AcceptedResult, ActionOf<AcceptedHandshake>> = {
  AwaitingGreeting: {
    ...BEFORE_LOGIN,
    CONNECT: ["AwaitingGreeting", "checkLogin"],
    Greeted: ["AwaitingConnect", "startTimer"],
    Admitted: ["Closed", "unexpected"],
    Asked: ["Opening", "answer"],
    Requesting: ["Responding", "awaitRequests"],
  },
  AwaitingConnect: {
    ...BEFORE_LOGIN,
    CONNECT: ["AwaitingConnect", "checkLogin"],
    Admitted: ["Dialing", "awaitOpposite"],
    Asked: ["Opening", "answer"],
    Requesting: ["Responding", "awaitRequests"],
  },
  Dialing: { Dialed: ["Opening", "admit"] },
  Opening: { Open: ["AwaitingInfo", "passLogin"], Late: ["Closed", "timeOut"] },
  AwaitingInfo: {
    CONNECT: ["Closed", "unexpected"],
    INFO: ["Done", "identify"],
    Late: ["Closed", "timeOut"],
  },
  Done: { CONNECT: ["Closed", "unexpected"], INFO: ["Done", "passInfo"] },
  Responding: { ...BEFORE_LOGIN, CONNECT: ["Closed", "unexpected"], INFO: ["Responding", "takeRequest"] },
};

class AcceptedHandshake extends Handshake<AcceptedSession, AcceptedStep, AcceptedResult> {
  #isGreeted = false;

  startTimer(now: Millis): void {
    this.#isGreeted = true;
    this.deadline = now + this.session.tunnel.options.authTimeoutMillis;
  }

  checkLogin(now: Millis): void {
    const fields = this.session.readDocument(READERS.CONNECT);
    if (fields !== null) this.#authorize(fields, now);
  }

  #authorize(fields: Fields, now: Millis): void {
    const { session } = this;
    const { tunnel, connection, transport, core } = session;
    const purpose = session.side === "wan" ? readPurpose(fields) : null;
    const login = { asked: connect(fields, true), certificate: transport.certificate, fields, purpose };
    const refusal = refusalAt(tunnel, connection, login, core.logins.passwords.checkForGateway(session));
    if (refusal === "waits") return session.waitFor((later) => this.#authorize(fields, later));
    if (refusal !== null) return connection.refuse(refusal, login.asked.gateway, now);
    session.login = login;
    if (purpose === "ask") this.on("Requesting", now);
    else this.on(purpose === "resume" || purpose === "redial" ? "Asked" : "Admitted", now);
  }

  /** A peer that was greeted with a shared INFO has no dialed socket yet. The dial has its own timeouts. */
  awaitOpposite(now: Millis): void {
    const { session } = this;
    if (session.opposite !== null) return this.on("Dialed", now);
    this.deadline = NEVER;
    session.waitFor((later) => {
      this.startTimer(later);
      this.on("Dialed", later);
    });
    session.connection.dialOpposite(now);
  }

  admit(now: Millis): void {
    const { session } = this;
    const { connection, login, side } = session;
    const isOffered = side === "wan" && offersResumable(session.tunnel.options.resumable);
    session.logUnknown("CONNECT", login!.fields);
    connection.admitted();
    if (isOffered && login!.asked.resumableVersion > 0) this.#requestResumable();
    else this.on("Open", now);
  }

  /** Answers a tunnel that resumes a link or announces a redial. */
  answer(now: Millis): void {
    const { session } = this;
    const isNotice = session.login!.purpose === "redial";
    if (isNotice) session.tunnel.redialAnnounced(session.login!, now);
    this.#greetAlone();
    this.startTimer(now);
    if (isNotice) session.close("Client Closed");
    else this.#requestResumable();
  }

  /** A tunnel that needs no nats-server may send its CONNECT without waiting for our INFO. */
  #greetAlone(): void {
    const { connection, egress } = this.session;
    const { options } = this.session.tunnel;
    const info = lineOf("INFO", new Map([["gateway", options.identity.gateway]]), greetingField(options));
    connection.dropOpposite();
    if (!this.#isGreeted) egress.text(info);
  }

  awaitRequests(): void {
    const { session } = this;
    this.#greetAlone();
    this.deadline = NEVER;
    session.reader.messageFault = "verb-unknown";
    session.tunnel.requests.opened(session);
  }

  takeRequest(): void {
    const { session } = this;
    const fields = session.readDocument();
    if (fields !== null) session.tunnel.requests.heard(session, fields);
  }

  #requestResumable(): void {
    const { session } = this;
    const { connection, core } = session;
    const login = session.login!;
    const { gateway } = login.asked;
    session.requestResumable({
      side: "acceptor",
      owner: ownerOf(login),
      login: `gateway ${gateway}`,
      options: () => optionsOf(session.tunnel.options.resumable, gateway),
      admits: (links) => connection.relay?.budget.admitsLinks(links, core.now()) ?? false,
      keepsSilentSocket: true,
      carries: carriedBy(core),
      reserve: () => connection.relay!.budget.reserveLink(),
    });
  }

  passLogin(now: Millis): void {
    this.session.connection.passLogin(now);
  }

  identify(now: Millis): void {
    const { session } = this;
    const fields = session.readInfo("first");
    if (fields === null) return;
    const { gateway, serverId, serverName, version } = gatewayInfo(fields);
    const named = session.login!.asked.gateway;
    if (gateway !== named)
      return session.refuse("Wrong Gateway", `INFO names gateway "${gateway}", but CONNECT named "${named}"`);
    Object.assign(session, { serverId, serverName, version });
    this.deadline = NEVER;
    session.reader.messageFault = null;
    session.useServerLimits();
    session.connection.identified(fields, now);
  }

  passInfo(now: Millis): void {
    const { session } = this;
    const fields = session.readInfo("later");
    if (fields === null) return;
    const { relay, farEnd } = session.connection;
    if (!fields.has(NOTICE_FIELD)) relay!.passInfo(fields, session.opposite!, now);
    else if (readNotice(fields) === "release") farEnd?.released(now);
  }
}
