import { expect, test } from "bun:test";
import { jobsOf, planOf } from "../runner/parts.ts";
import { MUTATIONS, type Mutation, placesOf } from "./mutations.ts";
import { RULE_MUTATIONS } from "./region-rules.ts";
import { SOAK_MUTATIONS } from "./soak.ts";

test("each mutation can still be applied", () => {
  expect([...MUTATIONS, ...RULE_MUTATIONS, ...SOAK_MUTATIONS].filter((each) => placesOf(each) !== 1)).toEqual(
    [],
  );
});

// `bun run mutations` shows that the named tests find each bug.
test("`bun run check` runs the tests that find nine bugs in ten", () => {
  const commands = jobsOf(planOf(["check"])).map(({ command }) => command);
  /** A job that selects tests by their titles must select the mutation's. */
  const runs = (file?: string, names = ""): boolean => {
    const command = commands.find((words) => words.includes(`./${file}`));
    const pattern = command?.find((word) => word.startsWith("--test-name-pattern="))?.split("=")[1] ?? "";
    return command !== undefined && new RegExp(pattern).test(names.replace(/^\^/, ""));
  };
  const isFound = ({ tests, checkedBy }: Mutation): boolean =>
    runs(checkedBy) || runs(tests?.[0], tests?.[1]);
  const bugs = [...Map.groupBy(MUTATIONS, ({ what }) => what)];
  const missed = bugs.filter(([, mutations]) => !mutations.some(isFound)).map(([what]) => what);
  expect(missed.length, missed.join("\n")).toBeLessThanOrEqual(bugs.length / 10);
});
