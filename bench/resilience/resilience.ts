// Boxes and pairs of sidecars under congestion and faults, next to nats-servers in their place. The controls
// are those of docs/develop/compare.md.

import { figureText } from "../../src/cli/load/chart.ts";
import type { Statusz } from "../../src/monitoring/api/shapes/statusz.ts";
import { describeKind } from "../../test/lab/member.ts";
import { monitor } from "../../test/lab/monitoring/endpoints.ts";
import { runPlan } from "../../test/lab/scenarios/compare/run.ts";
import type { ComparedSystem } from "../../test/lab/scenarios/compare/system.ts";
import { whyNoWanWorld } from "../../test/lab/topology/wan-world.ts";
import { sum } from "../../test/lab/traffic/delivery.ts";
import { memoryOf } from "../../test/lab/usage.ts";
import { progress } from "../lib/progress.ts";
import { leaveOutIf, type Report, type SuiteOptions, selected } from "../lib/report.ts";
import { isthmus, NATS_LINE } from "../lib/systems.ts";
import { grouped, tableFor } from "../lib/table.ts";
import { type Case, casesOf, type Figure } from "./cases.ts";

export async function run(options: SuiteOptions): Promise<Report> {
  leaveOutIf(whyNoWanWorld());
  const { command } = isthmus(options.isthmus[0], options.env);
  const results: { name: string; figures: Figure[] }[] = [];
  const failures: string[] = [];
  for (const each of selected(casesOf(options.quick), options.only)) {
    progress(`resilience: ${each.name}`);
    try {
      const figures = await measure(each, command);
      results.push({ name: each.name, figures });
      // Times and memory depend on the machine, so only a missed count fails the run.
      for (const { name, isthmus } of figures.filter(
        (figure) => figure.unit === "messages" && isMissed(figure),
      ))
        failures.push(`${each.name}: ${name}: ${isthmus}`);
    } catch (error) {
      failures.push(`${each.name}: ${(error as Error).message}`);
    }
  }
  const rows = results.flatMap(({ name, figures }) =>
    figures.map((figure, index) => [index === 0 ? name : "", ...cellsOf(figure)]),
  );
  const head = ["situation", "measure", "nats-server", "Isthmus", "target", ""];
  const text = [
    tableFor(options.markdown)(head, rows, ["left", "left", "right", "right", "right"]),
    "",
    `The servers are ${describeKind(NATS_LINE)}, with TLS. Unless stated, links have 10 Mbit/s and a round trip of 80 ms.`,
  ];
  return { text: text.join("\n"), figures: results, failures };
}

async function measure({ plan, figures }: Case, command: readonly string[]): Promise<Figure[]> {
  const inspected = { peakBytes: { control: 0, isthmus: 0 }, countedDrops: 0 };
  const inspect = async (control: ComparedSystem, tested: ComparedSystem): Promise<void> => {
    inspected.peakBytes = { control: peakBytesOf(control), isthmus: peakBytesOf(tested) };
    const { losses = [] } = await monitor<Statusz>(routersOf(tested)[0]!, "statusz");
    inspected.countedDrops = sum(losses.map((loss) => (loss.region === "east" ? loss.lost_messages : 0)));
  };
  const observed = await runPlan(plan, { command, log: () => {}, inspect });
  return figures({ ...observed, ...inspected });
}

/** The sidecars or the hub of east, or else its box. */
function routersOf({ deployment }: ComparedSystem) {
  const servers = deployment.servers("east");
  const beside = deployment.processes("east").filter((member) => !servers.includes(member));
  return beside.length > 0 ? beside : servers;
}

function peakBytesOf(system: ComparedSystem): number {
  return Math.max(...routersOf(system).map(({ process }) => memoryOf(process.pid).peak));
}

function isMissed({ isthmus, target }: Figure): boolean {
  return target !== undefined && (isthmus === null || isthmus > target);
}

function cellsOf(figure: Figure): string[] {
  const { name, unit, control, isthmus, target } = figure;
  const textOf = (value: number | null): string => {
    if (value === null) return "–";
    return unit === "messages" ? grouped(value) : `${figureText(value)} ${unit}`;
  };
  const verdict = target === undefined ? ["", ""] : [textOf(target), isMissed(figure) ? "MISSED" : "met"];
  return [name, textOf(control), textOf(isthmus), ...verdict];
}
