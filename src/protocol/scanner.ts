// The lower layer of the parser. It splits the input into lines, arguments and payloads, and knows nothing
// about verbs, which line-reader.ts adds.
//
// Each received chunk is copied into a window and parsed there. The window is normally the arena's receive
// buffer, which all connections share. Between chunks, a connection retains only the bytes of an incomplete
// frame, in its own buffer, and parses that frame again from the start when more bytes arrive.

import type { Arena } from "../lib/arena.ts";
import { CR, isBlank, LF, SP } from "../lib/ascii.ts";
import { freeBytes } from "../lib/bytes.ts";
import { SERVER_LINE_BYTES } from "../lib/limits.ts";
import type { FaultName } from "./fault.ts";
import type { Frame } from "./frame.ts";
import { Op } from "./op.ts";

const EMPTY = new Uint8Array(0);
const CRLF_BYTES = 2;
/** A buffer for incomplete frames that is larger than this is freed after use. */
const REST_KEPT_BYTES = 64 * 1024;
/** The number of bytes that an error message quotes from the input. */
const NEAR_BYTES = 40;
/** An incomplete line shorter than this is parsed again from its start when more bytes arrive. For a longer
 *  line, the search for its end resumes where it stopped. */
const REREAD_BYTES_MAX = 1024;

export abstract class Scanner {
  /** The window, in which buf[at, end) has not been parsed yet. */
  protected buf: Uint8Array = EMPTY;
  protected at = 0;
  protected end = 0;

  /** Maximum length of a control line in bytes. A longer line is the fault "line-too-long". */
  lineMax = SERVER_LINE_BYTES;
  /** Maximum size of a payload in bytes. A larger one is the fault "payload-too-large". */
  payloadMax = 0;
  /** When set, a message or interest line over `lineMax` or `payloadMax` is skipped and reported to this
   *  callback, instead of being a fault. The line must still fit into the window. */
  onSkipped: ((isMessage: boolean) => void) | null = null;
  /** When set, a payload over `payloadMax` is truncated to that size, and the rest is discarded as it
   *  arrives. This callback receives the original size just before the message is returned. */
  onTruncated: ((size: number) => void) | null = null;
  /** An optional callback that decides whether to buffer an incomplete message (true) or discard it (false).
   *  `bytes` is the total size of the line and the payload. During the call, `frame` holds the parsed
   *  line. */
  keepsMessage: ((bytes: number) => boolean) | null = null;
  /** When set, every message is rejected with this fault before its payload arrives. */
  messageFault: FaultName | null = null;

  /** The reason for the latest Op.Broken. */
  fault: FaultName = "verb-unknown";
  /** The fault's position in the window, or -1 for the line that was just parsed. */
  #faultAt = -1;

  #chunk: Uint8Array = EMPTY;
  #chunkAt = 0;
  /** The connection's own buffer, which holds an incomplete frame between two chunks. */
  #rest: Uint8Array = EMPTY;
  /** The total length of the incomplete frame that begins at `at`, or 0 if there is none or its length is not
   *  known yet. */
  #need = 0;
  /** How many bytes of an incomplete line have already been searched for its end. */
  #scannedBytes = 0;
  /** The stream offset of buf[0]. */
  #offset = 0;
  /** How many bytes of a skipped payload have not arrived yet. The window stays empty until they have. */
  #skippedBytes = 0;

  constructor(
    readonly frame: Frame,
    private readonly arena: Arena,
  ) {}

  /** Adds the next bytes of the stream. The caller must then call next() until it returns Starved, after
   *  which the chunk is no longer referenced. */
  feed(chunk: Uint8Array): void {
    if (chunk.length === 0) return;
    this.#chunk = chunk;
    this.#chunkAt = 0;
    this.#refill();
  }

  /** Parses the next frame and returns its kind. The fields of `frame` are valid until the next call. */
  next(): Op {
    for (;;) {
      const op = this.scan();
      if (op !== Op.Starved) return op;
      if (this.#refill()) continue;
      if (this.#chunkAt === this.#chunk.length) this.#forgetChunk();
      return op;
    }
  }

  /** Drops the reference to the last chunk, which an idle connection would otherwise keep in memory. */
  #forgetChunk(): void {
    this.#chunk = EMPTY;
    this.#chunkAt = 0;
  }

  /** Parses one frame from the window, or returns Starved. */
  protected abstract scan(): Op;

  /** The number of unparsed bytes in the shared receive buffer. It is 0 while we parse from the connection's
   *  own buffer instead. */
  get near(): number {
    return this.buf === this.arena.bytes ? this.end - this.at : 0;
  }

  /** Where the unparsed bytes in the shared receive buffer begin and end. */
  get from(): number {
    return this.at;
  }
  get to(): number {
    return this.end;
  }

  /** Skips the frames before `at`, which another parser, such as the fast path, has already read. */
  passed(at: number): void {
    this.at = at;
    this.#scannedBytes = 0;
  }

  /** The bytes of memory that are held for this peer between chunks. */
  get heldBytes(): number {
    return this.#rest.length;
  }

  /** Returns a copy of all bytes not yet parsed and removes them from this parser. */
  take(): Uint8Array {
    const window = this.buf.subarray(this.at, this.end);
    const taken = Buffer.concat([window, this.#chunk.subarray(this.#chunkAt)]);
    this.#offset += this.at;
    this.#forgetChunk();
    this.#need = this.#scannedBytes = 0;
    this.buf = this.#rest = EMPTY;
    this.at = this.end = 0;
    return taken;
  }

  /** Releases all received bytes at the end of the stream, even if the parser is still referenced. */
  drop(): void {
    // Free the buffer only if it holds an incomplete frame: a complete one may still be in use.
    if (this.#need > 0 || this.#scannedBytes > 0) this.#freeLargeRest();
    this.#chunk = this.buf = this.#rest = EMPTY;
    this.at = this.end = this.#chunkAt = this.#need = this.#scannedBytes = 0;
  }

  /** Returns the fault's location, for the log. */
  where(peer: string): { peer: string; offset: number; near: string } {
    const from = Math.min(this.#faultAt < 0 ? this.#lineFrom : this.#faultAt, this.end);
    const near = String.fromCharCode(...this.buf.subarray(from, Math.min(this.end, from + NEAR_BYTES)));
    // A CONNECT contains credentials, which must not be logged.
    return { peer, offset: this.#offset + from, near: /^\s*connect/i.test(near) ? "CONNECT …" : near };
  }

  /** Records a fault that the caller has found in the line that was just parsed. */
  brokenLine(fault: FaultName): void {
    this.broken(fault, this.#lineFrom);
  }

  protected broken(fault: FaultName, at: number): Op {
    this.fault = fault;
    this.#faultAt = at;
    return Op.Broken;
  }

  /** @hot Splits the line at `at` into the frame's arguments, and returns the end of its verb. Returns -1 if
   *  the line is incomplete, and -2 if it is too long. */
  protected line(): number {
    const verbTo = this.#scannedBytes < REREAD_BYTES_MAX ? this.#plainLine() : -1;
    this.isPlain = verbTo >= 0;
    return this.isPlain ? verbTo : this.#anyLine();
  }
  /** True if the current line is plain: it has single spaces between its words, and ends with CRLF. */
  protected isPlain = false;
  protected lineEnd = 0;
  #lineFrom = 0;

  /** @hot Reads a plain line, as nearly all lines are, in one pass. Returns -1 for any other line. */
  #plainLine(): number {
    const { buf, at, frame } = this;
    const { tokens } = frame;
    let i = at;
    while (buf[i]! > SP) i++;
    const verbTo = i;
    let slot = 0;
    while (buf[i] === SP) {
      const from = ++i;
      while (buf[i]! > SP) i++;
      if (i === from || slot === tokens.length) return -1;
      tokens[slot++] = from;
      tokens[slot++] = i;
    }
    if (buf[i] !== CR || buf[i + 1] !== LF || i + 1 >= this.end || i + 1 - at > this.lineMax) return -1;
    frame.buf = buf;
    frame.lineFrom = Math.min(verbTo + 1, i);
    frame.lineTo = i;
    frame.tokenCount = slot >> 1;
    this.lineEnd = i + 2;
    this.#lineFrom = at;
    this.#scannedBytes = 0;
    return verbTo;
  }

  /** Reads a line with any spacing, ending in LF or CRLF. It returns the same values as line(). */
  #anyLine(): number {
    const buf = this.buf;
    let i = this.at + this.#scannedBytes;
    while (i < this.end && buf[i] !== LF) i++;
    if ((i - this.at > this.lineMax && this.onSkipped === null) || i - this.at >= this.arena.inputBytes)
      return -2;
    if (i >= this.end) {
      this.#scannedBytes = this.end - this.at;
      return -1;
    }
    this.#scannedBytes = 0;
    const frame = this.frame;
    let to = i;
    while (to > this.at && (buf[to - 1] === CR || isBlank(buf[to - 1]))) to--;
    let word = this.at;
    while (word < to && !isBlank(buf[word])) word++;
    let from = word;
    while (from < to && isBlank(buf[from])) from++;
    frame.buf = buf;
    frame.lineFrom = from;
    frame.lineTo = to;
    this.lineEnd = i + 1;
    this.#lineFrom = this.at;
    this.#split();
    return word;
  }

  #split(): void {
    const { buf, tokens, lineTo } = this.frame;
    let slot = 0;
    let i = this.frame.lineFrom;
    // Arguments that do not fit into `tokens` are ignored; no valid line has that many.
    while (i < lineTo && slot < tokens.length) {
      tokens[slot++] = i;
      while (i < lineTo && !isBlank(buf[i])) i++;
      tokens[slot++] = i;
      while (i < lineTo && isBlank(buf[i])) i++;
    }
    this.frame.tokenCount = slot >> 1;
  }

  /** Finishes a line that has no payload. The next frame begins after it. */
  protected lineDone(op: Op): Op {
    this.at = this.lineEnd;
    return op;
  }

  /** @hot Finishes a message whose payload starts at `from`. Returns Starved until the payload and its CRLF
   *  have arrived. */
  protected payload(from: number): Op {
    const frame = this.frame;
    if (this.messageFault !== null) return this.broken(this.messageFault, this.at);
    if (frame.size > this.payloadMax) return this.#largePayload(from);
    const to = from + frame.size;
    const end = to + CRLF_BYTES;
    if (end > this.end) {
      if (this.keepsMessage?.(end - this.at) === false) this.discard(to - from);
      else this.#need = end - this.at;
      return Op.Starved;
    }
    const buf = this.buf;
    if (buf[to] !== CR || buf[to + 1] !== LF) return this.broken("payload-unterminated", to);
    frame.payloadFrom = from;
    frame.end = end;
    this.at = end;
    return Op.Message;
  }

  #largePayload(from: number): Op {
    const { frame, payloadMax } = this;
    if (this.onTruncated === null) return this.skip("payload-too-large", frame.size);
    if (from + payloadMax > this.end) {
      this.#need = from + payloadMax - this.at;
      return Op.Starved;
    }
    this.onTruncated(frame.size);
    this.discard(frame.size);
    frame.size = payloadMax;
    frame.setHeaderBytes(Math.min(frame.headerBytes, payloadMax));
    frame.payloadFrom = from;
    frame.end = from + payloadMax;
    return Op.Message;
  }

  /** Skips the line that was just parsed, which exceeds a limit, and continues with the next frame. Without
   *  `onSkipped`, it reports the fault instead. `size` is the size of the payload to discard, or -1 if the
   *  line is not a message. */
  protected skip(fault: FaultName, size: number): Op {
    if (this.onSkipped === null) return this.broken(fault, this.at);
    this.onSkipped(size >= 0);
    this.discard(size);
    return this.scan();
  }

  /** Advances past the line that was just parsed and `size` bytes of payload. A size of -1 means no
   *  payload. */
  protected discard(size: number): void {
    this.#need = 0;
    this.at = this.lineEnd;
    this.#skippedBytes = size < 0 ? 0 : size + CRLF_BYTES;
    this.#skipPayload();
  }

  /** Discards the bytes of a skipped payload. It must run as soon as they are in the window, because the fast
   *  path would parse them as lines. */
  #skipPayload(): void {
    const bytes = Math.min(this.#skippedBytes, this.end - this.at);
    this.at += bytes;
    this.#skippedBytes -= bytes;
  }

  /** Moves more of the chunk into the window, and returns whether there is more to parse. When the chunk is
   *  used up, it saves any incomplete frame. */
  #refill(): boolean {
    const left = this.#chunk.length - this.#chunkAt;
    const rest = this.end - this.at;
    if (left === 0 || this.#need > this.arena.inputBytes || rest + left < this.#need)
      return this.#saveIncomplete(rest, left);
    const { bytes, inputBytes } = this.arena;
    const taken = Math.min(left, inputBytes - rest);
    if (taken === 0) return false;
    this.#offset += this.at;
    if (rest > 0) {
      if (this.buf === bytes) bytes.copyWithin(0, this.at, this.end);
      else bytes.set(this.buf.subarray(this.at, this.end), 0);
    }
    const whole = this.#chunkAt === 0 && taken === this.#chunk.length;
    bytes.set(whole ? this.#chunk : this.#chunk.subarray(this.#chunkAt, this.#chunkAt + taken), rest);
    this.#chunkAt += taken;
    this.#need = 0;
    this.buf = bytes;
    this.at = 0;
    this.end = rest + taken;
    bytes[this.end] = 0; // This sentinel stops every loop that scans a word.
    this.#freeLargeRest();
    this.#skipPayload();
    return true;
  }

  /** Moves the unparsed bytes of the window to this connection's own buffer, and appends as much of the chunk
   *  as the incomplete frame needs. Returns true if that completes the frame. */
  #saveIncomplete(rest: number, left: number): boolean {
    const wanted = this.#need === 0 ? left : Math.min(left, this.#need - rest);
    const total = rest + wanted;
    if (total === 0) {
      this.#freeLargeRest();
      this.#offset += this.at;
      this.buf = this.#rest;
      this.at = this.end = 0;
      return false;
    }
    if (this.buf !== this.#rest || this.at > 0 || total + 1 > this.#rest.length) {
      let kept = this.#rest;
      if (total + 1 > kept.length)
        kept = new Uint8Array(Math.max(256, Math.min(this.#need || total * 2, total * 2), total) + 1);
      kept.set(this.buf.subarray(this.at, this.end), 0);
      this.#offset += this.at;
      if (kept !== this.#rest) this.#freeLargeRest();
      this.#rest = kept;
    }
    this.#rest.set(this.#chunk.subarray(this.#chunkAt, this.#chunkAt + wanted), rest);
    this.#chunkAt += wanted;
    this.buf = this.#rest;
    this.at = 0;
    this.end = total;
    if (this.#need === 0 || total < this.#need) return false;
    this.#need = 0;
    this.#rest[total] = 0;
    return true;
  }

  #freeLargeRest(): void {
    if (this.#rest.length <= REST_KEPT_BYTES) return;
    freeBytes(this.#rest);
    this.#rest = EMPTY;
  }
}
