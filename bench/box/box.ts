// What does a box carry? Measures a gateway box as people deploy it, against a nats-server in its place.

import { whyNoCertificates } from "../../test/lab/certificates.ts";
import { ifInterrupted } from "../lib/interruption.ts";
import { progress } from "../lib/progress.ts";
import { type LeftOut, leaveOutIf, type Report, type SuiteOptions, selected } from "../lib/report.ts";
import { isthmus, type System, tunedNatsServer, withJitLog } from "../lib/systems.ts";
import { warmUpMillisOf } from "../lib/warm-up.ts";
import { type Layout, openWan } from "./deployment.ts";
import { coresOf, measureCapacity, measureOverload, whyNoCpuLimit } from "./limited.ts";
import {
  CROSSING_TRAFFIC,
  EDGE_MESSAGES,
  EDGE_REQUESTS,
  FEED,
  LOADS,
  type Load,
  TRAFFIC,
  type Traffic,
} from "./loads.ts";
import { type BoxResult, reportOf } from "./results.ts";
import { connectAll, measure, type Side, startSide, warmUpInTurn } from "./rounds.ts";

/** For each load and system. A full suite then warms up further before each load. */
const FIRST_WARM_UP_MILLIS = 1_800;

const ONE_BOX: Layout = { name: "One box", role: "box", eastCount: 1 };
const THREE_BOXES: Layout = { name: "Three boxes", role: "box", eastCount: 3 };
const SIDECAR: Layout = { name: "A sidecar", role: "sidecar", eastCount: 1 };
const TUNNEL: Layout = { name: "A tunnel", role: "tunnel", eastCount: 1 };

type Case = {
  readonly layout: Layout;
  readonly name: string;
  readonly load: Load;
} & ({ readonly kind: "Load" } | { readonly kind: "Capacity" | "Overload"; readonly traffic: Traffic });

export async function run(options: SuiteOptions): Promise<Report> {
  leaveOutIf(whyNoCertificates());
  const [systems, cores] = [systemsOf(options), coresOf(options)];
  const cases = selected(casesOf(options), options.only);
  const limited = cases.filter(({ kind }) => kind !== "Load");
  const why = limited.length === 0 ? undefined : whyNoCpuLimit(cores);
  const leftOut: LeftOut[] = why === undefined ? [] : limited.map(({ name }) => ({ what: name, why }));
  const possible = cases.filter(({ kind }) => kind === "Load" || why === undefined);

  const [results, failures]: [BoxResult[], string[]] = [[], []];
  const report = (): Report => ({ ...reportOf(results, failures, options), leftOut });
  ifInterrupted(report);
  for (const [layout, chosen] of Map.groupBy(possible, (each) => each.layout)) {
    // A nats-server cannot take a tunnel's place.
    const able = systems.filter(({ isNats }) => !isNats || layout.role !== "tunnel");
    await runLayout(chosen, able, options, results, failures).catch((error: Error) => {
      failures.push(`${layout.name}: ${error.message}`);
    });
  }
  return report();
}

/** An overload takes minutes, so it runs only if `--only` asks for it. */
function casesOf({ quick, only }: SuiteOptions): Case[] {
  const loads = (layout: Layout): Case[] =>
    LOADS.map((load) => ({ layout, kind: "Load", load, name: `${layout.name}: ${load.name}` }));
  const limited = (kind: "Capacity" | "Overload", all: readonly Traffic[], layout = ONE_BOX): Case[] =>
    all.map((traffic) => {
      const name = `${kind} of a ${layout.role}: ${traffic.name}`;
      return { layout, kind, traffic, load: traffic.load, name };
    });
  if (only.startsWith("Overload"))
    return [
      ...limited("Overload", TRAFFIC),
      ...[SIDECAR, TUNNEL].flatMap((layout) => limited("Overload", CROSSING_TRAFFIC, layout)),
    ];
  if (quick) return [...loads(ONE_BOX), ...limited("Capacity", [EDGE_MESSAGES])];
  return [
    ...loads(ONE_BOX),
    ...limited("Capacity", [FEED, EDGE_MESSAGES, EDGE_REQUESTS]),
    ...loads(THREE_BOXES),
  ];
}

function systemsOf(options: SuiteOptions): System[] {
  const names = (options.system ?? "nats,isthmus").split(",");
  if (names.some((name) => name !== "nats" && name !== "isthmus"))
    throw new Error(`--system: expected isthmus or nats, got "${options.system}"`);
  const paths = options.isthmus.length === 0 ? [undefined] : options.isthmus;
  const ours = names.includes("isthmus") ? paths.map((path) => isthmus(path, options.env)) : [];
  return [
    ...(names.includes("nats") ? [tunedNatsServer()] : []),
    ...(options.quick ? ours : ours.map(withJitLog)),
  ];
}

/** Adds to `results` and `failures` after each case, so that an interrupted run can report them. */
async function runLayout(
  cases: readonly Case[],
  systems: readonly System[],
  options: SuiteOptions,
  results: BoxResult[],
  failures: string[],
) {
  const { layout } = cases[0]!;
  progress(`box: ${layout.name}: starting the servers`);
  await using stack = new AsyncDisposableStack();
  const network = stack.adopt(await openWan(), (opened) => opened.close());
  const sides: Side[] = [];
  for (const system of systems) sides.push(await startSide(stack, network, system, layout));
  await connectAll(sides);

  progress(`box: ${layout.name}: warming up`);
  const loads = new Set(cases.map(({ load }) => load));
  const failed = await warmUpInTurn(
    sides,
    [...loads],
    Math.min(FIRST_WARM_UP_MILLIS, warmUpMillisOf(options)),
  );

  const result: BoxResult = { layout, network: network.kind, loads: [], capacities: [], overloads: [] };
  results.push(result);
  for (const each of cases) {
    progress(`box: ${each.name}`);
    try {
      if (failed.has(each.load)) throw failed.get(each.load);
      if (each.kind === "Load") result.loads.push(await measure(sides, each.load, options));
      else if (each.kind === "Capacity")
        result.capacities.push(await measureCapacity(sides, each.traffic, options));
      else result.overloads.push(await measureOverload(sides, each.traffic, options));
    } catch (error) {
      failures.push(`${each.name}: ${(error as Error).message}`);
    }
  }
}
