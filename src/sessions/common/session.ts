// The base class of all protocol sessions. A session gets bytes and the time, and produces bytes, a deadline
// and at most one request to close. It never blocks, reads a clock or touches a socket, so the simulator runs
// the same code.

import { textOf } from "../../lib/bytes.ts";
import { type Millis, NEVER } from "../../lib/clock.ts";
import type { NameTable } from "../../lib/intern.ts";
import { CONTROL_SLACK_BYTES, HELD_BYTES_MAX } from "../../lib/limits.ts";
import type { Log, LogFields } from "../../lib/log.ts";
import { FAULTS, type FaultName, WireError } from "../../protocol/fault.ts";
import type { Frame } from "../../protocol/frame.ts";
import type { LineReader } from "../../protocol/line-reader.ts";
import { OP_VERBS, Op } from "../../protocol/op.ts";
import type { CloseReason } from "./close.ts";
import { makeCounters } from "./counters.ts";
import type { Egress } from "./egress.ts";
import { FastPathBackoff } from "./fast-path-backoff.ts";
import { Heartbeat } from "./heartbeat.ts";
import { KIND_WORDS, type Kind } from "./kind.ts";
import { PendingAge } from "./pending-age.ts";
import { RoutedReplies } from "./routed-replies.ts";
import type { StreamRequest } from "./stream.ts";
import type { CertificateNames } from "./transport.ts";

/** The remote address, as text. */
export interface Address {
  readonly ip: string;
  readonly port: number;
}

/** A slow line counts as much as this many messages of the fast path, as a power of two. One read of the
 *  smallest messages stays below the limit, while a decoded block of megabytes does not. */
const FAST_SHIFT = 8;

/** For calls of receive() whose bytes are already in the reader. */
const NOTHING = new Uint8Array(0);

/** Sees the traffic of one connection in both directions. Arguments are valid until the call returns. */
export interface Observer {
  /** A frame was read. */
  read(op: Op, frame: Frame): void;
  /** Whole lines with their payloads were written, before compression. */
  written(lines: Uint8Array): void;
}

export abstract class Session {
  abstract readonly kind: Kind;
  /** The prefix of the connection's id in log lines: "cid" for clients, "gid" for gateways. */
  abstract readonly label: string;
  readonly counters = makeCounters();
  readonly heartbeat: Heartbeat;
  /** Routed replies that a client or our hub received without their prefix; spokes return the prefix. */
  readonly prefixed = new RoutedReplies();
  startedAt: Millis = 0;
  lastActivity: Millis = 0;
  /** For servers: the protocol version, as numbered by nats-server. */
  proto = 0;
  /** Set once. The driver then flushes pending bytes, closes the transport and calls lost(). */
  closing: CloseReason | null = null;
  /** With `closing`: do not wait for pending bytes. */
  abort = false;
  /** Text of the last -ERR or fault, for monitoring. */
  lastError = "";
  ended = false;
  /** Bytes that were pending when the transport closed. They are lost. */
  lostBytes = 0;
  /** Messages from this connection are not sent to others with the same origin. "" means that only the
   *  connection itself is excluded. */
  originKey = "";
  /** The session needs TLS: the driver flushes pending bytes, starts TLS and calls secured(). */
  wantsTls = false;
  /** From here on, the connection is a stream: the driver flushes pending bytes, starts it and calls
   *  streamBegins(). null: it is none, or has begun. */
  streamRequest: StreamRequest | null = null;
  /** Since when the stream is without a connection; NEVER while it has one. */
  awaySince: Millis = NEVER;
  /** An earlier session goes on over this connection. */
  isReplaced = false;
  /** A stream is below the session. */
  hasStream = false;
  /** With a stream: bytes that may not have arrived when it was over. */
  unconfirmedBytes = 0;
  /** Age of the oldest pending byte. */
  readonly pendingAge = new PendingAge();
  /** Input has low priority: it is read in pieces, and other connections get their turn in between. */
  readonly isLowPriority: boolean = false;
  /** How many more lines are read now. Only a caller that looks at `unread` and `undecoded` may set it. */
  linesLeft = Number.POSITIVE_INFINITY;
  /** Whether more input may be decoded now. */
  protected readonly mayDecode = (): boolean => this.linesLeft > 0;
  /** Decoded input that the caller must pass to read(), before anything newer; null for none. */
  unread: Uint8Array | null = null;
  /** How many bytes at the end of the last chunk the caller must then pass to receive() again. */
  undecoded = 0;
  /** Since when the transport has taken nothing although bytes are pending. Set and cleared by the driver. */
  blockedSince: Millis = NEVER;
  /** Input received during a login decision; null if there is none. */
  #held: Uint8Array[] | null = null;
  #heldBytes = 0;
  #heldMax = HELD_BYTES_MAX;
  #decide: ((now: Millis) => void) | null = null;
  readonly #fastPathBackoff = new FastPathBackoff();
  #observer: Observer | null = null;

  constructor(
    readonly id: number,
    readonly egress: Egress,
    readonly remote: Address,
    protected readonly log: Log,
    pingMillis: Millis,
    pingMax: number,
  ) {
    this.heartbeat = new Heartbeat(pingMillis, pingMax);
    if (egress.lanes !== null) egress.lanes.counters = this.counters;
  }

  /** Handles received bytes. The session copies what it keeps. */
  abstract receive(chunk: Uint8Array, now: Millis): void;

  /** Reads plain bytes: those of the transport, unless there is a decoder. */
  read(plain: Uint8Array, now: Millis): void {
    this.receive(plain, now);
  }

  /** Parses the input. null: receive() is the only way in. */
  protected readonly reader: LineReader | null = null;
  /** False if there is a decoder between the transport and the reader. */
  protected readsPlain = true;

  /** The offset in the arena at which the caller may put the next bytes from the transport before it calls
   *  arrived(); -1 if it must use receive(). */
  get inputOffset(): number {
    const reads = this.reads && this.readsPlain && !this.wantsTls;
    return reads ? (this.reader?.room ?? -1) : -1;
  }

  /** The caller has put this many bytes there. */
  arrived(count: number, now: Millis): void {
    this.reader?.arrived(count);
    this.receive(NOTHING, now);
  }

  /** Call it at or after `deadline`; calls that are early or repeated are harmless. */
  abstract tick(now: Millis): void;

  /** When to call tick next. */
  get deadline(): Millis {
    if (this.closing !== null) return NEVER;
    const heartbeat = this.awaySince === NEVER ? this.heartbeat.deadline : NEVER;
    return Math.min(heartbeat, this.prefixed.deadline);
  }

  /** The transport took bytes. */
  flushed(now: Millis): void {
    if (this.egress.areLinesSent) this.heartbeat.flushed(now);
  }

  /** Applies new limits to the connected peer. Source of the two times: the configuration. */
  setLimits(pendingMax: number, pingMillis: Millis, pingMax: number, now: Millis): void {
    this.egress.pendingMax = pendingMax;
    this.heartbeat.changeInterval(pingMillis, pingMax, now);
  }

  /** TLS is established. The certificate's names are null if the peer has no certificate. */
  tlsEstablished(_certificate: CertificateNames | null, _now: Millis): void {}

  /** The rest of the input is kept for the stream. */
  protected requestStream(reader: LineReader, request: StreamRequest): void {
    this.hold(reader);
    this.streamRequest = request;
    this.egress.mark();
  }

  /** The stream begins, or goes on for an earlier session. Returns the input that belongs to it. */
  takeStreamInput(): Uint8Array {
    this.streamRequest = null;
    return this.release();
  }

  /** From now on, everything written goes into the stream. */
  streamBegins(_now: Millis): void {}

  /** The stream lost its connection, or an attempt to continue it failed. `why`: "" or a readable reason. */
  streamPaused(_why: string, now: Millis): void {
    this.awaySince = Math.min(this.awaySince, now);
    if (this.closing !== null) this.egress.mark(); // Its last bytes are not worth another connection.
  }

  /** We logged in again, and the peer refused it. The stream goes on over its connection. */
  streamRefused(_why: string, _now: Millis): void {}

  /** The stream goes on, over a new connection. */
  streamResumed(now: Millis): void {
    this.awaySince = NEVER;
    this.lastActivity = now;
  }

  /** The stream goes on over the connection of this later session, which logged in like this one. */
  loggedInAgain(_later: Session): void {}

  /** Records what only monitoring and the log need. Must be called several times a second. */
  observeOutput(now: Millis): void {
    this.pendingAge.record(this.egress, now);
    const said = this.egress.lanes?.lossPeriod.update(now) ?? null;
    if (said !== null) this.log.warn(`${this.name} - ${said}`, { ...this.fields, reason: "Link Too Slow" });
  }

  /** The transport is closed. The driver calls it once, even if the session requested the close. */
  lost(reason: CloseReason, now: Millis): void {
    if (this.ended) return;
    this.ended = true;
    if (this.closing === null) {
      this.closing = reason;
      this.onClosing();
    }
    this.heartbeat.stop();
    this.#held = null;
    // Cached results may refer to the session for a while, so its buffers are released now.
    this.reader?.drop();
    this.lostBytes = this.egress.pendingBytes + this.unconfirmedBytes;
    this.egress.clear();
    this.onEnd(this.closing, now);
  }

  /** Closes the connection, and first sends `answer` as -ERR if there is one. */
  close(reason: CloseReason, answer: string | null = null, abort = false): void {
    if (this.closing !== null) return;
    if (answer !== null) {
      this.lastError = answer;
      // The peer closes when it reads the reason, and would lose the messages behind it.
      if (this.egress.lanes !== null) this.egress.lanes.linesLast = true;
      this.egress.text(`-ERR '${answer}'\r\n`);
    }
    this.closing = reason;
    this.abort = abort;
    this.egress.mark();
    this.onClosing();
  }

  /** The same, with a log line. */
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

  /** Handles an exception that this connection's input caused: closes it, and other connections continue.
   *  Broken invariants are thrown again. */
  onException(error: unknown): void {
    this.log.unexpected(this.name, error, { ...this.fields, reason: "Internal Error" });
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
    return this.closing === null && this.#held === null;
  }

  /** @hot Tries to forward the next messages by the fast path. */
  protected tryFastPath(reader: LineReader, now: Millis): void {
    if (!this.#fastPathBackoff.shouldTry(reader.near) || this.closing !== null || this.isTraced) return;
    if (reader.messageFault !== null) return;
    const messages = this.fastPath(reader, now);
    this.#fastPathBackoff.record(messages);
    this.linesLeft -= messages >> FAST_SHIFT;
  }

  /** Forwards messages from the front of the input by the fast path, and returns how many. */
  protected fastPath(_reader: LineReader, _now: Millis): number {
    return 0;
  }

  /** Stops reading until a decision, such as the login, is made. Returns the unread input, which is kept with
   *  everything that follows. A peer that sends more than `bytesMax` is closed. */
  protected hold(reader: LineReader, bytesMax = HELD_BYTES_MAX): Uint8Array {
    const rest = reader.take();
    this.#held = [rest];
    this.#heldBytes = rest.length;
    this.#heldMax = bytesMax;
    return rest;
  }

  /** Postpones a decision until resume(), which then reads the input received meanwhile. */
  protected postpone(reader: LineReader, decide: (now: Millis) => void, bytesMax = HELD_BYTES_MAX): void {
    this.hold(reader, bytesMax);
    this.#decide = decide;
  }

  /** Makes the postponed login decision. Does nothing if there is none or the connection is closed. */
  resume(now: Millis): void {
    const decide = this.#decide;
    this.#decide = null;
    if (decide === null || this.closing !== null) return;
    const held = this.release();
    decide(now);
    this.read(held, now);
  }

  /** Reports whether the next line is read now. If there were enough, puts the rest of the input into `left`.
   *  What came in clear must be read before TLS starts. */
  protected readsNext(reader: LineReader): boolean {
    if (!this.reads) return false;
    if (this.linesLeft-- > 0 || this.wantsTls) return true;
    const left = reader.take();
    if (left.length > 0) this.unread = left;
    this.enforcePendingMax();
    return false;
  }

  /** Keeps a chunk during a login decision; returns false if there is none. */
  protected deferWhileHeld(chunk: Uint8Array): boolean {
    if (this.#held === null) return false;
    this.#heldBytes += chunk.length;
    if (this.#heldBytes > this.#heldMax) this.close("Authentication Failure", "Authorization Violation");
    else this.#held.push(chunk.slice());
    return true;
  }

  /** Ends the wait for a decision, and returns the kept input. */
  protected release(): Uint8Array {
    const held = Buffer.concat(this.#held ?? []);
    this.#held = null;
    return held;
  }

  /** Sends PING when it is due, and closes a stale peer. */
  protected checkHeartbeat(now: Millis): void {
    this.prefixed.expire(now);
    if (this.awaySince !== NEVER) return;
    const beat = this.heartbeat.due(now, this.lastActivity);
    if (beat === "stale") this.close("Stale Connection", "Stale Connection");
    if (beat === "pong") this.egress.text("PONG\r\n");
    if (beat !== "ping") return;
    this.ping();
    this.heartbeat.sent();
  }

  protected ping(): void {
    this.egress.text("PING\r\n");
    this.heartbeat.asked();
  }

  /** Asks the peer to answer when it has read everything that was written; then `isSynced` is true again. */
  sync(): void {
    this.egress.text("PING\r\n");
    this.heartbeat.asked(true);
  }

  get isSynced(): boolean {
    return this.closing !== null || this.heartbeat.isSynced;
  }

  /** Whether all our interest is written, as far as the peer gets any. */
  get isListed(): boolean {
    return true;
  }

  /** Passes everything that is read and written from now on to `observer`; null ends it. */
  observe(observer: Observer | null): void {
    this.#observer = observer;
    this.egress.observe(observer && ((lines) => observer.written(lines)));
  }

  get isObserved(): boolean {
    return this.#observer !== null;
  }

  /** @hot Whether each frame must be passed to trace(): for an observer, or because the log has trace
   *  level. */
  protected get isTraced(): boolean {
    return this.#observer !== null || this.log.traces;
  }

  /** Passes a frame to the observer, and logs it at trace level, without payload and credentials. */
  protected trace(op: Op, frame: Frame): void {
    this.#observer?.read(op, frame);
    if (!this.log.traces) return;
    const { buf, lineFrom, lineTo, subjectFrom, subjectTo, size } = frame;
    let said = "";
    if (op === Op.Message) said = `${textOf(buf, subjectFrom, subjectTo)} ${size}`;
    else if (op === Op.Connect) said = "…";
    else if (op !== Op.Broken) said = textOf(buf, lineFrom, lineTo);
    this.log.trace(`${this.name} - <<- [${OP_VERBS[op]}${said === "" ? "" : ` ${said}`}]`);
  }

  /** Handles a protocol violation: logs the place and the fault, sends an -ERR and closes the connection. */
  protected closeForFault(
    reader: LineReader,
    fault: FaultName,
    answer: string | null = FAULTS[fault].answer,
  ): void {
    if (fault !== reader.fault) reader.brokenLine(fault);
    const error = new WireError(fault, reader.where(this.name));
    this.log.error(error.message, { ...this.fields, reason: FAULTS[fault].close });
    this.close(FAULTS[fault].close, answer);
    this.lastError = error.message;
  }

  /** Returns the id of the queue group in a subscription; 0, with a log line, if the account uses too many
   *  names. */
  protected groupId(queues: NameTable, account: number, buf: Uint8Array, from: number, to: number): number {
    const id = queues.internBytes(buf, from, to, account);
    const why = "too many queue groups in its account";
    if (id === 0) this.log.warn(`${this.name} - Subscription rejected: ${why}`, this.fields);
    return id;
  }

  /** Closes a peer that causes responses and does not read them. Call it after writing control lines. */
  protected enforcePendingMax(): void {
    // What waits in lanes has limits of its own.
    const { bytesBeforeLines, pendingMax, blockBytesMax } = this.egress;
    if (bytesBeforeLines > pendingMax + 2 * blockBytesMax + CONTROL_SLACK_BYTES)
      this.close("Slow Consumer (Pending Bytes)", null, true);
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
  protected abstract onClosing(): void;
  protected abstract onEnd(reason: CloseReason, now: Millis): void;
}
