// Counts the free blocks of an arena, by acquiring and releasing all of them.

import type { Arena, ArenaBlock } from "../../src/lib/arena.ts";
import { BLOCK_BYTES, LARGE_BLOCK_BYTES } from "../../src/lib/limits.ts";

/** The numbers by block size, smallest first. */
export function countBlocks(arena: Arena): number[] {
  const taken: ArenaBlock[] = [];
  for (;;) {
    const block: ArenaBlock = { buf: new Uint8Array(0), base: -1, from: 0, to: 0, limit: 0 };
    arena.acquire(block, 1, LARGE_BLOCK_BYTES);
    if (block.base < 0) break;
    taken.push(block);
  }
  const counts = BLOCK_BYTES.map((bytes) => taken.filter(({ base, limit }) => limit - base === bytes).length);
  for (const block of taken) arena.release(block);
  return counts;
}
