import { expect, test } from "bun:test";
import { Arena, type ArenaBlock } from "../../src/lib/arena.ts";
import { BLOCK_BYTES, LARGE_BLOCK_BYTES } from "../../src/lib/limits.ts";
import { countBlocks } from "../support/blocks.ts";

const POOL_BYTES = 4 * 1024 * 1024;

function taken(arena: Arena, size: number, wanted: number): ArenaBlock {
  const block = { buf: new Uint8Array(0), base: -1, from: 0, to: 0, limit: 0 };
  arena.acquire(block, size, wanted);
  return block;
}

test("blocks of the pool are after the receive window and do not overlap", () => {
  const arena = new Arena(POOL_BYTES);
  const blocks: ArenaBlock[] = [];
  for (const bytes of BLOCK_BYTES) {
    for (let block = taken(arena, bytes, bytes); block.base >= 0; block = taken(arena, bytes, bytes)) {
      blocks.push(block);
    }
  }
  blocks.sort((a, b) => a.base - b.base);
  expect(blocks[0]!.base).toBeGreaterThan(arena.inputBytes);
  blocks.forEach((block, i) => {
    expect(block.limit).toBeLessThanOrEqual(blocks[i + 1]?.base ?? arena.bytes.length);
    expect([block.buf === arena.bytes, block.from, block.to]).toEqual([true, block.base, block.base]);
  });
  expect(countBlocks(arena)).toEqual([0, 0, 0]);
  for (const block of blocks) arena.release(block);
  const [small, middle, large] = BLOCK_BYTES;
  expect(countBlocks(arena)).toEqual([
    POOL_BYTES / 4 / small,
    (POOL_BYTES * 3) / 8 / middle,
    (POOL_BYTES * 3) / 8 / large,
  ]);
});

test("requests over the block size or with an empty pool get separate memory", () => {
  const arena = new Arena(POOL_BYTES);
  const huge = taken(arena, LARGE_BLOCK_BYTES + 1, 0);
  expect([huge.base < 0, huge.limit, huge.buf === arena.bytes]).toEqual([true, LARGE_BLOCK_BYTES + 1, false]);
  const before = countBlocks(arena);
  arena.release(huge);
  expect(countBlocks(arena)).toEqual(before);
  for (let i = 0; i < before[0]!; i++) taken(arena, 1, 0);
  expect(taken(arena, 1, 0)).toMatchObject({ base: -2, from: 0, to: 0, limit: BLOCK_BYTES[0] });
});

test("a smaller block is used if all large ones are taken and it is sufficient", () => {
  const arena = new Arena(POOL_BYTES);
  const [small, middle, large] = BLOCK_BYTES;
  for (let left = countBlocks(arena)[2]!; left > 0; left--) taken(arena, 1, large);
  const sizes = [1, small + 1]
    .map((size) => taken(arena, size, large))
    .map(({ limit, base }) => limit - base);
  expect(sizes).toEqual([middle, middle]);
  expect(taken(arena, middle + 1, large).base).toBeLessThan(0);
});

test("a block that is released twice is added to the pool once", () => {
  const arena = new Arena(POOL_BYTES);
  const before = countBlocks(arena);
  const block = taken(arena, 100, 0);
  arena.release(block);
  arena.release(block);
  expect(countBlocks(arena)).toEqual(before);
});

test("a block has at least the required size, and the preferred size if possible", () => {
  const arena = new Arena(POOL_BYTES);
  const [small, middle, large] = BLOCK_BYTES;
  const sizeOf = (size: number, wanted: number): number => {
    const { limit, base } = taken(arena, size, wanted);
    return limit - base;
  };
  expect([sizeOf(small, 0), sizeOf(small + 1, 0), sizeOf(middle + 1, 0)]).toEqual([small, middle, large]);
  expect([sizeOf(1, small), sizeOf(1, small + 1), sizeOf(1, 1e9)]).toEqual([small, middle, large]);
});

test("a request that prefers a large block gets a smaller one if all of them are taken", () => {
  const arena = new Arena(POOL_BYTES);
  const [small, middle, large] = BLOCK_BYTES;
  const [smalls, middles, larges] = countBlocks(arena);
  const sizes = Array.from({ length: smalls! + middles! + larges! }, () => {
    const { limit, base } = taken(arena, 100, 1e9);
    return limit - base;
  });
  const expected = [large, middle, small].flatMap((bytes, i) =>
    Array.from({ length: [larges, middles, smalls][i]! }, () => bytes),
  );
  expect(sizes).toEqual(expected);
  expect(taken(arena, 100, 1e9).base).toBeLessThan(0);
});
