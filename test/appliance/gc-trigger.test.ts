import { expect, test } from "bun:test";
import { GcTrigger } from "../../src/appliance/gc-trigger.ts";

/** The number of collections after each of these sizes of the memory. */
function collections(sizes: number[], intervalMillis: number): number[] {
  let [collected, bytes] = [0, 0];
  const trigger = new GcTrigger(
    () => collected++,
    () => bytes,
  );
  return sizes.map((size, at) => {
    bytes = size;
    trigger.check(1_000 + at * intervalMillis);
    return collected;
  });
}

test("garbage is collected when memory has grown by a tenth since its minimum", () => {
  expect(collections([100, 109, 111, 120, 125, 90, 98, 100, 100], 200)).toEqual([0, 0, 1, 1, 2, 2, 2, 3, 3]);
});

test("at most five times a second", () => {
  expect(collections([100, 200, 300, 400, 500], 100)).toEqual([0, 0, 1, 1, 2]);
});
