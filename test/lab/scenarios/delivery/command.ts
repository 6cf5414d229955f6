// `bun run lab delivery`: tries each everyday fault on each kind of link, and compares what `isthmus status`
// says with what became of the messages. docs/develop/tests.md.

import { parseArgs, styleText } from "node:util";
import { whyNoCertificates } from "../../certificates.ts";
import { whyMissing } from "../../tools/nats-server.ts";
import { IS_ISOLATED, ISOLATED, whyNoLan } from "../../wan/lan.ts";
import { executableToTest, integerOf } from "../seeded-command.ts";
import { CELLS, type Judged, judgeAll } from "./cell.ts";
import { FAULTS } from "./faults.ts";
import { judgeHops } from "./hops.ts";
import { isWrong, type Verdict } from "./verdict.ts";

const OPTIONS = {
  jobs: { type: "string", default: "16" },
  list: { type: "boolean" },
  hops: { type: "boolean" },
  help: { type: "boolean" },
} as const;

const USAGE = `bun run lab delivery [WORD…] [options]
Runs the cells whose name contains one of the words, or all. A name is like "route: wrong password".
  --jobs N  the number of cells that run at once (default ${OPTIONS.jobs.default})
  --list    prints the names of the cells, and runs nothing
  --hops    runs the faults at each hop of a tunnel instead, which need an idle machine
$ISTHMUS_TEST_EXECUTABLE names the executable to test. Without it, the sources are compiled.`;

export async function deliveryCommand(args: string[]): Promise<boolean> {
  const { values, positionals: words } = parseArgs({ args, options: OPTIONS, allowPositionals: true });
  const names = (name: string, word: string): boolean =>
    CELLS.some((cell) => cell.name === word) ? name === word : name.includes(word);
  const isChosen = (name: string) => words.length === 0 || words.some((word) => names(name, word));
  const cells = CELLS.filter(({ name }) => isChosen(name));
  if (values.help || values.list) {
    console.log(values.help ? USAGE : cells.map(({ name }) => name).join("\n"));
    return true;
  }
  const why = whyMissing("2.15") ?? whyNoCertificates() ?? whyNoLan();
  if (why !== undefined) throw new Error(why);
  if (values.hops) return judgeHops(isChosen);
  if (cells.length === 0) throw new Error("no cell has such a name");
  if (!IS_ISOLATED) {
    const child = Bun.spawn([...ISOLATED, ...process.argv], { stdout: "inherit", stderr: "inherit" });
    process.on("exit", () => child.kill());
    return (await child.exited) === 0;
  }
  const results = await judgeAll(cells, await executableToTest(), integerOf("jobs", values.jobs, 1), print);
  console.log(`\n${tableOf(results)}\n\n${totalsOf(results)}`);
  return !results.some(({ verdict }) => isWrong(verdict));
}

function print({ cell, verdict, lines }: Judged): void {
  const mark = isWrong(verdict) ? styleText("red", "✗") : styleText("green", "✓");
  console.log([`${mark} ${cell.name}: ${verdict}`, ...lines].join("\n    "));
}

/** A row for each fault, and a column for each kind of link. */
function tableOf(results: readonly Judged[]): string {
  const byLink = Map.groupBy(results, ({ cell }) => cell.link.name);
  const rows = [["", ...byLink.keys()]];
  for (const fault of FAULTS) {
    const verdicts = [...byLink.values()].map((all) => all.find(({ cell }) => cell.fault === fault)?.verdict);
    if (verdicts.some(Boolean)) rows.push([fault.name, ...verdicts.map((verdict) => verdict ?? "-")]);
  }
  const widths = rows[0]!.map((_, column) => Math.max(...rows.map((row) => row[column]!.length)));
  const lineOf = (row: string[]) => row.map((text, column) => text.padEnd(widths[column]!)).join("  ");
  return rows.map((row) => lineOf(row).trimEnd()).join("\n");
}

function totalsOf(results: readonly Judged[]): string {
  const { healthy = [], faulty = [] } = Object.groupBy(results, ({ cell }) =>
    cell.fault.cause === null ? "healthy" : "faulty",
  );
  const count = (all: readonly Judged[], wanted: Verdict) =>
    all.filter(({ verdict }) => verdict === wanted).length;
  const [right, missed, unknowable] = [
    count(faulty, "right"),
    count(faulty, "missed"),
    count(faulty, "unknowable"),
  ];
  const broken = right + missed + unknowable + count(faulty, "misleading");
  const percent = broken === 0 ? "" : ` (${Math.floor((100 * right) / broken)}%)`;
  return [
    `Broken setups whose cause is named rightly: ${right} of ${broken}${percent}`,
    `Broken setups with "no problems", apart from the list: ${missed}`,
    `Broken setups on the list of what a server cannot know: ${unknowable}`,
    `False alarms: ${count(healthy, "false alarm")} in ${healthy.length} healthy setups`,
    `Faults without a lasting loss: ${count(faulty, "no loss")}`,
    `Cells that did not run: ${count(results, "not run")}`,
  ].join("\n");
}
