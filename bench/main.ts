// `bun run bench`: runs the chosen suites with the given options, and prints and writes their reports.

import { join } from "node:path";
import { parseArgs } from "node:util";
import { REPO_ROOT, whyMissing } from "../test/lab/tools/nats-server.ts";
import { failuresOf, type WholeReport } from "./lib/report.ts";
import { NATS_LINE } from "./lib/systems.ts";
import { WARM_UP_SECONDS } from "./lib/warm-up.ts";
import { writeFiles } from "./report/out.ts";
import { footer, heading, summaryText } from "./report/summary.ts";
import { SIDECAR_HELP } from "./sidecar/selection.ts";
import { FIRST_SUITES, runSuites, SUITES } from "./suites.ts";

const HELP = `bun run bench [SUITE ...] [options]
bun run bench --from URL --to URL [options of isthmus bench]

Compares Isthmus with an unmodified nats-server, which is built with Go if necessary. Without a nats-server
or without root, it measures what it can and lists what it has left out. Without SUITE it takes about ten
minutes, prints a summary and writes bench/out/report.html. With SUITE it prints all figures, and writes
bench/out/SUITE.html. With --from it starts no servers, but loads yours: docs/how-to/load-test.md.

suites
${Object.entries(SUITES)
  .map(([name, [, summary]]) => `  ${name.padEnd(16)}  ${summary}`)
  .join("\n")}

options
  --quick           fewer cases and shorter rounds, as without SUITE
  --only TEXT       only cases whose name contains TEXT; -> stands for →. If none does, it lists them
  --warm-up N       the most seconds for which each system warms up for a case while the JIT compiler is busy
                    (default ${WARM_UP_SECONDS.full}, or ${WARM_UP_SECONDS.quick} with --quick)
  --markdown        prints the tables as Markdown
  --json            prints the report as JSON
  --isthmus PATH    another source tree or executable, for ${FIRST_SUITES.join(", ")}
  --env NAME=VALUE  for its processes there, such as BUN_OPTIONS='--cpu-prof --cpu-prof-dir=/tmp/p'

${SIDECAR_HELP}

options of scale
  --rounds N, --seconds N, --isthmus PATH  by default, 3 rounds of 2 s with this source tree

options of logins
  --rounds N        the number of rounds (default 15)
  --isthmus PATH    further ones run beside the first

options of tunnel
  --seconds N       the duration of the loads that have one
  --isthmus PATH    a second one is the baseline for the bytes on the WAN

options of throughput
  --rounds N, --seconds N  the number and the length of the rounds
  --system PATTERN  only the contenders whose name matches this regular expression
  --isthmus PATH    further ones run beside the first

Progress goes to stderr. The exit code is 1 if Isthmus lost, duplicated or changed a message, if a case
failed, or if every suite was left out.`;

const FLAG = { type: "boolean", default: false } as const;
const TEXT = { type: "string" } as const;
const TEXTS = { type: "string", multiple: true } as const;
const OPTIONS = {
  quick: FLAG,
  only: TEXT,
  "warm-up": TEXT,
  markdown: FLAG,
  json: FLAG,
  isthmus: TEXTS,
  env: TEXTS,
  mix: TEXT,
  variant: TEXT,
  system: TEXT,
  rounds: TEXT,
  seconds: TEXT,
  rate: TEXT,
  set: TEXT,
  help: FLAG,
} as const;

async function main(args: string[]): Promise<number> {
  if (args.some((arg) => /^--(from|to)(=|$)/.test(arg)))
    return await script("src/main.ts", ["bench", ...args]);
  const { values, positionals } = parseArgs({ args, allowPositionals: true, options: OPTIONS });
  if (values.help) {
    console.log(HELP);
    return 0;
  }
  if (whyMissing(NATS_LINE) !== undefined) await script("test/lab/tools/fetch.ts", [NATS_LINE], 2);
  const isFirstScreen = positionals.length === 0;
  const report = await runSuites(isFirstScreen ? FIRST_SUITES : positionals, {
    isthmus: [],
    env: [],
    ...values,
    quick: values.quick || isFirstScreen,
    "warm-up": values["warm-up"] ?? `${WARM_UP_SECONDS[values.quick ? "quick" : "full"]}`,
    only: (values.only ?? "").replaceAll("->", "→"),
  });
  const page = writeFiles(report, positionals.join("-") || "report");
  if (values.json) console.log(JSON.stringify(report, null, 2));
  else console.log(isFirstScreen && !values.markdown ? summaryText(report) : fullText(report));
  console.error(`Plots and all figures: ${page}`);
  const hasFigures = report.suites.some(({ figures }) => figures !== null);
  return hasFigures && failuresOf(report).length === 0 ? 0 : 1;
}

function fullText(report: WholeReport): string {
  const parts = [
    heading(report).join("\n"),
    ...report.suites.map(({ text }) => text),
    footer(report).join("\n"),
  ];
  return parts.filter((part) => part !== "").join("\n\n");
}

/** Runs a script of this repository, and returns its exit code. `output` is a file descriptor. */
function script(path: string, args: readonly string[], output = 1): Promise<number> {
  const command = [process.execPath, join(REPO_ROOT, path), ...args];
  return Bun.spawn(command, { stdio: ["inherit", output, "inherit"] }).exited;
}

try {
  process.exit(await main(process.argv.slice(2)));
} catch (error) {
  console.error(`bench: ${(error as Error).message}`);
  process.exit(1);
}
