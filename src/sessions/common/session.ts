// A session as the network code sees it. A session gets bytes and the time, and produces bytes, a deadline
// and at most one request to close. It never blocks, reads a clock or touches a socket, so the simulator runs
// the same code.

import { type Millis, NEVER } from "../../lib/clock.ts";
import { Count, makeCounters } from "../../lib/counters.ts";
import type { Log, LogFields } from "../../lib/log.ts";
import { errorLine } from "../../protocol/fault.ts";
import type { LineReader } from "../../protocol/line-reader.ts";
import { LinkProgress } from "../../wan/link-progress.ts";
import { MessageSource } from "../../wan/source.ts";
import type { CloseReason } from "./close.ts";
import type { Egress } from "./egress.ts";
import type { HeldInput } from "./held-input.ts";
import { aliveAt, Keepalive } from "./keepalive.ts";
import { KIND_WORDS, Kind } from "./kind.ts";
import type { Observer } from "./observer.ts";
import { PendingAge } from "./pending-age.ts";
import type { ResumableState } from "./resumable.ts";
import { RoutedReplies } from "./routed-replies.ts";
import type { CertificateNames, SessionTransport } from "./transport.ts";

/** The remote address, as text. */
export interface Address {
  readonly ip: string;
  readonly port: number;
}

/** What every new session gets. */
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
  /** Unanswered PINGs after which the peer is stale. */
  readonly pingMax: number;
}

/** For calls of receive() whose bytes are already in the reader. */
const NOTHING = new Uint8Array(0);

export abstract class Session {
  abstract readonly kind: Kind;
  /** The prefix of the connection's id in log lines: "cid" for clients, "gid" for gateways. */
  abstract readonly label: string;
  readonly id: number;
  readonly egress: Egress;
  readonly remote: Address;
  readonly transport: SessionTransport;
  readonly log: Log;
  readonly counters = makeCounters();
  readonly keepalive: Keepalive;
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
  /** The session needs TLS: the driver flushes pending bytes, starts TLS and calls tlsEstablished(). */
  wantsTls = false;
  /** The resumable link below the session, from its request on; null on a plain connection. */
  resumable: ResumableState | null = null;
  /** An earlier session goes on over this connection. */
  isReplaced = false;
  /** Age of the oldest pending byte. */
  readonly pendingAge = new PendingAge();
  /** Only gateways and leaf nodes are checked. */
  readonly progress = new LinkProgress();
  /** The peer is a region or leaf node under an allow list, so its backlog pauses no source. */
  isUntrusted = false;
  readonly source = new MessageSource();
  /** Input has low priority: it is read in chunks, and other connections get their turn in between. */
  readonly isLowPriority: boolean = false;
  /** The connection has the heartbeats of the election, which never wait behind other connections. */
  isUrgent = false;
  /** The entry of `gateway.gateways` whose connections share their time in a turn; "*" for all regions that
   *  are not listed. null: the peer is no other region, or has not logged in. */
  region: string | null = null;
  /** When the transport was last paused for input that waited; NEVER while it is. Set by the driver. */
  deferredAt: Millis = Number.NEGATIVE_INFINITY;
  /** How many more lines are read now. Only a caller that looks at `unread` and `undecoded` may set it. */
  linesLeft = Number.POSITIVE_INFINITY;
  /** The login arrived in time and waits for its turn, so it does not time out. Set by the driver. */
  isLoginQueued = false;
  /** Asked after each line while `linesLeft` is set; true ends the reading in the same way. */
  isOutOfTime = (): boolean => false;
  /** Returns the bytes that the network code holds for this connection's input and compression. */
  linkBytes = (): number => 0;
  /** Whether more input may be decoded now. */
  protected readonly mayDecode = (): boolean => this.linesLeft > 0;
  /** Decoded input that the caller must pass to read(), before anything newer; null for none. */
  unread: Uint8Array | null = null;
  /** How many bytes at the end of the last chunk the caller must then pass to receive() again. */
  undecoded = 0;
  /** Since when the transport has taken nothing although bytes are pending. Set and cleared by the driver. */
  blockedSince: Millis = NEVER;
  /** When a message or an interest line was last dropped for its size, in either direction. */
  tooLargeAt: Millis = Number.NEGATIVE_INFINITY;
  #tooLargeSeen = 0;
  /** null: input is read as it arrives. */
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
    if (egress.lanes !== null) egress.lanes.counters = this.counters;
  }

  /** Handles received bytes. The session copies what it keeps. */
  receive(chunk: Uint8Array, now: Millis): void {
    this.read(chunk, now);
  }

  /** Reads plain bytes: those of the transport, unless there is a decoder. */
  abstract read(plain: Uint8Array, now: Millis): void;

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

  /** Whether the caller should pass no more input for now, because there is no room for its messages. */
  get awaitsRoom(): boolean {
    return this.closing === null && this.source.isPaused;
  }

  /** The caller has put this many bytes there. */
  arrived(count: number, now: Millis): void {
    this.reader?.arrived(count);
    this.receive(NOTHING, now);
  }

  /** The last line has caused more work than its turn had time for. The next read goes on with it, even if it
   *  brings no bytes. */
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

  /** Whether the peer may be in another region, as far as its kind of connection tells. */
  get isLongDistance(): boolean {
    return this.kind !== Kind.Client && this.kind !== Kind.Route;
  }

  get prefersBbr(): boolean {
    return this.isLongDistance;
  }

  /** The transport took bytes. */
  flushed(now: Millis): void {
    if (this.egress.areLinesSent) this.keepalive.flushed(now);
  }

  /** Applies new limits to the connected peer. Source of the two times: the configuration. */
  setLimits(pendingMax: number, pingMillis: Millis, pingMax: number, now: Millis): void {
    this.egress.pendingMax = pendingMax;
    this.keepalive.changeInterval(pingMillis, pingMax, now);
  }

  /** TLS is established. The certificate's names are null if the peer has no certificate. */
  tlsEstablished(_certificate: CertificateNames | null, _now: Millis): void {}

  /** Since when the resumable link is without a connection; NEVER while it has one, and without a link. */
  get disconnectedAt(): Millis {
    return this.resumable?.disconnectedAt ?? NEVER;
  }

  /** From now on, everything written goes into the resumable link. */
  resumableBegins(_now: Millis): void {}

  /** The resumable link lost its connection, or an attempt to continue it failed. `why`: "" or a readable
   *  reason. */
  linkPaused(_why: string, now: Millis): void {
    this.resumable!.disconnectedAt = Math.min(this.disconnectedAt, now);
    if (this.closing !== null) this.egress.mark(); // Its last bytes are not worth another connection.
  }

  /** The peer has owed an acknowledgement for seconds, or no longer does. */
  linkOverdue(_isOverdue: boolean): void {}

  /** We logged in again, and the peer refused it. The resumable link goes on over its connection. */
  linkRefused(_why: string, _now: Millis): void {}

  /** The resumable link goes on, over a new connection. */
  linkResumed(now: Millis): void {
    this.resumable!.disconnectedAt = NEVER;
    this.lastActivity = now;
  }

  /** The resumable link goes on over the connection of this later session, which logged in like this one. */
  loggedInAgain(_later: Session): void {}

  /** Records what only monitoring and the log need. Must be called several times a second. */
  observeOutput(now: Millis): void {
    this.egress.age(now, this.resumable?.sent?.unconfirmedBytes ?? 0);
    this.pendingAge.record(this.egress, now);
    if (this.counters[Count.TooLarge]! > this.#tooLargeSeen) this.tooLargeAt = now;
    this.#tooLargeSeen = this.counters[Count.TooLarge]!;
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
    this.keepalive.stop();
    this.held = null;
    // Cached results may refer to the session for some seconds, so its buffers are released now.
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
    if (unconfirmedBytes > 0) egress.lanes?.addUnconfirmed(this.sentMessages - confirmedMessages);
  }

  /** Messages that were written, less those that wait in the lanes or were dropped there. */
  get sentMessages(): number {
    return this.counters[Count.OutMessages]! - (this.egress.lanes?.unsentMessages ?? 0);
  }

  /** Closes the connection, and first sends `answer` as -ERR if there is one. */
  close(reason: CloseReason, answer: string | null = null, abort = false): void {
    if (this.closing !== null) return;
    if (answer !== null) {
      this.lastError = answer;
      // The peer closes when it reads the reason, and would lose the messages behind it.
      if (this.egress.lanes !== null) this.egress.lanes.linesLast = true;
      this.egress.text(errorLine(answer));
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

  /** Ends the wait for a decision, and returns the kept input. */
  release(): Uint8Array {
    const held = this.held?.all() ?? NOTHING;
    this.held = null;
    return held;
  }

  /** Sends PING when it is due, and closes a stale peer. */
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

  /** Asks the peer to answer when it has read everything that was written; then `isSynced` is true again. */
  sync(): void {
    this.egress.text("PING\r\n");
    this.keepalive.asked(true);
  }

  get isSynced(): boolean {
    return this.closing !== null || this.keepalive.isSynced;
  }

  /** Whether all our interest is written, as far as the peer gets any. */
  get isSnapshotSent(): boolean {
    return true;
  }

  /** Passes everything that is read and written from now on to `observer`; null ends it. */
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
  protected abstract onClosing(): void;
  protected abstract onEnd(reason: CloseReason, now: Millis): void;
}
