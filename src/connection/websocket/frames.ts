// Reads and writes WebSocket frames for accepted connections. NATS ignores message boundaries, so
// uncompressed payload is passed on as it arrives, without buffering; each compressed message is inflated
// independently. Source: RFC 6455, RFC 7692, leafnode.md §15.

import { deflated, INFLATE_STEP_BYTES, Inflater } from "./deflate.ts";

const FINAL = 0x80;
const COMPRESSED = 0x40;
const MASKED = 0x80;
const RESERVED_BITS = 0x30;

const Opcode = { Continuation: 0, Text: 1, Binary: 2, Close: 8, Ping: 9, Pong: 10 } as const;

/** Maximum payload of a control frame. */
const CONTROL_BYTES_MAX = 125;

/** This bit must be 0 in an 8-byte payload length. Source: RFC 6455 §5.2. */
const TOP_BIT = 0x80;

/** The longest frame header has two fixed bytes, an 8-byte length and a 4-byte mask. */
const HEADER_BYTES_MAX = 14;

export interface FrameEvents {
  /** A part of the byte stream. It is valid only during this call. */
  data(part: Uint8Array): void;
  ping(payload: Uint8Array): void;
  close(): void;
  /** Maximum size of a compressed message, before and after inflating. */
  messageBytesMax(): number;
  /** Called after each frame and each step of inflating. If it returns false, feed() stops and sets
   *  `unread`. */
  mayContinue(): boolean;
}

export class FrameReader {
  /** The part of a frame header that has arrived. */
  readonly #header = new Uint8Array(HEADER_BYTES_MAX);
  #headerBytes = 0;
  /** Payload bytes of the current frame that are still to come. */
  #left = 0;
  #opcode = 0;
  #isFinal = true;
  readonly #mask = new Uint8Array(4);
  /** The offset in the payload, which selects the byte of the mask. */
  #at = 0;
  /** Whether a fragmented message has begun and is not complete. */
  #isOpen = false;
  /** The inflater of the current message; null if the message is not compressed. */
  #inflater: Inflater | null = null;
  readonly #control = new Uint8Array(CONTROL_BYTES_MAX);
  /** Bytes at the end of the last chunk that must be passed to feed() again, because of mayContinue(). */
  unread = 0;

  constructor(
    private readonly deflate: boolean,
    private readonly events: FrameEvents,
  ) {}

  /** Parses a chunk, and unmasks it in place. Returns a description of the protocol error, or null. */
  feed(chunk: Uint8Array): string | null {
    this.unread = 0;
    for (let at = 0; at < chunk.length;) {
      if (this.#left === 0) {
        this.#header[this.#headerBytes++] = chunk[at++]!;
        const size = this.#headerSize();
        if (this.#headerBytes < size) continue;
        this.#headerBytes = 0;
        const fault = this.#begin(size);
        if (fault !== null) return fault;
        if (this.#left > 0) continue;
      }
      const step = this.#inflater === null ? this.#left : Math.min(this.#left, INFLATE_STEP_BYTES);
      const to = Math.min(chunk.length, at + step);
      const part = chunk.subarray(at, to);
      unmask(part, this.#mask, this.#at);
      this.#left -= part.length;
      const fault = this.#take(part);
      if (fault !== null) return fault;
      this.#at += part.length;
      at = to;
      if ((this.#left > 0 && at === chunk.length) || this.events.mayContinue()) continue;
      this.unread = chunk.length - at;
      break;
    }
    return null;
  }

  /** Returns the size of the frame header, as far as the bytes that have arrived determine it. */
  #headerSize(): number {
    if (this.#headerBytes < 2) return 2;
    const second = this.#header[1]!;
    const length = second & 0x7f;
    return 2 + (length === 126 ? 2 : length === 127 ? 8 : 0) + ((second & MASKED) === 0 ? 0 : 4);
  }

  #begin(headerBytes: number): string | null {
    const [first, second] = this.#header as unknown as [number, number];
    const opcode = first & 0x0f;
    const isCompressed = (first & COMPRESSED) !== 0;
    const isControl = opcode >= Opcode.Close;
    this.#isFinal = (first & FINAL) !== 0;
    this.#left = this.#lengthOf(second & 0x7f);
    this.#at = 0;
    if ((second & 0x7f) === 127 && (this.#header[2]! & TOP_BIT) !== 0) return "invalid frame length";
    if ((first & RESERVED_BITS) !== 0) return "reserved bits are set in a frame";
    if ((second & MASKED) === 0) return "frame is not masked";
    if (isCompressed && (isControl || !this.deflate || opcode === Opcode.Continuation))
      return "unexpected compressed frame";
    this.#mask.set(this.#header.subarray(headerBytes - 4, headerBytes));
    this.#opcode = opcode;
    if (isControl) {
      const isKnown = opcode <= Opcode.Pong && this.#isFinal && this.#left <= CONTROL_BYTES_MAX;
      return isKnown ? null : "control frame is too long, fragmented or of an unknown type";
    }
    if (opcode > Opcode.Binary) return "unknown frame type";
    if (this.#isOpen !== (opcode === Opcode.Continuation))
      return "new message before the end of the previous one";
    if (!this.#isOpen) this.#inflater = isCompressed ? new Inflater() : null;
    this.#isOpen = !this.#isFinal;
    return null;
  }

  #lengthOf(length: number): number {
    if (length < 126) return length;
    const view = new DataView(this.#header.buffer);
    // Number() may round a huge length, which is harmless, because such a length exceeds every limit.
    return length === 126 ? view.getUint16(2) : Number(view.getBigUint64(2));
  }

  /** Takes an unmasked part of the current frame's payload. */
  #take(part: Uint8Array): string | null {
    if (this.#opcode >= Opcode.Close) {
      this.#control.set(part, this.#at);
      if (this.#left === 0) this.#handleControl(this.#control.subarray(0, this.#at + part.length));
      return null;
    }
    const inflater = this.#inflater;
    if (inflater === null) {
      if (part.length > 0) this.events.data(part);
      return null;
    }
    const bytesMax = this.events.messageBytesMax();
    if (inflater.inBytes + part.length > bytesMax) return "compressed message is too long";
    const isLast = this.#isFinal && this.#left === 0;
    if (isLast) this.#inflater = null;
    const plain = inflater.add(part, isLast, bytesMax);
    if (plain === null) return "compressed message is invalid or too long";
    if (plain.length > 0) this.events.data(plain);
    return null;
  }

  #handleControl(payload: Uint8Array): void {
    if (this.#opcode === Opcode.Ping) this.events.ping(payload);
    if (this.#opcode === Opcode.Close) this.events.close();
  }
}

/** Returns a binary message as a single frame, which is compressed if `deflate` is true. */
export function messageFrame(message: Uint8Array, deflate: boolean): Uint8Array {
  const first = FINAL | Opcode.Binary;
  return deflate ? frame(first | COMPRESSED, deflated(message)) : frame(first, message);
}

export function pongFrame(payload: Uint8Array): Uint8Array {
  return frame(FINAL | Opcode.Pong, payload);
}

/** Returns a close frame with one of RFC 6455's status codes. */
export function closeFrame(status: number): Uint8Array {
  return frame(FINAL | Opcode.Close, Uint8Array.of(status >> 8, status & 0xff));
}

/** Builds a frame whose first byte is `first`. The payload may have up to 4 GiB. */
function frame(first: number, payload: Uint8Array): Uint8Array {
  const { length } = payload;
  const headerBytes = length < 126 ? 2 : length < 65_536 ? 4 : 10;
  const bytes = new Uint8Array(headerBytes + length);
  const view = new DataView(bytes.buffer);
  bytes[0] = first;
  bytes[1] = headerBytes === 2 ? length : headerBytes === 4 ? 126 : 127;
  if (headerBytes === 4) view.setUint16(2, length);
  if (headerBytes === 10) view.setUint32(6, length);
  bytes.set(payload, headerBytes);
  return bytes;
}

/** Unmasks `part` in place, four bytes at a time where they are aligned. `at` is the offset of `part` in the
 *  payload. */
function unmask(part: Uint8Array, mask: Uint8Array, at: number): void {
  const { length, buffer, byteOffset } = part;
  let i = 0;
  for (; i < length && (byteOffset + i) % 4 !== 0; i++) part[i]! ^= mask[(at + i) & 3]!;
  const count = (length - i) >> 2;
  if (count > 0) {
    const rotated = Uint8Array.from([0, 1, 2, 3], (k) => mask[(at + i + k) & 3]!);
    const word = new Int32Array(rotated.buffer)[0]!;
    const words = new Int32Array(buffer, byteOffset + i, count);
    for (let k = 0; k < count; k++) words[k]! ^= word;
    i += count * 4;
  }
  for (; i < length; i++) part[i]! ^= mask[(at + i) & 3]!;
}
