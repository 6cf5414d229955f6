import { expect, test } from "bun:test";
import { PLANTED_FAULTS, placesOf } from "./planted-faults.ts";
import { RULE_FAULTS } from "./region-rules.ts";
import { SOAK_FAULTS } from "./soak-faults.ts";

test("each fault of the list can still be planted", () => {
  expect(
    [...PLANTED_FAULTS, ...RULE_FAULTS, ...SOAK_FAULTS].filter((fault) => placesOf(fault) !== 1),
  ).toEqual([]);
});
