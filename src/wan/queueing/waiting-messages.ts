// A first-in, first-out list of queued messages. It stores each message's bytes, size, sequence number and
// arrival time.

import { assert } from "../../lib/assert.ts";
import { copyBytes, freeBytes } from "../../lib/bytes.ts";
import type { Millis } from "../../lib/clock.ts";

/** The sizes of the first buffer, and of the largest buffer that holds several messages. The buffers do not
 *  come from the shared arena, so that a backlog cannot use up the blocks that other links need. */
const BUFFER_BYTES_MIN = 512;
const BUFFER_BYTES_MAX = 256 * 1024;

/** Limits the wasted space at the end of buffers, which `max_backlog` does not count. A new buffer's size is
 *  this fraction of the queued bytes, and a buffer that ends up with more than this fraction unused is
 *  shrunk. */
const UNUSED_FRACTION = 1 / 8;

/** The initial capacity of the ring buffers that hold each message's size, sequence number and time. */
const RING_MIN = 4;
/** A ring buffer with more entries than this is halved when only a quarter of it is used. */
const RING_KEPT_MAX = 64;

/** The queued bytes are buf[from, to). */
interface Buffer {
  buf: Uint8Array;
  from: number;
  to: number;
}

export class WaitingMessages {
  count = 0;
  bytes = 0;
  /** The sequence number of the most recently added message, or 0 before the first. */
  lastNumber = 0;
  /** Messages are never split between buffers. */
  readonly #buffers: Buffer[] = [];
  /** Rings with one entry for each message. Their length is a power of two. */
  #sizes = new Uint32Array(RING_MIN);
  #numbers = new Float64Array(RING_MIN);
  #times = new Float64Array(RING_MIN);
  /** The oldest message's index in the rings. */
  #first = 0;

  /** Size of the oldest message in bytes. */
  get nextBytes(): number {
    return this.#sizes[this.#first]!;
  }

  /** Size of the newest message in bytes. */
  get newestBytes(): number {
    return this.#sizes[this.#ringAt(this.count - 1)]!;
  }

  /** Arrival time of the oldest message. */
  get nextSince(): Millis {
    return this.#times[this.#first]!;
  }

  /** The sequence number of the oldest message. */
  get nextNumber(): number {
    return this.#numbers[this.#first]!;
  }

  /** Returns where the message begins. */
  locate(which: "oldest" | "newest"): { buf: Uint8Array; at: number } {
    const { buf, from, to } = this.#buffers.at(which === "oldest" ? 0 : -1)!;
    return { buf, at: which === "oldest" ? from : to - this.newestBytes };
  }

  /** Calls `visit` with the position of every `distance`-th message, starting with the oldest. */
  forEvery(distance: number, visit: (buf: Uint8Array, at: number, index: number) => void): void {
    let index = 0;
    for (const { buf, from, to } of this.#buffers) {
      for (let at = from; at < to; at += this.#sizes[this.#ringAt(index++)]!)
        if (index % distance === 0) visit(buf, at, index);
    }
  }

  /** Returns up to `count` evenly spaced ranges of whole messages. */
  sampleRanges(count: number): readonly Readonly<Buffer>[] {
    const distance = Math.ceil(this.#buffers.length / count);
    return this.#buffers.filter((_, index) => index % distance === 0);
  }

  /** Appends the bytes of messages that note() has recorded. The two steps are separate because it is cheaper
   *  to copy many messages at once. */
  copy(buf: Uint8Array, from: number, to: number): void {
    const last = this.#bufferFor(to - from);
    last.to = copyBytes(buf, from, to, last.buf, last.to);
    assert(last.to <= last.buf.length, "queued bytes fit in their buffer");
  }

  /** Records a message's size, sequence number and arrival time. copy() must add its bytes afterwards. */
  note(size: number, number: number, since: Millis): void {
    assert(number >= this.lastNumber, "messages are queued in their order of arrival");
    if (this.count === this.#sizes.length) this.#resizeRings(this.count * 2);
    const at = this.#ringAt(this.count);
    this.#sizes[at] = size;
    this.#numbers[at] = this.lastNumber = number;
    this.#times[at] = since;
    this.count++;
    this.bytes += size;
  }

  /** Adds one whole message. */
  push(message: Uint8Array, since: Millis): void {
    this.note(message.length, 0, since);
    this.copy(message, 0, message.length);
  }

  /** Moves the oldest message to `target` at `at`, and returns its end there. */
  take(target: Uint8Array, at: number): number {
    const { buf, from } = this.#buffers[0]!;
    const size = this.nextBytes;
    const end = copyBytes(buf, from, from + size, target, at);
    assert(end <= target.length, "a dequeued message fits in its target");
    this.dropOldest();
    return end;
  }

  dropOldest(): void {
    const { nextBytes: size, nextNumber: number } = this;
    this.#first = this.#ringAt(1);
    const buffer = this.#buffers[0]!;
    buffer.from += size;
    this.#removed(size);
    assert(this.count === 0 || number <= this.nextNumber, "messages leave in their order of arrival");
    if (buffer.from === buffer.to) freeBytes(this.#buffers.shift()!.buf);
  }

  dropNewest(): void {
    const size = this.newestBytes;
    const buffer = this.#buffers.at(-1)!;
    buffer.to -= size;
    this.#removed(size);
    if (buffer.from === buffer.to) freeBytes(this.#buffers.pop()!.buf);
  }

  dropAll(): void {
    for (const { buf } of this.#buffers.splice(0)) freeBytes(buf);
    this.count = this.bytes = 0;
    this.#resizeRings(RING_MIN);
  }

  #removed(size: number): void {
    assert(this.count > 0, "only a waiting message is removed");
    this.count--;
    this.bytes -= size;
    const { length } = this.#sizes;
    if (length > RING_KEPT_MAX && this.count <= length / 4) this.#resizeRings(length / 2);
  }

  #ringAt(index: number): number {
    return (this.#first + index) & (this.#sizes.length - 1);
  }

  #resizeRings(length: number): void {
    this.#sizes = this.#copyRing(this.#sizes, new Uint32Array(length));
    this.#numbers = this.#copyRing(this.#numbers, new Float64Array(length));
    this.#times = this.#copyRing(this.#times, new Float64Array(length));
    this.#first = 0;
  }

  /** Copies the entries of a ring to the front of `target`, oldest first. */
  #copyRing<Ring extends Uint32Array | Float64Array>(ring: Ring, target: Ring): Ring {
    const beforeWrap = ring.subarray(this.#first, this.#first + this.count);
    target.set(beforeWrap);
    target.set(ring.subarray(0, this.count - beforeWrap.length), beforeWrap.length);
    return target;
  }

  #bufferFor(size: number): Buffer {
    const last = this.#buffers.at(-1);
    if (last !== undefined && last.buf.length - last.to >= size) return last;
    if (last !== undefined && last.buf.length - last.to > last.buf.length * UNUSED_FRACTION) shrink(last);
    // Buffers grow with the backlog, so that a short one takes little memory.
    const part = Math.floor(this.bytes * UNUSED_FRACTION);
    const wanted = Math.min(Math.max(part, BUFFER_BYTES_MIN), BUFFER_BYTES_MAX);
    const buffer = { buf: new Uint8Array(Math.max(size, wanted)), from: 0, to: 0 };
    this.#buffers.push(buffer);
    return buffer;
  }
}

function shrink(buffer: Buffer): void {
  const { buf, from, to } = buffer;
  Object.assign(buffer, { buf: buf.slice(from, to), from: 0, to: to - from });
  freeBytes(buf);
}
