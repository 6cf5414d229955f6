import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { InterestMemory } from "../../src/interest/wasm/interest.ts";
import { KEY_COUNT, PAGE_BYTES, USED_PAGES, USED_WORDS } from "../../src/interest/wasm/interest-layout.ts";

const PAGE_WORDS = PAGE_BYTES / 4;

/** The page pool alone, with its usage above the initial one. */
class Pool {
  readonly #memory = new InterestMemory(new BigUint64Array(KEY_COUNT));
  readonly #words = this.#memory.words[USED_WORDS]!;
  readonly #pages = this.#memory.words[USED_PAGES]!;

  get words(): Int32Array {
    return this.#memory.words;
  }

  get code() {
    return this.#memory.code;
  }

  get usedWords(): number {
    return this.words[USED_WORDS]! - this.#words;
  }

  get usedPages(): number {
    return this.words[USED_PAGES]! - this.#pages;
  }
}

test("slots of all sizes do not overlap, and freed ones are reusable", async () => {
  const size = fc.oneof(fc.integer({ min: 1, max: 80 }), fc.integer({ min: 1, max: 32_768 }));
  const step = fc.record({ words: size, free: fc.option(fc.nat(), { freq: 2 }) });
  const pool = new Pool();
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 120 }), (steps) => {
      const taken: { address: number; words: number; mark: number }[] = [];
      steps.forEach(({ words, free }, mark) => {
        if (free !== null && taken.length > 0) {
          const [slot] = taken.splice(free % taken.length, 1);
          pool.code.free(slot!.address);
          return;
        }
        const address = pool.code.take(words);
        expect(address).toBeGreaterThan(0);
        expect(pool.code.slotWords(address)).toBeGreaterThanOrEqual(words);
        expect(pool.code.slotWords(address)).toBeLessThanOrEqual(
          words <= 32 ? words : Math.ceil(words * 1.125),
        );
        pool.words.fill(mark, address, address + words);
        taken.push({ address, words, mark });
      });
      for (const { address, words, mark } of taken) {
        const slot = pool.words.subarray(address, address + words);
        if (!slot.every((word) => word === mark)) throw new Error("overwritten");
      }
      for (const { address } of taken) pool.code.free(address);
      expect(pool.usedWords).toBe(0);
    }),
    { numRuns: 200 },
  );
});

test("empty pages are released, except the last one of a size", () => {
  const pool = new Pool();
  const slots: number[] = [];
  const perPage = Math.floor(PAGE_WORDS / 10);
  for (let i = 0; i < perPage * 5; i++) slots.push(pool.code.take(10));
  expect(pool.usedPages).toBe(5);
  for (const slot of slots) pool.code.free(slot);
  expect(pool.usedPages).toBe(1);
  expect(pool.usedWords).toBe(0);
});

test("released pages are reused for other sizes, so that the memory does not grow", () => {
  const pool = new Pool();
  const bytes = pool.words.byteLength;
  for (let round = 1; round <= 40; round++) {
    const slots: number[] = [];
    for (let words = 0; words < PAGE_WORDS * 3; words += round) slots.push(pool.code.take(round));
    for (const slot of slots) pool.code.free(slot);
  }
  expect(pool.words.byteLength).toBeLessThanOrEqual(bytes * 4);
});

test("stored data keeps its position when the memory grows", () => {
  const pool = new Pool();
  const first = pool.code.take(3);
  pool.words[first] = 77;
  const bytes = pool.words.byteLength;
  for (let words = 0; words < bytes; words += 30_000) pool.code.take(30_000);
  expect(pool.words.byteLength).toBeGreaterThan(bytes * 4);
  expect(pool.words[first]).toBe(77);
});
