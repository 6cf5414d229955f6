// `bun run pair`: kills, stops and freezes the active of two Isthmus servers beside a cluster, and shows what
// becomes of the messages. `--failures` also cuts connections.

import { table } from "../../src/cli/output.ts";
import { whyMissing } from "../../test/support/nats-server.ts";
import type { Delivery } from "../../test/support/steady-traffic.ts";
import { green, red } from "../terminal.ts";
import { Pair, type Step } from "./pair.ts";
import { CUTS, FACING_STEPS, START, STEPS } from "./steps.ts";

const HEAD = ["", "sent", "lost", "doubled", "out of order", "longest gap"];

interface Outcome {
  readonly cells: string[];
  readonly doubled: number;
}

async function main(): Promise<number> {
  const missing = whyMissing("2.15");
  if (missing !== undefined) throw new Error(missing);
  console.log("A cluster of three nats-servers, two Isthmus servers beside it, and another region.");
  console.log("A message every 5 ms in each direction:\n");
  const begin = (): Promise<Pair> => Pair.start("2.15");
  const outcomes = await run(STEPS, begin);
  if (process.argv.includes("--failures")) {
    outcomes.push(...(await run([START, ...CUTS], begin)).slice(1));
    outcomes.push(
      ...(await run(FACING_STEPS, Pair.startFacing, "two pairs that face each other: ")).slice(1),
    );
  }
  const doubled = outcomes.reduce((sum, outcome) => sum + outcome.doubled, 0);
  console.log(`\n${table([HEAD, ...outcomes.map(({ cells }) => cells)], 1).join("\n")}\n`);
  console.log(doubled === 0 ? green("Nothing arrived twice.") : red(`${doubled} messages arrived twice.`));
  return doubled === 0 ? 0 : 1;
}

/** Starts a new pair for these steps. */
async function run(steps: readonly Step[], begin: () => Promise<Pair>, prefix = ""): Promise<Outcome[]> {
  if (steps.length === 0) return [];
  const pair = await begin();
  const outcomes: Outcome[] = [];
  try {
    for (const step of steps) {
      outcomes.push(outcomeOf(prefix + step.name, await pair.run(step), step));
      console.log(`  ${prefix}${step.name}; active: ${pair.active.name}`);
    }
  } finally {
    await pair.close();
  }
  return outcomes;
}

function outcomeOf(name: string, deliveries: readonly Delivery[], { cutsCluster }: Step): Outcome {
  const sum = (of: "sent" | "lost" | "doubled" | "reordered"): number =>
    deliveries.reduce((total, each) => total + each[of], 0);
  const gap = Math.max(...deliveries.map(({ longestGapMillis }) => longestGapMillis));
  const counts = [sum("sent"), sum("lost"), sum("doubled"), sum("reordered")].map(String);
  return { cells: [name, ...counts, `${gap} ms`], doubled: cutsCluster === true ? 0 : sum("doubled") };
}

try {
  process.exit(await main());
} catch (error) {
  console.error(`\n${red("pair:")} ${(error as Error).message}`);
  process.exit(1);
}
