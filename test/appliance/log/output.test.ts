// A reload may change the log's destination. No line is lost or written twice, and the latest lines are kept
// in memory.

import { afterAll, beforeAll, expect, test } from "bun:test";
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ServerLog } from "../../../src/appliance/log/output.ts";
import { readConfiguration } from "../../../src/config/read/read.ts";

let dir: string;
beforeAll(() => {
  dir = mkdtempSync(join(tmpdir(), "isthmus-outlet-"));
});
afterAll(() => rmSync(dir, { recursive: true, force: true }));

const CLOCK = { now: () => 0 };

function logOf(settings: object) {
  const text = JSON.stringify({ listen: "127.0.0.1:-1", logtime: false, ...settings });
  return readConfiguration(text, { file: "isthmus.yaml", environment: {} }).configuration.log;
}

const said = (file: string): string[] =>
  [...readFileSync(file, "utf8").matchAll(/\] ([^[\]\n]*)\n/g)].map(([, words]) => words!);

test("a new configuration of the log applies when it is used", () => {
  const [one, two] = [join(dir, "one.log"), join(dir, "two.log")];
  const [before, after] = [logOf({ log_file: one }), logOf({ log_file: two, debug: true })];
  const outlet = new ServerLog(before, CLOCK);
  const { log } = outlet;
  log.info("first");
  outlet.stage(before, after).drop();
  log.info("stays");
  log.info("stays");
  outlet.stage(before, after).use();
  log.debug("moved");
  expect(said(one)).toEqual(["first", "stays", "stays (repeated 1 time)"]);
  expect(said(two)).toEqual(["moved"]);
  expect(outlet.recent().map((line) => line.split("] ").at(-1))).toEqual(
    [...said(one), ...said(two)].map((line) => `${line}\n`),
  );
  expect(outlet.reopen()).toBe(true);
});

test("a new size limit applies to the open file, and a file that cannot be opened changes nothing", () => {
  const file = join(dir, "same.log");
  const [before, after] = [logOf({ log_file: file }), logOf({ log_file: file, log_size_limit: 1024 })];
  const outlet = new ServerLog(before, CLOCK);
  expect(() => outlet.stage(before, logOf({ log_file: join(dir, "absent", "x.log") }))).toThrow(/absent/);
  outlet.log.info("a".repeat(2_000));
  expect(readdirSync(dir).filter((name) => name.startsWith("same.log"))).toEqual(["same.log"]);
  outlet.stage(before, after).use();
  outlet.log.info("b");
  expect(readdirSync(dir).filter((name) => name.startsWith("same.log"))).toHaveLength(2);
  expect(existsSync(file)).toBe(true);
});

test("the lines kept for display have a maximum number and size, whatever peers cause to be logged", () => {
  const outlet = new ServerLog(logOf({ log_file: join(dir, "kept.log") }), CLOCK);
  const { log } = outlet;
  for (let i = 0; i < 1_500; i++) log.warn(`short ${i}`);
  expect(outlet.recent()).toHaveLength(1_000);
  for (let i = 0; i < 1_000; i++) log.warn(`cid:${i} - said "${"x".repeat(15_000)}"`);
  const kept = outlet.recent();
  expect(kept.at(-1)).toContain("cid:999 ");
  expect(kept.length).toBeGreaterThan(200);
  expect(kept.join("").length).toBeLessThanOrEqual(1_048_576);
});
