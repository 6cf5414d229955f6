// The input half of a link: passes what a transport receives to its session. To keep one connection from
// delaying the others, a session reads only for a limited time and number of lines in each turn, regardless
// of how the input is split into chunks. The rest is deferred, and the transport is paused meanwhile.

import { freeBytes } from "../../lib/bytes.ts";
import { after, type Clock, type Millis, NEVER } from "../../lib/clock.ts";
import { UNKNOWN_LINE_BYTES } from "../../lib/limits.ts";
import type { CloseReason } from "../session/close.ts";
import type { Session } from "../session/session.ts";
import { CHUNK_BYTES, DeferredInput, FIRST_CHUNK_BYTES } from "./deferred-input.ts";
import type { InputBudget } from "./input-budget.ts";
import type { Transport } from "./transport.ts";

/** Minimum time that drain() allows one connection for its deferred input, unless the input budget ends
 *  first. */
const DRAIN_MILLIS = 1;

/** Maximum number of slow lines that a link processes in one turn; the rest of its input is deferred. A slow
 *  line is one that the fast path does not handle, such as SUB. This many take one or two milliseconds in
 *  total. */
const LINES_MAX = 256;

/** Maximum bytes of deferred input for a transport that cannot pause. Above this limit, all deferred input is
 *  processed at once, regardless of the time that it takes. */
const UNPAUSED_BYTES_MAX = 4 * 1024 * 1024;

/** Maximum time for processing deferred input after the transport has closed. That input is worth reading,
 *  because a peer that refuses us sends the reason last. */
const LAST_INPUT_MILLIS = 5;

export abstract class LinkInput {
  session: Session | null = null;
  isClosed = false;
  /** Whether the peer opened the connection. */
  isAccepted = false;
  /** Limits the time that all links together spend on input in a turn. If it is null, only the number of
   *  lines is limited. */
  inputBudget: InputBudget | null = null;
  /** If set, this function receives the input in place of the session. It handles whatever is not the NATS
   *  protocol, such as a proxy's response or a resumable link's frames. The chunk is valid only during the
   *  call. */
  input: ((chunk: Uint8Array) => void) | null = null;
  #isResting = false;
  /** While true, the transport is paused, and any new input is deferred too. drain() resets it when no
   *  deferred input is left. */
  hasDeferredInput = false;
  /** Deferred input that is not decoded yet, so it may still be compressed or in WebSocket frames. */
  readonly #encodedInput = new DeferredInput();
  /** Deferred input that is already decoded. It is processed before `#encodedInput`. */
  readonly #plainInput = new DeferredInput();
  /** How many more slow lines may be read in this turn. At 0, the remaining input is deferred. */
  #linesLeft = LINES_MAX;
  /** Why the transport has closed; null while it is open. The link closes with this reason once its
   *  deferred input is processed. */
  protected closeReason: CloseReason | null = null;

  constructor(
    protected readonly clock: Clock,
    public transport: Transport,
  ) {}

  abstract flush(): void;
  abstract close(reason: CloseReason): void;

  /** Handles the bytes of one read from the transport, after TLS has decrypted them. */
  data(chunk: Uint8Array): void {
    if (this.input !== null) return this.input(chunk);
    this.#linesLeft = LINES_MAX;
    this.dataPart(chunk);
  }

  /** Like data(), for a transport that delivers one read in many pieces, which share one limit on lines. */
  dataPart(chunk: Uint8Array): void {
    const { session } = this;
    if (session === null) return;
    // Even a low-priority session processes a small chunk at once: deferring so little input is not worth
    // pausing the transport.
    if (this.hasDeferredInput || (session.isLowPriority && chunk.length > CHUNK_BYTES) || this.mustWait)
      return this.#defer(chunk);
    // Defer logins once the turn's time is spent: each is one slow line, and thousands may come together.
    const isLogin = this.isUnauthenticated && chunk.length <= UNKNOWN_LINE_BYTES;
    if (isLogin && this.inputBudget?.isSpent) {
      session.isLoginQueued = this.clock.now() < session.deadline;
      return this.#defer(chunk);
    }
    const rest = this.#decode(session, chunk);
    if (rest > 0) this.#defer(chunk.subarray(-rest));
    // Check the time here too: decoding takes time even if it completes no line.
    else if (!session.wantsTls && this.inputBudget?.isOver()) this.pauseInput();
    // The session wants TLS, which only a flush starts. The peer sends nothing until it has our ClientHello,
    // so no other event would flush this link.
    if (session.wantsTls) this.flush();
  }

  /** Whether the link must defer all input in this turn; see InputBudget.mustWait(). */
  get mustWait(): boolean {
    return this.session !== null && this.inputBudget?.mustWait(this.session) === true;
  }

  /** Whether backpressure keeps the input paused, because there is no room for the session's messages. False
   *  once the transport has closed: little input is left then, and the session learns of the close only after
   *  reading that input. */
  get awaitsRoom(): boolean {
    return (
      this.session?.awaitsRoom === true && this.transport.pause !== undefined && this.closeReason === null
    );
  }

  /** The memory that deferred input and the transport's own buffers occupy, in bytes. */
  get heldBytes(): number {
    return this.#encodedInput.heldBytes + this.#plainInput.heldBytes + (this.transport.heldBytes ?? 0);
  }

  /** Whether the peer opened the connection and has not logged in. */
  get isUnauthenticated(): boolean {
    return this.isAccepted && this.session?.isUnauthenticated === true;
  }

  /** Processes deferred input for `millis`, but at least for DRAIN_MILLIS. It stops early if the turn's input
   *  budget ends. A low-priority session processes only one chunk, so that it does not delay other
   *  connections. Call it again as long as `hasDeferredInput` is true. */
  drain(millis: Millis = 0): void {
    const { session } = this;
    if (session === null || this.isClosed) return this.#clear(false);
    if (session.isLowPriority) this.#readChunk(session, CHUNK_BYTES);
    else this.#read(session, Math.max(DRAIN_MILLIS, millis), () => this.inputBudget?.isOver() ?? false);
    if (this.#hasWork || this.awaitsRoom) return;
    session.isLoginQueued &&= Boolean(session.resumable?.request);
    session.deferredAt = this.clock.now();
    this.#clear(session.isLowPriority);
    if (this.closeReason !== null) return this.close(this.closeReason);
    this.transport.resume?.();
    if (session.wantsTls || session.resumable?.request || session.successor !== null) this.flush();
  }

  /** Processes all deferred input at once. */
  readAll(): void {
    while (this.hasDeferredInput) this.drain();
  }

  /** Processes deferred input for up to LAST_INPUT_MILLIS, after the transport has closed. */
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

  /** Decodes received bytes and passes them to the session, which reads as many lines as this turn still
   *  allows. Returns the number of bytes at the end of the chunk that must be deferred. */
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

  /** Processes deferred input in chunks of growing size. */
  #read(session: Session, millis: Millis, isEnough: () => boolean): void {
    const until = this.clock.now() + millis;
    for (let bytes = FIRST_CHUNK_BYTES; this.#hasWork; bytes = Math.min(bytes * 2, CHUNK_BYTES)) {
      if (this.awaitsRoom) break;
      this.#readChunk(session, bytes);
      if (this.clock.now() >= until || isEnough()) break;
    }
  }

  /** Processes up to `bytes` bytes of deferred input. LINES_MAX does not apply to input that is already
   *  decoded: it cannot expand any further, so the chunk's size limits its lines. */
  #readChunk(session: Session, bytes: number): void {
    this.#linesLeft = LINES_MAX;
    if (this.#plainInput.length > 0) {
      const now = this.#allow(session, CHUNK_BYTES);
      this.attempt(() => session.read(this.#plainInput.take(bytes), now));
      this.#deferRest(session);
    } else this.#encodedInput.putBack(this.#decode(session, this.#encodedInput.take(bytes)));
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

  /** Defers the input that the session left unread, and lifts the session's limit on lines. The session also
   *  reads outside this class, for example when a login check finishes. With a limit still set, it would then
   *  leave input unread that nobody defers. */
  #deferRest(session: Session): void {
    this.#linesLeft = session.linesLeft;
    // Keep the handshake from timing out: the login continues on the resumable link, which the next flush
    // starts.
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

  /** Leaves the socket unread for `millis`, and then calls `done`. Does nothing if input is already
   *  paused. */
  rest(millis: Millis, done: () => void): void {
    if (this.#isResting || this.hasDeferredInput) return;
    this.transport.pause?.();
    this.#isResting = true;
    after(this.clock, millis, () => {
      this.#isResting = false;
      done();
      if (!this.hasDeferredInput && !this.isClosed) this.transport.resume?.();
    });
  }

  /** Runs `act`. If it throws, only this connection is closed, at the next flush. */
  protected attempt(act: () => void): void {
    try {
      act();
    } catch (error) {
      if (this.session === null) throw error;
      this.session.onException(error);
    }
  }
}
