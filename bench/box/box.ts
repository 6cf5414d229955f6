// What does a box carry? Measures a gateway box as people deploy it, against a nats-server in its place.

import { whyNoCertificates } from "../../test/lab/certificates.ts";
import { ifInterrupted } from "../lib/interruption.ts";
import { progress } from "../lib/progress.ts";
import { leaveOutIf, type Report, type SuiteOptions, selected } from "../lib/report.ts";
import { isthmus, tunedNatsServer, withJitLog } from "../lib/systems.ts";
import { warmUpMillisOf } from "../lib/warm-up.ts";
import { openWan } from "./deployment.ts";
import { EDGE_MESSAGES, LOADS, type Load } from "./loads.ts";
import { type BoxResult, reportOf } from "./results.ts";
import { askAll, measure, type Side, startSide, warmUpInTurn } from "./rounds.ts";
import { SWEEP_NAME, sweep } from "./sweep.ts";

/** For each load and system. A full suite then warms up further before each load. */
const FIRST_WARM_UP_MILLIS = 2_000;

const LAYOUTS = [
  { layout: "One box", boxCount: 1 },
  { layout: "Three boxes", boxCount: 3 },
];

/** A case without a load is the sweep. */
interface Case {
  readonly layout: string;
  readonly boxCount: number;
  readonly name: string;
  readonly load: Load | null;
}

export async function run(options: SuiteOptions): Promise<Report> {
  leaveOutIf(whyNoCertificates());
  const cases = (options.quick ? LAYOUTS.slice(0, 1) : LAYOUTS).flatMap((each) =>
    [...LOADS, null].map((load) => ({ ...each, load, name: `${each.layout}: ${load?.name ?? SWEEP_NAME}` })),
  );
  const [results, failures]: [BoxResult[], string[]] = [[], []];
  const report = (): Report => reportOf(results, failures, options);
  ifInterrupted(report);
  for (const [layout, chosen] of Map.groupBy(selected(cases, options.only), (each) => each.layout)) {
    await runLayout(chosen, options, results, failures).catch((error: Error) => {
      failures.push(`${layout}: ${error.message}`);
    });
  }
  return report();
}

/** Adds to `results` and `failures` after each case, so that an interrupted run can report them. */
async function runLayout(
  cases: readonly Case[],
  options: SuiteOptions,
  results: BoxResult[],
  failures: string[],
) {
  const { layout, boxCount } = cases[0]!;
  const paths = options.isthmus.length === 0 ? [undefined] : options.isthmus;
  const ours = paths.map((path) => isthmus(path, options.env));
  progress(`box: ${layout}: starting the servers`);
  await using stack = new AsyncDisposableStack();
  const network = stack.adopt(await openWan(), (opened) => opened.close());
  const sides: Side[] = [];
  for (const system of [tunedNatsServer(), ...(options.quick ? ours : ours.map(withJitLog))])
    sides.push(await startSide(stack, network, system, boxCount));
  await askAll(sides, ({ entries }) => ({ entries }));

  progress(`box: ${layout}: warming up`);
  const loads = new Set(cases.map(({ load }) => load ?? EDGE_MESSAGES));
  const failed = await warmUpInTurn(
    sides,
    [...loads],
    Math.min(FIRST_WARM_UP_MILLIS, warmUpMillisOf(options)),
  );

  const result: BoxResult = { layout, network: network.kind, loads: [], sweeps: [] };
  results.push(result);
  for (const { name, load } of cases) {
    progress(`box: ${name}`);
    try {
      if (load === null) for (const side of sides) result.sweeps.push(await sweep(side, network, options));
      else if (failed.has(load)) throw failed.get(load);
      else result.loads.push(await measure(sides, load, options));
    } catch (error) {
      failures.push(`${name}: ${(error as Error).message}`);
    }
  }
}
