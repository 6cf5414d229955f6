// A buffer for received bytes that are processed in a later turn; see input-budget.ts.

import { freeBytes } from "../../lib/bytes.ts";
import { grown } from "../../lib/grown.ts";

/** Maximum bytes processed at a time. Processing them takes about a tenth of a millisecond. */
export const CHUNK_BYTES = 8 * 1024;
/** Size of the first chunk that a link processes in a turn. The size doubles while time is left. */
export const FIRST_CHUNK_BYTES = 1024;

/** The size of Bun's own read buffer. */
const BUFFER_BYTES = 512 * 1024;
const NONE = new Uint8Array(0);

/** Copies the chunks that it keeps: Bun's own buffers would survive minor garbage collections and stay in
 *  memory until a full collection. */
export class DeferredInput {
  /** The held bytes are #bytes[#at, #end). */
  #bytes = NONE;
  #at = 0;
  #end = 0;

  get length(): number {
    return this.#end - this.#at;
  }

  get heldBytes(): number {
    return this.#bytes.length;
  }

  push(chunk: Uint8Array): void {
    if (this.#end + chunk.length > this.#bytes.length) {
      this.#bytes.copyWithin(0, this.#at, this.#end);
      this.#end -= this.#at;
      this.#at = 0;
      const needed = this.#end + chunk.length;
      if (needed > this.#bytes.length)
        this.#replace(this.#end === 0 ? new Uint8Array(needed) : grown(this.#bytes, needed));
    }
    this.#bytes.set(chunk, this.#end);
    this.#end += chunk.length;
  }

  /** Inserts bytes at the front. */
  unshift(chunk: Uint8Array): void {
    if (chunk.length <= this.#at) {
      this.#at -= chunk.length;
      return this.#bytes.set(chunk, this.#at);
    }
    const later = this.take(this.length);
    const bytes = new Uint8Array(chunk.length + later.length);
    bytes.set(chunk);
    bytes.set(later, chunk.length);
    this.#replace(bytes);
    this.#at = 0;
    this.#end = bytes.length;
  }

  /** Removes and returns up to `bytes` bytes from the front. The result is valid until the next push. */
  take(bytes: number): Uint8Array {
    const from = this.#at;
    this.#at = Math.min(this.#end, from + bytes);
    return this.#bytes.subarray(from, this.#at);
  }

  /** Returns the last `bytes` bytes of the latest take() to the front of the buffer. */
  putBack(bytes: number): void {
    this.#at -= bytes;
  }

  /** Empties the buffer, which invalidates the results of take(). Its memory is kept for later input only if
   *  `isReused` is set and it has not grown beyond BUFFER_BYTES. */
  clear(isReused = false): void {
    this.#at = this.#end = 0;
    if (!isReused || this.#bytes.length > BUFFER_BYTES) this.#replace(NONE);
  }

  #replace(bytes: Uint8Array<ArrayBuffer>): void {
    if (this.#bytes.length > CHUNK_BYTES) freeBytes(this.#bytes);
    this.#bytes = bytes;
  }
}
