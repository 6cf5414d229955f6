// Generates docs/develop/benchmarks.md from a report: machine, versions, method, tables, targets, plots. A
// run of single suites has a page of its own. Don't edit these files by hand.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { type CapacityReport, cells } from "../capacity/capacity.ts";
import { figureText } from "../lib/ratios.ts";
import { failuresOf, type Report, type WholeReport } from "../lib/report.ts";
import { SUITES } from "../suites.ts";
import { chartsOf } from "./charts.ts";
import { cellText } from "./escape.ts";
import { slugOf, svgFiles, written } from "./out.ts";
import { slowerRows } from "./slower.ts";
import { cellsOf, targetRows, timesText } from "./targets.ts";

const DOCS = join(import.meta.dir, "../../docs/develop");
const FIGURES = "benchmarks";

/** `suites` are the names of the run, none for the whole one. Returns the paths of the written files. */
export function writeDocs(report: WholeReport, suites: readonly string[]): string[] {
  if (suites.join() === "capacity") return [writeCapacity(report)];
  const name = ["benchmarks", ...suites].join("-");
  return [written(DOCS, `${name}.md`, docsText(report, suites)), ...svgFiles(report, join(DOCS, FIGURES))];
}

/** Operators read this table, so it is a part of their page: the lines between two comments. */
function writeCapacity(report: WholeReport): string {
  const [dir, name] = [join(DOCS, "../operate"), "capacity.md"];
  const suite = report.suites[0] as CapacityReport;
  const [head, ...rows] = cells(suite);
  const lines = [
    ...machineLines({ ...report, machine: suite.machine }),
    "",
    ...markdown(head!, rows),
    ...failuresOf([suite]).flatMap((failure) => ["", `Failed: ${cellText(failure.split(/[;\n]/)[0]!)}`]),
  ];
  const between = /(?<=--write-docs`\. -->\n).*?(?=<!-- End)/s;
  const page = readFileSync(join(dir, name), "utf8").replace(between, () => `\n${lines.join("\n")}\n\n`);
  return written(dir, name, page);
}

export function docsText(report: WholeReport, suites: readonly string[] = []): string {
  const command = ["bun run bench", ...suites].join(" ");
  return `${[
    ["# Benchmarks", ...suites].join(" "),
    "",
    `<!-- Written by \`${command} --write-docs\`. -->`,
    "",
    ...machineLines(suites.length === 0 ? report : { ...report, machine: report.suites[0]!.machine }),
    "",
    ...(suites.length === 0 ? METHOD : [`Measured by \`${command}\`.`]),
    "",
    ...slowerLines(report),
    "## Targets",
    "",
    "These are goals of the developers, not promises. Some are above what *possible* shows.",
    "",
    ...targetLines(report),
    "",
    ...chartsOf(report).flatMap(({ title }) => [`![${title}](${FIGURES}/${slugOf(title)}.svg)`, ""]),
    ...report.suites.flatMap(suiteLines),
  ]
    .join("\n")
    .trimEnd()}\n`;
}

const METHOD = [
  "## Method",
  "",
  "`bun run bench` runs these benchmarks in about 25 minutes, and",
  '`bun run bench subjects --only "client->gateway 128 B, 100,000 subjects"` runs the cases of one suite that',
  "have this in their name. `bun bench/compare/main.ts` compares a run with `bench/baseline.json` and fails if a",
  "ratio fell by more than 15 %.",
  "",
  "Isthmus and an unmodified nats-server get the same load from the same generator, in alternating rounds",
  "of one run. The measured server has a CPU core of its own; generator and receiver share another one.",
  "nats-server runs with `GOMAXPROCS=1`, which is its fastest mode on one core, and Isthmus with",
  "`BUN_GC_TIMER_INTERVAL=10000`, as in its packages. Every message is counted,",
  "and a run with lost or duplicate messages fails. A figure is the median of its rounds, and a ratio the",
  "median of the ratios of the rounds. A ratio above 1 means that Isthmus is better. CPU is the user and",
  "system time of the process. Latency is measured from the planned time of each message, so a pause",
  "counts for every message that had to wait. In *tails* it is measured from the write, which leaves out",
  "the pauses of the generator.",
  "",
  "*possible* is the ratio that a minimal C program reaches in the same run: for messages a relay that",
  "does not parse them, for interest a gateway that only stores the received lines in a hash table.",
  "",
  "In the names of cases, *receive* means that a server receives interest from a gateway, and *send* that",
  "it sends interest. 100×1,000 stands for 100 accounts with 1,000 subjects each. *÷ Isthmus* is the CPU",
  "time of the named program divided by that of Isthmus.",
];

function machineLines({ machine, systems, seconds, quick }: WholeReport): string[] {
  const bound = machine.pinning;
  const pinned =
    bound === null ? "nothing is pinned" : `system on core ${bound.system}, load on core ${bound.load}`;
  return [
    `${systems.isthmus} compared with ${systems.nats}. ${machine.cpu}, ${machine.cores} cores, ${machine.memoryGib} GiB,`,
    `${machine.kernel}, Bun ${machine.bun}; ${pinned}; ${machine.date}; ${seconds} s${quick ? ", quick" : ""}.`,
  ];
}

function targetLines(report: WholeReport): string[] {
  const rows = targetRows(report).map(cellsOf);
  return markdown(["suite", "case", "result", "target", "possible", ""], rows);
}

function slowerLines(report: WholeReport): string[] {
  const rows = slowerRows(report);
  if (rows.length === 0) return [];
  return [
    "## Where Isthmus is slower, and why",
    "",
    ...markdown(["suite", "case", "ratio", "why"], rows),
    "",
    "[Large deployments](../operate/capacity.md#large-deployments) have a table of their own.",
    "",
  ];
}

function suiteLines(report: Report): string[] {
  const { suite, ratios, failures, isEmpty } = report;
  const rows = ratios.map((ratio) => [
    ratio.name,
    figureText(ratio.nats),
    figureText(ratio.isthmus),
    ratio.unit,
    timesText(ratio),
  ]);
  const details = isEmpty === true ? undefined : SUITES[suite]?.text(report).trim();
  // Without a comparison, the details are the report.
  if (rows.length === 0 && details !== undefined) return [`## ${suite}`, "", "```text", details, "```", ""];
  return [
    `## ${suite}`,
    "",
    ...markdown(["case", "nats-server or relay", "Isthmus", "unit", "ratio"], rows),
    "",
    ...(failures ?? []).flatMap((failure) => [`Failed: ${cellText(failure)}`, ""]),
    // Rates, percentiles and other details that only this suite has.
    ...(details === undefined
      ? []
      : ["<details><summary>all figures</summary>", "", "```text", details, "```", "", "</details>", ""]),
  ];
}

function markdown(head: readonly string[], rows: readonly (readonly string[])[]): string[] {
  const line = (cells: readonly string[]): string => `| ${cells.map(cellText).join(" | ")} |`;
  return [line(head), line(head.map(() => "---")), ...rows.map(line)];
}
