// The links that must keep the contract of delivery. A new kind of connection gets an entry here.

import { expect } from "bun:test";
import type { LinkTap } from "../../lab/faults/link-tap.ts";
import { commandFor, describeKind, HAS_STAND_IN, type Kind } from "../../lab/member.ts";
import { gatewayz } from "../../lab/monitoring/gatewayz.ts";
import { leafs } from "../../lab/monitoring/leafz.ts";
import type { Frame } from "../../lab/raw/gateway-frames.ts";
import { meshRegions } from "../../lab/topology/clusters.ts";
import {
  armFrames,
  HUB_PATHS,
  kindsOnPath,
  type Path,
  PLACES,
  SIDECAR_PATHS,
  startPath,
} from "../../lab/topology/leaf-paths.ts";
import { LEAF_PAIRS, type LeafPair, newest, startPair, titleOfPair } from "../../lab/topology/leaf-sides.ts";
import { PEERS, type PeerSpec, peer } from "../../lab/topology/sides.ts";
import { SuperCluster } from "../../lab/topology/super-cluster.ts";
import type { World } from "../../lab/topology/world.ts";
import { until } from "../../lab/wait.ts";

export interface TestedLink {
  readonly title: string;
  readonly kinds: readonly Kind[];
  /** Names of clusters. The first and the last one are the ends of the link. */
  readonly places: readonly string[];
  /** line: each place is connected with the next one. mesh: each one with all others. cluster: the places are
   *  the servers of the one cluster ROUTED. */
  readonly shape: "line" | "mesh" | "cluster";
  /** The clients' account; absent: $G. */
  readonly account?: string;
  /** Absent if no tap can read the link. */
  readonly wire?: TappedWire;
  /** Only for a link that continues after an outage: the taps before all its connections. */
  taps?(world: World): LinkTap[];
  start(): Promise<World>;
  /** Only for a link that owns more than its world: it is called instead of closing the world. */
  stop?(): Promise<void>;
}

interface TappedWire {
  readonly protocol: "gateway" | "leaf";
  /** The lines of the connections that take messages away from this end: those that it sent, or received. */
  frames(world: World, end: string, way: "sent" | "received"): Frame[];
  /** The number of these connections; absent: one for each server of the end. */
  connections?(end: string): number | undefined;
}

export const ROUTED = "M";

const RESUMABLE = { link: { compression: 3, resume: true } };
const TWO_ISTHMUS = { hub: "isthmus", spoke: "isthmus" } as const;

export const LINKS: readonly TestedLink[] = [
  ...PEERS.map(gateway),
  ...LEAF_PAIRS.map(leafNode),
  ...LEAF_PAIRS.filter(newest).map(webSocket),
  ...(["2.15", "2.14", "2.12", "2.11", "2.10", "2.9", "isthmus"] as const).map(route),
  mesh(["isthmus", "2.15", "2.15"]),
  mesh(["isthmus", "2.15", "isthmus"]),
  mesh(["isthmus", "2.8", "2.15"]),
  mesh(["isthmus", "isthmus", "2.9"]),
  ...HUB_PATHS.map(path),
  // A nats-server in place of Isthmus has neither.
  ...(HAS_STAND_IN
    ? []
    : [...SIDECAR_PATHS.map(path), resumableGateway("isthmus"), resumableLeaf(TWO_ISTHMUS)]),
];

const TWO_VERSIONS: readonly LeafPair[] = [
  { hub: "isthmus", spoke: "release" },
  { hub: "release", spoke: "isthmus" },
];

/** Each version dials and accepts on each kind of link. A gateway has a connection in each direction. */
export const LAST_RELEASE_LINKS: readonly TestedLink[] = [
  gateway(peer("release", 1)),
  tunnels("release"),
  resumableGateway("release"),
  ...TWO_VERSIONS.flatMap((pair) => [leafNode(pair), resumableLeaf(pair), dialedRoute(pair.spoke, pair.hub)]),
  path({
    title: `sidecars: ${describeKind("isthmus")} and ${describeKind("release")}`,
    left: { outer: { kind: "2.15" }, inner: { kind: "isthmus" }, sidecar: true },
    right: { outer: { kind: "2.15" }, inner: { kind: "release" }, sidecar: true },
  }),
];

function gateway({ title, kind, servers }: PeerSpec): TestedLink {
  return {
    title: `gateway: Isthmus and ${title}`,
    kinds: ["isthmus", kind],
    places: ["ISTHMUS", "PEER"],
    shape: "line",
    wire: {
      protocol: "gateway",
      frames(world, end, way) {
        const other = end === "PEER" ? "ISTHMUS" : "PEER";
        return world
          .members(other)
          .flatMap((_, i) => world.tap(other, i).frames(way === "sent" ? "forth" : "back", end));
      },
    },
    start: () =>
      meshRegions(
        { name: "ISTHMUS", kind: "isthmus", tapped: true },
        { name: "PEER", kind, servers, tapped: true },
      ),
  };
}

function leafNode(pair: LeafPair): TestedLink {
  return {
    ...hubAndSpoke("leaf node", pair),
    wire: {
      protocol: "leaf",
      frames: (world, end, way) =>
        world.tap("HUB").frames((end === "SPOKE") === (way === "sent") ? "forth" : "back"),
    },
    start: () => startPair(pair, { hub: { tapped: true } }),
  };
}

function webSocket(pair: LeafPair): TestedLink {
  return {
    ...hubAndSpoke("WebSocket", pair),
    start: () => startPair(pair, { hub: { websocket: { no_tls: true } }, link: { scheme: "ws" } }),
  };
}

function route(other: Kind): TestedLink {
  const kinds = ["isthmus", other === "isthmus" ? "2.15" : "isthmus", other] as const;
  return cluster(`Isthmus and ${describeKind(other)} in a cluster of three`, kinds);
}

function dialedRoute(from: Kind, to: Kind): TestedLink {
  return cluster(`${describeKind(from)} dials ${describeKind(to)}`, [to, from], true);
}

function cluster(title: string, kinds: readonly Kind[], hasSeed = false): TestedLink {
  return {
    title: `route: ${title}`,
    kinds,
    places: kinds.map((_, i) => `${ROUTED}${i + 1}`),
    shape: "cluster",
    account: "ACC",
    start: () =>
      meshRegions({ name: ROUTED, kind: kinds, accounts: ["ACC"], ...(hasSeed ? { seeds: () => [0] } : {}) }),
  };
}

function mesh(kinds: readonly [Kind, Kind, Kind]): TestedLink {
  const places = ["A", "B", "C"];
  return {
    title: `three regions: ${kinds.map(describeKind).join(", ")}`,
    kinds,
    places,
    shape: "mesh",
    start: () => meshRegions(...places.map((name, i) => ({ name, kind: kinds[i]! }))),
  };
}

function path(spec: Path): TestedLink {
  return {
    title: `leaf node, gateway, leaf node: ${spec.title}`,
    kinds: kindsOnPath(spec),
    places: PLACES,
    shape: "line",
    account: "ACC",
    wire: {
      protocol: "leaf",
      frames: (world, end, way) => armFrames(world, spec, end as "A" | "B", way === "sent" ? "in" : "out"),
      connections: (end) => (spec[end === "A" ? "left" : "right"].sidecar ? 1 : undefined),
    },
    start: () => startPath(spec, {}, "ACC"),
  };
}

function resumableGateway(other: Kind): TestedLink {
  const places = ["EAST", "WEST"];
  const kinds = ["isthmus", other] as const;
  return {
    title: `resumable link: a gateway to ${describeKind(other)}`,
    kinds,
    places,
    shape: "line",
    taps: (world) => places.map((name) => world.tap(name)),
    async start() {
      const world = await meshRegions(
        ...places.map((name, i) => ({ name, kind: kinds[i]!, tapped: true, gateway: RESUMABLE })),
      );
      for (const member of world.members()) {
        await until("the gateway compresses, as only a resumable link does", async () =>
          /"saved_bytes":[1-9]/.test(JSON.stringify(await gatewayz(member))),
        );
      }
      return world;
    },
  };
}

/** Two nats-servers with a tunnel beside each. Each tunnel dials one connection, and accepts the other. */
function tunnels(other: Kind): TestedLink {
  let regions: SuperCluster;
  return {
    title: `tunnels: ${describeKind("isthmus")} and ${describeKind(other)}`,
    kinds: ["2.15", "isthmus", other],
    places: ["east-1", "west-1"],
    shape: "line",
    account: "APP",
    taps: () => regions.taps(),
    async start() {
      regions = new SuperCluster({ tunnels: "beside", isSecure: true, isTapped: true });
      regions.hosts("west")[0]!.install(commandFor(other));
      await regions.start();
      await regions.linked();
      return regions.world;
    },
    stop: () => regions[Symbol.asyncDispose](),
  };
}

function resumableLeaf(pair: LeafPair): TestedLink {
  return {
    ...hubAndSpoke("resumable link", pair),
    taps: (world) => [world.tap("HUB")],
    async start() {
      const world = await startPair(pair, {
        hub: { leafnodes: RESUMABLE, tapped: true },
        spoke: { leafnodes: RESUMABLE },
      });
      for (const member of world.members())
        expect(await leafs(member)).toMatchObject([{ compression: "zstd_3" }]);
      return world;
    },
  };
}

function hubAndSpoke(what: string, pair: LeafPair): Omit<TestedLink, "start"> {
  return {
    title: `${what}: ${titleOfPair(pair)}`,
    kinds: [pair.hub, pair.spoke],
    places: ["HUB", "SPOKE"],
    shape: "line",
  };
}
