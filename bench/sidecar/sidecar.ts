// Measures the path that people deploy: application, nats-server, sidecar, WAN, sidecar, nats-server,
// application. Beside it, in the same run, two nats-servers stand in the sidecars' place.

import { whyNoWan } from "../../test/lab/wan/wan.ts";
import { progress } from "../lib/progress.ts";
import type { Report, SuiteOptions } from "../lib/report.ts";
import { figuresOf, type MixResult } from "./figures.ts";
import { Rounds } from "./rounds.ts";
import { type Selection, selectionOf } from "./selection.ts";
import { seriesOf, summaryOf, textOf } from "./text.ts";

export async function run(options: SuiteOptions): Promise<Report> {
  const selection = selectionOf(options);
  const results: MixResult[] = [];
  const failures: string[] = [];
  for (const one of selection.variants) {
    try {
      await runVariant(selection, one, results);
    } catch (error) {
      failures.push(`${one.variant.title}: ${(error as Error).message}`);
    }
  }
  const why = whyNoWan();
  const notes = why === undefined ? [] : [`The WAN is a proxy, not a real round trip: ${why}.`];
  return {
    text: [textOf(results, selection.method, options.markdown), ...notes].join("\n"),
    figures: results,
    summary: summaryOf(results, notes[0]),
    series: results.flatMap(seriesOf),
    failures: [...failures, ...results.flatMap(faultsOf)],
  };
}

async function runVariant(
  { middles, method }: Selection,
  { variant, mixes }: Selection["variants"][number],
  results: MixResult[],
): Promise<void> {
  progress(`sidecar: ${variant.title}`);
  const rounds = await Rounds.start(variant, middles);
  try {
    await rounds.warmUp(method);
    for (const mix of mixes) {
      progress(`sidecar: ${variant.title}: ${mix.title}`);
      const samples = await rounds.measure(mix, method);
      const nats = samples[middles.findIndex(({ isNats }) => isNats)];
      const systems = middles.map((middle, at) => figuresOf(mix, middle, samples[at]!, nats));
      results.push({ variant: variant.title, hasTls: variant.hasTls, mix: mix.title, systems });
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
