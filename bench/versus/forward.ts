// Measures the CPU time of forwarding a message in Isthmus and in an unmodified nats-server. Both get
// the same load from the same generator in turn (A B A B), bound to the same core.

import type { Direction } from "../lib/frames.ts";
import type { Series } from "../lib/ratios.ts";
import type { SuiteOptions } from "../lib/report.ts";
import { casesTable, runSuite, type SuiteReport, suiteText } from "../lib/suite.ts";
import { forwardCases } from "./forward-cases.ts";
import { times } from "./times.ts";

export async function forward(options: SuiteOptions): Promise<SuiteReport> {
  const cases = forwardCases(options.quick);
  const report = await runSuite({ name: "forward", cases, ...times(options.quick) }, options);
  const directions = ["client-to-gateway", "gateway-to-client"] as const;
  return { ...report, series: directions.flatMap((direction) => throughput(report, direction)) };
}

/** Messages per second over their size, for the rows with defaults in everything else. */
function throughput({ cases }: SuiteReport, direction: Direction): Series[] {
  const usual = cases
    .filter(({ spec, name }) => spec.direction === direction && !name.includes(","))
    .sort((a, b) => a.spec.size - b.spec.size);
  if (usual.length < 2) return [];
  const title = `Throughput, ${direction.replace("-to-", " to ")}`;
  return (["nats", "isthmus"] as const).map((who) => ({
    name: `${title}: ${who === "nats" ? "nats-server" : "Isthmus"}`,
    unit: "messages/s",
    xUnit: "B",
    points: usual.flatMap((one): [number, number][] => {
      const rate = one[who]?.rate.median;
      return rate === undefined ? [] : [[one.spec.size, rate]];
    }),
  }));
}

export function forwardText(report: SuiteReport): string {
  return suiteText(report, [casesTable(report.cases)]);
}
