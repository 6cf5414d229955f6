import { expect, test } from "bun:test";
import type { Log } from "../../../src/lib/log.ts";
import type { Problem } from "../../../src/monitoring/api/shapes/servers.ts";
import { ProblemLog } from "../../../src/monitoring/status/problems/log.ts";

/** Returns a function that checks these problems, and returns the lines. */
function checker(): (problems: readonly Problem[]) => string[] {
  const lines: string[] = [];
  const write = (text: string) => void lines.push(text);
  const log = new ProblemLog({ warn: write, info: write } as unknown as Log);
  let now = 0;
  return (problems) => {
    log.check(problems, false, now);
    now += 5_000;
    return lines.splice(0);
  };
}

const down = (account: string, reason = "refused"): Problem => ({
  kind: "down",
  account,
  reason,
  remedy: "wait",
});

test("a problem is logged once if it lasts, whatever its reason becomes, and once when it ends", () => {
  const check = checker();
  expect([
    check([down("A"), down("B")]),
    check([down("A")]),
    check([down("A", "late")]),
    check([]),
    check([]),
  ]).toEqual([
    [],
    ['Problem (down) in account "A": refused; wait'],
    [],
    ['Problem ended (down) in account "A": late'],
    [],
  ]);
});

test("a missing standby is logged as a notice, and as a problem when no rollout would take so long", () => {
  const check = checker();
  const missing = [{ kind: "no standby", reason: "none", remedy: "start it" }];
  expect([...Array.from({ length: 30 }, () => check(missing)), check([])].flat()).toEqual([
    "Notice (no standby): none; start it",
    "Problem (no standby): none; start it",
    "Problem ended (no standby): none",
  ]);
});

test("a problem of a thousand accounts takes six lines", () => {
  const check = checker();
  const all = Array.from({ length: 1_000 }, (_, at) => down(`A${at}`));
  check(all);
  expect(check(all).slice(5)).toEqual(["Problem (down): 995 more"]);
});
