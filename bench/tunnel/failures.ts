// A tunnel in west fails. How soon are its connections back, and do the others notice? Without tunnels the
// same happens to a nats-server in west, which has no clients.

import { portsOf, silence } from "../../test/lab/faults/packet-faults.ts";
import type { Member } from "../../test/lab/member.ts";
import { monitor } from "../../test/lab/monitoring/endpoints.ts";
import { inbound, outbound } from "../../test/lab/monitoring/gatewayz.ts";
import type { SuperCluster } from "../../test/lab/topology/super-cluster.ts";
import type { Site } from "../../test/lab/wan/wan.ts";
import type { SuiteOptions } from "../lib/report.ts";
import { type Both, both } from "../lib/systems.ts";
import { type Case, none, type Outcome, type Row, together } from "./case.ts";
import { type Fared, gapText, Watched } from "./connections.ts";
import { ROUND_TRIP_MILLIS, requirePacketNetwork, startRegions } from "./regions.ts";

/** A longer time without a message counts as noticed. */
const UNNOTICED_MILLIS_MAX = 500;

/** "near": the connections that servers of its own region have dialed. "far": those of the other region. */
type End = "near" | "far";

interface Failure {
  /** `stack` ends what must end before the servers can stop. */
  begin(victim: Member, site: Site, stack: AsyncDisposableStack): unknown;
  /** The goals for the time until a connection is back. */
  readonly backMillisMax: Partial<Record<End, number>>;
}

const STOP: Failure = { begin: (victim) => victim.stop(), backMillisMax: { near: 1_500, far: 1_500 } };
const KILL: Failure = { ...STOP, begin: (victim) => victim.kill() };
const SILENCE: Failure = {
  begin: (victim, site, stack) => stack.adopt(silence(site, victim), (repair) => void repair()),
  backMillisMax: { far: 15_000 },
};

/** A nats-server dials again after a second. The handshakes that follow depend on the distance. */
export const FAILURE_CASES: readonly Case[] = [
  ...[20, ROUND_TRIP_MILLIS].flatMap((millis) => [
    caseOf(`failure: stop at ${millis} ms`, `A tunnel stops, at ${millis} ms`, STOP, millis),
    caseOf(`failure: kill at ${millis} ms`, `A tunnel is killed, at ${millis} ms`, KILL, millis),
  ]),
  caseOf("failure: silent host", "The host of a tunnel falls silent", SILENCE, ROUND_TRIP_MILLIS),
];

function caseOf(name: string, says: string, failure: Failure, roundTripMillis: number): Case {
  const measure = async (options: SuiteOptions): Promise<Outcome> => {
    requirePacketNetwork();
    await using stack = new AsyncDisposableStack();
    const regions = await together((system) => startRegions(stack, system, options, { roundTripMillis }));
    const fared = await together(async (system) => {
      const { cluster, sites } = regions[system];
      const { victim, ends } = await victimOf(cluster, sites!.west);
      const connections = await Watched.all(cluster, victim);
      await failure.begin(victim, sites!.west, stack);
      const all = await Promise.all(connections.map((each) => each.recovered()));
      const at = (end: End | undefined) => all.filter((_, i) => ends.get(connections[i]!.dialer) === end);
      return { near: at("near"), far: at("far"), others: at(undefined) };
    });
    return { rows: rowsOf(fared, failure) };
  };
  return { name, says, measure };
}

/** The tunnel in west, or else the nats-server, whose failure shows most. `ends` has the nats-servers whose
 *  outbound connections lead through it or to it. */
async function victimOf(cluster: SuperCluster, west: Site) {
  const tunnels = cluster.tunnels("west");
  const candidates = (tunnels.length > 0 ? tunnels : cluster.servers("west")).map(async (victim) => {
    const ports = portsOf(west, victim.process.pid);
    const ends = new Map<Member, End>();
    const farIds = new Set<string | undefined>();
    for (const server of cluster.servers("west")) {
      if (tunnels.length > 0 && ports.includes((await outbound(server, "east"))!.port))
        ends.set(server, "near");
      for (const { name, port } of await inbound(server, "east"))
        if (server === victim || (tunnels.length > 0 && ports.includes(port))) farIds.add(name);
    }
    for (const server of cluster.servers("east"))
      if (farIds.has((await monitor<{ server_id: string }>(server, "varz")).server_id))
        ends.set(server, "far");
    const kinds = new Set(ends.values());
    // It should be the far end, if possible the near end too, and leave other connections alone.
    return { victim, ends, rank: (kinds.has("far") ? 100 : 0) + (kinds.has("near") ? 10 : 0) - ends.size };
  });
  return (await Promise.all(candidates)).sort((a, b) => b.rank - a.rank)[0]!;
}

function rowsOf(fared: Both<Record<End | "others", Fared[]>>, { backMillisMax }: Failure): Row[] {
  const backRow = (end: End, name: string): Row => {
    const [most, connections] = [backMillisMax[end], fared.isthmus[end]];
    const row = { name, ...both((system) => gapText(fared[system][end])) };
    if (most === undefined || connections.length === 0) return row;
    const holds = connections.every(({ longestGapMillis }) => longestGapMillis <= most);
    return { ...row, goal: { wanted: `≤ ${most / 1_000}`, holds } };
  };
  const noticed = both((system) => fared[system].others.filter(hasNoticed).length);
  return [
    backRow("far", "connections from the other region are back after, s"),
    backRow("near", "those from its own region, s"),
    {
      name: "other connections that notice",
      ...both((system) => `${noticed[system]} of ${fared[system].others.length}`),
      ...(fared.isthmus.others.length > 0 ? { goal: none(noticed.isthmus) } : {}),
    },
  ];
}

function hasNoticed({ wasClosed, lost, duplicated, reordered, longestGapMillis }: Fared): boolean {
  return wasClosed || lost + duplicated + reordered > 0 || longestGapMillis > UNNOTICED_MILLIS_MAX;
}
