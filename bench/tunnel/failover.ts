// A remote server or its tunnel stops, dies or falls silent, or a whole region does. What do the clients of
// other servers notice? Without tunnels, each fault of a tunnel happens to the nats-server.

import { grouped } from "../../src/monitoring/api/format.ts";
import { delay, during, freeze } from "../../test/lab/faults/faults.ts";
import { silence } from "../../test/lab/faults/packet-faults.ts";
import type { Member } from "../../test/lab/member.ts";
import { gatewayz } from "../../test/lab/monitoring/gatewayz.ts";
import { SuperCluster } from "../../test/lab/topology/super-cluster.ts";
import { Flow } from "../../test/lab/traffic/flow.ts";
import { reaches } from "../../test/lab/traffic/messages.ts";
import { type Fared, remoteHost, WATCHED_PER_SECOND, Watched } from "../../test/lab/traffic/watched.ts";
import { until } from "../../test/lab/wait.ts";
import type { Site } from "../../test/lab/wan/wan.ts";
import type { Both, SuiteOptions } from "../lib/report.ts";
import { both, isthmus } from "../lib/systems.ts";
import { wantedSubject } from "../transition/remote-region.ts";
import {
  type Case,
  closedRow,
  faultsOf,
  lostCells,
  type Outcome,
  orderRows,
  secondsRow,
  together,
} from "./case.ts";
import { besideFor, ROUND_TRIP_MILLIS, requirePacketNetwork, SERVER_COUNT, startRegions } from "./regions.ts";

/** The clients are on one more server in each region, which stays. */
const FAILOVER_LAYOUT = { servers: SERVER_COUNT + 1, hidesFirst: true };

const GIVE_UP_MILLIS = 90_000;

interface Failure {
  /** `far`: the programs of the host at which the connection ends. */
  begin(far: { readonly server: Member; readonly tunnel: Member }, west: Site): unknown;
  /** How often it happens, each time where the connection has gone; once if absent. */
  readonly times?: number;
  readonly lostMax?: (withGateways: number) => number;
  readonly gapMillisMax?: (withGateways: number) => number;
}

const ROLLING = { times: SERVER_COUNT, lostMax: (lost: number) => Math.floor(lost / 100) };
const KILLED = { lostMax: () => (WATCHED_PER_SECOND * ROUND_TRIP_MILLIS) / 1_000, gapMillisMax: () => 1_000 };
/** A frozen tunnel looks like a paused host, so its messages must wait until it resumes. */
const FROZEN_MILLIS = 8_000;
/** The time that a nats-server needs to reconnect varies by about this much. */
const RECONNECT_SPREAD_MILLIS = 2_000;

export const FAILOVER_CASES: readonly Case[] = [
  remoteCase("rolling restart", "A rolling restart of the remote nats-servers", {
    ...ROLLING,
    begin: ({ server }) => server.restart(),
  }),
  remoteCase("rolling upgrade", "A rolling upgrade of their tunnels", {
    ...ROLLING,
    begin: ({ tunnel }) => tunnel.restart(),
  }),
  remoteCase("killed server", "A remote nats-server is killed", {
    ...KILLED,
    begin: ({ server }) => server.kill(),
  }),
  remoteCase("killed tunnel", "Its tunnel is killed", { ...KILLED, begin: ({ tunnel }) => tunnel.kill() }),
  remoteCase("frozen tunnel", `Its tunnel freezes for ${FROZEN_MILLIS / 1_000} s`, {
    lostMax: () => 0,
    gapMillisMax: (millis) => millis + RECONNECT_SPREAD_MILLIS,
    begin: ({ tunnel }) => during(freeze(tunnel), FROZEN_MILLIS),
  }),
  // A host that has lost power looks like a paused one, which may still deliver old messages.
  remoteCase("silent host", "Its host falls silent and never returns", {
    gapMillisMax: (millis) => millis + RECONNECT_SPREAD_MILLIS,
    begin: ({ server, tunnel }, west) => [freeze(server), silence(west, tunnel)],
  }),
  regionCase("dead region", "The nearest of two other regions dies", 1_000, (members) =>
    Promise.all(members.map((member) => member.kill())),
  ),
  regionCase("silent region", "It falls silent", 4_000, (members) => members.map(freeze)),
  {
    name: "failover: interest",
    says: "A remote server is killed, with 100,000 subscriptions",
    measure: interest,
  },
];

/** A frozen process ignores SIGTERM. */
function killAtEnd(stack: AsyncDisposableStack, { world }: SuperCluster): void {
  stack.defer(async () => void (await Promise.all(world.members().map((member) => member.kill()))));
}

function remoteCase(name: string, says: string, { begin, times = 1, lostMax, gapMillisMax }: Failure): Case {
  const measure = async (options: SuiteOptions): Promise<Outcome> => {
    requirePacketNetwork();
    await using stack = new AsyncDisposableStack();
    const regions = await together((system) => startRegions(stack, system, options, FAILOVER_LAYOUT));
    const fared = await together(async (system): Promise<Fared> => {
      const { cluster, sites } = regions[system];
      killAtEnd(stack, cluster);
      const watched = await Watched.start(cluster);
      for (let i = 0; i < times; i++) {
        await watched.flowing(2_000);
        const { server, tunnel } = await remoteHost(cluster);
        await begin({ server, tunnel: system === "nats" ? server : tunnel }, sites!.west);
      }
      return await watched.recovered();
    });
    const most = lostMax?.(fared.nats.lost);
    const goal =
      most === undefined ? {} : { goal: { wanted: `≤ ${most}`, holds: fared.isthmus.lost <= most } };
    const gaps = both((system) => fared[system].longestGapMillis);
    const rows = [
      { name: "messages lost", ...lostCells(fared), ...goal },
      secondsRow("longest time without a message", gaps, gapMillisMax?.(gaps.nats)),
      closedRow(both((system) => [fared[system]])),
      ...orderRows(fared),
    ];
    return { rows, failures: faultsOf({ ...fared.isthmus, lost: 0 }) };
  };
  return { name: `failover: ${name}`, says, measure };
}

/** The WAN is a proxy here, because north must be farther away than west. */
function regionCase(name: string, says: string, millisMax: number, fail: (all: Member[]) => unknown): Case {
  const measure = async ({ isthmus: [path], env }: SuiteOptions): Promise<Outcome> => {
    await using stack = new AsyncDisposableStack();
    const layout = {
      regions: ["east", "west", "north"],
      servers: SERVER_COUNT,
      isSecure: true,
      isTapped: true,
    };
    const tunnelCommand = isthmus(path, env).command;
    const clusters = await together(async (system) => {
      const cluster = stack.use(new SuperCluster({ ...layout, ...besideFor(system), tunnelCommand }));
      killAtEnd(stack, cluster);
      delay(cluster.taps(), ROUND_TRIP_MILLIS / 2);
      delay(cluster.taps("north"), ROUND_TRIP_MILLIS * 2);
      await cluster.start();
      await cluster.linked(GIVE_UP_MILLIS);
      return cluster;
    });
    const millis = await together((system) => jobsLeave(clusters[system], fail));
    return { rows: [secondsRow("queue messages go to the third region after", millis, millisMax)] };
  };
  return { name: `failover: ${name}`, says, measure };
}

/** Returns the time from the failure of west until east sends a job that north gets. */
async function jobsLeave(cluster: SuperCluster, fail: (all: Member[]) => unknown): Promise<number> {
  const [east, west, north] = await Promise.all(cluster.regions.map((region) => cluster.client(region)));
  const jobs = new Flow(east!, [north!], { kind: "queue group", subject: "jobs", everyMillis: 20 });
  let inWest = 0;
  west!.subscribe("jobs", { queue: "workers", callback: () => void inWest++ });
  await Promise.all([reaches(east!, west!), reaches(east!, north!)]);
  jobs.start();
  try {
    const areInWest = () => inWest > 100 && jobs.fates.slice(-100).every(({ copies }) => copies === 0);
    await until("the nearest region gets the jobs", areInWest, GIVE_UP_MILLIS);
    const failedAt = performance.now();
    await fail([...cluster.servers("west"), ...cluster.tunnels("west")]);
    const first = () => jobs.fates.find(({ sentAt, copies }) => sentAt > failedAt && copies > 0);
    return (await until("north gets a job", first, GIVE_UP_MILLIS)).sentAt - failedAt;
  } finally {
    jobs.stopPublishing();
  }
}

const SUBSCRIPTIONS = 100_000;
const [GONE, NEW] = [1_000, 500];

/** The remote server is frozen while the interest changes, so that only the next one can tell of it. */
async function interest(options: SuiteOptions): Promise<Outcome> {
  const millisOf = async (system: keyof Both<unknown>): Promise<number> => {
    await using stack = new AsyncDisposableStack();
    const { cluster } = await startRegions(stack, system, options, FAILOVER_LAYOUT);
    const known = async (): Promise<number> => {
      const { outbound_gateways: regions } = await gatewayz(cluster.servers("east")[0]!, "?acc_name=APP");
      return regions?.["west"]?.accounts?.[0]?.num_subs ?? 0;
    };
    const knows = (count: number) =>
      until(`east knows ${grouped(count)} subjects`, async () => (await known()) === count, GIVE_UP_MILLIS);
    const client = await cluster.client("west");
    await reaches(await cluster.client("east"), client);
    await Bun.sleep(1_000);
    const others = await known();
    const subscribe = (account: number, length: number) =>
      Array.from({ length }, (_, at) => client.subscribe(wantedSubject(account, at), { callback() {} }));
    const subscriptions = subscribe(0, SUBSCRIPTIONS);
    await knows(others + SUBSCRIPTIONS);
    await Bun.sleep(3_000);
    const { server } = await remoteHost(cluster);
    freeze(server);
    for (const subscription of subscriptions.slice(0, GONE)) subscription.unsubscribe();
    subscribe(1, NEW);
    await client.flush();
    const killedAt = performance.now();
    await server.kill();
    await knows(others + SUBSCRIPTIONS - GONE + NEW);
    return performance.now() - killedAt;
  };
  const millis = { nats: await millisOf("nats"), isthmus: await millisOf("isthmus") };
  return { rows: [secondsRow("what changed meanwhile is applied after", millis, 1_000)] };
}
