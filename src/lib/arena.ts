// A single memory area for output buffers, and for the input that WebAssembly reads. In a router with the
// fast path, it is a part of that module's memory.

import { freeBytes } from "./bytes.ts";
import { BLOCK_BYTES, BLOCK_POOL_BYTES, INPUT_BYTES } from "./limits.ts";

/** Bytes after the receive window, so that parsers can read slightly ahead and find the sentinel. */
const GUARD_BYTES = 64;
/** Share of the pool for each block size, in eighths. */
const EIGHTHS = [2, 3, 3] as const;
/** Value of `base` for a block with a buffer of its own, allocated because the pool had no room. */
const OWN_BUFFER = -2;

/** Returns the start and the number of the blocks of each size, for a pool of `poolBytes` bytes. */
function blocksOf(poolBytes: number): { from: number; count: number }[] {
  let from = INPUT_BYTES + GUARD_BYTES;
  return BLOCK_BYTES.map((bytes, size) => {
    const shelf = { from, count: Math.max(1, Math.floor((poolBytes * EIGHTHS[size]!) / 8 / bytes)) };
    from += shelf.count * bytes;
    return shelf;
  });
}

/** Returns the size of an arena with a pool of `poolBytes` bytes. */
export function arenaBytes(poolBytes = BLOCK_POOL_BYTES): number {
  const { from, count } = blocksOf(poolBytes).at(-1)!;
  return from + count * BLOCK_BYTES.at(-1)!;
}

/** A part of a buffer with bytes to send: buf[from, to), with room up to `limit`. */
export interface ArenaBlock {
  buf: Uint8Array;
  /** Start of the block in the arena, needed to return it; negative for a buffer outside the arena. */
  base: number;
  from: number;
  to: number;
  limit: number;
}

export class Arena {
  readonly bytes: Uint8Array;
  /** The receive window is bytes[0, inputBytes). */
  readonly inputBytes = INPUT_BYTES;
  /** Start positions of the free blocks of each size. */
  readonly #free: number[][];

  /** `poolBytes` is the memory for blocks, which tests and the simulator keep small. `bytes` must contain
   *  only zeros and have the length that arenaBytes() returns. */
  constructor(poolBytes = BLOCK_POOL_BYTES, bytes = new Uint8Array(arenaBytes(poolBytes))) {
    this.bytes = bytes;
    this.#free = blocksOf(poolBytes).map(({ from, count }, size) =>
      Array.from({ length: count }, (_, at) => from + (count - 1 - at) * BLOCK_BYTES[size]!),
    );
  }

  /** Points `block` to a free block with room for at least `size` bytes. `wanted` is the number of bytes that
   *  the caller expects to write in total. A block that large is chosen if possible. */
  acquire(block: ArenaBlock, size: number, wanted: number): void {
    let at = 0;
    while (at < BLOCK_BYTES.length - 1 && BLOCK_BYTES[at]! < Math.max(size, wanted)) at++;
    // When no block of this size is free, use a smaller one.
    while (at > 0 && this.#free[at]!.length === 0 && BLOCK_BYTES[at - 1]! >= size) at--;
    const bytes = BLOCK_BYTES[at]!;
    const base = size <= bytes ? this.#free[at]!.pop() : undefined;
    if (base === undefined) {
      block.buf = new Uint8Array(Math.max(size, bytes));
      block.base = OWN_BUFFER;
      block.limit = block.buf.length;
      block.from = block.to = 0;
      return;
    }
    block.buf = this.bytes;
    block.base = block.from = block.to = base;
    block.limit = base + bytes;
  }

  /** Returns a block from `acquire` to the pool, or frees its own buffer. */
  release(block: ArenaBlock): void {
    if (block.base === OWN_BUFFER && block.buf.length > 0) freeBytes(block.buf);
    if (block.base < 0) return;
    const bytes = block.limit - block.base;
    this.#free[(BLOCK_BYTES as readonly number[]).indexOf(bytes)]!.push(block.base);
    block.base = -1;
  }
}
