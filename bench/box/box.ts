// What does a box carry? Measures a gateway box as people deploy it, against a nats-server in its place.

import { whyNoCertificates } from "../../test/lab/certificates.ts";
import { ifInterrupted } from "../lib/interruption.ts";
import { progress } from "../lib/progress.ts";
import { leaveOutIf, type Report, type SuiteOptions, selected } from "../lib/report.ts";
import { isthmus, withJitLog } from "../lib/systems.ts";
import { warmUpMillisOf } from "../lib/warm-up.ts";
import { openWan, tunedNatsServer } from "./deployment.ts";
import { LOADS } from "./loads.ts";
import { type BoxResult, reportOf } from "./results.ts";
import { askAll, measure, type Side, startSide, warmUpInTurn } from "./rounds.ts";
import { SWEEP_NAME, sweep } from "./sweep.ts";

/** For each load and system. A full suite then warms up further before each load. */
const FIRST_WARM_UP_MILLIS = 2_000;

const LAYOUTS = [
  { layout: "One box", boxCount: 1 },
  { layout: "Three boxes", boxCount: 3 },
];

export async function run(options: SuiteOptions): Promise<Report> {
  leaveOutIf(whyNoCertificates());
  const paths = options.isthmus.length === 0 ? [undefined] : options.isthmus;
  const ours = paths.map((path) => isthmus(path, options.env));
  const systems = [tunedNatsServer(), ...(options.quick ? ours : ours.map(withJitLog))];
  const cases = (options.quick ? LAYOUTS.slice(0, 1) : LAYOUTS).flatMap((each) =>
    [...LOADS, null].map((load) => ({ ...each, load, name: `${each.layout}: ${load?.name ?? SWEEP_NAME}` })),
  );
  const [results, failures]: [BoxResult[], string[]] = [[], []];
  const report = (): Report => reportOf(results, failures, options);
  ifInterrupted(report);
  for (const [boxCount, chosen] of Map.groupBy(selected(cases, options.only), (each) => each.boxCount)) {
    const { layout } = chosen[0]!;
    progress(`box: ${layout}: starting the servers`);
    await using stack = new AsyncDisposableStack();
    const network = stack.adopt(await openWan(), (opened) => opened.close());
    const sides: Side[] = [];
    for (const system of systems) sides.push(await startSide(stack, network, system, boxCount));
    await askAll(sides, ({ entries }) => ({ entries }));
    progress(`box: ${layout}: warming up`);
    const loads = chosen.flatMap(({ load }) => load ?? []);
    const failed = await warmUpInTurn(sides, loads, Math.min(FIRST_WARM_UP_MILLIS, warmUpMillisOf(options)));
    const result: BoxResult = { layout, network: network.kind, loads: [], sweeps: [] };
    results.push(result);
    for (const { name, load } of chosen) {
      progress(`box: ${name}`);
      try {
        if (load !== null && failed.has(load)) throw failed.get(load);
        if (load !== null) result.loads.push(await measure(sides, load, options));
        else for (const side of sides) result.sweeps.push(await sweep(side, network, options));
      } catch (error) {
        failures.push(`${name}: ${(error as Error).message}`);
      }
    }
  }
  return report();
}
