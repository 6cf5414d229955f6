// A changed password is used although something else prevents the first reload.

import { afterEach, beforeEach, expect, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Control } from "../../src/appliance/control.ts";
import type { Loaded } from "../../src/config/read/read.ts";
import { Log } from "../../src/lib/log.ts";
import { until } from "../lab/wait.ts";

let dir: string;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), "isthmus-control-"));
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

test("a reload for a changed password is repeated until it succeeds", async () => {
  const secretFiles = [join(dir, "password")];
  writeFileSync(secretFiles[0]!, "old");
  const lines: string[] = [];
  const log = new Log({ write: (_level, _at, line) => void lines.push(line) }, { now: () => 0 });
  let reloads = 0;
  const server = {
    log,
    reload: async () => {
      if (++reloads === 1) throw new Error("the private key does not match the certificate");
      return { changes: [] };
    },
    requireRunning: () => {},
    planOf: () => [],
    lameDuck: () => {},
    reopenLog: () => false,
  };
  const loaded = { secretFiles } as unknown as Loaded;
  const control = new Control(server, async () => loaded);
  control.watchSecrets(loaded);
  writeFileSync(secretFiles[0]!, "a new one");
  await until("it is used", () => lines.includes("Reloaded configuration: no changes"), 40_000);
  control.watchSecrets({ secretFiles: [] as readonly string[] } as Loaded);
  expect(lines.filter((line) => line.startsWith("Reload failed"))).toHaveLength(1);
  expect(control.reloadFailed).toBe(false);
}, 60_000);
