// What does a box carry? Measures a gateway box as people deploy it, against a nats-server in its place.

import { whyNoCertificates } from "../../test/lab/certificates.ts";
import { type Network, openNetwork } from "../../test/lab/network.ts";
import { progress } from "../lib/progress.ts";
import { leaveOutIf, type Report, type SuiteOptions, selected } from "../lib/report.ts";
import { isthmus, withJitLog } from "../lib/systems.ts";
import { unsettledOf } from "../lib/warm-up.ts";
import { tunedNatsServer } from "./deployment.ts";
import { LOADS } from "./loads.ts";
import { askAll, measure, type Side, startSide } from "./rounds.ts";
import { answerOf, type BoxResult, ROUND_TRIP_MILLIS, textOf } from "./text.ts";

const LAYOUTS = [
  { layout: "One box", boxCount: 1 },
  { layout: "Three boxes", boxCount: 3 },
];

export async function run(options: SuiteOptions): Promise<Report<BoxResult[]>> {
  leaveOutIf(whyNoCertificates());
  const paths = options.isthmus.length === 0 ? [undefined] : options.isthmus;
  const systems = [tunedNatsServer(), ...paths.map((path) => withJitLog(isthmus(path, options.env)))];
  const cases = (options.quick ? LAYOUTS.slice(0, 1) : LAYOUTS).flatMap((each) =>
    LOADS.map((load) => ({ ...each, load, name: `${each.layout}: ${load.name}` })),
  );
  const chosen = Map.groupBy(selected(cases, options.only), ({ boxCount }) => boxCount);
  const [results, failures, unsettled]: [BoxResult[], string[], string[]] = [[], [], []];
  let kind: Network["kind"] = "proxy";
  for (const [boxCount, own] of chosen) {
    const { layout } = own[0]!;
    progress(`box: ${layout}: starting the servers`);
    await using stack = new AsyncDisposableStack();
    const network = stack.adopt(await openNetwork(ROUND_TRIP_MILLIS), (opened) => opened.close());
    kind = network.kind;
    const sides: Side[] = [];
    for (const system of systems) sides.push(await startSide(stack, network, system, boxCount));
    await askAll(sides, ({ entries }) => ({ entries }));
    const result: BoxResult = { layout, loads: [] };
    results.push(result);
    for (const { name, load } of own) {
      progress(`box: ${name}`);
      try {
        const measured = await measure(sides, load, options);
        result.loads.push(measured);
        unsettled.push(...unsettledOf(name, measured.warmUp));
      } catch (error) {
        failures.push(`${name}: ${(error as Error).message}`);
      }
    }
  }
  const answer = answerOf(results[0]!, kind, options.quick);
  return { text: textOf(results, answer, options.markdown), figures: results, answer, unsettled, failures };
}
