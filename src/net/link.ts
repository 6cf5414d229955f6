// Connects one transport with one session: passes bytes both ways, starts TLS, and closes both. No input
// delays other connections for long: in each turn a session reads a limited number of lines, in whatever
// pieces they came, and the rest waits while the transport is paused.

import { type Clock, type Millis, NEVER } from "../lib/clock.ts";
import type { CloseReason } from "../sessions/common/close.ts";
import { OFFERED_BYTES_MAX } from "../sessions/common/egress.ts";
import type { Session } from "../sessions/common/session.ts";
import type { CertificateNames } from "../sessions/common/transport.ts";
import { DeferredInput, FIRST_PIECE_BYTES, PIECE_BYTES } from "./deferred-input.ts";
import type { TlsDetails } from "./tls/context.ts";
import type { TlsPolicy } from "./tls/settings.ts";
import { closeInOrder, type Transport } from "./transport.ts";
import type { UnsentLimit } from "./unsent-limit.ts";

const IGNORE = (): void => {};

/** Maximum time a turn spends on deferred input while no other connection has data. Timers are delayed no
 *  longer than this. */
const IDLE_READ_MILLIS = 1;

/** Maximum number of slow lines, such as SUB, that are processed in one turn: one or two milliseconds. The
 *  rest of the input is deferred. */
const LINES_MAX = 256;

/** Maximum deferred bytes of a transport that cannot pause; with more, all of it is processed at once. */
const UNPAUSED_BYTES_MAX = 4 * 1024 * 1024;

/** Maximum time to process input that arrived before the end: a peer that refuses us sends the reason
 *  last. */
const LAST_INPUT_MILLIS = 5;

/** What a connection carries instead of a session: a stream, which may outlive it. Its input comes through
 *  `Link.input`. */
export interface Carried {
  /** The transport has room again. */
  drained(): void;
  /** The connection is closed. */
  disconnected(reason: CloseReason): void;
}

/** The state that belongs to a Bun socket. */
export class Link {
  session: Session | null = null;
  isClosed = false;
  /** File descriptor of a socket without TLS; -1: its bytes arrive only through data(). */
  fd = -1;
  /** Keeps the socket's queue short; null: it is as long as the system likes. */
  unsentLimit: UnsentLimit | null = null;
  /** Details of the current TLS session; null without TLS. */
  tls: TlsDetails | null = null;
  /** The current TLS settings for a new connection of this kind; null if Bun does not report the TLS of this
   *  one. */
  tlsPolicy: (() => TlsPolicy) | null = null;
  /** Begins TLS on the open transport and reports by secured() or over(). null: not supported by this
   *  transport. */
  startTls: (() => void) | null = null;
  /** Begins the stream that the session requested; null: not supported by this transport. */
  startStream: (() => void) | null = null;
  carried: Carried | null = null;
  /** Takes the input instead of the session, for what precedes the NATS protocol; null: the session gets
   *  it. */
  input: ((chunk: Uint8Array) => void) | null = null;
  /** The transport is paused, and new input is deferred, until readOn() has processed the old. */
  hasDeferredInput = false;
  /** Deferred input as the transport brought it. */
  readonly #encodedInput = new DeferredInput();
  /** Deferred input after all decoders, which comes before the other one. */
  readonly #plainInput = new DeferredInput();
  /** Slow lines that may still be read before the input waits for the end of the turn. */
  #linesLeft = LINES_MAX;
  /** Why the transport closed, while earlier input is still processed; null while it is open. */
  #closeReason: CloseReason | null = null;
  /** Set between startTls() and secured(), while nothing may be written. */
  #isSecuring = false;

  constructor(
    private readonly clock: Clock,
    public transport: Transport,
  ) {}

  /** Handles what one read of the transport brought, after TLS. */
  data(chunk: Uint8Array): void {
    if (this.input !== null) return this.input(chunk);
    this.#linesLeft = LINES_MAX;
    this.dataPart(chunk);
  }

  /** The same for a transport that brings one read in many parts: they share one limit. */
  dataPart(chunk: Uint8Array): void {
    const { session } = this;
    if (session === null) return;
    // Small chunks are processed at once, since deferring them would pause the transport for little.
    if (this.hasDeferredInput || (session.isLowPriority && chunk.length > PIECE_BYTES))
      return this.#defer(chunk);
    const rest = this.#decode(session, chunk);
    if (rest > 0) this.#defer(chunk.subarray(-rest));
    // The peer waits for our ClientHello, and no other event would flush this link.
    if (session.wantsTls) this.flush();
  }

  /** Position in the arena for bytes read directly from the socket, followed by a call of arrived(); -1: the
   *  bytes must come through data(). */
  get room(): number {
    const { session } = this;
    return this.isClosed || session === null || this.hasDeferredInput ? -1 : session.inputOffset;
  }

  /** `count` bytes were read to that position. */
  arrived(count: number): void {
    const { session } = this;
    if (session === null) return;
    session.linesLeft = LINES_MAX;
    try {
      session.arrived(count, this.clock.now());
    } catch (error) {
      session.onException(error);
    }
    this.#deferRest(session);
  }

  /** Whether this link's input may wait while other links have data. */
  get isLowPriority(): boolean {
    return this.session?.isLowPriority ?? false;
  }

  /** Processes deferred input until `isEnough` returns true. Must be called once a turn while hasUnread. */
  drain(isEnough: () => boolean): void {
    const { session } = this;
    if (session === null || this.isClosed) return this.#clear(false);
    // Only low-priority input waits for other links; the rest gets its time in every turn.
    this.#read(session, IDLE_READ_MILLIS, session.isLowPriority ? isEnough : () => false);
    if (this.#unreadBytes > 0) return;
    this.#clear(session.isLowPriority);
    if (this.#closeReason !== null) return this.close(this.#closeReason);
    this.transport.resume?.();
    if (session.wantsTls) this.flush();
  }

  /** Processes all deferred input at once. */
  readAll(): void {
    while (this.hasDeferredInput) this.drain(() => false);
  }

  /** Decodes bytes of the transport and passes them to the session, which reads as many lines as are left in
   *  this turn. Returns how many bytes at the end of the chunk must wait. */
  protected decode(session: Session, chunk: Uint8Array): number {
    session.receive(chunk, this.clock.now());
    return session.undecoded;
  }

  #decode(session: Session, chunk: Uint8Array): number {
    let rest = 0;
    session.linesLeft = this.#linesLeft;
    this.#attempt(() => {
      rest = this.decode(session, chunk);
    });
    this.#deferRest(session);
    return rest;
  }

  /** Processes deferred input in pieces. Plain ones are small enough without a limit of lines. */
  #read(session: Session, millis: Millis, isEnough: () => boolean): void {
    const until = this.clock.now() + millis;
    for (let bytes = FIRST_PIECE_BYTES; this.#unreadBytes > 0; bytes = Math.min(bytes * 2, PIECE_BYTES)) {
      this.#linesLeft = LINES_MAX;
      if (this.#plainInput.length > 0) {
        this.#attempt(() => session.read(this.#plainInput.take(bytes), this.clock.now()));
      } else this.#encodedInput.putBack(this.#decode(session, this.#encodedInput.take(bytes)));
      if (this.clock.now() >= until || isEnough()) break;
    }
  }

  get #unreadBytes(): number {
    return this.#encodedInput.length + this.#plainInput.length;
  }

  #clear(isReused: boolean): void {
    this.hasDeferredInput = false;
    this.#linesLeft = LINES_MAX;
    this.#encodedInput.clear(isReused);
    this.#plainInput.clear();
  }

  /** Defers the input that the session left. Other callers of the session, such as a finished login check,
   *  have no limit, because they do not look at it. */
  #deferRest(session: Session): void {
    this.#linesLeft = session.linesLeft;
    session.linesLeft = Number.POSITIVE_INFINITY;
    if (this.#linesLeft > 0) return;
    if (session.unread !== null) this.#plainInput.push(session.unread);
    session.unread = null;
    this.#pause();
  }

  #defer(chunk: Uint8Array): void {
    this.#pause();
    this.#encodedInput.push(chunk);
    const isTooMuch = this.#encodedInput.length > UNPAUSED_BYTES_MAX;
    if (isTooMuch && this.transport.pause === undefined) this.readAll();
  }

  #pause(): void {
    if (!this.hasDeferredInput) this.transport.pause?.();
    this.hasDeferredInput = true;
  }

  /** An exception in the session closes only its own connection, at the next flush. */
  #attempt(act: () => void): void {
    try {
      act();
    } catch (error) {
      if (this.session === null) throw error;
      this.session.onException(error);
    }
  }

  /** Writes to the transport; see Transport.write. */
  write(buf: Uint8Array, from: number, length: number): number {
    const taken = this.transport.write(buf, from, length);
    this.unsentLimit?.wrote(taken, length);
    return taken;
  }

  /** The socket has room again after a partial write. */
  drained(): void {
    this.unsentLimit?.drained();
    this.transport.drained?.();
    this.carried?.drained();
    this.flush();
  }

  /** Writes as much output as the transport takes. */
  flush(): void {
    if (this.session === null || this.isClosed) return;
    try {
      this.#flush(this.session);
    } catch (error) {
      this.session.onException(error);
    }
  }

  #flush(session: Session): void {
    const { egress } = session;
    const { transport } = this;
    const isTls = this.tls !== null && transport.isReady === undefined;
    const offered = isTls && egress.lanes !== null ? OFFERED_BYTES_MAX : Infinity;
    egress.begunBytesMax = isTls ? OFFERED_BYTES_MAX : 0;
    const isAway = session.awaySince !== NEVER;
    if (session.abort || (isAway && session.closing !== null)) return this.#end();
    if (this.#closeReason !== null && session.closing === null) return;
    if (this.#isSecuring) return session.closing === null ? undefined : this.#end();
    let progress = false;
    for (;;) {
      const block = egress.head(transport.isReady?.() ?? true);
      if (block === null) break;
      const wanted = Math.min(block.to - block.from, offered);
      const taken = this.write(block.buf, block.from, wanted);
      if (taken < 0) return this.close("Write Error");
      if (taken > 0) {
        egress.consumed(taken);
        progress = true;
      }
      if (taken < wanted) break;
    }
    const { wireBytes } = transport;
    if (wireBytes !== undefined) egress.wireBytes = wireBytes;
    const now = this.clock.now();
    const waits = egress.pendingBytes > 0;
    if (!waits || isAway) session.blockedSince = NEVER;
    else if (progress || session.blockedSince === NEVER) session.blockedSince = now;
    session.flushed(now);
    if (session.closing !== null && (session.abort || egress.pendingBytes === 0)) this.#end();
    else if (egress.pendingBytes > 0) return;
    else if (session.wantsTls && !this.hasDeferredInput) this.#secure();
    else if (session.stream?.request) this.#startStream();
  }

  /** The TLS handshake that the session waited for is done. */
  secured(certificate: CertificateNames | null, tls: TlsDetails): void {
    const { session } = this;
    if (session === null || this.isClosed) return;
    this.tls = tls;
    this.#isSecuring = false;
    session.wantsTls = false;
    this.#attempt(() => session.tlsEstablished(certificate, this.clock.now()));
  }

  /** The transport is closed. */
  close(reason: CloseReason): void {
    if (this.isClosed) return;
    const { session } = this;
    if (session !== null && this.hasDeferredInput && session.closing === null && !session.isLowPriority) {
      this.#closeReason = reason;
      return;
    }
    if (session !== null) this.#read(session, LAST_INPUT_MILLIS, () => false);
    this.isClosed = true;
    this.#attempt(() => session?.lost(reason, this.clock.now()));
    this.transport.terminate();
    this.carried?.disconnected(reason);
  }

  #startStream(): void {
    this.fd = -1;
    if (this.startStream === null) return this.close("Protocol Violation");
    this.startStream();
  }

  #secure(): void {
    this.fd = -1;
    if (this.startTls === null) return this.close("TLS Handshake Failure");
    this.#isSecuring = true;
    this.startTls();
  }

  #end(): void {
    const { session } = this;
    this.isClosed = true;
    // A reset frees unsent messages at once. Before the login there are none.
    if (session?.abort && !session.isUnauthenticated) this.transport.terminate();
    else this.endOutput();
    this.#attempt(() => session?.lost(session.closing ?? "Client Closed", this.clock.now()));
  }

  /** Ends a connection whose TLS handshake failed. `answer` is sent first, if there is one. */
  refuseTls(answer: Uint8Array | null): void {
    if (answer !== null) this.write(answer, 0, answer.length);
    this.isClosed = this.#isSecuring = true;
    this.#attempt(() => this.session?.lost("TLS Handshake Failure", this.clock.now()));
    this.endOutput();
  }

  /** Closes the transport in order, and ignores further input. */
  endOutput(): void {
    if (this.input === IGNORE) return;
    this.input = IGNORE;
    closeInOrder(this.transport, this.tls !== null || this.#isSecuring, this.clock);
  }
}
