// The input half of a link: passes what a transport receives to its session. No input delays other
// connections for long: in each turn a session reads for a limited time and number of lines, in whatever
// chunks they came, and the rest waits while the transport is paused.

import { freeBytes } from "../../lib/bytes.ts";
import { type Clock, type Millis, NEVER } from "../../lib/clock.ts";
import { UNKNOWN_LINE_BYTES } from "../../lib/limits.ts";
import type { CloseReason } from "../../sessions/common/close.ts";
import type { Session } from "../../sessions/common/session.ts";
import { CHUNK_BYTES, DeferredInput, FIRST_CHUNK_BYTES } from "./deferred-input.ts";
import type { InputBudget } from "./input-budget.ts";
import type { Transport } from "./transport.ts";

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

export abstract class LinkInput {
  session: Session | null = null;
  isClosed = false;
  /** The peer opened the connection. */
  isAccepted = false;
  /** Shared by all links of a driver; null: only the number of lines is limited. */
  inputBudget: InputBudget | null = null;
  /** Takes the input instead of the session, for what precedes the NATS protocol; null: the session gets
   *  it. The chunk is valid until it returns. */
  input: ((chunk: Uint8Array) => void) | null = null;
  /** The transport is paused, and new input is deferred, until drain() has processed the old. */
  hasDeferredInput = false;
  /** Deferred input as the transport brought it. */
  readonly #encodedInput = new DeferredInput();
  /** Deferred input after all decoders, which comes before the other one. */
  readonly #plainInput = new DeferredInput();
  /** Slow lines that may still be read before the input waits for the end of the turn. */
  #linesLeft = LINES_MAX;
  /** Why the transport closed, while earlier input is still processed; null while it is open. */
  protected closeReason: CloseReason | null = null;

  constructor(
    protected readonly clock: Clock,
    public transport: Transport,
  ) {}

  abstract flush(): void;
  abstract close(reason: CloseReason): void;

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
    if (this.hasDeferredInput || (session.isLowPriority && chunk.length > CHUNK_BYTES) || this.mustWait)
      return this.#defer(chunk);
    // A login is one line, but a slow one, and thousands may come together.
    const isLogin = this.isUnauthenticated && chunk.length <= UNKNOWN_LINE_BYTES;
    if (isLogin && this.inputBudget?.isSpent) {
      session.isLoginQueued = this.clock.now() < session.deadline;
      return this.#defer(chunk);
    }
    const rest = this.#decode(session, chunk);
    if (rest > 0) this.#defer(chunk.subarray(-rest));
    // Decoding takes time even if it completes no line.
    else if (!session.wantsTls && this.inputBudget?.isOver()) this.pauseInput();
    // The peer waits for our ClientHello, and no other event would flush this link.
    if (session.wantsTls) this.flush();
  }

  /** Position in the arena for bytes read directly from the socket, followed by a call of arrived(); -1: the
   *  bytes must come through data(). */
  get room(): number {
    const { session } = this;
    return this.isClosed || session === null || this.hasDeferredInput ? -1 : session.inputOffset;
  }

  /** Whether the link's region has used up its time in this turn. */
  get mustWait(): boolean {
    return this.session !== null && this.inputBudget?.mustWait(this.session) === true;
  }

  /** `count` bytes were read to that position. */
  arrived(count: number): void {
    const { session } = this;
    if (session === null) return;
    const now = this.#allow(session, LINES_MAX);
    try {
      session.arrived(count, now);
    } catch (error) {
      session.onException(error);
    }
    this.#deferRest(session);
  }

  /** Whether this link's input may wait while other links have data. */
  get isLowPriority(): boolean {
    return this.session?.isLowPriority ?? false;
  }

  /** Whether the input stays paused until the session has room for it. After the transport's end it does not:
   *  little is left, and the session must learn of the end. */
  get awaitsRoom(): boolean {
    return (
      this.session?.awaitsRoom === true && this.transport.pause !== undefined && this.closeReason === null
    );
  }

  /** Bytes of deferred input, and of the transport's own buffers. */
  get heldBytes(): number {
    return this.#encodedInput.heldBytes + this.#plainInput.heldBytes + (this.transport.heldBytes ?? 0);
  }

  /** Whether the peer opened the connection and has not logged in. */
  get isUnauthenticated(): boolean {
    return this.isAccepted && this.session?.isUnauthenticated === true;
  }

  /** Processes deferred input for `millis`, or a millisecond if that is longer. Low-priority input also stops
   *  when `isEnough` returns true. Must be called again while hasDeferredInput. */
  drain(isEnough: () => boolean, millis: Millis = 0): void {
    const { session } = this;
    if (session === null || this.isClosed) return this.#clear(false);
    if (session.isLowPriority) this.#read(session, IDLE_READ_MILLIS, isEnough);
    else this.#read(session, Math.max(IDLE_READ_MILLIS, millis), () => this.inputBudget?.isOver() ?? false);
    if (this.#hasWork || this.awaitsRoom) return;
    session.isLoginQueued &&= Boolean(session.resumable?.request);
    session.deferredAt = this.clock.now();
    this.#clear(session.isLowPriority);
    if (this.closeReason !== null) return this.close(this.closeReason);
    this.transport.resume?.();
    if (session.wantsTls || session.resumable?.request) this.flush();
  }

  /** Processes all deferred input at once. */
  readAll(): void {
    while (this.hasDeferredInput) this.drain(() => false);
  }

  /** The transport is closed: processes some of the input that is still deferred. */
  protected readLast(session: Session): void {
    this.#read(session, LAST_INPUT_MILLIS, () => false);
  }

  /** Lets the session read this many lines, within the time of the turn. Returns the current time. */
  #allow(session: Session, lines: number): Millis {
    const now = this.clock.now();
    session.linesLeft = lines;
    this.inputBudget?.begin(session, now);
    return now;
  }

  /** Decodes bytes of the transport and passes them to the session, which reads as many lines as are left in
   *  this turn. Returns how many bytes at the end of the chunk must wait. */
  protected decode(session: Session, chunk: Uint8Array): number {
    session.receive(chunk, this.clock.now());
    return session.undecoded;
  }

  #decode(session: Session, chunk: Uint8Array): number {
    let rest = 0;
    this.#allow(session, this.#linesLeft);
    this.attempt(() => {
      rest = this.decode(session, chunk);
    });
    this.#deferRest(session);
    return rest;
  }

  /** Processes deferred input in chunks. Only time limits the plain ones: they are small. */
  #read(session: Session, millis: Millis, isEnough: () => boolean): void {
    const until = this.clock.now() + millis;
    for (let bytes = FIRST_CHUNK_BYTES; this.#hasWork; bytes = Math.min(bytes * 2, CHUNK_BYTES)) {
      if (this.awaitsRoom) break;
      this.#linesLeft = LINES_MAX;
      if (this.#plainInput.length > 0) {
        const now = this.#allow(session, CHUNK_BYTES);
        this.attempt(() => session.read(this.#plainInput.take(bytes), now));
        this.#deferRest(session);
      } else this.#encodedInput.putBack(this.#decode(session, this.#encodedInput.take(bytes)));
      if (this.clock.now() >= until || isEnough()) break;
    }
  }

  get unreadBytes(): number {
    return this.#encodedInput.length + this.#plainInput.length;
  }

  get #hasWork(): boolean {
    return this.unreadBytes > 0 || this.session?.hasUnfinishedLine === true;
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
    // The login goes on with the resumable link, which a flush begins.
    if (session.resumable?.request && session.egress.dirty) session.isLoginQueued = true;
    session.linesLeft = Number.POSITIVE_INFINITY;
    if (this.#linesLeft > 0 && !this.awaitsRoom) return;
    if (session.unread !== null) this.#plainInput.unshift(session.unread);
    if (session.unread !== null && session.unread.length > CHUNK_BYTES) freeBytes(session.unread);
    session.unread = null;
    this.pauseInput();
  }

  #defer(chunk: Uint8Array): void {
    this.pauseInput();
    this.#encodedInput.push(chunk);
    const isTooMuch = this.#encodedInput.length > UNPAUSED_BYTES_MAX;
    if (isTooMuch && this.transport.pause === undefined) this.readAll();
  }

  /** Defers all input until drain() finds none left. */
  pauseInput(): void {
    if (!this.hasDeferredInput) this.transport.pause?.();
    this.hasDeferredInput = true;
    if (this.session !== null) this.session.deferredAt = NEVER;
  }

  /** An exception in the session closes only its own connection, at the next flush. */
  protected attempt(act: () => void): void {
    try {
      act();
    } catch (error) {
      if (this.session === null) throw error;
      this.session.onException(error);
    }
  }
}
