// What a slow, metered or interrupted link between two regions does to messages. Both ends run the same
// program: two nats-servers, and beside them two Isthmus servers, each pair with a link of its own.

import { figureText } from "../../src/cli/load/chart.ts";
import { describeKind, type Kind } from "../../test/lab/member.ts";
import { DELAY_MILLIS, NATS } from "../../test/lab/topology/link-world.ts";
import { progress } from "../lib/progress.ts";
import { type Ratio, ratioOf } from "../lib/ratios.ts";
import { type Report, type Series, type SuiteOptions, selected } from "../lib/report.ts";
import { tableFor } from "../lib/table.ts";
import type { Measured } from "./measured.ts";
import { SITUATIONS, type Situation } from "./situations.ts";

/** Situations at the same time. They hardly need the processor, but the starts of their servers do. */
const AT_ONCE = 3;

interface Part extends Pick<Required<Report>, "series" | "failures"> {
  readonly ratios: readonly Ratio[];
}

const KINDS: readonly Kind[] = [NATS, "isthmus"];

export async function run({ quick, only, markdown }: SuiteOptions): Promise<Report> {
  const chosen = selected(SITUATIONS, only);
  const parts: Part[] = [];
  const measure = async (waiting: Situation[]): Promise<void> => {
    for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
      parts[chosen.indexOf(next)] = await partOf(next, quick);
    }
  };
  const quiet = chosen.filter(({ isBusy }) => isBusy !== true);
  await Promise.all(Array.from({ length: AT_ONCE }, () => measure(quiet)));
  await measure(chosen.filter(({ isBusy }) => isBusy === true));
  const ratios = parts.flatMap((part) => part.ratios);
  return {
    text: textOf(ratios, markdown),
    figures: ratios,
    series: parts.flatMap(({ series }) => series),
    failures: parts.flatMap(({ failures }) => failures),
  };
}

/** Measures both systems at the same time. */
async function partOf(situation: Situation, quick: boolean): Promise<Part> {
  progress(`link: ${situation.name}`);
  try {
    const both = KINDS.map((kind) => situation.measure(kind, quick));
    // If one fails, the other has to stop its servers before the process ends.
    await Promise.allSettled(both);
    const [nats, isthmus] = await Promise.all(both);
    return { ...figuresOf(situation, nats!, isthmus!), failures: [] };
  } catch (error) {
    const failures = [`${situation.name}: ${(error as Error).message}`];
    return { ratios: [], series: [], failures };
  }
}

function figuresOf({ name, figures, plot }: Situation, nats: Measured, isthmus: Measured) {
  const ratios = figures.map(({ name: figure, unit }): Ratio => {
    const [theirs = null, ours = null] = [nats.values[figure], isthmus.values[figure]];
    return ratioOf(`${name}: ${figure}`, unit, "lower", theirs, ours);
  });
  const lines = [
    ["nats-server", nats],
    ["Isthmus", isthmus],
  ] as const;
  const series = lines.flatMap(([system, { points }]): Series[] => {
    if (plot === undefined) return [];
    return [
      { name: `${plot.title}: ${system}`, unit: plot.unit, xUnit: "s", linear: true, points: [...points] },
    ];
  });
  return { ratios, series };
}

function textOf(ratios: readonly Ratio[], isMarkdown: boolean): string {
  const rows = SITUATIONS.flatMap(({ name, says }) => {
    const figures = ratios
      .filter((ratio) => ratio.name.startsWith(`${name}: `))
      .map((one) => [
        `  ${one.name.slice(name.length + 2)}`,
        figureText(one.nats),
        figureText(one.isthmus),
        one.unit,
      ]);
    return figures.length === 0 ? [] : [[isMarkdown ? `**${says}**` : says, "", "", ""], ...figures];
  });
  return [
    tableFor(isMarkdown)(["", "nats-server", "Isthmus", ""], rows, ["left", "right", "right"]),
    "",
    `Two ${describeKind(NATS)} and two Isthmus servers at the same time, each pair over its own link:`,
    `a proxy with a rate, a delay of ${DELAY_MILLIS} ms each way and a buffer of about 100 ms.`,
  ].join("\n");
}
