// One end of a resumable link. It retains the chunks that it has sent until the peer acknowledges them, so
// that it can resume over a new connection when the current one breaks. It uses neither sockets nor a clock.
// Specification: docs/develop/protocol/resumable-link.md.

import { assert } from "../../lib/assert.ts";
import { copyBytes } from "../../lib/bytes.ts";
import {
  acknowledgeFrame,
  CHUNK_BYTES_MAX,
  CHUNK_HEAD_BYTES,
  type ChunkFrame,
  End,
  endFrame,
  FrameType,
  HEAD_BYTES,
  openFrame,
  readCount,
} from "../frame.ts";
import { UnacknowledgedBytes } from "./unacknowledged-bytes.ts";

/** An acknowledgement is sent at once when this many bytes have arrived, and otherwise at a later tick. */
const ACKNOWLEDGED_BYTES = 131_072;

/** The maximum number of acknowledgements in one read that confirm nothing new. More are a protocol
 *  violation, because a working peer sends at most one per second. */
const IDLE_ACKNOWLEDGEMENTS_MAX = 1_024;

/** Room for the largest frame and a few small ones. */
const OUT_BYTES = CHUNK_BYTES_MAX + 64;

const NOTHING = new Uint8Array(0);

/** What ended a connection or the whole link. */
export const ENDINGS = {
  closed: "the peer closed the session",
  unknown: "the peer does not have the link anymore",
  refused: "the peer reported a link protocol violation",
  frame: "the peer sent an unexpected frame",
  count: "the peer acknowledged bytes that were not sent, or fewer than before",
  flood: "the peer keeps repeating an acknowledgement",
  chunk: "the peer sent a damaged chunk",
  channel: "the peer continued a message that it had not begun, or began two on one channel",
  fragment: "the peer sent an empty fragment of a message, or more bytes than it had declared",
  unfinished: "the peer has too many fragmented messages in flight",
} as const;

export type Ending = keyof typeof ENDINGS;

const ENDING_OF_CODE: Readonly<Record<number, Ending>> = { [End.Closed]: "closed", [End.Unknown]: "unknown" };

/** - `closed`: there is no connection.
 *  - `awaitingPosition`: the dialer is waiting for the peer to say where to resume.
 *  - `open`: chunks may be sent.
 *  - `released`: the link has ended and has no buffers. This state is final. */
type State = "closed" | "awaitingPosition" | "open" | "released";

/** Receives a whole chunk, and must copy whatever it retains. Returns the protocol violation, or null if the
 *  chunk is valid. */
export type Deliver = (frame: ChunkFrame, chunk: Uint8Array) => Ending | null;

/** Positions in this class are byte offsets from the start of the link. They count the chunk frames with
 *  their heads, and no other frames. */
export class ResumableLink {
  readonly #unacknowledged = new UnacknowledgedBytes();
  #state: State = "closed";
  /** The position of the next frame to send on the current connection. */
  #next = 0;
  /** The highest `#next` on any connection so far. The peer cannot have received more. */
  #sent = 0;
  /** True if the session has closed and an End frame must follow the last chunk. */
  #isEnding = false;
  /** The position up to which everything was received, and the position last acknowledged to the peer. */
  #received = 0;
  #reported = 0;
  /** Frames for the connection are #out[#outFrom, #outTo). */
  #out = new Uint8Array(OUT_BYTES);
  #outFrom = 0;
  #outTo = 0;
  /** The start of a frame that has not arrived completely. */
  #partial = new Uint8Array(CHUNK_HEAD_BYTES + CHUNK_BYTES_MAX);
  #partialBytes = 0;
  readonly #chunkHead = new Uint8Array(CHUNK_HEAD_BYTES);
  /** True while the receiver accepts no more chunks. */
  isPaused = false;
  /** Input that has arrived, but is not processed yet because of a pause. It does not count in
   *  `#received`. */
  #unread: Uint8Array = NOTHING;
  /** This is incremented whenever the connection changes, so that #read() can stop reading the old
   *  connection's input. */
  #connection = 0;
  /** The position from which we have asked the peer to resume, or null if no such request is pending. */
  #requestedFrom: number | null = null;
  /** How many bytes the peer will still resend on this connection that we already received on the previous
   *  one. */
  #repeated = 0;
  #idleAcknowledgements = 0;

  /** `id`: 32 hexadecimal digits. */
  constructor(
    readonly id: string,
    /** The link `isFull` at this many unacknowledged bytes, and nothing more may be written then. */
    public unacknowledgedBytesMax: number,
  ) {}

  /** Bytes that the peer has not acknowledged. */
  get unacknowledgedBytes(): number {
    return this.#unacknowledged.length;
  }

  /** Bytes of the buffers for frames and unread input. */
  get heldBytes(): number {
    return this.#out.length + this.#partial.length + this.#unread.buffer.byteLength;
  }

  /** The position up to which the peer has acknowledged. */
  get acknowledged(): number {
    return this.#unacknowledged.from;
  }

  get isOpen(): boolean {
    return this.#state === "open";
  }

  /** Whether the next chunk would be sent at once. */
  get isIdle(): boolean {
    return this.isOpen && this.#outFrom === this.#outTo && this.#next === this.#unacknowledged.to;
  }

  get isFull(): boolean {
    return this.#unacknowledged.length >= this.unacknowledgedBytesMax;
  }

  /** Appends a copy of a chunk of 1 to 65,535 bytes. */
  write(frame: ChunkFrame, chunk: Uint8Array): void {
    assert(HEAD_BYTES[frame] === CHUNK_HEAD_BYTES, "only chunks are kept for resending");
    assert(chunk.length <= CHUNK_BYTES_MAX, "a chunk's length fits in its head");
    const head = this.#chunkHead;
    head[0] = frame;
    head[1] = chunk.length >> 8;
    head[2] = chunk.length & 0xff;
    this.#unacknowledged.push(head);
    this.#unacknowledged.push(chunk);
  }

  /** Frees unused memory. It must be called periodically. */
  trim(): void {
    this.#unacknowledged.trim();
  }

  // ---- connections ----

  /** Starts the link on its first connection. Only the dialer calls this. */
  dialed(): void {
    this.#connect("open");
    this.#put(openFrame({ id: this.id, exists: false, received: 0 }));
  }

  /** Returns the frame that asks the peer to resume on a new connection. The old connection can be used until
   *  the peer answers. */
  ask(): Uint8Array {
    this.#requestedFrom = this.#received;
    return openFrame({ id: this.id, exists: true, received: this.#received });
  }

  /** Switches to the new connection, because the peer has answered ask() on it. */
  answered(): void {
    const asked = this.#requestedFrom!;
    this.#connect("awaitingPosition");
    this.#repeated = this.#received - asked;
    this.#reported = asked;
    this.#requestedFrom = null;
  }

  /** Records that the new connection failed before the peer answered ask(). */
  refused(): void {
    this.#requestedFrom = null;
  }

  /** Resumes the link on a new connection. Only the acceptor calls this. `received` is the position up to
   *  which the dialer has received. Returns false, and changes nothing, if the link cannot resume from
   *  there. */
  accepted(received: number): boolean {
    if (this.#state === "released" || !this.#isEndOfFrame(received)) return false;
    this.#connect("open");
    this.#resumeFrom(received);
    this.acknowledge();
    return true;
  }

  disconnected(): void {
    this.#connect("closed");
  }

  /** Releases the buffers of a link that has ended. Its positions stay valid, but it cannot be resumed. */
  release(): void {
    this.#connect("released");
    // They are not freed at once, because the receiver may still be reading a chunk.
    this.#out = this.#partial = NOTHING;
    this.#unacknowledged.discard();
  }

  #connect(state: State): void {
    if (this.#state === "released") return;
    this.#connection++;
    this.#state = state;
    this.#outFrom = this.#outTo = this.#partialBytes = this.#repeated = 0;
    this.#unread = NOTHING;
  }

  #resumeFrom(position: number): void {
    this.#unacknowledged.release(position);
    this.#next = position;
  }

  /** Whether a frame that we have sent ends at `position`. The peer may acknowledge only such positions. Each
   *  frame is scanned only once, since acknowledged frames are released. */
  #isEndOfFrame(position: number): boolean {
    if (position > this.#sent) return false;
    let end = this.#unacknowledged.from;
    for (const head = this.#chunkHead; end < position; end += frameBytes(head, 0, head.length))
      this.#unacknowledged.copy(end, head, 0, CHUNK_HEAD_BYTES);
    return end === position;
  }

  // ---- output ----

  /** Returns the next bytes for the connection, or null if there are none. They are valid until the next
   *  call. */
  head(): Uint8Array | null {
    if (this.#state === "released") return null;
    if (this.#outFrom === this.#outTo && this.isOpen) this.#fill();
    return this.#outFrom === this.#outTo ? null : this.#out.subarray(this.#outFrom, this.#outTo);
  }

  /** Records that the connection took `count` of the bytes that head() returned. */
  consumed(count: number): void {
    this.#outFrom += count;
  }

  /** Tells the peer how many bytes have arrived. */
  acknowledge(): void {
    // Send no acknowledgement during a resumption. It would make the peer discard bytes that we have asked it
    // to resend.
    if (!this.isOpen || this.#requestedFrom !== null || this.#repeated > 0) return;
    if (this.#put(acknowledgeFrame(this.#received))) this.#reported = this.#received;
  }

  /** Whether the peer waits for an acknowledgement. While a frame arrives slowly, or the receiver is paused,
   *  the last acknowledgement is repeated, to show that the connection works. */
  get owesAcknowledgement(): boolean {
    return this.#reported < this.#received || this.#partialBytes > 0 || this.isPaused;
  }

  /** Marks the session as closed. The End frame is sent after all remaining chunks. */
  end(): void {
    this.#isEnding = true;
  }

  /** Appends a frame to the output. Returns false if there is no room now; a later call will find room. */
  #put(frame: Uint8Array): boolean {
    if (this.#outFrom === this.#outTo) this.#outFrom = this.#outTo = 0;
    if (this.#outTo + frame.length > OUT_BYTES) return false;
    this.#out.set(frame, this.#outTo);
    this.#outTo += frame.length;
    return true;
  }

  /** Refills the output with as many whole frames as fit, and never with part of one, so that an
   *  acknowledgement can be appended without cutting a frame. */
  #fill(): void {
    this.#outFrom = this.#outTo = 0;
    while (this.#next < this.#unacknowledged.to) {
      this.#unacknowledged.copy(this.#next, this.#out, this.#outTo, CHUNK_HEAD_BYTES);
      assert(HEAD_BYTES[this.#out[this.#outTo]!] === CHUNK_HEAD_BYTES, "sending continues at a chunk");
      const bytes = CHUNK_HEAD_BYTES + this.#out[this.#outTo + 1]! * 256 + this.#out[this.#outTo + 2]!;
      if (this.#outTo + bytes + CHUNK_HEAD_BYTES > OUT_BYTES) break;
      this.#unacknowledged.copy(this.#next, this.#out, this.#outTo, bytes);
      this.#outTo += bytes;
      this.#next += bytes;
    }
    this.#sent = Math.max(this.#sent, this.#next);
    if (this.#outTo > 0 || !this.#isEnding) return;
    this.#isEnding = false;
    // Acknowledge before End, so that the peer knows which of its bytes were never read.
    this.acknowledge();
    this.#put(endFrame(End.Closed));
  }

  // ---- input ----

  /** Whether there is input for readBuffered(). */
  get hasUnread(): boolean {
    return this.#unread.length > 0;
  }

  /** Reads the connection's input until the receiver pauses. Returns what ended the connection or the link,
   *  or null if both are still alive. */
  feed(input: Uint8Array, deliver: Deliver): Ending | null {
    if (this.#state === "released") return "closed";
    if (!this.isPaused) return this.#read(input, deliver);
    this.#unread = Buffer.concat([this.#unread, input]);
    return null;
  }

  /** Reads what arrived before the pause. */
  readBuffered(deliver: Deliver): Ending | null {
    const unread = this.#unread;
    this.#unread = NOTHING;
    return this.#read(unread, deliver, true);
  }

  /** If `isOwn` is set, `input` is our own buffer, so its unread rest can be retained without a copy. */
  #read(input: Uint8Array, deliver: Deliver, isOwn = false): Ending | null {
    const connection = this.#connection;
    this.#idleAcknowledgements = 0;
    for (let at = 0; at < input.length && connection === this.#connection;) {
      // Stop at a pause, and keep the rest compressed: a few bytes can decompress to many.
      if (this.isPaused) {
        this.#unread = isOwn ? input.subarray(at) : input.slice(at);
        break;
      }
      const isWhole = this.#partialBytes === 0;
      const buf = isWhole ? input : this.#partial;
      const from = isWhole ? at : 0;
      const bytes = frameBytes(buf, from, isWhole ? input.length : this.#partialBytes);
      if (bytes < 0) return "frame";
      const missing = bytes - this.#partialBytes;
      if (!isWhole || missing > input.length - at) {
        const to = Math.min(input.length, at + missing);
        this.#partialBytes = copyBytes(input, at, to, this.#partial, this.#partialBytes);
        assert(this.#partialBytes <= this.#partial.length, "a partial frame fits in its buffer");
        at = to;
        if (this.#partialBytes < frameBytes(this.#partial, 0, this.#partialBytes)) continue;
        this.#partialBytes = 0;
      } else at += bytes;
      const ending = this.#frame(buf, from, from + bytes, deliver);
      if (ending !== null) return ending;
    }
    if (this.#received - this.#reported >= ACKNOWLEDGED_BYTES) this.acknowledge();
    return null;
  }

  #frame(buf: Uint8Array, from: number, to: number, deliver: Deliver): Ending | null {
    const kind = buf[from]!;
    if (kind === FrameType.End) return ENDING_OF_CODE[buf[from + 1]!] ?? "refused";
    if (kind === FrameType.Acknowledge) return this.#acknowledged(readCount(buf, from + 1));
    // No chunk is valid before the acceptor has answered the request to resume; nor is a second Open.
    if (kind === FrameType.Open || !this.isOpen) return "frame";
    if (this.#repeated > 0) {
      this.#repeated -= to - from;
      return this.#repeated < 0 ? "frame" : null;
    }
    this.#received += to - from;
    return deliver(kind, buf.subarray(from + CHUNK_HEAD_BYTES, to));
  }

  #acknowledged(count: number): Ending | null {
    // A count beyond #next is invalid, even if an earlier connection has sent those bytes: after a
    // resumption, the peer can only have received what this connection has sent.
    if (!this.#isEndOfFrame(count) || (this.isOpen && count > this.#next)) return "count";
    if (count === this.#unacknowledged.from && ++this.#idleAcknowledgements > IDLE_ACKNOWLEDGEMENTS_MAX)
      return "flood";
    if (this.#state === "awaitingPosition") this.#resumeFrom(count);
    else this.#unacknowledged.release(count);
    this.#state = "open";
    return null;
  }
}

/** The length of the frame that begins with buf[from, to). While the frame's head is incomplete, returns the
 *  length of the head; -1 for an unknown frame type. */
function frameBytes(buf: Uint8Array, from: number, to: number): number {
  const headBytes = HEAD_BYTES[buf[from]!];
  if (headBytes === undefined) return -1;
  if (headBytes !== CHUNK_HEAD_BYTES || to - from < CHUNK_HEAD_BYTES) return headBytes;
  return CHUNK_HEAD_BYTES + buf[from + 1]! * 256 + buf[from + 2]!;
}
