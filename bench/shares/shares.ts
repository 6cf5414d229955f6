// What a noisy tenant or edge server costs the others, at a box and at a nats-server in its place. The
// results are in docs/develop/benchmarks-box.md.

import { progress } from "../lib/progress.ts";
import { type Ratio, ratioOf, ratiosTable } from "../lib/ratios.ts";
import { type Both, endedBy, type Report, type SuiteOptions, selected } from "../lib/report.ts";
import { isthmus, natsServer, type System } from "../lib/systems.ts";
import { together } from "../tunnel/case.ts";
import type { Case } from "./case.ts";
import { EDGE_CASES } from "./edges.ts";
import { ROUTE_CASES } from "./routes.ts";

const CASES = [...EDGE_CASES, ...ROUTE_CASES];

const SETUP =
  "One edge server sends 12 Mbit/s toward a gateway of 8 Mbit/s, while another edge server of the same " +
  "account sends requests. The thin link carries 50 kbit/s, a third of its feed, and the box has traffic " +
  "classes that give the alarms priority and drop the feed after 10 s. The baseline is a nats-server in the " +
  "box's place, which has no traffic classes.";

type Result = Pick<Report, "leftOut" | "failures"> & { readonly rows: readonly Ratio[] };

export async function run(options: SuiteOptions): Promise<Report> {
  const systems = { nats: natsServer(), isthmus: isthmus(options.isthmus[0], options.env) };
  const chosen = selected(options.quick ? CASES.filter(({ isDefault }) => isDefault) : CASES, options.only);
  const results: Result[] = [];
  for (const cases of Map.groupBy(chosen, ({ name, isDefault }) => isDefault ?? name).values()) {
    progress(`shares: ${cases.map(({ name }) => name).join(", ")}`);
    const measure = (each: Case) =>
      resultOf(each, systems, options).catch((error: Error) => ({ rows: [], ...endedBy(each.name, error) }));
    results.push(...(await Promise.all(cases.map(measure))));
  }
  const rows = results.flatMap((result) => result.rows);
  return {
    text: ratiosTable(rows, options.markdown),
    figures: rows,
    answer: { question: "What does a box do on a congested link?", setup: SETUP, rows },
    leftOut: results.flatMap(({ leftOut = [] }) => leftOut),
    failures: results.flatMap(({ failures }) => failures),
  };
}

async function resultOf(each: Case, systems: Both<System>, options: SuiteOptions): Promise<Result> {
  const measure = (system: keyof Both<System>) => each.measure(systems[system], options);
  const figures = each.isDefault
    ? await together(measure)
    : { nats: await measure("nats"), isthmus: await measure("isthmus") };
  const rows = figures.nats.map(({ name, unit, better, value, outOf }, at): Ratio => {
    const ours = figures.isthmus[at]!;
    const row = ratioOf(name, unit, better, value, ours.value);
    return outOf === undefined ? row : { ...row, outOf: { nats: outOf, isthmus: ours.outOf! } };
  });
  return { rows, failures: [] };
}
