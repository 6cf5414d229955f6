// The lower layer of the parser. It splits the input into lines, arguments and payloads, and knows nothing
// about verbs, which line-reader.ts adds.
//
// The bytes that are being parsed are called the window. It is in one of three places:
//
//   - Normally it is the received chunk itself, so nothing is copied.
//   - A frame that spans chunks is assembled in the connection's own buffer, and parsed again from its start.
//   - stage() moves the window to the arena, because WebAssembly can read only its own memory.

import type { Arena } from "../lib/arena.ts";
import { CR, isBlank, LF, SP } from "../lib/ascii.ts";
import { assert } from "../lib/assert.ts";
import { copyBytes, freeBytes } from "../lib/bytes.ts";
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
/** Copying a larger message to the arena costs more time than WebAssembly saves. */
export const STAGED_BYTES_MAX = 32 * 1024;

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
   *  callback, instead of being a fault. The line must still be shorter than the arena's `inputBytes`. */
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

  /** The bytes of the chunk from `#chunkAt` on follow the window in the stream. */
  #chunk: Uint8Array = EMPTY;
  #chunkAt = 0;
  /** Whether the window is known to hold no complete frame. */
  #isStarved = true;
  /** The payload size of the latest message, which may still be incomplete. */
  #payloadBytes = 0;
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

  /** Adds the next bytes of the stream. The caller must then call next() until it returns Starved, or call
   *  take(). The chunk must stay unchanged until then, and is never read afterwards. */
  feed(chunk: Uint8Array): void {
    if (chunk.length === 0) return;
    // Users of the frame copy bytes with slice(), which would return a view if the chunk were a Buffer.
    this.#chunk = Buffer.isBuffer(chunk)
      ? new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.length)
      : chunk;
    this.#chunkAt = 0;
  }

  /** Parses the next frame and returns its kind. The fields of `frame` are valid until the next call of
   *  next() or stage(), and only as long as the chunk is. */
  next(): Op {
    while (!this.#isStarved || this.#refill()) {
      const op = this.scan();
      this.#isStarved = op === Op.Starved;
      if (!this.#isStarved) return op;
    }
    this.#forgetChunk();
    return Op.Starved;
  }

  /** The number of received bytes that follow the window. */
  get #leftBytes(): number {
    return this.#chunk.length - this.#chunkAt;
  }

  /** Drops the reference to the last chunk, which an idle connection would otherwise keep in memory. */
  #forgetChunk(): void {
    this.#chunk = EMPTY;
    this.#chunkAt = 0;
  }

  /** Parses one frame from the window, or returns Starved. */
  protected abstract scan(): Op;

  /** @hot Makes the unparsed input readable for WebAssembly, by copying it to the arena unless it is there
   *  already. Returns the number of unparsed bytes in the arena. It copies nothing and returns 0 while a
   *  frame is known to be incomplete, and while messages are large. It takes at most `bytesMax` bytes from
   *  the chunk. */
  stage(bytesMax = this.arena.inputBytes): number {
    const { bytes, inputBytes } = this.arena;
    if (this.buf === bytes) return this.end - this.at;
    const unparsed = this.end - this.at + this.#leftBytes;
    const isLarge = this.#payloadBytes > STAGED_BYTES_MAX || this.#scannedBytes >= REREAD_BYTES_MAX;
    if (unparsed === 0 || unparsed < this.#need || isLarge || this.#need > inputBytes) return 0;
    if (this.buf === this.#chunk) this.#chunkAt = this.end = this.at;
    const rest = copyBytes(this.buf, this.at, this.end, bytes, 0);
    this.#moveWindow(bytes, 0, rest);
    this.#freeLargeRest();
    this.#append(Math.min(this.#leftBytes, inputBytes - rest, bytesMax));
    bytes[this.end] = 0; // This sentinel stops WebAssembly's loops that scan a word.
    this.#need = 0;
    this.#isStarved = false;
    this.#skipPayload();
    return this.end - this.at;
  }

  /** Where the unparsed bytes of the window begin and end. */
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

  /** Returns the fault's location, for the log. It must be called while the chunk is still valid. */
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
    // The line's LF may be at this position at the latest.
    const last = Math.min(this.end - 1, at + this.arena.inputBytes - 1);
    let i = at;
    while (i < last && buf[i]! > SP) i++;
    const verbTo = i;
    let slot = 0;
    while (i < last && buf[i] === SP) {
      const from = ++i;
      while (i < last && buf[i]! > SP) i++;
      if (i === from || slot === tokens.length) return -1;
      tokens[slot++] = from;
      tokens[slot++] = i;
    }
    if (i === last || buf[i] !== CR || buf[i + 1] !== LF || i + 1 - at > this.lineMax) return -1;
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
    if (i - this.at > this.#longestLine) return -2;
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

  /** The length above which a line is a fault. The LF does not count. */
  get #longestLine(): number {
    const most = this.arena.inputBytes - 1;
    return this.onSkipped === null ? Math.min(this.lineMax, most) : most;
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
    this.#payloadBytes = frame.size;
    if (frame.size > this.payloadMax) return this.#largePayload(from);
    const to = from + frame.size;
    const end = to + CRLF_BYTES;
    if (end > this.end) {
      const hasArrived = end <= this.end + this.#leftBytes;
      if (!hasArrived && this.keepsMessage?.(end - this.at) === false) this.discard(to - from);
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

  /** Continues with the rest of the chunk, after the window has run out of complete frames. Returns false if
   *  the chunk is used up. The window is then in the connection's own buffer. */
  #refill(): boolean {
    if (this.at < this.end) return this.#assemble();
    this.#freeLargeRest();
    if (this.#leftBytes === 0) {
      this.#moveWindow(this.#rest, 0, 0);
      return false;
    }
    this.#moveWindow(this.#chunk, this.#chunkAt, this.#chunk.length);
    this.#chunkAt = this.end;
    this.#skipPayload();
    return true;
  }

  /** Moves the incomplete frame to the connection's own buffer, and appends as much of the chunk as its line
   *  or its payload still needs. Returns whether there was anything to append. */
  #assemble(): boolean {
    const rest = this.end - this.at;
    const wanted = Math.min(this.#leftBytes, this.#need > 0 ? this.#need - rest : this.#restOfLine(rest));
    const total = rest + wanted;
    if (this.buf !== this.#rest || this.at > 0 || total > this.#rest.length) {
      let kept = this.#rest;
      if (total > kept.length)
        kept = new Uint8Array(Math.max(256, Math.min(this.#need || Infinity, total * 2)));
      this.#moveWindow(kept, 0, copyBytes(this.buf, this.at, this.end, kept, 0));
      if (kept !== this.#rest) this.#freeLargeRest();
      this.#rest = kept;
    }
    assert(total <= this.buf.length, "an incomplete frame fits in its buffer");
    this.#append(wanted);
    if (total === this.#need) this.#need = 0;
    return wanted > 0;
  }

  /** Returns how many bytes of the chunk complete a line that has `bytes` so far, or make it too long. */
  #restOfLine(bytes: number): number {
    const lineFeed = this.#chunk.indexOf(LF, this.#chunkAt);
    const untilTooLong = Math.max(1, this.#longestLine + 1 - bytes);
    return lineFeed < 0 ? untilTooLong : Math.min(untilTooLong, lineFeed + 1 - this.#chunkAt);
  }

  /** Declares that the next unparsed byte of the stream is now buf[at]. */
  #moveWindow(buf: Uint8Array, at: number, end: number): void {
    this.#offset += this.at - at;
    this.buf = buf;
    this.at = at;
    this.end = end;
  }

  /** Copies the next bytes of the chunk to the end of the window. */
  #append(bytes: number): void {
    this.end = copyBytes(this.#chunk, this.#chunkAt, this.#chunkAt + bytes, this.buf, this.end);
    this.#chunkAt += bytes;
  }

  #freeLargeRest(): void {
    if (this.#rest.length <= REST_KEPT_BYTES) return;
    freeBytes(this.#rest);
    this.#rest = EMPTY;
  }
}
