// Measures the path that people deploy: application, nats-server, sidecar, WAN, sidecar, nats-server,
// application. Beside it, in the same run, two nats-servers stand in the sidecars' place.

import { whyNoDelayLine } from "../../test/lab/network.ts";
import { machineNotes } from "../lib/machine.ts";
import type { Report, SuiteOptions } from "../lib/report.ts";
import { type Figures, figuresOf } from "./figures.ts";
import { type Method, Rounds } from "./rounds.ts";
import { type Selection, selectionOf } from "./selection.ts";

export interface MixResult {
  readonly variant: string;
  readonly mix: string;
  readonly systems: readonly Figures[];
}

export interface SidecarReport extends Report {
  readonly method: Method;
  /** Why the WAN is only a proxy; null if it is a delay line. */
  readonly whyProxy: string | null;
  readonly results: readonly MixResult[];
  readonly isMarkdown: boolean;
}

export async function run(options: SuiteOptions): Promise<SidecarReport> {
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
  return {
    suite: "sidecar",
    machine: machineNotes(null),
    ratios: [],
    failures: [...failures, ...results.flatMap(faultsOf)],
    method: selection.method,
    whyProxy: whyNoDelayLine() ?? null,
    results,
    isMarkdown: options.markdown === true,
  };
}

async function runVariant(
  { middles, method }: Selection,
  { variant, mixes }: Selection["variants"][number],
  results: MixResult[],
): Promise<void> {
  process.stderr.write(`${variant.title}\n`);
  const rounds = await Rounds.start(variant, middles);
  try {
    await rounds.warmUp(method);
    for (const mix of mixes) {
      process.stderr.write(`  ${mix.title}\n`);
      const samples = await rounds.measure(mix, method);
      const nats = samples[middles.findIndex(({ isNats }) => isNats)];
      const systems = middles.map((middle, at) => figuresOf(mix, middle, samples[at]!, nats));
      results.push({ variant: variant.title, mix: mix.title, systems });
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
