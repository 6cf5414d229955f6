// One round of `bun run lab soak`, so that the command keeps working. docs/develop/soak.md.

import { expect, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { whyNoCertificates } from "../../lab/certificates.ts";
import { describeUnless, whyNoLinux } from "../../lab/skip.ts";
import { REPO_ROOT, whyMissing } from "../../lab/tools/nats-server.ts";

const TIMEOUT_MILLIS = 180_000;
const whyNot = whyMissing("2.15") ?? whyNoCertificates() ?? whyNoLinux();

describeUnless(whyNot, "the soak", () => {
  test(
    "kills an active server in four regions with TLS, and all promises hold",
    async () => {
      const out = mkdtempSync(join(tmpdir(), "soak-"));
      const options = ["--hours=0", "--seed=7", "--only=kill: the active", `--out=${out}`];
      const command = [process.execPath, "test/lab/main.ts", "soak", ...options];
      const child = Bun.spawn(command, { cwd: REPO_ROOT, timeout: TIMEOUT_MILLIS - 5_000 });
      const [text, code] = await Promise.all([child.stdout.text(), child.exited]);
      rmSync(out, { recursive: true });
      const lost = /: (\d+) lost, gap/.exec(text)?.[1];
      expect(text).toContain(`No promise was broken. Excused: the loss of ${lost} of `);
      expect(text).toMatch(/^seed 7: kill: the active server: \d+ lost/m);
      expect(code).toBe(0);
    },
    TIMEOUT_MILLIS,
  );
});
