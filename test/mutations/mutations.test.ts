import { expect, test } from "bun:test";
import { MUTATIONS, placesOf } from "./mutations.ts";
import { RULE_MUTATIONS } from "./region-rules.ts";
import { SOAK_MUTATIONS } from "./soak.ts";

test("each fault of the list can still be planted", () => {
  expect(
    [...MUTATIONS, ...RULE_MUTATIONS, ...SOAK_MUTATIONS].filter((fault) => placesOf(fault) !== 1),
  ).toEqual([]);
});
