// A first-in, first-out list of queued control lines. It keeps no record for each line, because all limits
// count only the bytes of lines, and a record would be several times as large as a PONG.

import { LF } from "../../lib/ascii.ts";
import { copyBytes, freeBytes } from "../../lib/bytes.ts";

/** The bounds of a new buffer's size. Between them it is an eighth of the queued bytes, so that little of the
 *  last buffer is unused. */
const BUFFER_BYTES_MIN = 512;
const BUFFER_BYTES_MAX = 256 * 1024;

export class WaitingLines {
  bytes = 0;
  /** The lines are a stream of bytes from `#from` in the first buffer to `#to` in the last. A line may span
   *  several buffers. */
  readonly #buffers: Uint8Array[] = [];
  #from = 0;
  #to = 0;

  /** Size of the oldest line in bytes. The list must not be empty. */
  get nextBytes(): number {
    let before = -this.#from;
    for (let i = 0; ; before += this.#buffers[i++]!.length) {
      const end = this.#buffers[i]!.indexOf(LF, i === 0 ? this.#from : 0) + 1;
      if (end > 0) return before + end;
    }
  }

  /** Appends the whole lines buf[from, to). */
  copy(buf: Uint8Array, from: number, to: number): void {
    for (let at = from; at < to;) {
      const last = this.#bufferWithRoom();
      const count = Math.min(to - at, last.length - this.#to);
      this.#to = copyBytes(buf, at, at + count, last, this.#to);
      this.bytes += count;
      at += count;
    }
  }

  /** Moves the oldest `size` bytes to `target` at `at`, and returns their end there. */
  take(size: number, target: Uint8Array, at: number): number {
    const end = at + size;
    for (let to = at; to < end;) {
      const first = this.#buffers[0]!;
      const count = Math.min(end - to, first.length - this.#from);
      to = copyBytes(first, this.#from, this.#from + count, target, to);
      this.#from += count;
      if (this.#from < first.length) continue;
      freeBytes(this.#buffers.shift()!);
      this.#from = 0;
    }
    this.bytes -= size;
    if (this.bytes === 0) this.dropAll();
    return end;
  }

  dropAll(): void {
    for (const buf of this.#buffers.splice(0)) freeBytes(buf);
    this.bytes = this.#from = this.#to = 0;
  }

  #bufferWithRoom(): Uint8Array {
    const last = this.#buffers.at(-1);
    if (last !== undefined && this.#to < last.length) return last;
    const next = new Uint8Array(Math.min(Math.max(this.bytes >> 3, BUFFER_BYTES_MIN), BUFFER_BYTES_MAX));
    this.#buffers.push(next);
    this.#to = 0;
    return next;
  }
}
