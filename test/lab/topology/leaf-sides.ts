// The pairs of servers with which every leaf node test runs: Isthmus as hub and as spoke of each peer,
// and two servers.

import { describeKind, type Kind } from "../member.ts";
import type { ClusterSpec, LeafLink } from "./description.ts";
import { describeWith } from "./sides.ts";
import { World } from "./world.ts";

/** The servers at the two ends of a leaf link. The spoke dials. */
export interface LeafPair {
  readonly hub: Kind;
  readonly spoke: Kind;
}

const PEERS = ["2.15", "2.14", "2.12", "2.11", "2.10", "2.9"] as const;

export const LEAF_PAIRS: readonly LeafPair[] = [
  ...PEERS.map((peer) => ({ hub: "isthmus" as Kind, spoke: peer as Kind })),
  ...PEERS.map((peer) => ({ hub: peer as Kind, spoke: "isthmus" as Kind })),
  { hub: "isthmus", spoke: "isthmus" },
];

/** The two directions in which a test runs. */
export const LEAF_WAYS = [
  ["HUB", "SPOKE"],
  ["SPOKE", "HUB"],
] as const;

export type LeafEnd = "HUB" | "SPOKE";

/** Runs `cases` once for each pair, or only for those chosen. */
export function acrossLeafs(
  cases: (pair: LeafPair) => void,
  chosen: (pair: LeafPair) => boolean = () => true,
): void {
  for (const pair of LEAF_PAIRS.filter(chosen)) {
    describeWith(titleOfPair(pair), [pair.hub, pair.spoke], () => cases(pair));
  }
}

/** Selects the pairs for tests in which the version of the peer makes no difference. */
export function newest({ hub, spoke }: LeafPair): boolean {
  return [hub, spoke].every((kind) => kind === "isthmus" || kind === "2.15");
}

/** Selects the pairs with at least one nats-server, for tests in which two servers would show nothing
 *  more. */
export function mixed({ hub, spoke }: LeafPair): boolean {
  return hub !== "isthmus" || spoke !== "isthmus";
}

/** Starts HUB and SPOKE and waits for the link between them. `more` is added to the description. */
export function startPair(
  pair: LeafPair,
  more: {
    readonly hub?: Partial<ClusterSpec>;
    readonly spoke?: Partial<ClusterSpec>;
    readonly link?: Partial<LeafLink>;
  } = {},
): Promise<World> {
  return World.up({
    clusters: [
      { name: "HUB", kind: pair.hub, ...more.hub },
      { name: "SPOKE", kind: pair.spoke, ...more.spoke },
    ],
    links: [{ from: "SPOKE", to: "HUB", ...more.link }],
  });
}

export function titleOfPair({ hub, spoke }: LeafPair): string {
  const isthmus = describeKind("isthmus");
  if (hub === spoke) return `${isthmus} as spoke of another ${isthmus}`;
  if (hub === "isthmus") return `${isthmus} as hub of ${describeKind(spoke)}`;
  return `${isthmus} as spoke of ${describeKind(hub)}`;
}
