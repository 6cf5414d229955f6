import { expect, test } from "bun:test";
import { MUTATIONS, placesOf } from "./mutations.ts";
import { RULE_MUTATIONS } from "./region-rules.ts";
import { SOAK_MUTATIONS } from "./soak.ts";

test("each mutation can still be applied", () => {
  expect([...MUTATIONS, ...RULE_MUTATIONS, ...SOAK_MUTATIONS].filter((each) => placesOf(each) !== 1)).toEqual(
    [],
  );
});
