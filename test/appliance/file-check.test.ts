// The check of the configuration on disk must not disturb a reload, nor report what a reload has applied.

import { afterAll, expect, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { FileCheck } from "../../src/appliance/file-check.ts";
import { loadConfiguration } from "../../src/config/load.ts";

const dir = mkdtempSync(join(tmpdir(), "isthmus-file-check-"));
afterAll(() => rmSync(dir, { recursive: true, force: true }));

test("a file that was replaced by a pipe is not read until it is a regular file again", async () => {
  const file = join(dir, "appliance.yaml");
  writeFileSync(file, "max_connections: 1\n");
  const loaded = loadConfiguration(file, { environment: {} });
  let reads = 0;
  const files = new FileCheck(async () => {
    reads++;
    return loaded;
  }, file);
  const readsAfter = async (replace: () => unknown): Promise<number> => {
    await files.check(loaded, 0);
    rmSync(file);
    replace();
    // A change counts when it has lasted from one check to the next.
    for (const now of [1, 2]) await files.check(loaded, now);
    return reads;
  };
  expect(await readsAfter(() => Bun.spawnSync(["mkfifo", file]))).toBe(0);
  expect(await readsAfter(() => writeFileSync(file, "max_connections: 22\n"))).toBe(1);
});

/** Returns a check of a file with a password in a file of its own, after its first run. */
async function checkOfNewFiles(name: string) {
  const [file, password] = [join(dir, `${name}.yaml`), join(dir, `${name}.password`)];
  const text = `authorization: { user: app, password_file: ${password} }\n`;
  writeFileSync(password, "old\n");
  writeFileSync(file, text);
  const load = () => loadConfiguration(file, { environment: {} });
  const loaded = load();
  const files = new FileCheck(async () => load(), file);
  await files.check(loaded, 0);
  const changedKeys = async (): Promise<string[]> => {
    for (const now of [1, 2]) await files.check(loaded, now);
    return files.resultFor(loaded).changes.map(({ key }) => key);
  };
  return { file, password, text, load, files, changedKeys };
}

test("a difference is no longer reported from the moment of a reload", async () => {
  const { file, text, load, files, changedKeys } = await checkOfNewFiles("edited");
  writeFileSync(file, `${text}max_connections: 22\n`);
  expect(await changedKeys()).toEqual(["max_connections"]);
  expect(files.resultFor(load()).changes).toEqual([]);
});

test("a changed password file is not reported, because it is applied without a reload", async () => {
  const { password, changedKeys } = await checkOfNewFiles("secret");
  writeFileSync(password, "a new one\n");
  expect(await changedKeys()).toEqual([]);
});
