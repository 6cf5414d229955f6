// The fixed seeds of `bun run lab compare`. Only their counts are checked, because delays depend on the
// machine. See docs/develop/compare.md.

import { expect, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { whyNoCertificates } from "../../lab/certificates.ts";
import { guardProcesses } from "../../lab/process.ts";
import { planFor } from "../../lab/scenarios/compare/generator.ts";
import { COUNTS } from "../../lab/scenarios/compare/measures.ts";
import { runPlan } from "../../lab/scenarios/compare/run.ts";
import { requireEvidence } from "../../lab/scenarios/compare/verdict.ts";
import { executableToTest } from "../../lab/scenarios/seeded-command.ts";
import { describeUnless } from "../../lab/skip.ts";
import { REPO_ROOT, whyMissing } from "../../lab/tools/nats-server.ts";
import { deliveryOf } from "../../lab/traffic/delivery.ts";
import { whyNoWan } from "../../lab/wan/wan.ts";

/** In each seed, several kinds of applications use less than half of the link, and a nats-server pauses for
 *  2 s. The earliest timer that could change a count is the timeout of a request, after 5 s. */
const SEEDS = [
  ["tunnels", 2541969],
  ["box", 2407534],
  ["sidecars", 351985],
  ["pairs", 277626],
] as const;
const TIMEOUT_MILLIS = 240_000;

guardProcesses();

describeUnless(whyMissing("2.15") ?? whyNoCertificates() ?? whyNoWan(), "the comparison", () => {
  test.each(SEEDS)(
    "with the deployment %s, each application of seed %d has the same counts as in the control",
    async (deployment, seed) => {
      const out = mkdtempSync(join(tmpdir(), "compare-"));
      const options = [
        `--deployment=${deployment}`,
        `--seed=${seed}`,
        "--replays=0",
        "--verbose",
        `--out=${out}`,
      ];
      const command = [process.execPath, "test/lab/main.ts", "compare", ...options];
      const text = await Bun.spawn(command, {
        cwd: REPO_ROOT,
        timeout: TIMEOUT_MILLIS - 5_000,
      }).stdout.text();
      rmSync(out, { recursive: true });
      expect(text).not.toMatch(/^In total: 1 (?:WRONG|ERROR)/m);
      expect(text).toMatch(/^In total: 1 .*; 0 replays$/m);
      expect(text).toContain(`bun run lab compare --deployment ${deployment} --seed ${seed} --replays 0\n`);
      // The table's cells are "control / Isthmus". The row begins with the number of messages sent.
      const sameCounts = COUNTS.map((_, index) => ` +(\\d+) / \\${index + 1}\\b`).join("");
      for (const { name, kind } of planFor(seed, deployment).applications)
        expect(text).toMatch(RegExp(`^  ${name} ${kind} +[1-9]\\d*${sameCounts}`, "m"));
    },
    TIMEOUT_MILLIS,
  );

  // Gateways lose the messages of an outage, so here the counts must be better than the control's.
  test(
    "messages that are large enough to be fragmented arrive intact after a reset, although gateways lose them",
    async () => {
      const seeded = planFor(325540, "tunnels");
      const [first, second] = seeded.applications;
      const applications = [{ ...first!, perSecond: 5, payloadBytes: 100_000 }, second!];
      const faults = seeded.faults.map((fault) => ({ ...fault, victim: first!.name }));
      const plan = { ...seeded, applications, faults, seconds: 0 };
      const observed = await runPlan(plan, { command: [await executableToTest()], log: console.log });
      requireEvidence(plan, observed);
      expect(deliveryOf(observed.control[0]!).lost).toBeGreaterThan(0);
      for (const messages of observed.isthmus)
        expect(deliveryOf(messages)).toMatchObject({ lost: 0, duplicated: 0, reordered: 0 });
    },
    TIMEOUT_MILLIS,
  );
});
