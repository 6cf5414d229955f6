// What happens to a deployment, and what that costs one server.
//
//   near ── EAST ══ WEST, … ── far                        start, scrape, lose a region
//   near ── EAST ── east/1, east/2 ══ WEST, … ── far      failover

import { join } from "node:path";
import type { Kind, Member } from "../../test/lab/member.ts";
import { Pair } from "../../test/lab/scenarios/pair/pair.ts";
import { type ClusterSpec, loginOf } from "../../test/lab/topology/description.ts";
import { SMALLEST } from "../../test/lab/topology/sidecars.ts";
import { World } from "../../test/lab/topology/world.ts";
import { cpuMicros, memoryOf, quiet, resetPeak } from "../../test/lab/usage.ts";
import { Worker } from "../lib/worker.ts";
import { accountName } from "../transition/remote-region.ts";
import { now } from "./probe.ts";
import type { Size } from "./sizes.ts";
import { connect, exchange, Subscriber } from "./subscribers.ts";
import type { Watch } from "./watcher.ts";

export const STEPS = ["start", "scrape", "lose a region", "failover"] as const;
export type Step = (typeof STEPS)[number];

export interface Cost {
  readonly seconds: number;
  /** Of all threads, until the server is idle again. */
  readonly cpuSeconds: number;
  /** The slowest PONG for a client; null if there can be no client. */
  readonly waitMillis: number | null;
  readonly peakBytes: number;
  /** Connections of the generator that a running server has closed or refused. */
  readonly lost: number;
}

export type Costs = { [Name in Step]?: Cost };

/** Without isolation, each leaf node would get the interest of all others. */
const LEAFNODES = { compression: "off", isolate_leafnode_interest: true };
/** nats-server has no /metrics. prometheus-nats-exporter makes them from these endpoints. */
const EXPORTED = ["varz", "connz", "subsz", "routez", "gatewayz?accs=1", "leafz", "accstatz", "healthz"];

/** With a million subscriptions, each login stalls the nats-server for 10 s or more, and may be repeated. */
const PAIR_MILLIS = 120_000;

/** EAST and WEST are single servers of this kind. Adds to `costs` after each step. */
export async function withGateways(size: Size, kind: Kind, costs: Costs): Promise<void> {
  const regions = otherRegions(size, kind, ["EAST"]);
  const gateways = regions.map(({ name }) => name);
  const accounts = accountsOf(size);
  const own = { name: "EAST", kind, gateways, accounts, leafnodes: LEAFNODES, stopped: true };
  const world = await World.start({ clusters: [own, ...regions], links: [] });
  const [east, west] = [world.member("EAST"), world.member("WEST")];
  const load = new Load(
    size,
    [east],
    gateways.map((name) => world.member(name)),
  );
  const watcher = new Worker<Watch, number>(join(import.meta.dir, "./watcher.ts"), null);
  const measure = (act: () => Promise<unknown>) => costOf(act, east, load, watcher);
  try {
    await connect(load.far);
    await allQuiet(world);
    costs.start = await measure(async () => {
      await east.start();
      await watcher.ask({ port: east.ports.client, login: loginOf(accounts[0]!) });
      await load.crosses();
    });
    await allQuiet(world);
    costs.scrape = await measure(() => scrape(east));
    costs["lose a region"] = await measure(async () => {
      await west.kill();
      load.killed(west);
      await west.start();
      await load.crosses();
    });
  } finally {
    await Promise.all([watcher.stop(), ...world.members().map((member) => member.kill())]);
    load.close();
    await world.close();
  }
}

/** Clients are at the nats-server EAST. Leaf nodes are at the active sidecar, and move to the other one. */
export async function withSidecars(size: Size, costs: Costs): Promise<void> {
  const [west, ...others] = otherRegions(size, "isthmus", SMALLEST.east);
  const regions = [west!, ...others].map(({ name }) => name);
  const sidecar = { gateways: [...regions, "east"], leafnodes: LEAFNODES, stopped: true };
  const except = { WEST: west!, "east/1": sidecar, "east/2": sidecar };
  await using pair = await Pair.start({ accounts: accountsOf(size), others, except });
  const { world, active, standby } = pair;
  const home = size.areLeafNodes ? pair.servers : world.members("EAST");
  const load = new Load(
    size,
    home,
    regions.map((name) => world.member(name)),
  );
  try {
    await connect(size.areLeafNodes ? load.far : load.all);
    await active.start();
    await load.crosses();
    await allQuiet(world);
    await standby.start();
    await pair.settled(PAIR_MILLIS);
    await allQuiet(world);
    if (pair.active !== active) throw new Error("the active server has changed without a fault");
    const kill = async (): Promise<void> => {
      await active.kill();
      load.killed(active);
      await pair.takenOver(PAIR_MILLIS);
      await load.crosses();
    };
    costs["failover"] = await costOf(kill, standby, load);
  } finally {
    await Promise.all(world.members().map((member) => member.kill()));
    load.close();
  }
}

async function costOf(
  act: () => Promise<unknown>,
  server: Member,
  load: Load,
  watcher?: Worker<Watch, number>,
): Promise<Cost> {
  if (server.running) resetPeak(server.process.pid);
  const [from, lost, cpuBefore] = [now(), load.lost, server.running ? cpuMicros(server.process.pid) : 0];
  await act();
  const seconds = (now() - from) / 1_000;
  const { pid } = server.process;
  await quiet(pid);
  return {
    seconds,
    cpuSeconds: (cpuMicros(pid) - cpuBefore) / 1e6,
    waitMillis: (await watcher?.ask({ from, to: now() })) ?? null,
    peakBytes: memoryOf(pid).peak,
    lost: load.lost - lost,
  };
}

/** The connections of a size. */
class Load {
  readonly near: readonly Subscriber[];
  readonly far: readonly Subscriber[];

  constructor(size: Size, home: readonly Member[], regions: readonly Member[]) {
    const { accounts, subjects } = size;
    const side = (stem: string, length: number, isLeafNode: boolean, at: (i: number) => readonly Member[]) =>
      Array.from({ length }, (_, i) => {
        const ports = at(i).map(({ ports }) => (isLeafNode ? ports.leaf! : ports.client));
        const account = accountName(i % accounts);
        return new Subscriber({ name: `${stem}-${i}`, account, subjects, isLeafNode, ports });
      });
    this.near = side("near", size.near, size.areLeafNodes, () => home);
    this.far = side("far", size.far, false, (i) => [regions[i % regions.length]!]);
  }

  get all(): Subscriber[] {
    return [...this.near, ...this.far];
  }

  get lost(): number {
    return this.all.reduce((sum, { lost }) => sum + lost, 0);
  }

  /** Waits until all are connected, and each one has got a message from another region. */
  async crosses(): Promise<void> {
    await connect(this.all);
    await exchange(this.near, this.far);
  }

  /** The connections of a killed server do not count as lost, and dial again at once. */
  killed({ ports }: Member): void {
    for (const each of this.all) if (each.port === ports.client || each.port === ports.leaf) each.close();
  }

  close(): void {
    for (const each of this.all) each.close();
  }
}

/** WEST is of this kind. The others are nats-servers, and connect only to `east`: one machine cannot run a
 *  mesh of fifty. */
function otherRegions(size: Size, kind: Kind, east: readonly string[]): ClusterSpec[] {
  const each = { gateways: east, gateway: { reject_unknown: true }, accounts: accountsOf(size) };
  const other = (i: number) => ({ ...each, name: `REGION${i}`, kind: "2.15" as const });
  return [{ ...each, name: "WEST", kind }, ...Array.from({ length: size.regions - 2 }, (_, i) => other(i))];
}

function accountsOf({ accounts }: Size): string[] {
  return Array.from({ length: accounts }, (_, i) => accountName(i));
}

async function allQuiet(world: World): Promise<void> {
  const running = world.members().filter((member) => member.running);
  await Promise.all(running.map(({ process }) => quiet(process.pid)));
}

async function scrape({ kind, monitorUrl }: Member): Promise<void> {
  for (const path of kind === "isthmus" ? ["metrics"] : EXPORTED) {
    const answer = await fetch(`${monitorUrl}/${path}`);
    if (!answer.ok) throw new Error(`/${path} answered ${answer.status}`);
    await answer.arrayBuffer();
  }
}
