// `bun run lab soak`: see docs/develop/soak.md.

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { whyNoLastRelease } from "../../tools/last-release.ts";
import { REPO_ROOT } from "../../tools/nats-server.ts";
import { FAULTS } from "./faults.ts";
import { brokenIn, type Run, reportOf } from "./report.ts";
import { soak } from "./soak.ts";

const HELP = `bun run lab soak [options]
bun run lab soak [--write-docs] RESULT.json ...

Causes random faults in four regions under traffic, and checks what the guides promise. With results of
earlier runs, it only prints their tables. The exit code is 1 if a promise was broken.

options
  --hours N       how long it runs (default 1); 0 runs one round, in about a minute
  --seed N        decides all faults (default: random); with an odd seed all links have TLS
  --only PATTERN  only faults whose name matches this regular expression
  --out FOLDER    for the result, and for the logs of rounds with findings (default bench/out/soak)
  --write-docs    writes the tables into docs/develop/soak.md

faults
${[...new Set(FAULTS.map(({ name }) => `  ${name}`))].join("\n")}`;

const OPTIONS = {
  hours: { type: "string", default: "1" },
  seed: { type: "string", default: String(Math.floor(Math.random() * 2 ** 31)) },
  only: { type: "string", default: "" },
  out: { type: "string", default: join(REPO_ROOT, "bench/out/soak") },
  "write-docs": { type: "boolean" },
  help: { type: "boolean" },
} as const;

const PAGE = join(REPO_ROOT, "docs/develop/soak.md");
const MARK = "<!-- Below this line `bun run lab soak --write-docs` writes the results. -->";

export async function soakCommand(args: string[]): Promise<boolean> {
  const { values, positionals } = parseArgs({ args, options: OPTIONS, allowPositionals: true });
  if (values.help) {
    console.log(HELP);
    return true;
  }
  const saved = positionals.map((file) => JSON.parse(readFileSync(file, "utf8")) as Run);
  const runs = saved.length > 0 ? saved : [await newRun(values)];
  const report = reportOf(runs);
  console.log(`\n${report}`);
  if (values["write-docs"])
    writeFileSync(PAGE, `${readFileSync(PAGE, "utf8").split(MARK)[0]}${MARK}\n\n${report}\n`);
  return runs.flatMap(brokenIn).length === 0;
}

function newRun({ hours, seed, only, out }: Record<"hours" | "seed" | "only" | "out", string>): Promise<Run> {
  if (!/^\d*\.?\d+$/.test(hours)) throw new Error(`--hours: expected a number, got "${hours}"`);
  if (!/^\d{1,10}$/.test(seed)) throw new Error(`--seed: expected up to ten digits, got "${seed}"`);
  if (process.platform !== "linux") throw new Error("it needs Linux");
  const missing = whyNoLastRelease();
  if (missing !== undefined) console.log(`One upgrade is left out, so seeds have other faults: ${missing}`);
  return soak({ hours: Number(hours), seed: Number(seed), only, out }, console.log);
}
