// Runs seeds for search.ts in a process of its own, and prints one line of JSON after each.
// Usage: bun test/simulation/hostile/worker.ts SEED…

import { recordAssertions } from "./assertions.ts";

export interface SeedResult {
  /** The kind of each violation, and its first example. */
  readonly violations: readonly [kind: string, example: string][];
  readonly attackCount: number;
  readonly lineCount: number;
  readonly owedCount: number;
  readonly isOutOfTime: boolean;
  /** The assertions that this process has reached so far. */
  readonly reached: readonly string[];
}

const reached = recordAssertions();
const { judge } = await import("./judge.ts");
const { hostileTrialOf } = await import("./trial.ts");

for (const seed of process.argv.slice(2).map(Number)) {
  const { checker, attackCount, lineCount, owedCount, isOutOfTime } = judge(hostileTrialOf(seed));
  const counts = { attackCount, lineCount, owedCount, isOutOfTime };
  const result: SeedResult = { violations: [...checker.violations], ...counts, reached: [...reached] };
  console.log(JSON.stringify(result));
  // The real timers of a finished run would otherwise keep its memory.
  await Bun.sleep(0);
}
process.exit(0);
