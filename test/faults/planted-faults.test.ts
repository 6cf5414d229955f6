import { expect, test } from "bun:test";
import { PLANTED_FAULTS, placesOf } from "./planted-faults.ts";

test("each fault of the list can still be planted", () => {
  expect(PLANTED_FAULTS.filter((fault) => placesOf(fault) !== 1)).toEqual([]);
});
