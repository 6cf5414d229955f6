// A changed password is used although the first reload fails, or has read the old one.

import { afterEach, beforeEach, expect, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Control } from "../../src/appliance/control.ts";
import type { Loaded } from "../../src/config/read/read.ts";
import { Log } from "../../src/lib/log.ts";
import { until } from "../lab/wait.ts";

const IDLE = { requireRunning: () => {}, planOf: () => [], lameDuck: () => {}, reopenLog: () => false };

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
    ...IDLE,
    log,
    reload: async () => {
      if (++reloads === 1) throw new Error("the private key does not match the certificate");
      return { changes: [] };
    },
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

test("a password that changes during a load causes another reload", async () => {
  const file = join(dir, "password");
  writeFileSync(file, "old");
  const log = new Log({ write: () => {} }, { now: () => 0 });
  const server = { ...IDLE, log, reload: async () => ({ changes: [] }) };
  const loaded = { secretFiles: [file] } as unknown as Loaded;
  let loads = 0;
  const control = new Control(server, async () => {
    if (++loads === 1) writeFileSync(file, "a new one");
    return loaded;
  });
  control.watchSecrets(loaded);
  await control.reload();
  await until("it is read again", () => loads === 2, 15_000);
  control.watchSecrets({ secretFiles: [] as readonly string[] } as Loaded);
}, 60_000);
