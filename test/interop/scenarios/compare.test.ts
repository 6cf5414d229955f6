// One short seed of `bun run lab compare`, so that the command keeps working. Its verdict depends on timing,
// and is not checked here. docs/develop/compare.md.

import { expect, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { whyNoCertificates } from "../../lab/certificates.ts";
import { planFor } from "../../lab/scenarios/compare/generator.ts";
import { describeUnless } from "../../lab/skip.ts";
import { REPO_ROOT, whyMissing } from "../../lab/tools/nats-server.ts";
import { whyNoWan } from "../../lab/wan/wan.ts";

/** Two servers, five kinds of applications, and a restart of three seconds. */
const SEED = 5089;
const TIMEOUT_MILLIS = 240_000;

describeUnless(whyMissing("2.15") ?? whyNoCertificates() ?? whyNoWan(), "the comparison", () => {
  test(
    "runs a seed through plain gateways and through tunnels, and measures each application",
    async () => {
      const out = mkdtempSync(join(tmpdir(), "compare-"));
      const options = [`--seed=${SEED}`, "--replays=0", "--verbose", `--out=${out}`];
      const command = [process.execPath, "test/lab/main.ts", "compare", ...options];
      const text = await Bun.spawn(command, {
        cwd: REPO_ROOT,
        timeout: TIMEOUT_MILLIS - 5_000,
      }).stdout.text();
      rmSync(out, { recursive: true });
      expect(text).toMatch(/^In total: 1 (?:same|trade-off|WORSE)$/m);
      for (const { name, kind } of planFor(SEED).applications)
        expect(text).toMatch(RegExp(`^  ${name} ${kind} +[1-9]\\d* +\\d+ / \\d+`, "m"));
    },
    TIMEOUT_MILLIS,
  );
});
