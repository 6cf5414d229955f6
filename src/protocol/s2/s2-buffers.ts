// Manages the S2 decoders' memory: a pool of buffers for incomplete chunks, one buffer for a small chunk, and
// one for the decoded block. Any number of connections can share them, because a connection holds a buffer
// only while it waits for the rest of a chunk.

import { S2_STOCK_BYTES } from "../../lib/limits.ts";
import { WordBuffer } from "./word-buffer.ts";

const SMALLEST_SHIFT = 12;
const SIZE_COUNT = 12;
/** Up to this size, copying a chunk takes less time than creating the first view of a socket's buffer. */
const SMALL_CHUNK_BYTES = 4_096;
/** Whenever this many buffers have been returned to the pool, buffers of sizes that were not requested since
 *  the last sweep are released. */
const RETURNS_PER_SWEEP = 256;

/** Buffer sizes are powers of two from 4 KiB to 8 MiB. The pool keeps at most two of each size. */
export class S2Buffers {
  /** Holds the body of a small chunk while it is decoded. */
  readonly input = new WordBuffer(new Uint8Array(SMALL_CHUNK_BYTES));
  readonly #first: (Uint8Array | null)[] = new Array(SIZE_COUNT).fill(null);
  readonly #second: (Uint8Array | null)[] = new Array(SIZE_COUNT).fill(null);
  readonly #asked = new Uint8Array(SIZE_COUNT);
  #returns = 0;
  #waiting = 0;
  #output = new WordBuffer(new Uint8Array(0));

  /** The pool keeps at most `stockBytes` bytes; further buffers are left to the garbage collector. */
  constructor(private readonly stockBytes: number = S2_STOCK_BYTES) {}

  /** Bytes of the buffers in the pool. */
  get waitingBytes(): number {
    return this.#waiting;
  }

  /** Returns the buffer for a decoded block of `bytes` bytes, valid until the next call. It grows to the
   *  largest block, rounded up to a power of two. */
  output(bytes: number): WordBuffer {
    // Allocates only for a block that is larger than all earlier ones.
    if (this.#output.bytes.length < bytes)
      this.#output = new WordBuffer(new Uint8Array(1 << (sizeOf(bytes) + SMALLEST_SHIFT)));
    return this.#output;
  }

  /** Returns a buffer of at least `bytes` bytes with undefined contents. */
  take(bytes: number): Uint8Array {
    const size = sizeOf(bytes);
    if (size >= SIZE_COUNT) return new Uint8Array(bytes);
    this.#asked[size] = 1;
    for (const shelf of [this.#second, this.#first]) {
      const buffer = shelf[size]!;
      if (buffer === null) continue;
      shelf[size] = null;
      this.#waiting -= buffer.length;
      return buffer;
    }
    return new Uint8Array(1 << (size + SMALLEST_SHIFT));
  }

  /** Returns a buffer from `take` to the pool. The caller must not use it afterwards. */
  give(buffer: Uint8Array): void {
    const size = sizeOf(buffer.length);
    if (size < SIZE_COUNT && this.#waiting + buffer.length <= this.stockBytes) {
      const shelf = this.#first[size] === null ? this.#first : this.#second;
      if (shelf[size] === null) {
        shelf[size] = buffer;
        this.#waiting += buffer.length;
      }
    }
    if (++this.#returns === RETURNS_PER_SWEEP) this.#sweep();
  }

  #sweep(): void {
    this.#returns = 0;
    for (let size = 0; size < SIZE_COUNT; size++) {
      if (this.#asked[size] === 0) {
        this.#waiting -= (this.#first[size]?.length ?? 0) + (this.#second[size]?.length ?? 0);
        this.#first[size] = null;
        this.#second[size] = null;
      }
      this.#asked[size] = 0;
    }
  }
}

/** Returns the index of the smallest size that holds `bytes` bytes. */
function sizeOf(bytes: number): number {
  return Math.max(0, 32 - Math.clz32(Math.max(bytes, 1) - 1) - SMALLEST_SHIFT);
}
