// One short seed of `bun run lab compare` for each kind of deployment, so that the command keeps working. The
// verdicts depend on timing, and are not checked here. docs/develop/compare.md.

import { expect, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { whyNoCertificates } from "../../lab/certificates.ts";
import { planFor } from "../../lab/scenarios/compare/generator.ts";
import { describeUnless } from "../../lab/skip.ts";
import { REPO_ROOT, whyMissing } from "../../lab/tools/nats-server.ts";
import { whyNoWan } from "../../lab/wan/wan.ts";

/** Each seed has few servers, several kinds of applications, and one short fault. */
const SEEDS = [
  ["tunnels", 5089],
  ["box", 1449],
  ["pairs", 10721],
] as const;
const TIMEOUT_MILLIS = 240_000;

describeUnless(whyMissing("2.15") ?? whyNoCertificates() ?? whyNoWan(), "the comparison", () => {
  test.each(SEEDS)(
    "runs a seed of the deployment %s and its control, and measures each application",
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
      expect(text).toMatch(/^In total: 1 (?:same|trade-off|WORSE)$/m);
      expect(text).toContain(`bun run lab compare --deployment ${deployment} --seed ${seed} --replays 0\n`);
      for (const { name, kind } of planFor(seed, deployment).applications)
        expect(text).toMatch(RegExp(`^  ${name} ${kind} +[1-9]\\d* +\\d+ / \\d+`, "m"));
    },
    TIMEOUT_MILLIS,
  );
});
