// Measures one hop: what it costs a server to forward a message between a gateway and clients or leaf nodes.

import { figureText } from "../../src/cli/load/chart.ts";
import { grouped } from "../../src/monitoring/api/format.ts";
import { latencyOf } from "../lib/histogram.ts";
import { ifInterrupted } from "../lib/interruption.ts";
import { progress } from "../lib/progress.ts";
import { type Quotient, quotientOf, quotientText, roundedText } from "../lib/ratios.ts";
import { type Both, type Report, type Series, type SuiteOptions, selected } from "../lib/report.ts";
import { spread } from "../lib/stats.ts";
import { both, oneCorePair, TITLES, whyNoNats } from "../lib/systems.ts";
import { type Side, tableFor } from "../lib/table.ts";
import { unsettledOf, warmUpMillisOf } from "../lib/warm-up.ts";
import { type Case, forwardCases } from "./cases.ts";
import type { LoadSpec } from "./frames.ts";
import { type Method, measure, PACED_PER_SECOND, type Sample, type Samples } from "./measure.ts";

interface Result extends Case, Record<"perSecond" | "p99Micros" | "cpuMicros", Both<number | null>> {
  /** nats-server's CPU time ÷ Isthmus's. */
  readonly ratio: Quotient | null;
  /** The generator has limited the rate of a system. */
  readonly isLimited: Both<boolean>;
}

/** CPU time is exact and the systems alternate, so many short rounds are better than few long ones. */
const FULL = { rounds: 15, roundMillis: 100, pacedRounds: 5 };
const QUICK = { rounds: 5, roundMillis: 100, pacedRounds: 3 };
/** Below this share of its core, the system was not the limit. */
const BUSY_SHARE_MIN = 0.9;
const PACED_NOTE = `p99 is measured at ${grouped(PACED_PER_SECOND)} messages per second`;

export async function run(options: SuiteOptions): Promise<Report> {
  const { nats, isthmus } = oneCorePair(options);
  const method = { ...(options.quick ? QUICK : FULL), warmUpMillisMax: warmUpMillisOf(options) };
  const results: Result[] = [];
  const unsettled: string[] = [];
  const failures: string[] = [];
  const report = (): Report => ({
    text: textOf(results, method, options.markdown),
    figures: results,
    series: throughput(results),
    unsettled,
    leftOut: nats ? [] : [{ what: "the baseline for one hop", why: whyNoNats()! }],
    failures,
  });
  ifInterrupted(report);
  for (const one of selected(forwardCases(options.quick), options.only)) {
    progress(`forward: ${one.name}`);
    try {
      const pacedRounds = canBePaced(one.spec) ? method.pacedRounds : 0;
      const measured = await measure(nats ? [isthmus, nats] : [isthmus], one.spec, {
        ...method,
        pacedRounds,
      });
      const [ours, theirs = { flatOut: [], latencies: [] }] = measured.samples;
      results.push(resultOf(one, { nats: theirs, isthmus: ours! }));
      unsettled.push(
        ...unsettledOf(one.name, measured.warmUp),
        ...unsettledOf(`${one.name}, for p99`, measured.pacedWarmUp),
      );
    } catch (error) {
      failures.push(`${one.name}: ${(error as Error).message}`);
    }
  }
  return report();
}

/** The pacer needs one sender, one receiver and messages of one size on the wire. */
function canBePaced({ connections, compression, size }: LoadSpec): boolean {
  return connections === 1 && compression === undefined && size <= 1_024;
}

function resultOf({ name, spec }: Case, samples: Both<Samples>): Result {
  const rounds = (figure: keyof Sample): Both<number[]> =>
    both((system) => samples[system].flatOut.map((sample) => sample[figure]));
  const medians = (figure: keyof Sample): Both<number | null> =>
    both((system) => (samples[system].flatOut.length === 0 ? null : spread(rounds(figure)[system]).median));
  const { nats, isthmus } = rounds("cpuMicros");
  const ratio = nats.length === 0 ? null : quotientOf(nats, isthmus);
  const latencies = both((system) => samples[system].latencies);
  return {
    name,
    spec,
    perSecond: medians("perSecond"),
    p99Micros: both((system) => (latencies[system].length === 0 ? null : latencyOf(latencies[system]).p99)),
    cpuMicros: medians("cpuMicros"),
    ratio,
    isLimited: both((system) => (medians("busyShare")[system] ?? 1) < BUSY_SHARE_MIN),
  };
}

function textOf(results: readonly Result[], { rounds, roundMillis }: Method, isMarkdown: boolean): string {
  const pair = (unit: string): string[] => [`Isthmus ${unit}`, `nats-server ${unit}`];
  const head = ["case", ...pair("msg/s"), ...pair("p99 µs"), ...pair("CPU µs"), "ratio"];
  const rows = results.map(({ name, perSecond, isLimited, p99Micros, cpuMicros, ratio }) => [
    name,
    ...(["isthmus", "nats"] as const).map((one) => figureText(perSecond[one]) + (isLimited[one] ? "*" : " ")),
    ...[p99Micros, cpuMicros].flatMap(({ isthmus, nats }) => [roundedText(isthmus), roundedText(nats)]),
    ratio === null ? "" : quotientText(ratio),
  ]);
  const sides = head.map((_, at): Side => (at === 0 ? "left" : "right"));
  return [
    tableFor(isMarkdown)(head, rows, sides),
    "",
    `Medians [and range] of ${rounds} alternating rounds of ${roundMillis} ms, at maximum throughput; ${PACED_NOTE}.`,
    "ratio: nats-server's CPU ÷ Isthmus's. * The generator was the limit: the system had time left.",
  ].join("\n");
}

/** Messages per second over their size, for the cases with defaults in everything else. */
function throughput(results: readonly Result[]): Series[] {
  const plain = results.filter(({ name }) => !name.includes(",")).sort((a, b) => a.spec.size - b.spec.size);
  return [...Map.groupBy(plain, ({ spec }) => spec.direction)]
    .filter(([, sizes]) => sizes.length > 1)
    .flatMap(([direction, sizes]) =>
      (["nats", "isthmus"] as const).map((system) => ({
        name: `Throughput, ${direction.replace("-to-", " to ")}: ${TITLES[system]}`,
        system,
        unit: "messages/s",
        xUnit: "B",
        points: sizes
          .filter(({ perSecond }) => perSecond[system] !== null)
          .map(({ spec, perSecond }) => [spec.size, perSecond[system]!] as const),
      })),
    );
}
