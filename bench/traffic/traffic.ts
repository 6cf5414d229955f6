// Measures the counting of traffic by subject: how far its rows are from the truth, how much memory they
// take, and what `count_traffic` adds to the CPU time of one hop.

import { figureText } from "../../src/cli/load/chart.ts";
import { forwardCases } from "../forward/cases.ts";
import { measure } from "../forward/measure.ts";
import { progress } from "../lib/progress.ts";
import { checkOnly, type Report, type SuiteOptions } from "../lib/report.ts";
import { spread } from "../lib/stats.ts";
import { oneCorePair } from "../lib/systems.ts";
import { grouped, tableFor } from "../lib/table.ts";
import { unsettledOf, warmUpMillisOf } from "../lib/warm-up.ts";
import { accuracyOf, WORKLOADS } from "./accuracy.ts";
import { worstHeapBytes } from "./worst-case.ts";

/** The rounds of a case cover several of the intervals in which samples become rarer. */
const METHOD = { rounds: 100, roundMillis: 100, pacedRounds: 0 };
const ERROR_MAX = 0.1;
const MIB = 2 ** 20;
const HEAP_BYTES_MAX = 16 * MIB;

export async function run(options: SuiteOptions): Promise<Report> {
  const isSelected = ({ name }: { name: string }): boolean => name.includes(options.only);
  const cases = forwardCases(true);
  checkOnly(
    [...WORKLOADS, ...cases].map(({ name }) => name),
    options.only,
  );
  const accuracy = WORKLOADS.filter(isSelected).map((workload) => {
    progress(`traffic: ${workload.name}`);
    return { name: workload.name, ...accuracyOf(workload) };
  });
  const worstBytes = worstHeapBytes();
  const { isthmus } = oneCorePair(options);
  const method = { ...METHOD, warmUpMillisMax: warmUpMillisOf(options) };
  const systems = [{ ...isthmus, keys: { count_traffic: false } }, isthmus];
  const cost = [];
  const unsettled = [];
  for (const { name, spec } of cases.filter(isSelected)) {
    progress(`traffic: ${name}`);
    const { samples, warmUp } = await measure(systems, spec, method);
    unsettled.push(...unsettledOf(name, warmUp));
    const [off, on] = samples.map(({ flatOut }) => flatOut.map(({ cpuMicros }) => cpuMicros));
    const added = spread(on!.map((micros, round) => micros / off![round]! - 1)).median;
    cost.push({ name, offMicros: spread(off!).median, onMicros: spread(on!).median, added });
  }
  const table = tableFor(options.markdown);
  const percent = (part: number): string => `${(100 * part).toFixed(1)} %`;
  const text = [
    table(
      ["traffic", "messages", "patterns with 1 %", "largest error", "memory"],
      accuracy.map(({ name, messages, heavyPatterns, error, heapBytes }) => [
        name,
        grouped(messages),
        `${heavyPatterns}`,
        percent(error),
        `${(heapBytes / MIB).toFixed(1)} MiB`,
      ]),
      ["left", "right", "right", "right", "right"],
    ),
    `With every bucket full of the longest subjects and stream names: ${(worstBytes / MIB).toFixed(1)} MiB.`,
    table(
      ["one hop, maximum throughput", "CPU µs without", "with", "added"],
      cost.map(({ name, offMicros, onMicros, added }) => [
        name,
        figureText(offMicros),
        figureText(onMicros),
        percent(added),
      ]),
      ["left", "right", "right", "right"],
    ),
    `Medians of ${METHOD.rounds} alternating rounds of ${METHOD.roundMillis} ms.`,
  ].join("\n\n");
  const failures = accuracy.flatMap(({ name, error, heapBytes }) =>
    error > ERROR_MAX || heapBytes > HEAP_BYTES_MAX ? [`${name}: over a tenth off, or over 16 MiB`] : [],
  );
  if (worstBytes > HEAP_BYTES_MAX) failures.push("the longest subjects take over 16 MiB");
  return { text, figures: { accuracy, worstBytes, cost }, unsettled, failures };
}
