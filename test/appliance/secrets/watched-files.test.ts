// Only the files that have changed are reported, and only when nothing is being written any more.

import { afterEach, beforeEach, expect, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { WatchedFiles } from "../../../src/appliance/secrets/watched-files.ts";

let dir: string;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), "isthmus-watched-"));
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

test("a changed file is returned once, at the second check after its change", () => {
  const [password, other] = [join(dir, "password"), join(dir, "other")];
  for (const file of [password, other]) writeFileSync(file, "old");
  const watched = new WatchedFiles([password, other]);
  expect(watched.check()).toEqual([]);
  writeFileSync(other, "newer");
  expect([watched.check(), watched.check(), watched.check()]).toEqual([[], [other], []]);
});
