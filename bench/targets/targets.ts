// The five figures for which sidecars have a CPU target, taken from the suites `sidecar` and `transition`.

import { spreadText } from "../lib/ratios.ts";
import { type Report, type SuiteOptions, selected } from "../lib/report.ts";
import type { Spread } from "../lib/stats.ts";
import { TITLES } from "../lib/systems.ts";
import { tableFor } from "../lib/table.ts";
import { MIXES } from "../sidecar/mixes.ts";
import { selectionOf } from "../sidecar/selection.ts";
import { runSelection } from "../sidecar/sidecar.ts";
import { receiving } from "../transition/cases.ts";
import { runCases } from "../transition/transition.ts";

/** `ratioMin` is nats-server's CPU time divided by that of Isthmus. */
const SIDECARS = [
  { name: "sidecars at the maximum rate, compressed", ratioMin: 1.6, variant: "default", mix: "events" },
  { name: "sidecars at 2,000 messages per second", ratioMin: 1, variant: "default", mix: "events-2k" },
  { name: "sidecars, 10 % requests with new inboxes", ratioMin: 1.2, variant: "default", mix: "inboxes-20k" },
  { name: "sidecars at the maximum rate, uncompressed", ratioMin: 2.8, variant: "off", mix: "events" },
] as const;
const TRANSITIONS = { name: "mode transitions received, 1,000 accounts", ratioMin: 4 };
const ROUNDS = "9";

const LEGEND = `Each figure is the CPU time of a nats-server in Isthmus's place, divided by that of
Isthmus. It is the median [and range] of alternating rounds with TLS.`;

interface Result {
  readonly name: string;
  readonly ratioMin: number;
  /** One for each Isthmus, unless the case has failed. */
  readonly ratios: readonly (Spread | null | undefined)[];
}

export async function run(options: SuiteOptions): Promise<Report> {
  const chosen = selected([...SIDECARS, TRANSITIONS], options.only);
  const [reports, results]: [Report[], Result[]] = [[], []];
  const sidecars = SIDECARS.filter((target) => chosen.includes(target));
  for (const [variant, targets] of Map.groupBy(sidecars, (target) => target.variant)) {
    const mix = targets.map((target) => target.mix).join();
    const wanted = { rounds: ROUNDS, system: "nats,isthmus", ...options, only: "", variant, mix };
    const report = await runSelection(selectionOf(wanted), options.markdown);
    reports.push(report);
    for (const { name, ratioMin, mix } of targets) {
      const systems = report.figures.find((result) => result.mix === MIXES[mix].title)?.systems ?? [];
      results.push({ name, ratioMin, ratios: systems.filter((one) => !one.isNats).map((one) => one.ratio) });
    }
  }
  if (chosen.includes(TRANSITIONS)) {
    const ratios = [];
    for (const isthmus of options.isthmus.length === 0 ? [[]] : options.isthmus.map((path) => [path])) {
      const report = await runCases([receiving(1_000, 1)], { ...options, isthmus });
      reports.push(report);
      ratios.push(report.figures.find(({ name }) => name.endsWith("CPU per transition"))?.ratios);
    }
    results.push({ ...TRANSITIONS, ratios });
  }
  return {
    text: [...reports.map(({ text }) => text), tableOf(results, options), LEGEND].join("\n\n"),
    figures: { targets: results, details: reports.map(({ figures }) => figures) },
    summary: reports.flatMap(({ summary = [] }) => summary),
    unsettled: reports.flatMap(({ unsettled = [] }) => unsettled),
    failures: reports.flatMap(({ failures }) => failures),
  };
}

function tableOf(results: readonly Result[], { isthmus, markdown }: SuiteOptions): string {
  const titles = isthmus.length > 1 ? isthmus : [TITLES.isthmus];
  const rows = results.map(({ name, ratioMin, ratios }) => [
    name,
    `≥ ${ratioMin.toFixed(1)}`,
    ...titles.map((_, at) => {
      const ratio = ratios[at];
      return ratio ? `${spreadText(ratio)} ${ratio.median >= ratioMin ? "holds" : "MISSED"}` : "not measured";
    }),
  ]);
  return tableFor(markdown)(["", "target", ...titles], rows);
}
