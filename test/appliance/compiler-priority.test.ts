// The threads of a real process, on one core and on all.

import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";

function lowered(...prefix: string[]): Promise<unknown> {
  const { stdout } = Bun.spawn([...prefix, process.execPath, join(import.meta.dir, "compiling-program.ts")]);
  return new Response(stdout).json();
}

// Only Linux has taskset, and priorities for single threads.
test.if(Bun.which("taskset") !== null)(
  "on one core, only the compilers get a lower priority",
  async () => {
    const [, core] = /Cpus_allowed_list:\s*(\d+)/.exec(readFileSync("/proc/self/status", "utf8"))!;
    expect(await lowered("taskset", "-c", core!)).toMatchObject({ main: false, compilers: [true] });
    if (availableParallelism() > 1)
      expect(await lowered()).toMatchObject({ main: false, compilers: [false] });
  },
  20_000,
);
