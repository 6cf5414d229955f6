// The fixed seeds of `bun run lab meaning`: applications cannot tell Isthmus from a nats-server in its place.
// See docs/develop/meaning.md.

import { beforeAll, expect, test } from "bun:test";
import { whyNoIsthmus } from "../../lab/member.ts";
import { guardProcesses } from "../../lab/process.ts";
import { judge, REPLAYS, replaysAllowed } from "../../lab/scenarios/meaning/comparison.ts";
import { planFor } from "../../lab/scenarios/meaning/plan.ts";
import { Coverage, describeVerdict } from "../../lab/scenarios/meaning/report.ts";
import { executableToTest } from "../../lab/scenarios/seeded-command.ts";
import { describeUnless } from "../../lab/skip.ts";
import { whyMissing } from "../../lab/tools/nats-server.ts";
import { reportReplays } from "../../runner/replays.ts";

const SEEDS = [
  // Six seeds of each deployment together cover every combination.
  ...Array.from({ length: 30 }, (_, seed) => seed),
  // A reload restores an import in an account's JWT.
  127340413,
  // An edge server maps a message, and returns it to a queue group at a hub that has no cluster name.
  1184172236,
];

guardProcesses();

describeUnless(whyNoIsthmus() ?? whyMissing("2.15"), "random configurations and operations", () => {
  const coverage = new Coverage();
  /** The report of a seed, once for each of its replays. */
  const replays: string[] = [];
  let executable: string;
  beforeAll(async () => {
    executable = await executableToTest();
  });

  for (const plan of SEEDS.map(planFor))
    test(`seed ${plan.seed} (${plan.deployment}) gives the same results as with nats-server`, async () => {
      const verdict = await judge(plan, { tested: "isthmus", executable, replays: REPLAYS });
      coverage.add(plan.deployment, verdict.successes);
      const report = `bun run lab meaning --seed ${plan.seed}: ${describeVerdict(verdict)}`;
      reportReplays(verdict.replays, report);
      expect(["same", "unstable", "not repeatable"], report).toContain(verdict.result);
      if (verdict.replays === 0) return;
      replays.push(...Array(verdict.replays).fill(report));
      const reports = ["The run has needed too many replays.", ...new Set(replays)].join("\n");
      expect(replays.length, reports).toBeLessThanOrEqual(replaysAllowed(SEEDS.length));
    });

  test.serial(
    "each operation has succeeded with nats-server on each of its paths, in each deployment",
    () => {
      console.log(String(coverage));
      expect(coverage.gaps).toEqual([]);
    },
  );
});
