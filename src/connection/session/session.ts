// The base class of all sessions, and all that the network code knows about them. A session holds one
// connection's protocol state. It receives bytes and the time, and produces bytes, a deadline and at most one
// request to close. It never blocks, reads a clock or touches a socket, so the simulator runs the same code.

import { type Millis, NEVER } from "../../lib/clock.ts";
import { Count, makeCounters } from "../../lib/counters.ts";
import type { Log, LogFields } from "../../lib/log.ts";
import { errorLine } from "../../protocol/fault.ts";
import type { Frame } from "../../protocol/frame.ts";
import type { LineReader } from "../../protocol/line-reader.ts";
import type { Op } from "../../protocol/op.ts";
import { LinkProgress } from "../../wan/link-progress.ts";
import type { Egress } from "../../wan/queueing/egress.ts";
import { PendingAge } from "../../wan/queueing/pending-age.ts";
import { MessageSource } from "../../wan/queueing/source.ts";
import type { CloseReason } from "./close.ts";
import { aliveAt, Keepalive } from "./keepalive.ts";
import { KIND_WORDS, Kind } from "./kind.ts";
import type { ResumableState, Successor } from "./resumable-state.ts";
import { RoutedReplies } from "./routed-replies.ts";
import type { CertificateNames, SessionTransport } from "./transport.ts";

/** The remote address, as text. */
export interface Address {
  readonly ip: string;
  readonly port: number;
}

/** The connection for which a session is created. */
export interface Connection {
  readonly id: number;
  readonly egress: Egress;
  readonly remote: Address;
  readonly transport: SessionTransport;
  readonly log: Log;
  /** When the connection was opened. */
  readonly now: Millis;
}

export interface PingOptions {
  readonly pingMillis: Millis;
  /** The number of unanswered PINGs after which the peer is stale. */
  readonly pingMax: number;
}

/** Lets a tap see one connection's traffic in both directions. Arguments are valid only during the call. */
export interface Observer {
  /** A frame was read. */
  read(op: Op, frame: Frame): void;
  /** Whole lines with their payloads were written, before compression. */
  written(lines: Uint8Array): void;
}

const NOTHING = new Uint8Array(0);

export abstract class Session {
  abstract readonly kind: Kind;
  /** The prefix of the connection's id in log lines: "cid" for clients, "gid" for gateways. */
  abstract readonly label: string;
  readonly id: number;
  readonly egress: Egress;
  remote: Address;
  readonly transport: SessionTransport;
  readonly log: Log;
  readonly counters = makeCounters();
  readonly keepalive: Keepalive;
  /** The routing prefixes that we removed from the reply subjects of requests to this client or hub. It stays
   *  empty if the peer is a spoke, because spokes receive reply subjects with their prefix. */
  readonly prefixed = new RoutedReplies();
  startedAt: Millis = 0;
  lastActivity: Millis = 0;
  /** The protocol version of a peer that is a server, as nats-server numbers it. */
  proto = 0;
  /** Why the session is closing. It is set only once. The driver then flushes, closes the transport and calls
   *  lost(). */
  closing: CloseReason | null = null;
  /** If true, a closing session does not wait for its pending output to be sent. */
  abort = false;
  /** Text of the last -ERR or fault, for monitoring. */
  lastError = "";
  ended = false;
  /** Bytes that were pending when the transport closed. They are lost. */
  lostBytes = 0;
  /** Identifies where this connection's messages come from, to prevent loops. They are never sent to a
   *  connection with the same key. If it is "", they are withheld only from this connection itself. */
  originKey = "";
  /** Set to request TLS. The driver then flushes pending bytes, starts TLS and calls tlsEstablished(). */
  wantsTls = false;
  /** The session's resumable link, from the time it is requested; null on a plain connection. */
  resumable: ResumableState | null = null;
  /** Whether the session is no longer needed. Usually it has passed its connection to an earlier session,
   *  whose resumable link continues on that connection. */
  isReplaced = false;
  /** The session that takes over this session's socket at the next flush. */
  successor: Successor | null = null;
  /** Age of the oldest pending byte. */
  readonly pendingAge = new PendingAge();
  /** Stalls and bottlenecks of the connection. Only measured for gateways and leaf nodes. */
  readonly progress = new LinkProgress();
  /** Whether the peer is a region or leaf node that is restricted by an allow list. If such a peer reads
   *  slowly, we never pause the connections that send messages to it. */
  isUntrusted = false;
  readonly source = new MessageSource();
  /** If true, input is read in small chunks, and other connections are read in between. */
  readonly isLowPriority: boolean = false;
  /** Whether the connection carries the heartbeats between two sidecars. If so, it never waits behind other
   *  connections. */
  isUrgent = false;
  /** The peer's entry in `gateway.gateways`, or "*" if it is not listed. Connections of one entry share a
   *  time budget in each turn. It is null if the peer is not another region, or has not logged in. */
  region: string | null = null;
  /** When reading last resumed after input was deferred; NEVER while it is deferred. Set by the driver. */
  deferredAt: Millis = Number.NEGATIVE_INFINITY;
  /** How many more lines may be read now. At 0, the session leaves the rest of its input in `unread` and
   *  `undecoded`, so a caller that sets this limit must pass that input again later. */
  linesLeft = Number.POSITIVE_INFINITY;
  /** True while the peer's login has arrived in time but is still queued for handling, so the handshake must
   *  not time out. Set by the driver. */
  isLoginQueued = false;
  /** Called after each line while `linesLeft` is finite. If it returns true, `linesLeft` is set to 0. */
  isOutOfTime = (): boolean => false;
  /** Returns the bytes that the network code holds for this connection's input and compression. */
  linkBytes = (): number => 0;
  /** Whether more input may be decoded now. */
  protected readonly mayDecode = (): boolean => this.linesLeft > 0;
  /** Decoded input that the caller must pass to read(), before anything newer; null for none. */
  unread: Uint8Array | null = null;
  /** Bytes at the end of the last chunk that were not decoded. The caller passes them to receive() again. */
  undecoded = 0;
  /** The time since which the transport has accepted none of the pending bytes; NEVER if it is not blocked.
   *  Set and cleared by the driver. */
  blockedSince: Millis = NEVER;
  /** When a message or an interest line was last dropped for its size, in either direction. */
  tooLargeAt: Millis = Number.NEGATIVE_INFINITY;
  #tooLargeSeen = 0;
  /** Input that is buffered while the session waits for a decision; null if input is read as it arrives. */
  protected held: HeldInput | null = null;
  protected observer: Observer | null = null;

  constructor(connection: Connection, { pingMillis, pingMax }: PingOptions) {
    const { egress } = connection;
    this.id = connection.id;
    this.egress = egress;
    this.remote = connection.remote;
    this.transport = connection.transport;
    this.log = connection.log;
    this.startedAt = this.lastActivity = connection.now;
    this.keepalive = new Keepalive(pingMillis, pingMax);
    if (egress.queue === null) return;
    egress.queue.drops.counters = this.counters;
    egress.queue.warn = (text) => this.log.warn(`${this.name} - ${text}`, this.fields);
  }

  /** Handles received bytes. The session copies what it keeps. */
  receive(chunk: Uint8Array, now: Millis): void {
    this.read(chunk, now);
  }

  /** Reads uncompressed bytes: straight from the transport, or from the decoder if there is one. */
  abstract read(plain: Uint8Array, now: Millis): void;

  /** Parses the input; null if the session does not read it as protocol lines. */
  protected readonly reader: LineReader | null = null;

  /** Whether the caller should pass no more input for now, because there is no room for its messages. */
  get awaitsRoom(): boolean {
    return this.closing === null && this.source.isPaused;
  }

  /** Whether the work for the last line did not fit into one turn. The next call of read() continues that
   *  work, even if it passes no bytes. */
  get hasUnfinishedLine(): boolean {
    return false;
  }

  /** Call it at or after `deadline`; calls that are early or repeated are harmless. */
  abstract tick(now: Millis): void;

  /** When to call tick next. */
  get deadline(): Millis {
    if (this.closing !== null) return NEVER;
    const keepalive = this.disconnectedAt === NEVER ? this.keepalive.deadline : NEVER;
    return Math.min(keepalive, this.prefixed.deadline);
  }

  /** Whether the peer may be in another region, judging by the kind of connection. */
  get isLongDistance(): boolean {
    return this.kind !== Kind.Client && this.kind !== Kind.Route;
  }

  /** A leaf node has a connection for each account. With BBR, one busy account would keep overflowing the
   *  link's buffer, and the other accounts would wait for retransmissions. */
  get prefersBbr(): boolean {
    return this.isLongDistance && this.kind !== Kind.Leaf;
  }

  /** Called after each flush of the session's output. */
  flushed(now: Millis): void {
    if (this.egress.areLinesSent) this.keepalive.flushed(now);
  }

  /** Applies a new limit of pending bytes and new PING settings to an open connection. */
  setLimits(pendingMax: number, pingMillis: Millis, pingMax: number, now: Millis): void {
    this.egress.pendingMax = pendingMax;
    this.keepalive.changeInterval(pingMillis, pingMax, now);
  }

  /** Called when TLS is established. `certificate` is null if the peer sent none. */
  tlsEstablished(_certificate: CertificateNames | null, _now: Millis): void {}

  /** When the resumable link lost its connection; NEVER while it has a connection, or if there is no such
   *  link. */
  get disconnectedAt(): Millis {
    return this.resumable?.disconnectedAt ?? NEVER;
  }

  /** Called when the resumable link has begun. All further output is written to that link. */
  resumableBegins(_now: Millis): void {}

  /** Called when the resumable link has lost its connection, or an attempt to resume it has failed. `why` is
   *  a human-readable reason, or "". */
  linkPaused(_why: string, now: Millis): void {
    this.resumable!.disconnectedAt = Math.min(this.disconnectedAt, now);
    if (this.closing !== null) this.egress.mark(); // Close now instead of waiting to resume.
  }

  /** Called with true when the peer's acknowledgement is overdue, and with false when it no longer is. */
  linkOverdue(_isOverdue: boolean): void {}

  /** Called when the peer has refused our renewed login. The resumable link continues over its current
   *  connection. */
  linkRefused(_why: string, _now: Millis): void {}

  /** Called when the resumable link continues over a new connection. */
  linkResumed(now: Millis): void {
    this.resumable!.disconnectedAt = NEVER;
    this.lastActivity = now;
  }

  /** Called when the resumable link continues over the connection of `later`, a newer session with the same
   *  login. */
  loggedInAgain(_later: Session): void {}

  /** Ages the pending output, updates its statistics, and logs periods of message loss. Call it several times
   *  per second. */
  observeOutput(now: Millis): void {
    this.egress.age(now, this.resumable?.sent?.unconfirmedBytes ?? 0);
    this.pendingAge.record(this.egress, now);
    if (this.counters[Count.TooLarge]! > this.#tooLargeSeen) this.tooLargeAt = now;
    this.#tooLargeSeen = this.counters[Count.TooLarge]!;
    const text = this.egress.queue?.drops.lossPeriod.update(now) ?? null;
    if (text !== null) this.log.warn(`${this.name} - ${text}`, { ...this.fields, reason: "Link Too Slow" });
  }

  /** Called when the transport has closed. If it returns true, the session continues without a transport, and
   *  lost() is not called. */
  survives(_reason: CloseReason, _now: Millis): boolean {
    return false;
  }

  /** Ends the session after its transport has closed. The driver calls it once, even if the session requested
   *  the close. */
  lost(reason: CloseReason, now: Millis): void {
    if (this.ended) return;
    this.ended = true;
    if (this.closing === null) {
      this.closing = reason;
      this.onClosing(reason);
    }
    this.keepalive.stop();
    this.held = null;
    // Release the buffers now: cached receivers may keep the session in memory for some more seconds.
    this.reader?.drop();
    this.#dropOutput();
    this.onEnd(this.closing, now);
  }

  #dropOutput(): void {
    const { egress, resumable } = this;
    const { unconfirmedBytes = 0, confirmedMessages = 0 } = resumable?.sent ?? {};
    if (resumable !== null) resumable.sent = null;
    this.lostBytes = egress.pendingBytes + unconfirmedBytes;
    egress.clear();
    if (unconfirmedBytes > 0) egress.queue?.drops.unconfirmed(this.sentMessages - confirmedMessages);
  }

  /** The number of messages written, minus those that wait in the queue or were dropped there. */
  get sentMessages(): number {
    return this.counters[Count.OutMessages]! - (this.egress.queue?.unsentMessages ?? 0);
  }

  /** Closes the connection, and first sends `answer` as -ERR if there is one. */
  close(reason: CloseReason, answer: string | null = null, abort = false): void {
    if (this.closing !== null) return;
    if (answer !== null) {
      this.lastError = answer;
      // Send the -ERR last: the peer closes when it reads it, and would lose any later messages.
      if (this.egress.queue !== null) this.egress.queue.linesLast = true;
      this.egress.text(errorLine(answer));
    }
    this.closing = reason;
    this.abort = abort;
    this.egress.mark();
    this.onClosing(reason);
  }

  /** Logs `why` as an error, and then closes the connection like close(). */
  refuse(reason: CloseReason, why: string, answer: string | null = why): void {
    this.log.error(`${this.name} - ${why}`, { ...this.fields, reason });
    this.close(reason, answer);
  }

  /** True before authentication: the limits for unauthenticated peers apply, whatever the transport. */
  get isUnauthenticated(): boolean {
    return this.reader?.messageFault === "message-early";
  }

  /** Handles a fault in the transport's data, such as invalid compression. */
  transportFault(why: string): void {
    this.log.error(`${this.name} - ${why}`, { ...this.fields, reason: "Protocol Violation" });
    this.lastError = why;
    this.close("Protocol Violation");
  }

  /** Handles an exception caused by this connection's input: closes only this connection. An exception from a
   *  failed assertion is thrown again. */
  onException(error: unknown): void {
    this.log.unexpected(this.name, error, { ...this.fields, reason: "Internal Error" });
    this.reader?.drop();
    this.close("Internal Error", null, true);
  }

  /** Closes a connection whose transport takes no more bytes. Pending bytes and the -ERR are dropped. */
  closeBlocked(): void {
    this.close("Slow Consumer (Write Deadline)");
    this.abort = true;
    this.egress.mark();
  }

  /** True if frames are read now; false during a login decision and after close. */
  protected get reads(): boolean {
    return this.closing === null && this.held === null;
  }

  /** Makes the postponed decision and reads the held input. Does nothing if no decision is postponed or the
   *  connection is closed. */
  resume(now: Millis): void {
    const decide = this.held?.decide ?? null;
    if (decide === null || this.closing !== null) return;
    const input = this.release();
    decide(now);
    this.read(input, now);
  }

  /** Ends the wait for a decision, and returns the buffered input. */
  release(): Uint8Array {
    const held = this.held?.all() ?? NOTHING;
    this.held = null;
    return held;
  }

  /** Sends a PING or PONG when it is due, and closes the connection if the peer is stale. */
  protected checkHeartbeat(now: Millis): void {
    this.prefixed.expire(now);
    if (this.disconnectedAt !== NEVER) return;
    const action = this.keepalive.due(now, aliveAt(this, now));
    if (action === "stale") this.close("Stale Connection", "Stale Connection");
    if (action === "pong") this.egress.text("PONG\r\n");
    if (action !== "ping") return;
    this.ping();
    this.keepalive.sent();
  }

  ping(): void {
    this.egress.text("PING\r\n");
    this.keepalive.asked();
  }

  /** Sends a PING. `isSynced` is false until its PONG confirms that the peer has read all earlier output. */
  sync(): void {
    this.egress.text("PING\r\n");
    this.keepalive.asked(true);
  }

  get isSynced(): boolean {
    return this.closing !== null || this.keepalive.isSynced;
  }

  /** Whether all snapshots of our interest are written; true for peers that get no interest. */
  get isSnapshotSent(): boolean {
    return true;
  }

  /** Passes everything that is read and written from now on to `observer`; null stops observing. */
  observe(observer: Observer | null): void {
    this.observer = observer;
    this.egress.observe(observer && ((lines) => observer.written(lines)));
  }

  get isObserved(): boolean {
    return this.observer !== null;
  }

  /** The peer's identity, for structured logs. */
  get fields(): LogFields {
    return { peer: `${this.remote.ip}:${this.remote.port}`, kind: KIND_WORDS[this.kind], id: this.id };
  }

  get name(): string {
    return `${this.remote.ip}:${this.remote.port} - ${this.label}:${this.id}`;
  }

  /** Removes interest and registrations. It is called once, whichever side closed; pending bytes may still be
   *  flushed. */
  protected abstract onClosing(reason: CloseReason): void;
  protected abstract onEnd(reason: CloseReason, now: Millis): void;
}

/** Input that a session does not read yet, because it waits for a decision such as the login. */
export class HeldInput {
  readonly #chunks: Uint8Array[];
  #bytes: number;

  constructor(
    /** The input that was unread when the wait began. It is not copied. */
    readonly first: Uint8Array,
    private readonly bytesMax: number,
    /** Makes the decision when the session is resumed; null if the session ends the wait itself. */
    readonly decide: ((now: Millis) => void) | null,
  ) {
    this.#chunks = [first];
    this.#bytes = first.length;
  }

  /** Keeps a copy of the chunk. Returns false if the peer has sent more than `bytesMax`. */
  add(chunk: Uint8Array): boolean {
    this.#bytes += chunk.length;
    if (this.#bytes > this.bytesMax) return false;
    this.#chunks.push(chunk.slice());
    return true;
  }

  all(): Uint8Array {
    return Buffer.concat(this.#chunks);
  }
}
