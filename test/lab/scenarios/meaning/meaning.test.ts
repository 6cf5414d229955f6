// The parts of `lab meaning` that need no servers. test/interop/scenarios/meaning.test.ts runs its seeds.

import { describe, expect, test } from "bun:test";
import { headers } from "@nats-io/transport-node";
import { readPage, sectionOf } from "../../page.ts";
import { shrink } from "../../shrink.ts";
import { rejectionOf } from "../../wait.ts";
import { foreignChanges, judge, type Outcome, type Round } from "./comparison.ts";
import { Ledger } from "./ledger.ts";
import { describeMessage, normalize } from "./observations.ts";
import { planFor, type Step } from "./plan.ts";
import { Coverage, describeDifference } from "./report.ts";
import { UNSUPPORTED } from "./unsupported.ts";

test("the list of features that the plans avoid has the titles of those that are documented as missing", () => {
  const page = readPage("docs/explanation/sidecar-differences.md");
  const lists = sectionOf(page, "Features of nats-server") + sectionOf(page, "Differences in behavior");
  const titles = [...lists.matchAll(/^[-|] \*\*(.+?)\*\*/gms)].map(([, title]) =>
    title!.replace(/\s+/g, " "),
  );
  expect(UNSUPPORTED.map(({ title }) => title)).toEqual(titles);
});

test("a seed always gives the same plan, and another seed gives another", () => {
  expect(planFor(7)).toEqual(planFor(7));
  expect(planFor(12).steps).not.toEqual(planFor(7).steps);
});

test("the ids and times in Nats-Request-Info are ignored, but no other value and no missing field", () => {
  const observed = (info: object): string => {
    const fields = headers();
    fields.set("Nats-Request-Info", JSON.stringify(info));
    return normalize(describeMessage({ subject: "a", headers: fields, data: new Uint8Array() }), new Map());
  };
  const info = { acc: "A", kind: "Client", id: 7, rtt: 300, start: "2026-01-01T00:00:00Z", alts: ["x", "y"] };
  const later = { ...info, id: 8, rtt: 900, start: "2026-01-02T00:00:00Z", alts: ["y", "x"] };
  expect(observed(later)).toBe(observed(info));
  expect(observed({ ...info, acc: "B" })).not.toBe(observed(info));
  for (const field of Object.keys(info))
    expect(observed({ ...info, [field]: undefined }), field).not.toBe(observed(info));
});

test("a report names a message that arrives more often on one side", () => {
  const report = describeDifference({ stage: "final state", control: ["a", "b"], tested: ["a", "b", "b"] });
  expect(report.split("\n").slice(1)).toEqual(["    only Isthmus:     b (2 times, against 1)"]);
});

test("two large payloads of the same length are different observations if one byte differs", () => {
  const data = new Ledger().payload("a", 150_000);
  const other = Buffer.from(data).fill("!", 70_000, 70_001);
  expect(describeMessage({ subject: "a", data: other })).not.toBe(describeMessage({ subject: "a", data }));
});

describe("the ledger", () => {
  /** Both sides send one message, and each of the named receivers gets a copy. */
  const violationsOf = (inControl: string, tested: string, hasControlFailed = false): string[] => {
    const [control, ledger] = [inControl, tested].map((receivers) => {
      const each = new Ledger();
      const payload = each.payload("text");
      for (const receiver of receivers) each.receive(receiver, payload);
      return each;
    });
    return ledger!.violations(control!, new Set(hasControlFailed ? ["start"] : [])).map(({ what }) => what);
  };

  test("leaves a missing message to the replays", () => {
    expect(violationsOf("abb", "b")).toEqual([]);
  });

  test("finds a receiver or a copy that the control does not have, unless the control has failed", () => {
    expect(violationsOf("a", "ab")).toEqual(["a wrong receiver or a changed message: b"]);
    expect(violationsOf("abb", "aabb")).toEqual(["a second copy: a"]);
    expect(violationsOf("", "ab", true)).toEqual([]);
  });

  test("finds a changed or a missing byte, even if the control has failed", () => {
    const ledger = new Ledger();
    const payload = ledger.payload("text", 150_000);
    ledger.receive("changed", Buffer.from(payload).fill("!", 149_999));
    ledger.verify("short", payload.subarray(0, -1));
    ledger.verify("empty", new Uint8Array());
    ledger.verify("whole", payload);
    ledger.stage = "final state";
    ledger.verify("of another stage", payload);
    expect(ledger.violations(new Ledger(), new Set(["start"])).map(({ what }) => what)).toEqual(
      ["changed", "short", "empty", "of another stage"].map(
        (where) => `a damaged or foreign payload: ${where}`,
      ),
    );
  });
});

const outcome = (...observations: string[]): Outcome => ({
  hasSucceeded: !observations.some((line) => line.startsWith("fails")),
  observations,
});

test("only a disturbed step on an account's own streams can explain a difference in its data", () => {
  const step = { kind: "jetstream", operation: "purge", owner: "A", client: { account: "B" } } as Step;
  const changed = (tested: Outcome): string[] =>
    foreignChanges([
      { stage: step, control: outcome("purged 3"), tested },
      {
        stage: "final state",
        control: outcome("A's 1", "B's 1", "C's 1"),
        tested: outcome("A's 2", "C's 1"),
      },
    ]).map(({ what }) => what.at(-1)!);
  expect(changed(outcome("purged 2"))).toEqual(["A", "B"]);
  expect(changed(outcome("fails: TimeoutError: timeout"))).toEqual(["B"]);
});

describe("the verdict", () => {
  const plan = planFor(0);
  const stage = plan.steps.find(({ kind }) => kind === "exchange")!;
  const outcomes: Round["outcomes"] = new Map().set(stage, outcome("a")).set("final state", outcome());
  const same: Round = { differences: [], violations: [], outcomes };
  const missing: Round = { ...same, differences: [{ stage, control: ["a"], tested: [] }] };
  const wrong: Round = { ...missing, violations: [{ stage, what: "a second copy" }] };
  const verdictOf = async (...rounds: Round[]): Promise<string> => {
    const settings = { tested: "isthmus", executable: "", replays: 2 } as const;
    const { result, replays } = await judge(plan, settings, async () => rounds.shift()!);
    return `${result} after ${replays}`;
  };

  test("counts the replays of a difference that timing can explain", async () => {
    expect(await verdictOf(same)).toBe("same after 0");
    expect(await verdictOf(missing, missing, same)).toBe("not repeatable after 2");
    expect(await verdictOf(missing, missing, missing)).toBe("DIFFERENT after 2");
  });

  test("never replays a violation, and does not overlook one in a replay", async () => {
    expect(await verdictOf(wrong, same, same)).toBe("WRONG after 0");
    expect(await verdictOf(missing, wrong, same)).toBe("WRONG after 1");
    const differences = [{ stage: "start", control: [], tested: ["an error"] }] as const;
    expect(await verdictOf({ ...wrong, differences }, same)).toBe("WRONG after 0");
  });

  test("does not overlook a difference in a stage that the first round has not reached", async () => {
    const cutShort: Round = { ...missing, outcomes: new Map().set(stage, outcome("a")) };
    const later: Round = { ...same, differences: [{ stage: "final state", control: [], tested: ["b"] }] };
    expect(await verdictOf(cutShort, later, later)).toBe("DIFFERENT after 2");
    expect(await verdictOf(cutShort, later, same)).toBe("not repeatable after 2");
  });

  test("is an error if a replay has not run, or if nothing has arrived in the control", async () => {
    expect(await rejectionOf(verdictOf(missing, { ...same, outcomes: new Map() }))).toMatch(
      /replay has not run/,
    );
    const silent = new Map(outcomes).set(stage, { hasSucceeded: false, observations: [] });
    expect(await rejectionOf(verdictOf({ ...same, outcomes: silent }))).toMatch(/no message has arrived/);
    expect(await rejectionOf(verdictOf(missing, { ...same, outcomes: silent }))).toMatch(
      /no message has arrived/,
    );
    const unread = new Map(outcomes).set("final state", outcome("fails"));
    expect(await rejectionOf(verdictOf({ ...same, outcomes: unread }))).toMatch(/final state/);
  });

  test("compares the whole plan again if the tested servers have not started", async () => {
    const differences = [{ stage: "start", control: [], tested: ["fails"] }] as const;
    const stopped: Round = { differences, violations: [], outcomes: new Map().set("start", outcome()) };
    expect(await verdictOf(stopped, same)).toBe("not repeatable after 1");
    expect(await verdictOf(stopped, missing, missing)).toBe("DIFFERENT after 2");
    expect(await verdictOf(stopped, stopped, stopped)).toBe("DIFFERENT after 2");
  });
});

test("a combination is a gap in the coverage until it has succeeded in that deployment", () => {
  const { deployment, steps } = planFor(0);
  const reload = steps.filter(({ operation }) => operation === "reload");
  const coverage = new Coverage();
  expect(coverage.gaps).toContain("box: reload (direct)");
  coverage.add(deployment, reload);
  expect(coverage.gaps).not.toContain("box: reload (direct)");
  expect(coverage.gaps).toContain("hub: reload (direct)");
});

test("shrinking keeps exactly the items that a failure needs", async () => {
  const items = Array.from({ length: 37 }, (_, index) => index);
  for (const needed of [[], [0], [36], [3, 4, 29]])
    expect(await shrink(items, async (fewer) => needed.every((item) => fewer.includes(item)))).toEqual(
      needed,
    );
});
