import { expect, spyOn, test } from "bun:test";
import { AgedMap } from "../../src/lib/aged-map.ts";

test("a replaced entry becomes the newest, and only its new size counts", () => {
  const map = new AgedMap<string, number>(3, (_key, bytes) => bytes);
  map.set("a", 700);
  map.set("b", 1);
  map.set("a", 2);
  expect([map.size, map.oldest, map.hasRoom(700)]).toEqual([2, 1, true]);
  map.dropWhile((_bytes, key) => key === "b");
  expect([map.size, map.oldest, map.delete("b"), map.delete("a")]).toEqual([1, 2, false, true]);
});

// Deleted keys lengthen their hash chain. With them, each replacement would take longer than the last.
test("replacing an entry deletes no key of the underlying Map", () => {
  const map = new AgedMap<number, number>(2, () => 0);
  map.set(1, 1);
  using deletes = spyOn(Map.prototype, "delete");
  map.set(1, 2);
  expect(deletes).not.toHaveBeenCalled();
});
