import { expect, test } from "bun:test";
import { PLANTED_FAULTS, placesOf } from "./planted-faults.ts";
import { RULE_FAULTS } from "./region-rules.ts";

test("each fault of the list can still be planted", () => {
  expect([...PLANTED_FAULTS, ...RULE_FAULTS].filter((fault) => placesOf(fault) !== 1)).toEqual([]);
});
