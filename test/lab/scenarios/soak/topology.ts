// The servers of the soak. Names in capitals are nats-servers; all connections of Isthmus pass taps.
//
//   EAST1, EAST2 ── leaf nodes ── east/1, east/2 ══╗    ╔══ SOUTH
//           WEST ── leaf nodes ── west/1, west/2 ══╩════╩══ north ─┬─ leaf node ── edge
//                                                   gateways       └─ WebSocket ── DEPOT

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { NatsConnection } from "@nats-io/transport-node";
import { regionOf } from "../../../../src/lib/region-name.ts";
import { Authority } from "../../certificates.ts";
import { throttle } from "../../faults/faults.ts";
import type { JsonObject, Member } from "../../member.ts";
import { problemsAt } from "../../monitoring/endpoints.ts";
import { ownerOfPort } from "../../sockets.ts";
import type { ClusterSpec, Description } from "../../topology/description.ts";
import { descriptionOf, FACING, type Layout, socketOf } from "../../topology/sidecars.ts";
import { World } from "../../topology/world.ts";
import { until } from "../../wait.ts";
import { Pair } from "../pair/pair.ts";

/** The clusters that have clients, each with the parts through which its messages reach the gateways. */
export const PLACES = {
  EAST: ["east"],
  WEST: ["west"],
  SOUTH: ["SOUTH"],
  north: ["north"],
  edge: ["edge", "north"],
  DEPOT: ["DEPOT", "north"],
} as const;

export type Place = keyof typeof PLACES;
export type Part = (typeof PLACES)[Place][number];

/** The second one has the messages that fill a link. */
export const ACCOUNTS = ["APP", "BULK"] as const;
/** One fault may connect a client to a server that another has frozen, so this outlasts any freeze. */
const CONNECT_MILLIS = 30_000;
/** The rate of a congested link. */
export const FULL_BYTES_PER_SECOND = 200_000;

const GATEWAYS = ["east/1", "east/2", "west/1", "west/2", "north", "SOUTH"];
const LAYOUT: Layout = { ...FACING, accounts: ACCOUNTS, cabled: false };
const TRAFFIC_CLASSES = [{ name: "bulk", subjects: ["bulk.>"], priority: -10, max_age: "1s" }];
/** A nats-server cannot change its password, so SOUTH has a login of its own. */
const SOUTH_LOGIN = { user: "south", password: "south-pass" };
const START_MILLIS = 90_000;
/** Problems that do not count against a recovery. A link is listed as too slow for ten seconds after its last
 *  loss. */
const IGNORED_PROBLEMS = ["link too slow"];
/** Problems that may outlast a recovery, but must end before the next round. If two outages delay consecutive
 *  PINGs, a gateway's round trip is listed as slow until its next PING, which can be 15 seconds away. A link
 *  that three rounds in a row have cut is listed as unstable for up to 20 seconds. */
const LINGERING_PROBLEMS = ["yields damped", "slow round trip", "link unstable", "edge unstable"];

export class Topology {
  readonly east: Pair;
  readonly west: Pair;
  readonly isthmuses: readonly Member[];
  /** Those of them that have gateways. */
  readonly gateways: readonly Member[];
  /** The password of their gateways. */
  password = "first";
  readonly #authority: Authority | null;

  private constructor(
    readonly world: World,
    hasTls: boolean,
  ) {
    this.east = new Pair(world, LAYOUT);
    this.west = this.east.facing!;
    this.isthmuses = world.members().filter(({ kind }) => kind === "isthmus");
    this.gateways = this.isthmuses.filter(({ name }) => GATEWAYS.includes(name));
    this.#authority = hasTls ? new Authority(world.dir, "soak") : null;
  }

  /** Starts all servers, Isthmus by this command, and waits until all has recovered. */
  static async start(command: readonly string[], hasTls: boolean): Promise<Topology> {
    const topology = new Topology(await World.start(description(hasTls)), hasTls);
    try {
      await topology.#start(command);
    } catch (error) {
      await topology[Symbol.asyncDispose]();
      throw error;
    }
    return topology;
  }

  async #start(command: readonly string[]): Promise<void> {
    const members = this.world.members();
    for (const name of [...GATEWAYS, "edge", "DEPOT"]) {
      const { gateways, hubs } = this.world.cables(name);
      for (const tap of [...gateways, ...hubs]) {
        tap.dialerAt = (port) => ownerOfPort(members, port, tap.port)?.name ?? "";
        // Connections get the small buffers of a link when they open.
        throttle([tap], FULL_BYTES_PER_SECOND)();
      }
    }
    for (const server of this.isthmuses) server.command = command;
    for (const server of this.gateways) this.writePasswords(server, this.password, this.password);
    for (const member of members) await member.reconfigured((config) => this.#completed(member, config));
    await this.whole(START_MILLIS);
    // A fault would miss a connection whose dialer is unknown.
    const taps = GATEWAYS.flatMap((name) => this.world.cables(name).gateways);
    const areKnown = () =>
      taps.every((tap) => tap.connections.every(({ closed, dialer }) => closed || dialer));
    await until("the dialer of each gateway connection is known", areKnown);
  }

  /** The servers of the pairs by their roles when all was last whole, such as "east active", and all others
   *  by their names. */
  roles(): Map<string, Member> {
    const roleOf = (member: Member): string => {
      const pair = [this.east, this.west].find(({ servers }) => servers.includes(member));
      if (pair === undefined) return member.name;
      return `${regionOf(member.name)} ${member === pair.active ? "active" : "standby"}`;
    };
    return new Map(this.world.members().map((member) => [roleOf(member), member]));
  }

  serversOf(part: Part): Member[] {
    return this.world.members().filter(({ name }) => regionOf(name) === part);
  }

  server(name: string): Member {
    return this.world.members().find((member) => member.name === name)!;
  }

  client(place: Place, account: string = ACCOUNTS[0]): Promise<NatsConnection> {
    const caFile = this.world.member(place).kind === "isthmus" ? this.#authority?.certificate : undefined;
    const tls = caFile === undefined ? {} : { tls: { caFile } };
    return this.world.client(place, { account, more: { ...tls, timeout: CONNECT_MILLIS } });
  }

  /** Waits until each pair has an active server and a standby, and no Isthmus server misses a connection.
   *  With `isAtRest`, it also waits for the end of LINGERING_PROBLEMS. */
  async whole(withinMillis: number, isAtRest = false): Promise<void> {
    const ignored = isAtRest ? IGNORED_PROBLEMS : [...IGNORED_PROBLEMS, ...LINGERING_PROBLEMS];
    const isRecovered = async (): Promise<boolean> => {
      for (const server of this.isthmuses) {
        const problems = await problemsAt(server);
        if (problems.some(({ kind }) => !ignored.includes(kind)))
          throw new Error(`${server.name}: ${JSON.stringify(problems)}`);
      }
      await this.east.settled();
      return true;
    };
    await until("all has recovered", isRecovered, withinMillis);
  }

  /** Writes a new certificate into the files of a server, and returns its tls block. */
  certify({ name }: Member): JsonObject | undefined {
    return this.#authority?.tls(name.replace("/", "-"));
  }

  /** Writes the two files of a server's gateway password. */
  writePasswords(server: Member, password: string, other: string): void {
    const { password_file, other_password_file } = this.#loginOf(server);
    writeFileSync(password_file, password);
    writeFileSync(other_password_file, other);
  }

  #loginOf({ name }: Member) {
    const file = (which: string): string => join(this.world.dir, `${name.replace("/", "-")}.${which}`);
    return { user: "gateway", password_file: file("password"), other_password_file: file("other") };
  }

  /** Adds what a description cannot say: certificates, logins of gateways, and traffic classes. */
  #completed(member: Member, config: JsonObject): JsonObject {
    const isIsthmus = member.kind === "isthmus";
    const certificate = this.certify(member);
    const tls = certificate === undefined ? {} : { tls: certificate };
    const link = isIsthmus ? { link: { traffic_classes: TRAFFIC_CLASSES } } : {};
    const add = (key: string, more: (block: JsonObject) => JsonObject): JsonObject => {
      const block = config[key] as JsonObject | undefined;
      return block === undefined ? {} : { [key]: { ...block, ...tls, ...more(block) } };
    };
    const entry = (remote: JsonObject): JsonObject => {
      if (isIsthmus && remote["name"] !== "SOUTH") return remote;
      const login = `//${SOUTH_LOGIN.user}:${SOUTH_LOGIN.password}@`;
      const urls = (remote["urls"] as string[]).map((url) => url.replace("//", login));
      return { ...remote, urls, ...(isIsthmus ? { authorization: SOUTH_LOGIN } : {}) };
    };
    return {
      ...config,
      ...(isIsthmus && certificate !== undefined ? { ...tls, allow_non_tls: true } : {}),
      ...add("cluster", () => ({})),
      ...add("websocket", () => (certificate === undefined ? { no_tls: true } : {})),
      ...add("leafnodes", ({ remotes }) => ({
        ...link,
        remotes: (remotes as JsonObject[]).map((remote) => ({ ...remote, ...tls })),
      })),
      ...add("gateway", ({ gateways }) => ({
        ...link,
        reject_unknown: true,
        authorization: isIsthmus ? this.#loginOf(member) : SOUTH_LOGIN,
        gateways: (gateways as JsonObject[]).map(entry),
      })),
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const member of this.world.members()) await member.kill();
    await this.world.close();
  }
}

function description(hasTls: boolean): Description {
  const regions = [...new Set(GATEWAYS.map(regionOf))];
  const pairs = descriptionOf(LAYOUT);
  const clusters: ClusterSpec[] = [
    ...pairs.clusters,
    { name: "SOUTH", kind: "2.15" },
    { name: "north", kind: "isthmus", websocket: {} },
    { name: "edge", kind: "isthmus" },
    { name: "DEPOT", kind: "2.15" },
  ];
  const gatewaysOf = ({ name, kind }: ClusterSpec): string[] =>
    (kind === "isthmus" ? regions : GATEWAYS).filter((other) => other !== name);
  return {
    clusters: clusters.map((spec) => ({
      accounts: ACCOUNTS,
      ...spec,
      ...(GATEWAYS.includes(spec.name) ? { gateways: gatewaysOf(spec) } : {}),
      ...(spec.kind === "isthmus" ? { top: { admin: socketOf(spec.name) } } : {}),
      cabled: spec.name !== "EAST" && spec.name !== "WEST",
      stopped: true,
    })),
    links: [
      ...pairs.links!,
      ...ACCOUNTS.map((account) => ({ from: "edge", to: "north", account })),
      { from: "DEPOT", to: "north", account: ACCOUNTS[0], scheme: hasTls ? "wss" : "ws" },
    ],
  };
}
