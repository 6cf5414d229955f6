// The command `bun run sim hostile`. The seeds run in child processes, so that the search survives a seed
// that crashes or never ends.

import { join } from "node:path";
import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import { parseArgs } from "node:util";
import { seededInteger } from "../../lab/seed.ts";
import { UNIT_JIT } from "../../runner/jit.ts";
import { ASSERTIONS } from "./assertions.ts";
import { featuresOf, replayHostile } from "./judge.ts";
import { hostileTrialOf } from "./trial.ts";
import type { SeedResult } from "./worker.ts";

/** A process runs this many seeds, because it keeps every configuration that it has read. */
const BATCH_COUNT = 400;
const SKIPPED_MAX = 10_000;
/** A seed that takes longer on the clock is in an endless step. */
const HANG_MILLIS = 300_000;
const NO_RESULT = { attackCount: 0, lineCount: 0, owedCount: 0, isOutOfTime: false, reached: [] };

const OPTIONS = {
  minutes: { type: "string" },
  replay: { type: "string" },
  log: { type: "boolean" },
  bail: { type: "boolean" },
  with: { type: "string", multiple: true },
} as const;

/** Returns whether all is well. Throws if the arguments are invalid. */
export async function searchHostile(args: string[]): Promise<boolean> {
  const { values, positionals } = parseArgs({ args, options: OPTIONS, allowPositionals: true });
  if (values.replay !== undefined) return replayHostile(numberOf(values.replay), values.log === true);
  const minutes = values.minutes === undefined ? null : numberOf(values.minutes);
  const [
    count = minutes === null ? 1_000 : 2 ** 30,
    first = minutes === null ? 1 : 1 + seededInteger(2 ** 30),
  ] = positionals.map(numberOf);
  const startedAt = performance.now();
  const tally = new Tally();
  console.log(`The first seed is ${first}.`);
  for await (const [seed, result] of resultsOf(seedsWith(values.with ?? [], first, count))) {
    const seconds = (performance.now() - startedAt) / 1_000;
    tally.add(seed, result, seconds);
    if (seconds > 60 * (minutes ?? Number.POSITIVE_INFINITY) || (values.bail && tally.failedCount > 0)) break;
  }
  for (const seed of values.bail ? [] : new Set(tally.firstSeeds.values()))
    Bun.spawnSync([process.execPath, Bun.main, "hostile", "--replay", `${seed}`], {
      stdout: "inherit",
      env: { ...process.env, ...UNIT_JIT },
      timeout: HANG_MILLIS,
    });
  tally.print();
  return tally.failedCount === 0;
}

function numberOf(text: string): number {
  if (!(Number(text) > 0)) throw new Error(`"${text}" is not a positive number`);
  return Number(text);
}

/** Skips the seeds that lack one of the `wanted` names of a deployment, role or feature. */
function* seedsWith(wanted: readonly string[], first: number, count: number): Generator<number> {
  for (let seed = first, skipped = 0; seed < first + count; seed++) {
    const { layout } = hostileTrialOf(seed);
    const present = new Set([layout.deployment, ...layout.roles, ...featuresOf(layout)]);
    skipped = present.isSupersetOf(new Set(wanted)) ? 0 : skipped + 1;
    if (skipped === 0) yield seed;
    else if (skipped > SKIPPED_MAX) throw new Error(`no seed has ${wanted.join(" and ")}; see trial.ts`);
  }
}

async function* resultsOf(seeds: Generator<number>): AsyncGenerator<[number, SeedResult]> {
  const batch: number[] = [];
  for (;;) {
    while (batch.length < BATCH_COUNT) {
      const { value, done } = seeds.next();
      if (done) break;
      batch.push(value);
    }
    if (batch.length === 0) return;
    const command = [process.execPath, join(import.meta.dir, "worker.ts"), ...batch.map(String)];
    const worker = Bun.spawn(command, { env: { ...process.env, ...UNIT_JIT } });
    const watchdog = setTimeout(() => worker.kill("SIGKILL"), HANG_MILLIS);
    try {
      for await (const line of createInterface({ input: Readable.from(worker.stdout) })) {
        watchdog.refresh();
        yield [batch.shift()!, JSON.parse(line)];
      }
      await worker.exited;
      const why = `its process has ended with ${worker.signalCode ?? `status ${worker.exitCode}`}`;
      if (batch.length > 0) yield [batch.shift()!, { ...NO_RESULT, violations: [["crash", why]] }];
    } finally {
      clearTimeout(watchdog);
      worker.kill("SIGKILL");
    }
  }
}

class Tally {
  failedCount = 0;
  /** The first seed with each kind of violation. */
  readonly firstSeeds = new Map<string, number>();
  readonly #sums = { seeds: 0, inputs: 0, lines: 0, owed: 0, outOfTime: 0 };
  readonly #unreached = new Set(ASSERTIONS);

  add(seed: number, result: SeedResult, seconds: number): void {
    const sums = this.#sums;
    sums.seeds++;
    sums.inputs += result.attackCount;
    sums.lines += result.lineCount;
    sums.owed += result.owedCount;
    if (result.isOutOfTime) sums.outOfTime++;
    for (const place of result.reached) this.#unreached.delete(place);
    if (result.violations.length === 0) return;
    this.failedCount++;
    console.log(
      `seed ${seed} fails after ${seconds.toFixed()} s; again: bun run sim hostile --replay ${seed}`,
    );
    for (const [kind, example] of result.violations) {
      this.firstSeeds.getOrInsert(kind, seed);
      console.log(`    ${kind}: ${example}`);
    }
  }

  print(): void {
    const { seeds, inputs, lines, owed, outOfTime } = this.#sums;
    const unreached = [...this.#unreached];
    console.log(
      [`\nNo seed reached ${unreached.length} of ${ASSERTIONS.length} assertions:`, ...unreached].join(
        "\n    ",
      ),
    );
    console.log(
      `\n${inputs} hostile inputs had ${lines} extreme lines, and ${owed} honest deliveries were owed.`,
    );
    console.log(
      `${this.failedCount} of ${seeds} seeds fail, and ${outOfTime} ran out of time before their end.`,
    );
  }
}
