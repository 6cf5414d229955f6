// What a slow, metered or interrupted link between two regions does to messages. Both ends run the same
// program: two nats-servers, and beside them two Isthmus servers, each pair with a link of its own.

import { describeKind, type Kind } from "../../test/lab/member.ts";
import { DELAY_MILLIS, NATS } from "../../test/lab/topology/link-world.ts";
import { machineNotes, machineText } from "../lib/machine.ts";
import { figureText, type Ratio, ratioOf, type Series } from "../lib/ratios.ts";
import { isWanted, type Report, type SuiteOptions } from "../lib/report.ts";
import { table } from "../lib/table.ts";
import { type Measured, SITUATIONS, type Situation } from "./situations.ts";

/** Situations at the same time. They hardly need the processor, but the starts of their servers do. */
const AT_ONCE = 3;

type Part = Pick<Required<Report>, "ratios" | "bounds" | "series" | "failures">;

export async function run({ quick, self, only }: SuiteOptions): Promise<Report> {
  const kinds: readonly Kind[] = [NATS, self ? NATS : "isthmus"];
  const chosen = SITUATIONS.filter(({ name }) => isWanted(name, only));
  const parts: Part[] = [];
  const measure = async (waiting: Situation[]): Promise<void> => {
    for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
      parts[chosen.indexOf(next)] = await partOf(next, kinds, quick);
    }
  };
  const quiet = chosen.filter(({ isBusy }) => isBusy !== true);
  await Promise.all(Array.from({ length: AT_ONCE }, () => measure(quiet)));
  await measure(chosen.filter(({ isBusy }) => isBusy === true));
  return {
    suite: "link",
    machine: machineNotes(null),
    ratios: parts.flatMap(({ ratios }) => ratios),
    bounds: parts.flatMap(({ bounds }) => bounds),
    series: parts.flatMap(({ series }) => series),
    failures: parts.flatMap(({ failures }) => failures),
  };
}

/** Measures both systems at the same time. */
async function partOf(situation: Situation, kinds: readonly Kind[], quick: boolean): Promise<Part> {
  const from = performance.now();
  try {
    const both = kinds.map((kind) => situation.measure(kind, quick));
    // If one fails, the other has to stop its servers before the process ends.
    await Promise.allSettled(both);
    const [nats, isthmus] = await Promise.all(both);
    process.stderr.write(`${situation.name} took ${((performance.now() - from) / 1_000).toFixed(0)} s\n`);
    return { ...figuresOf(situation, nats!, isthmus!), failures: [] };
  } catch (error) {
    const failures = [`${situation.name}: ${(error as Error).message}`];
    process.stderr.write(`FAILED ${failures[0]}\n`);
    return { ratios: [], bounds: [], series: [], failures };
  }
}

function figuresOf({ name, figures, plot }: Situation, nats: Measured, isthmus: Measured) {
  const ratios = figures.map(({ name: figure, unit }): Ratio => {
    const [theirs = null, ours = null] = [nats.values[figure], isthmus.values[figure]];
    return { ...ratioOf(`${name}: ${figure}`, unit, "lower", theirs, ours), noisy: true };
  });
  const bounds = figures.flatMap(({ name: figure, unit, most }) => {
    return most === undefined
      ? []
      : [{ name: `${name}: ${figure}`, unit, value: isthmus.values[figure] ?? null, most }];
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
  return { ratios, bounds, series };
}

export function text({ machine, ratios, bounds = [], failures = [] }: Report): string {
  const most = new Map(bounds.map((bound) => [bound.name, bound.most]));
  const rows = SITUATIONS.flatMap(({ name, says }) => {
    const own = ratios.filter((ratio) => ratio.name.startsWith(`${name}: `));
    if (own.length === 0) return [];
    const figures = own.map(({ name: figure, nats, isthmus, unit }) => {
      const goal = most.get(figure);
      const wanted = goal === undefined ? "" : `≤ ${figureText(goal)}`;
      return [`  ${figure.slice(name.length + 2)}`, figureText(nats), figureText(isthmus), unit, wanted];
    });
    return [[says], ...figures, []];
  });
  return [
    "",
    machineText(machine),
    `method   two ${describeKind(NATS)} and two Isthmus servers at the same time, each pair over its own link:`,
    `         a proxy with a rate, a delay of ${DELAY_MILLIS} ms each way and a buffer of about 100 ms`,
    "",
    table(["", "nats-server", "Isthmus", "", "goal"], rows, ["left", "right", "right", "left", "right"]),
    ...failures.map((failure) => `FAILED ${failure}`),
  ].join("\n");
}
