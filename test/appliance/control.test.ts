// A changed password is used by itself, also if the first reload fails, or has read the old one.

import { afterAll, expect, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Control } from "../../src/appliance/control.ts";
import { loadConfiguration } from "../../src/config/load.ts";
import type { Loaded } from "../../src/config/read/read.ts";
import { Log } from "../../src/lib/log.ts";
import { eventually, until } from "../lab/wait.ts";

const IDLE = {
  core: null,
  requireRunning: () => {},
  planOf: () => [],
  lameDuck: () => {},
  reopenLog: () => false,
};

const root = mkdtempSync(join(tmpdir(), "isthmus-control-"));
afterAll(() => rmSync(root, { recursive: true, force: true }));

/** The tests mostly wait for the next check of their files, so they run concurrently, in separate folders. */
const newFolder = () => mkdtempSync(join(root, "test-"));

test.concurrent("a reload for a changed password is repeated until it succeeds", async () => {
  const secretFiles = [join(newFolder(), "password")];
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
  const loaded = { secretFiles, warnings: [] } as unknown as Loaded;
  const control = new Control(server, async () => loaded);
  control.watchSecrets(loaded);
  writeFileSync(secretFiles[0]!, "a new one");
  await eventually(() => expect(lines).toContain("Reloaded configuration: no changes"), 40_000);
  control.watchSecrets({ secretFiles: [] as readonly string[] } as Loaded);
  expect(lines.filter((line) => line.startsWith("Reload failed"))).toHaveLength(1);
  expect(control.reloadFailed).toBe(false);
}, 60_000);

test.concurrent("a password that changes during a load causes another reload", async () => {
  const file = join(newFolder(), "password");
  writeFileSync(file, "old");
  const log = new Log({ write: () => {} }, { now: () => 0 });
  const server = { ...IDLE, log, reload: async () => ({ changes: [] }) };
  const loaded = { secretFiles: [file], warnings: [] } as unknown as Loaded;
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

test.concurrent("a changed password is applied without pending edits of the configuration, and in spite of them", async () => {
  const dir = newFolder();
  const [file, included, secret] = [join(dir, "a.conf"), join(dir, "b.conf"), join(dir, "password")];
  const text = `include b.conf\nauthorization { user: a, password_file: "${secret}" }\n`;
  writeFileSync(file, text);
  writeFileSync(included, "max_payload: 1024");
  writeFileSync(secret, "old");
  const applied: Loaded[] = [];
  const reload = async (next: Loaded) => {
    applied.push(next);
    return { changes: [] };
  };
  const log = new Log({ write: () => {} }, { now: () => 0 });
  const load = async (instead: object) => loadConfiguration(file, { environment: {}, ...instead });
  const control = new Control({ ...IDLE, log, reload }, load);
  const first = await load({});
  control.watchSecrets(first);
  writeFileSync(file, `${text}max_connections: [`);
  writeFileSync(included, "max_payload: 2048");
  writeFileSync(secret, "a new one");
  await until("it is used", () => applied.length > 0, 40_000);
  control.watchSecrets({ ...first, secretFiles: [] });
  expect(JSON.stringify(applied[0]!.settings)).toBe(
    JSON.stringify(first.settings).replace('"old"', '"a new one"'),
  );
}, 60_000);

test.concurrent("a renewed password does not hide that the last reload has failed", async () => {
  const file = join(newFolder(), "password");
  writeFileSync(file, "old");
  const loaded = { secretFiles: [file], texts: new Map(), warnings: [] } as unknown as Loaded;
  let reloads = 0;
  const reload = async () => {
    if (++reloads === 1) throw new Error("server_name cannot be changed by a reload");
    return { changes: [] };
  };
  const log = new Log({ write: () => {} }, { now: () => 0 });
  // The refused configuration names no secret file.
  const control = new Control({ ...IDLE, log, reload }, async () => ({ ...loaded, secretFiles: [] }));
  control.watchSecrets(loaded);
  await control.reload();
  writeFileSync(file, "a new one");
  await until("it is used", () => reloads === 2, 40_000);
  expect(control.reloadFailed).toBe(true);
}, 60_000);
