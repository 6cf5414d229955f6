// The servers of the soak with tunnels: a super-cluster with one JetStream. Each of the regions east, west
// and north has three nats-servers with a tunnel beside each, and all connections between tunnels pass taps.
// The first server of a region has its clients, and other regions dial the other two. reference.ts starts the
// same regions without tunnels.
//
//   east-1 ── tunnel.east-1 ═══ tunnel.west-2 ── west-2 ── route ── west-1

import type { NatsConnection } from "@nats-io/transport-node";
import type { Gatewayz } from "../../../../src/monitoring-api/shapes/gatewayz.ts";
import { type Cable, throttle } from "../../faults/faults.ts";
import type { Member } from "../../member.ts";
import { monitor, problemsAt } from "../../monitoring/endpoints.ts";
import { gatewayz, outbound } from "../../monitoring/gatewayz.ts";
import { ownerOfPort } from "../../sockets.ts";
import { tlsBlocksOf } from "../../topology/sidecars.ts";
import { SuperCluster } from "../../topology/super-cluster.ts";
import type { World } from "../../topology/world.ts";
import { sum } from "../../traffic/delivery.ts";
import { until } from "../../wait.ts";
import {
  ACCOUNTS,
  bothWays,
  FULL_BYTES_PER_SECOND,
  IGNORED_PROBLEMS,
  type Part,
  PLACES,
  type Place,
  type Route,
  type Setup,
  START_MILLIS,
} from "./setup.ts";

export const REGIONS = ["east", "west", "north"] as const;

const ROUTES: readonly Route[] = [
  ...bothWays("east-1", "west-1"),
  ...bothWays("east-1", "north-1"),
  ...bothWays("west-1", "north-1"),
  ["queue group", "east-1", "west-1", "west-1"],
  ["queue group", "west-1", "east-1", "north-1"],
  ["queue group", "north-1", "east-1", "east-1"],
  ["requests", "east-1", "west-1"],
  ["requests", "west-1", "north-1"],
  ["requests", "north-1", "east-1"],
  ["new subscriptions", "west-1", "east-1"],
  ["new subscriptions", "north-1", "west-1"],
];

/** The wait after a killed tunnel takes 30 seconds, and must not keep the tunnels busy with requests. */
const POLL_MILLIS = 200;

export class Tunnels implements Setup {
  readonly world: World;
  readonly isthmuses: readonly Member[];
  readonly lasting = ["tunnel.east-1", "tunnel.west-1", "tunnel.west-2"];
  /** A tunnel probes its nats-server and other tunnels, which briefly takes sockets and timers. */
  readonly samples = 4;
  readonly routes = ROUTES;
  readonly mirror = { from: "west-1", to: "east-1", isTagged: true } as const;
  /** By gateway connection: the names of its two nats-servers and its two tunnels. */
  #passed = new Map<string, readonly (string | undefined)[]>();
  /** By gateway connection of a nats-server with clients: its id there. */
  readonly #ids = new Map<string, number | undefined>();

  private constructor(readonly cluster: SuperCluster) {
    this.world = cluster.world;
    this.isthmuses = cluster.tunnels();
  }

  /** Starts all servers, the tunnels by this command, and waits until all are connected. Without a command,
   *  the regions have plain gateways. */
  static async start(tunnelCommand: readonly string[] | null, isSecure: boolean): Promise<Tunnels> {
    const cluster = new SuperCluster({
      regions: REGIONS,
      servers: 3,
      hidesFirst: true,
      ...(tunnelCommand === null ? { tunnels: 0 } : { tunnels: "beside", tunnelCommand }),
      jetstream: true,
      top: (region, index) => ({ server_tags: [`${region}-${index + 1}`] }),
      accounts: ACCOUNTS,
      isTapped: true,
      isSecure,
    });
    const tunnels = new Tunnels(cluster);
    const dialers = REGIONS.flatMap((region) => tunnels.#dialersOf(region));
    for (const tap of cluster.taps()) {
      tap.dialerAt = (port) => ownerOfPort(dialers, port, tap.port)?.name ?? "";
      // Connections get the small buffers of a link when they open.
      throttle([tap], FULL_BYTES_PER_SECOND)();
    }
    try {
      await cluster.start();
      await cluster.linked(START_MILLIS);
      await tunnels.whole(START_MILLIS);
    } catch (error) {
      await tunnels[Symbol.asyncDispose]();
      throw error;
    }
    return tunnels;
  }

  /** A nats-server sends over its own connection to a region, so a response does not take the request's. */
  detailsOf([kind, from, ...to]: Route): { connections: string[] } {
    const between = (one: Place, other: Place): string => connectionName(one, PLACES[other][0]);
    const responses = kind === "requests" ? to.map((place) => between(place, from)) : [];
    return { connections: [...to.map((place) => between(from, place)), ...responses] };
  }

  roles(): Map<string, Member> {
    return new Map(this.world.members().map((member) => [member.name, member]));
  }

  serversOf(region: Part): Member[] {
    return [...this.cluster.servers(region), ...this.cluster.tunnels(region)];
  }

  client(place: Place, account: string = ACCOUNTS[0]): Promise<NatsConnection> {
    return this.world.client(place, { account });
  }

  /** `isCalm`: and until no tunnel lists a problem. */
  async whole(withinMillis: number, isCalm = false): Promise<void> {
    if (this.isthmuses.length === 0) return this.cluster.linked(withinMillis);
    const isRecovered = async (): Promise<boolean> => {
      await Bun.sleep(POLL_MILLIS);
      await this.#traceConnections(isCalm);
      // The last two are listed for a minute after their cause.
      const ignored = [...IGNORED_PROBLEMS, "account fills link", "recent failover", "tunnel was frozen"];
      for (const tunnel of isCalm ? this.isthmuses : []) {
        const problems = (await problemsAt(tunnel)).filter(({ kind }) => !ignored.includes(kind));
        if (problems.length > 0) throw new Error(`${tunnel.name}: ${JSON.stringify(problems)}`);
      }
      return true;
    };
    await until("all has recovered", isRecovered, withinMillis);
  }

  /** Throws unless each nats-server has a working connection through tunnels to each region. `isExact`: and
   *  no tunnel has another one. A far tunnel that has missed the end of a connection keeps it for 30 s. */
  async #traceConnections(isExact: boolean): Promise<void> {
    const passed = new Map<string, readonly (string | undefined)[]>();
    const listAt = async (tunnel: Member) =>
      (await monitor<Gatewayz>(tunnel, "gatewayz")).tunnel!.connections;
    const lists = await Promise.all(this.isthmuses.map(listAt));
    const ends = lists.flat().length;
    for (const [at, connections] of lists.entries()) {
      for (const { direction, state, from, region, via, to } of connections)
        if (direction === "outbound" && state === "connected")
          passed.set(connectionName(from, region), [from, this.isthmuses[at]!.name, via, to]);
    }
    const expected = this.cluster.servers().length * (REGIONS.length - 1);
    if (passed.size !== expected || (isExact && ends !== 2 * expected))
      throw new Error(
        `the tunnels list ${ends} ends, and these connections: ${[...passed.values()].join("; ")}`,
      );
    this.#passed = passed;
  }

  connectionsAt({ name }: Member): string[] {
    return [...this.#passed].flatMap(([connection, servers]) => (servers.includes(name) ? [connection] : []));
  }

  /** One for each subject that its nats-server knows of other regions, and for each inbound connection one
   *  for each queue group of its own region. */
  async rowsNeededBy(tunnel: Member): Promise<number> {
    const { server } = this.cluster.hosts().find((host) => host.tunnel === tunnel)!;
    const own = await gatewayz(server, "?accs=1");
    const other = await gatewayz(
      this.cluster.servers(REGIONS.find((each) => each !== own.name))[0]!,
      "?accs=1",
    );
    const known = Object.values(own.outbound_gateways ?? {}).flatMap(({ accounts = [] }) => accounts);
    const groups = other.outbound_gateways?.[own.name]?.accounts?.map((each) => each.num_queue_subs ?? 0);
    const inboundCount = Object.values(own.inbound_gateways ?? {}).flat().length;
    return sum(known.map((each) => each.num_subs ?? 0)) + inboundCount * sum(groups ?? []);
  }

  async redialed(): Promise<string[]> {
    const before = new Map(this.#ids);
    for (const region of REGIONS) {
      const server = this.cluster.servers(region)[0]!;
      for (const other of REGIONS.filter((each) => each !== region))
        this.#ids.set(connectionName(server.name, other), (await outbound(server, other))?.cid);
    }
    return [...before].flatMap(([connection, id]) => (this.#ids.get(connection) === id ? [] : [connection]));
  }

  /** The connections between two regions, in both dial directions. */
  cablesBetween(one: Part, other: Part): Cable[] {
    const { cluster } = this;
    const dialed = (to: Part, from: Part): Cable[] =>
      cluster.taps(to).flatMap((tap) => this.#dialersOf(from).map(({ name }): Cable => [tap, name]));
    return [...dialed(one, other), ...dialed(other, one)];
  }

  /** The servers that dial across the WAN. */
  #dialersOf(region: Part): Member[] {
    return this.isthmuses.length === 0 ? this.cluster.servers(region) : this.cluster.tunnels(region);
  }

  /** The servers of a region share these files. The subject stays, since a resumable link belongs to it. */
  certify(tunnel: Member): undefined {
    const region = REGIONS.find((each) => this.cluster.tunnels(each).includes(tunnel));
    const { gateway } = tlsBlocksOf(this.cluster.servers(region)[0]!);
    this.cluster.authority!.renew(gateway, { subject: `/CN=${region}` });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const member of this.world.members()) await member.kill();
    await this.cluster[Symbol.asyncDispose]();
  }
}

function connectionName(server: string, region: string): string {
  return `${server} to ${region}`;
}
