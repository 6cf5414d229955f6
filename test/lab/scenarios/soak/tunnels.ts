// The servers of the soak with tunnels: a super-cluster with one JetStream. Each of the regions east, west
// and north has two nats-servers and two tunnels, and all connections between tunnels pass taps.
// reference.ts starts the same regions without tunnels.
//
//   east-1, east-2 ── gw-1.east, gw-2.east ═══ gw-1.west, gw-2.west ── west-1, west-2

import type { NatsConnection } from "@nats-io/transport-node";
import type { Gatewayz } from "../../../../src/monitoring-api/shapes/gatewayz.ts";
import { type Cable, throttle } from "../../faults/faults.ts";
import type { Member } from "../../member.ts";
import { monitor, problemsAt } from "../../monitoring/endpoints.ts";
import { ownerOfPort } from "../../sockets.ts";
import { tlsBlocksOf } from "../../topology/sidecars.ts";
import { SuperCluster } from "../../topology/super-cluster.ts";
import type { World } from "../../topology/world.ts";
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
  ...bothWays("west-2", "north-1"),
  ["messages", "west-2", "east-1"],
  ["messages", "west-1", "north-1"],
  ["queue group", "east-1", "west-1", "west-2"],
  ["queue group", "west-2", "east-1", "north-1"],
  ["queue group", "north-1", "east-1", "east-1"],
  ["requests", "east-1", "west-2"],
  ["requests", "west-1", "north-1"],
  ["requests", "north-1", "east-1"],
  ["new subscriptions", "west-1", "east-1"],
  ["new subscriptions", "north-1", "west-2"],
];

/** The wait after a killed tunnel takes 30 seconds, and must not keep the tunnels busy with requests. */
const POLL_MILLIS = 200;

export class Tunnels implements Setup {
  readonly world: World;
  readonly isthmuses: readonly Member[];
  readonly lasting = ["gw-1.west", "gw-2.west"];
  /** The tunnels of a region call each other every 5 seconds, which briefly takes sockets and timers. */
  readonly samples = 8;
  readonly routes = ROUTES;
  readonly mirror = { from: "west-1", to: "east-1" } as const;
  /** By gateway connection: the names of its two nats-servers and its two tunnels. */
  #passed = new Map<string, readonly (string | undefined)[]>();

  private constructor(readonly cluster: SuperCluster) {
    this.world = cluster.world;
    this.isthmuses = cluster.tunnels();
  }

  /** Starts all servers, the tunnels by this command, and waits until all are connected. Without a command,
   *  the regions have plain gateways. */
  static async start(tunnelCommand: readonly string[] | null, isSecure: boolean): Promise<Tunnels> {
    const cluster = new SuperCluster({
      regions: REGIONS,
      servers: 2,
      ...(tunnelCommand === null ? { tunnels: 0 } : { tunnels: 2, tunnelCommand }),
      jetstream: true,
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

  /** `isCalm`: and until no tunnel lists a problem. A tunnel looks for the others only every 5 seconds. */
  async whole(withinMillis: number, isCalm = false): Promise<void> {
    if (this.isthmuses.length === 0) return this.cluster.linked(withinMillis);
    const isRecovered = async (): Promise<boolean> => {
      await Bun.sleep(POLL_MILLIS);
      await this.#traceConnections(isCalm);
      const ignored = [...IGNORED_PROBLEMS, "account fills link"];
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
    this.cluster.authority!.renew(tlsBlocksOf(tunnel).gateway, { subject: `/CN=${region}` });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const member of this.world.members()) await member.kill();
    await this.cluster[Symbol.asyncDispose]();
  }
}

function connectionName(server: string, region: string): string {
  return `${server} to ${region}`;
}
