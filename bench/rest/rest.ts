// What does a deployment cost while no message flows? Two pairs of sidecars join two clusters. At the same
// time, two more clusters are joined by gateways, and two by leaf nodes.

import type { Member } from "../../test/lab/member.ts";
import { countedAt, problemsAt } from "../../test/lab/monitoring/endpoints.ts";
import { World } from "../../test/lab/topology/world.ts";
import { cpuMicros, memoryOf } from "../../test/lab/usage.ts";
import { progress } from "../lib/progress.ts";
import { type Report, type SuiteOptions, selected } from "../lib/report.ts";
import { isthmus, type System } from "../lib/systems.ts";
import { grouped, tableFor } from "../lib/table.ts";
import { Deployment } from "./deployment.ts";

const CASES = [3, 1_000].map((accounts) => ({ name: `${grouped(accounts)} accounts`, accounts }));

/** Code that runs ten times a second keeps the JIT at work for minutes. */
const WARM_UP_MILLIS = 180_000;
const MEASURED_MILLIS = 60_000;
const QUICK_DIVISOR = 10;

const HEAD = ["", "process", "% of a core", "range", "MiB"];

/** The processes of one kind. */
interface Row {
  readonly name: string;
  readonly process: string;
  /** CPU time of each, in percent of a core. */
  readonly percents: readonly number[];
  /** The largest resident memory among them. */
  readonly residentBytes: number;
}

export async function run({ quick, only, markdown, isthmus: [path], env }: SuiteOptions): Promise<Report> {
  const rows: Row[] = [];
  const failures: string[] = [];
  for (const each of selected(quick ? CASES.slice(0, 1) : CASES, only)) {
    const measured = await measure(each, isthmus(path, env), quick ? QUICK_DIVISOR : 1);
    rows.push(...measured.rows);
    if (measured.unrest !== null) failures.push(`${each.name}: not at rest: ${measured.unrest}`);
  }
  const text = tableFor(markdown)(HEAD, rows.map(cellsOf), ["left", "left", "right", "right", "right"]);
  return { text, figures: rows, failures };
}

/** `unrest`: a problem that a sidecar lists, or a change of role; null for neither. */
async function measure({ name, accounts }: (typeof CASES)[number], system: System, divisor: number) {
  await using ofSidecars = new World();
  await using ofGateways = new World();
  await using ofLeafNodes = new World();
  progress(`${name}: connecting`);
  const gateways = await new Deployment(ofGateways, accounts).withGateways();
  const leafNodes = await new Deployment(ofLeafNodes, accounts).withLeafNodes();
  const { sidecars, servers } = await new Deployment(ofSidecars, accounts).withSidecars(system);
  const active = await Promise.all(sidecars.map((each) => countedAt([each], /^isthmus_region_active/)));
  const changes = () => countedAt(sidecars, /^isthmus_region_changes_total/);
  const changesBefore = await changes();
  const kinds: Record<string, readonly Member[]> = {
    "active sidecar": sidecars.filter((_, at) => active[at] === 1),
    standby: sidecars.filter((_, at) => active[at] === 0),
    "nats-server beside sidecars": servers,
    "nats-server with gateways": gateways,
    "nats-server with leaf nodes": leafNodes,
  };
  progress(`${name}: warming up`);
  await Bun.sleep(WARM_UP_MILLIS / divisor);
  progress(`${name}: measuring`);
  const all = Object.values(kinds).flat();
  const before = new Map(all.map((member) => [member, cpuMicros(member.process.pid)]));
  const from = performance.now();
  await Bun.sleep(MEASURED_MILLIS / divisor);
  const micros = (performance.now() - from) * 1_000;
  const rows = Object.entries(kinds).map(([process, members]) => ({
    name,
    process,
    percents: members.map((each) => ((cpuMicros(each.process.pid) - before.get(each)!) / micros) * 100),
    residentBytes: Math.max(...members.map((each) => memoryOf(each.process.pid).resident)),
  }));
  const [problem] = (await Promise.all(sidecars.map(problemsAt))).flat();
  const hasChanged = (await changes()) > changesBefore;
  return { rows, unrest: problem?.reason ?? (hasChanged ? "the active sidecar has changed" : null) };
}

function cellsOf({ name, process, percents, residentBytes }: Row): string[] {
  const mean = percents.reduce((sum, each) => sum + each, 0) / percents.length;
  const range = `${Math.min(...percents).toFixed(2)}–${Math.max(...percents).toFixed(2)}`;
  return [name, process, mean.toFixed(2), range, grouped(residentBytes / 2 ** 20)];
}
