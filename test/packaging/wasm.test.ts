import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { compiled, MODULES, targetOf } from "../../scripts/compile.ts";
import { FastPathMemory } from "../../src/router/routing/fast-path/memory.ts";

/** The compiler is slow on a busy machine. */
const COMPILE_MILLIS = 60_000;

for (const module of MODULES) {
  test(
    `${module.target} contains ${module.source}, compiled`,
    async () => {
      expect(await compiled(module)).toBe(readFileSync(targetOf(module), "utf8"));
    },
    COMPILE_MILLIS,
  );
}

test("the memory regions of the fast path do not overlap, and the arena is the last one", () => {
  const { layout, bytes } = FastPathMemory.load(1_000_000)!;
  expect(layout.PREFIX + layout.PREFIX_BYTES).toBe(layout.KEY);
  expect(layout.KEY + layout.KEY_BYTES_MAX + 32).toBeLessThanOrEqual(layout.RANDOM_STATE);
  expect(layout.RANDOM_STATE + 4).toBeLessThanOrEqual(layout.OUTPUTS);
  expect(layout.OUTPUTS + layout.OUTPUT_COUNT * layout.OUTPUT_BYTES).toBe(layout.TABLE);
  expect(layout.TABLE + layout.TABLE_SLOTS * layout.SLOT_BYTES).toBe(layout.GENERATIONS);
  expect(layout.GENERATIONS + layout.GENERATION_COUNT * 4).toBe(layout.SUBJECT_GENERATIONS);
  expect(layout.SUBJECT_GENERATIONS + layout.SUBJECT_GENERATION_COUNT * 4).toBeLessThan(layout.HEAP);
  // Buckets, entries and plans begin a cache line of the processor.
  expect([layout.TABLE % 64, layout.HEAP % 64]).toEqual([0, 0]);
  expect(layout.HEAP + layout.HEAP_BYTES).toBe(layout.ARENA);
  expect(bytes.length).toBeGreaterThanOrEqual(layout.ARENA + 1_000_000);
});
