// `bun run lab soak`: see docs/develop/soak.md.

import { join } from "node:path";
import { parseArgs } from "node:util";
import { whyNoLastRelease } from "../../tools/last-release.ts";
import { REPO_ROOT } from "../../tools/nats-server.ts";
import { FAULTS } from "./faults.ts";
import { brokenIn, reportOf } from "./report.ts";
import { soak } from "./soak.ts";

const HELP = `bun run lab soak [options]

Causes random faults in four regions under traffic, and checks what the guides promise. The exit code is 1
if a promise was broken.

options
  --hours N       how long it runs (default 1); 0 runs one round, in about a minute
  --seed N        decides all faults (default: random); with an odd seed all links have TLS
  --only PATTERN  only faults whose name matches this regular expression
  --out FOLDER    for the logs of rounds with findings (default bench/out/soak)

faults
${[...new Set(FAULTS.map(({ name }) => `  ${name}`))].join("\n")}`;

const OPTIONS = {
  hours: { type: "string", default: "1" },
  seed: { type: "string", default: String(Math.floor(Math.random() * 2 ** 31)) },
  only: { type: "string", default: "" },
  out: { type: "string", default: join(REPO_ROOT, "bench/out/soak") },
  help: { type: "boolean" },
} as const;

export async function soakCommand(args: string[]): Promise<boolean> {
  const { values } = parseArgs({ args, options: OPTIONS });
  if (values.help) {
    console.log(HELP);
    return true;
  }
  const { hours, seed, only, out } = values;
  if (!/^\d*\.?\d+$/.test(hours)) throw new Error(`--hours: expected a number, got "${hours}"`);
  if (!/^\d{1,10}$/.test(seed)) throw new Error(`--seed: expected up to ten digits, got "${seed}"`);
  if (process.platform !== "linux") throw new Error("it needs Linux");
  const missing = whyNoLastRelease();
  if (missing !== undefined) console.log(`One upgrade is left out, so seeds have other faults: ${missing}`);
  const run = await soak({ hours: Number(hours), seed: Number(seed), only, out }, console.log);
  console.log(`\n${reportOf(run)}`);
  return brokenIn(run).length === 0;
}
