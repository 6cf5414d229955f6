// Runs before the tests of each process (bunfig.toml), and sets what bunfig.toml has no key for.

import { afterAll, setDefaultTimeout } from "bun:test";
import { readFileSync } from "node:fs";
import * as fc from "fast-check";
import { restartSeededSequence, TEST_SEED } from "../lab/seed.ts";
import { checkLogs } from "../lab/unexpected-errors.ts";
import { UNIT_JIT } from "./jit.ts";

/** Some tests compute for half a minute, and a busy machine takes several times as long. */
const TEST_MILLIS = 300_000;

// Plain `bun test` starts without the engine's options, so it replaces itself with a process that has them.
// Only Linux reveals the original command line, and a worker of --parallel would lose its connection.
const { BUN_JSC_useFTLJIT, BUN_TEST_WORKER_ID } = process.env;
if (BUN_JSC_useFTLJIT === undefined && BUN_TEST_WORKER_ID === undefined && process.platform === "linux") {
  const commandLine = readFileSync("/proc/self/cmdline", "utf8").split("\0").slice(0, -1);
  process.execve!(process.execPath, commandLine, { ...process.env, ...UNIT_JIT });
}

// Bun resets the default timeout for each file, but runs a preload only once.
Bun.plugin({
  name: "before each test file",
  setup(build) {
    build.onResolve({ filter: /\.test\.ts$/ }, () => {
      setDefaultTimeout(TEST_MILLIS);
      restartSeededSequence();
    });
  },
});

afterAll(checkLogs);

fc.configureGlobal({ seed: TEST_SEED });
console.error(`TEST_SEED=${TEST_SEED}`);
