// Measures the path that people deploy: application, nats-server, sidecar, WAN, sidecar, nats-server,
// application. The same run measures two baselines: nats-servers in the sidecars' place, and plain gateways.

import { whyNoWan } from "../../test/lab/wan/wan.ts";
import { ifInterrupted } from "../lib/interruption.ts";
import { progress } from "../lib/progress.ts";
import type { Report, SuiteOptions } from "../lib/report.ts";
import { unsettledOf } from "../lib/warm-up.ts";
import { answerOf } from "./answer.ts";
import { figuresOf, type MixResult } from "./figures.ts";
import { startGateways } from "./gateways.ts";
import { type Middle, startPath } from "./path.ts";
import { Rounds } from "./rounds.ts";
import { type Selection, selectionOf } from "./selection.ts";
import { seriesOf, textOf } from "./text.ts";

export async function run(options: SuiteOptions): Promise<Report> {
  const selection = selectionOf(options);
  const results: MixResult[] = [];
  const failures: string[] = [];
  const why = whyNoWan();
  const notes = why === undefined ? [] : [`The WAN is a proxy, not a real round trip: ${why}.`];
  const report = (): Report => ({
    text: [textOf(results, selection.method, options.markdown), ...notes].join("\n"),
    figures: results,
    answer: answerOf(results, notes),
    series: results.flatMap(seriesOf),
    unsettled: results.flatMap(({ variant, mix, warmUp }) => unsettledOf(`${mix}; ${variant}`, warmUp)),
    failures: [...failures, ...results.flatMap(faultsOf)],
  });
  ifInterrupted(report);
  for (const one of selection.variants) {
    try {
      await runVariant(selection, one, results);
    } catch (error) {
      failures.push(`${one.variant.title}: ${(error as Error).message}`);
    }
  }
  return report();
}

async function runVariant(
  { middles, method, warmUpMillisMax }: Selection,
  { variant, mixes }: Selection["variants"][number],
  results: MixResult[],
): Promise<void> {
  progress(`sidecar: ${variant.title}`);
  const rounds = await Rounds.start(variant, middles, (plan) =>
    plan.middle.isPlain ? startGateways(plan) : startPath(plan),
  );
  try {
    for (const mix of mixes) {
      progress(`sidecar: ${variant.title}: ${mix.title}`);
      const warmUp = await rounds.warmUp(mix, warmUpMillisMax);
      const samples = await rounds.measure(mix, method);
      const samplesOf = (isWanted: (middle: Middle) => unknown) => samples[middles.findIndex(isWanted)] ?? [];
      const baselines = {
        nats: samplesOf(({ isNats, isPlain }) => isNats && !isPlain),
        gateways: samplesOf(({ isPlain }) => isPlain),
        first: samplesOf(({ isNats }) => !isNats),
      };
      const systems = samples.flatMap((own, at) =>
        own.length === 0 ? [] : [figuresOf(mix, middles[at]!, own, baselines)],
      );
      results.push({ variant: variant.title, mix: mix.title, warmUp, systems });
    }
  } finally {
    await rounds.stop();
  }
}

/** What nats-server loses is shown in its row, but does not fail the run. */
function faultsOf({ variant, mix, systems }: MixResult): string[] {
  return systems
    .filter((one) => !one.isNats && one.lost + one.duplicated + one.changed > 0)
    .map(
      ({ system, lost, duplicated, changed }) =>
        `${variant}, ${mix}: ${system} lost ${lost}, duplicated ${duplicated} and changed ${changed} messages`,
    );
}
