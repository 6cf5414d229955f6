// Messages that wait for a slow link, oldest first, each with its size and the time since when it waits.

import { copyBytes, freeBytes } from "../../lib/bytes.ts";
import type { Millis } from "../../lib/clock.ts";
import { grown } from "../../lib/grown.ts";

/** Size of the first buffer, and of the largest one that holds several messages. They are not in the arena,
 *  whose blocks would be missing for links without a backlog. */
const BUFFER_BYTES_MIN = 4 * 1024;
const BUFFER_BYTES_MAX = 256 * 1024;

/** Numbers stored for each message: its size and time. */
const NUMBERS = 2;
const NUMBERS_MIN = 16;

/** buf[from, to) is waiting. */
interface Buffer {
  buf: Uint8Array;
  from: number;
  to: number;
}

export class WaitingMessages {
  count = 0;
  bytes = 0;
  /** Messages are never split between buffers. */
  readonly #buffers: Buffer[] = [];
  /** A ring of sizes and times, whose length is a power of two. */
  #numbers = new Float64Array(NUMBERS_MIN);
  /** Where in the ring the oldest message is. */
  #first = 0;

  /** Size of the oldest message in bytes. */
  get nextBytes(): number {
    return this.#numbers[this.#first]!;
  }

  /** Since when the oldest message waits. */
  get nextSince(): Millis {
    return this.#numbers[this.#first + 1]!;
  }

  /** Adds a copy of the message buf[from, to). */
  add(buf: Uint8Array, from: number, to: number, since: Millis): void {
    this.copy(buf, from, to);
    this.note(to - from, since);
  }

  /** Copies the bytes of messages that were noted, or are noted next. One copy of many costs less. */
  copy(buf: Uint8Array, from: number, to: number): void {
    const last = this.#bufferFor(to - from);
    last.to = copyBytes(buf, from, to, last.buf, last.to);
  }

  /** Adds a message of this size, without its bytes. */
  note(size: number, since: Millis): void {
    if (this.count * NUMBERS === this.#numbers.length) this.#growRing();
    const at = this.#ringAt(this.count);
    this.#numbers[at] = size;
    this.#numbers[at + 1] = since;
    this.count++;
    this.bytes += size;
  }

  /** Moves the oldest message to `target` at `at`, and returns its end there. */
  take(target: Uint8Array, at: number): number {
    const { buf, from } = this.#buffers[0]!;
    const size = this.nextBytes;
    const end = copyBytes(buf, from, from + size, target, at);
    this.dropOldest();
    return end;
  }

  dropOldest(): void {
    const size = this.nextBytes;
    this.#first = this.#ringAt(1);
    const buffer = this.#buffers[0]!;
    buffer.from += size;
    this.#removed(size);
    if (buffer.from === buffer.to) freeBytes(this.#buffers.shift()!.buf);
  }

  dropNewest(): void {
    const size = this.#numbers[this.#ringAt(this.count - 1)]!;
    const buffer = this.#buffers.at(-1)!;
    buffer.to -= size;
    this.#removed(size);
    if (buffer.from === buffer.to) freeBytes(this.#buffers.pop()!.buf);
  }

  dropAll(): void {
    for (const { buf } of this.#buffers.splice(0)) freeBytes(buf);
    this.count = this.bytes = 0;
  }

  #removed(size: number): void {
    this.count--;
    this.bytes -= size;
  }

  #ringAt(index: number): number {
    return (this.#first + index * NUMBERS) & (this.#numbers.length - 1);
  }

  #growRing(): void {
    const before = this.#numbers;
    const ordered = grown(before.subarray(this.#first), before.length * 2);
    ordered.set(before.subarray(0, this.#first), before.length - this.#first);
    this.#numbers = ordered;
    this.#first = 0;
  }

  #bufferFor(size: number): Buffer {
    const last = this.#buffers.at(-1);
    if (last !== undefined && last.buf.length - last.to >= size) return last;
    // The more waits, the larger the next buffer: at most half of the memory is unused.
    const wanted = Math.min(Math.max(this.bytes, BUFFER_BYTES_MIN), BUFFER_BYTES_MAX);
    const buffer = { buf: new Uint8Array(Math.max(size, wanted)), from: 0, to: 0 };
    this.#buffers.push(buffer);
    return buffer;
  }
}
