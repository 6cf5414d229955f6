// The notice that the tunnel's supervisor leaves for a bypass. `bun run test systemd` runs the whole script.

import { afterAll, expect, test } from "bun:test";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { openLogOutput } from "../../src/appliance/log/output.ts";
import { ROOT } from "../architecture/sources.ts";

const dir = mkdtempSync(join(tmpdir(), "isthmus-supervisor-"));
afterAll(() => rmSync(dir, { recursive: true, force: true }));

const FUNCTIONS = readFileSync(join(ROOT, "packaging/tunnel-supervisor"), "utf8").split("\ncase $verb")[0];

/** Replaces the programs that need systemd or root. The tunnel's journal is the file `journal`. */
const HOST = `
folder=. settings=journal
systemctl() { :; }; systemd-run() { :; }; rm() { :; }
journalctl() { cat journal; }
timeout() { printf 'isthmus tunnel prepare: '; cat journal; return 1; }`;

const FAILURES = [
  "isthmus tunnel run: the tunnel cannot start:",
  "[::]:7222 is in use",
  "isthmus-tunnel@nats.service: Failed with result 'exit-code'.",
];

test.each([
  ["start", "text", true],
  ["restart_in_bypass 0", "text", true],
  ["restart_in_bypass 0", "text", false],
  ["restart_in_bypass 0", "json", true],
] as const)("%s quotes only failures as the cause (%s log, times: %p)", (call, format, logtime) => {
  const file = join(dir, "journal");
  writeFileSync(file, "");
  const log = openLogOutput({ file, format, logtime }, 4711);
  log.write("warn", 0, "Plaintext passwords detected");
  log.write("error", 0, "Exiting after an internal error: the queue is negative");
  log.write("error", 0, "Error connecting to north: connection refused");
  log.close();
  writeFileSync(file, `${FAILURES.join("\n")}\n`, { flag: "a" });

  const run = Bun.spawnSync(["bash", "-c", `${FUNCTIONS}${HOST}\n${call}`, "bash", "", "nats"], { cwd: dir });
  expect([`${run.stderr}`, run.exitCode]).toEqual(["", 0]);
  expect(readFileSync(join(dir, "bypass"), "utf8").trim().split("\n")).toEqual([
    expect.stringContaining("bypass"),
    expect.stringContaining("the queue is negative"),
    ...FAILURES,
    expect.stringContaining("Correct the cause"),
  ]);
});
