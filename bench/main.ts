// `bun run bench`: runs the chosen suites with the given options, and prints and writes their reports.

import { constants } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { REPO_ROOT, whyMissing } from "../test/lab/tools/nats-server.ts";
import { endProgress } from "./lib/progress.ts";
import { failuresOf, type WholeReport } from "./lib/report.ts";
import { NATS_LINE } from "./lib/systems.ts";
import { WARM_UP_SECONDS, warmUpMillisOf } from "./lib/warm-up.ts";
import { writeFiles } from "./report/out.ts";
import { answersText, fullText } from "./report/text.ts";
import { checkSuites, DEFAULT_SUITES, Run, SUITES } from "./suites.ts";

const HELP = `bun run bench [SUITE ...] [options]
bun run bench --from URL --to URL [options of isthmus bench]

Compares Isthmus with an unmodified nats-server, which is built with Go if necessary. Without SUITE, it
answers five questions in about five minutes, and writes bench/out/report.html. With SUITE, it prints all
figures, and writes bench/out/SUITE.html. With --from, it loads your own servers: docs/how-to/load-test.md.

suites
${Object.entries(SUITES)
  .map(([name, [, summary]]) => `  ${name.padEnd(16)}  ${summary}`)
  .join("\n")}

options
  --quick           fewer cases, shorter rounds and short warm-ups, as without SUITE
  --only TEXT       only cases whose name contains TEXT; -> stands for →. If none does, it lists them
  --warm-up N       the longest warm-up for each case and system, in seconds
                    (default ${WARM_UP_SECONDS.full}, or ${WARM_UP_SECONDS.quick} with --quick)
  --markdown        prints the tables as Markdown
  --json            prints the report as JSON
  --isthmus PATH    another source tree or executable; some suites compare several
  --env NAME=VALUE  for the processes of Isthmus, such as BUN_OPTIONS='--cpu-prof --cpu-prof-dir=/tmp/p'

Some suites also take --rounds, --seconds, --system, --mix, --variant, --rate, --set or --cpu-limit: see
docs/develop/benchmarks.md. Ctrl-C prints what has been measured. The exit code is 1 if Isthmus lost,
duplicated or changed a message, if a case failed, or if every suite was left out.`;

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
  "cpu-limit": TEXT,
  help: FLAG,
} as const;

async function main(args: string[]): Promise<number> {
  // The load test replaces this process, so it receives the signals and sets the exit code itself.
  if (args.some((arg) => /^--(from|to)(=|$)/.test(arg)))
    process.execve!(process.execPath, commandOf("src/main.ts", "bench", ...args), process.env);
  const { values, positionals } = parseArgs({ args, allowPositionals: true, options: OPTIONS });
  if (values.help) {
    console.log(HELP);
    return 0;
  }
  const isDefault = positionals.length === 0;
  const quick = values.quick || isDefault;
  const options = {
    isthmus: [],
    env: [],
    ...values,
    quick,
    markdown: values.markdown && !isDefault,
    "warm-up": values["warm-up"] ?? `${WARM_UP_SECONDS[quick ? "quick" : "full"]}`,
    only: (values.only ?? "").replaceAll("->", "→"),
  };
  checkSuites(positionals);
  if (isDefault && options.only !== "")
    throw new Error("--only selects cases of a suite, so name the suite too");
  warmUpMillisOf(options);
  if (whyMissing(NATS_LINE) !== undefined) await buildNatsServer();
  const run = new Run(isDefault ? DEFAULT_SUITES : positionals, options);
  const publish = (report: WholeReport): void => {
    endProgress();
    const page = writeFiles(report, positionals);
    if (values.json) console.log(JSON.stringify(report, null, 2));
    else console.log(isDefault ? answersText(report, values.markdown) : fullText(report));
    console.error(`Plots and all figures: ${page}`);
  };
  // The laboratory kills its servers and removes its folders when the process exits. These listeners stay
  // meanwhile, because `bun run` sends Ctrl-C a second time.
  for (const signal of ["SIGINT", "SIGTERM"] as const) {
    process.prependListener(signal, () => {
      publish(run.report());
      process.exit(128 + constants.signals[signal]);
    });
  }
  await run.measure();
  const report = run.report();
  publish(report);
  const hasFigures = report.suites.some(({ figures }) => figures !== null);
  return hasFigures && failuresOf(report).length === 0 ? 0 : 1;
}

/** The build has a process group of its own, so that the compiler also ends when this process does. */
async function buildNatsServer(): Promise<void> {
  const command = commandOf("test/lab/tools/fetch.ts", NATS_LINE);
  const build = Bun.spawn(command, { stdio: ["ignore", 2, 2], detached: true });
  const stop = () => process.kill(-build.pid, "SIGINT");
  process.once("exit", stop);
  await build.exited;
  process.off("exit", stop);
}

function commandOf(script: string, ...args: readonly string[]): string[] {
  return [process.execPath, join(REPO_ROOT, script), ...args];
}

try {
  process.exit(await main(process.argv.slice(2)));
} catch (error) {
  console.error(`bench: ${(error as Error).message}`);
  process.exit(1);
}
