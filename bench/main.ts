// `bun run bench`: runs the chosen suites with the given options, and prints and writes their reports.

import { readFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { writeBaseline } from "./compare/baseline.ts";
import { failuresOf, type SuiteOptions, type WholeReport } from "./lib/report.ts";
import { writeDocs } from "./report/docs.ts";
import { outFiles } from "./report/out.ts";
import { wholeText } from "./report/text.ts";
import { runSuites } from "./run.ts";
import { SIDECAR_HELP } from "./sidecar/selection.ts";
import { SUITES, suitesNamed } from "./suites.ts";

const HELP = `bun run bench [SUITE ...] [options]

Compares Isthmus with an unmodified nats-server, which is downloaded if necessary. Without SUITE it runs all
suites that are not marked "only if named", in about 25 minutes (--quick: three). Prints tables, and writes
bench/out/report.html with plots; with SUITE, bench/out/SUITE.html.

suites
${Object.entries(SUITES)
  .map(([name, { summary }]) => `  ${name.padEnd(12)}  ${summary}`)
  .join("\n")}

options
  --quick           fewer cases, shorter rounds
  --json            prints the report as JSON instead of tables
  --only TEXT       only cases whose name contains TEXT; -> stands for →. If none does, it lists them
  --self            compares nats-server with itself: the difference from 1 is the error of the method
  --minutes N       duration of "subjects --only flood" (default 5)
  --from FILE       uses a saved report (a .json file in bench/out) instead of a run
  --write-docs      writes docs/develop/benchmarks.md and its plots; with SUITE benchmarks-SUITE.md;
                    with capacity the table in docs/operate/capacity.md
  --write-baseline  writes bench/baseline.json, which bun bench/compare/main.ts uses
  --help            prints this text

${SIDECAR_HELP}

Progress goes to stderr. The exit code is 1 if a message was lost, duplicated or changed, or a case failed.`;

async function main(args: readonly string[]): Promise<number> {
  const { values, positionals } = parseArgs({
    args: [...args],
    allowPositionals: true,
    options: {
      quick: { type: "boolean", default: false },
      json: { type: "boolean", default: false },
      self: { type: "boolean", default: false },
      only: { type: "string", default: "" },
      minutes: { type: "string", default: "5" },
      isthmus: { type: "string", multiple: true, default: [] },
      env: { type: "string", multiple: true, default: [] },
      mix: { type: "string" },
      variant: { type: "string" },
      system: { type: "string" },
      rounds: { type: "string" },
      seconds: { type: "string" },
      rate: { type: "string" },
      set: { type: "string" },
      markdown: { type: "boolean", default: false },
      from: { type: "string" },
      "write-docs": { type: "boolean", default: false },
      "write-baseline": { type: "boolean", default: false },
      help: { type: "boolean", default: false },
    },
  });
  if (values.help) {
    console.log(HELP);
    return 0;
  }
  const minutes = Number(values.minutes);
  if (!(minutes > 0)) throw new Error(`--minutes: expected a number above 0, got "${values.minutes}"`);
  const options: SuiteOptions = { ...values, minutes, only: values.only.replaceAll("->", "→") };
  const report =
    values.from === undefined
      ? await runSuites(suitesNamed(positionals), options)
      : (JSON.parse(readFileSync(values.from, "utf8")) as WholeReport);
  const isNew = values.from === undefined && report.suites.some(({ isEmpty }) => isEmpty !== true);
  const files = isNew ? outFiles(report, positionals.join("-") || "report") : [];
  console.log(values.json ? JSON.stringify(report, null, 2) : wholeText(report));
  if (values["write-docs"]) files.push(...writeDocs(report, positionals));
  if (values["write-baseline"]) files.push(writeBaseline(report));
  for (const file of files) console.error(`wrote ${file}`);
  return failuresOf(report.suites).length === 0 ? 0 : 1;
}

try {
  process.exit(await main(process.argv.slice(2)));
} catch (error) {
  console.error(`bench: ${(error as Error).message}`);
  process.exit(1);
}
