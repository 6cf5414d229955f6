// Topologies with gateways and leaf nodes: clients - A -leaf- L ==gateway== R -leaf- B - clients. The
// appliance is L, R or both, as hub of the outer cluster or as its spoke (sidecar).

import { HAS_STAND_IN, type Kind } from "../member.ts";
import { describeUnless } from "../skip.ts";
import type { ClusterSpec, LeafLink } from "./description.ts";
import { describeWith } from "./sides.ts";
import { World } from "./world.ts";

export interface Size {
  readonly kind: Kind;
  readonly servers?: 1 | 3;
}

/** One outer cluster, and how it is connected to the gateways. */
export interface Arm {
  readonly outer: Size;
  readonly inner: Size;
  /** The inner cluster dials the outer one; otherwise the outer one dials. */
  readonly sidecar?: boolean;
}

export interface Path {
  readonly title: string;
  readonly left: Arm;
  readonly right: Arm;
}

export const PLACES = ["A", "L", "R", "B"] as const;
export type Place = (typeof PLACES)[number];

const three = (kind: Kind): Size => ({ kind, servers: 3 });

export const HUB_PATHS: readonly Path[] = [
  {
    title: "two Isthmus servers as hubs, one of a cluster of three",
    left: { outer: three("2.15"), inner: { kind: "isthmus" } },
    right: { outer: { kind: "2.15" }, inner: { kind: "isthmus" } },
  },
  {
    title: "a cluster of three 2.15 with gateways, and Isthmus as hub",
    left: { outer: { kind: "2.15" }, inner: three("2.15") },
    right: { outer: { kind: "2.15" }, inner: { kind: "isthmus" } },
  },
  {
    title: "Isthmus as hub of a 2.9, and a 2.10 with gateways",
    left: { outer: { kind: "2.9" }, inner: { kind: "isthmus" } },
    right: { outer: { kind: "2.10" }, inner: { kind: "2.10" } },
  },
];

export const SIDECAR_PATHS: readonly Path[] = [
  {
    title: "two Isthmus servers as sidecars, one of a cluster of three",
    left: { outer: three("2.15"), inner: { kind: "isthmus" }, sidecar: true },
    right: { outer: { kind: "2.15" }, inner: { kind: "isthmus" }, sidecar: true },
  },
  {
    title: "Isthmus as sidecar of a 2.15, and a cluster of three 2.15 with gateways",
    left: { outer: { kind: "2.15" }, inner: { kind: "isthmus" }, sidecar: true },
    right: { outer: { kind: "2.15" }, inner: three("2.15") },
  },
  {
    title: "Isthmus as sidecar of a 2.10, and Isthmus as hub of a 2.10",
    left: { outer: { kind: "2.10" }, inner: { kind: "isthmus" }, sidecar: true },
    right: { outer: { kind: "2.10" }, inner: { kind: "isthmus" } },
  },
  {
    title: "Isthmus as sidecar of a 2.9, and Isthmus as hub of a 2.15",
    left: { outer: { kind: "2.9" }, inner: { kind: "isthmus" }, sidecar: true },
    right: { outer: { kind: "2.15" }, inner: { kind: "isthmus" } },
  },
];

const NO_SIDECAR =
  "a nats-server as spoke does not keep its hub told of the interest behind its gateways, Isthmus does";

/** Runs `cases` with each of these paths. Paths with a sidecar are skipped if a nats-server runs in place of
 *  Isthmus. */
export function alongPaths(paths: readonly Path[], cases: (path: Path) => void): void {
  for (const path of paths) {
    const needsIsthmus = path.left.sidecar === true || path.right.sidecar === true;
    if (needsIsthmus && HAS_STAND_IN) describeUnless(NO_SIDECAR, path.title, () => cases(path));
    else describeWith(path.title, kindsOnPath(path), () => cases(path));
  }
}

/** What runs at each of PLACES. */
export function kindsOnPath({ left, right }: Path): Kind[] {
  return [left.outer, left.inner, right.inner, right.outer].map(({ kind }) => kind);
}

/** Starts a path and waits until all its links are up. The leaf link of each arm has a tap before the server
 *  that is dialed (`tapOf`). `more` is added to the description of a cluster. */
export function startPath(
  { left, right }: Path,
  more: { readonly [P in Place]?: Partial<ClusterSpec> } = {},
  account?: string,
): Promise<World> {
  const accounts = account === undefined ? {} : { accounts: [account] };
  const cluster = (name: Place, size: Size, tapped: boolean, gateways?: readonly string[]) => ({
    name,
    ...size,
    ...accounts,
    ...(gateways === undefined ? {} : { gateways }),
    tapped,
    ...more[name],
  });
  return World.up({
    clusters: [
      cluster("A", left.outer, left.sidecar === true),
      cluster("L", left.inner, left.sidecar !== true, ["R"]),
      cluster("R", right.inner, right.sidecar !== true, ["L"]),
      cluster("B", right.outer, right.sidecar === true),
    ],
    links: [linkOf("A", "L", left, account), linkOf("B", "R", right, account)],
  });
}

/** All lines on the leaf links of an arm, out of the inner cluster or into it. */
export function armFrames(world: World, path: Path, outer: "A" | "B", way: "in" | "out") {
  const arm = outer === "A" ? path.left : path.right;
  const inner = outer === "A" ? "L" : "R";
  const dialed = arm.sidecar === true ? outer : inner;
  const forth = (arm.sidecar === true) === (way === "out");
  return world
    .members(dialed)
    .flatMap((_, index) => world.tap(dialed, index).frames(forth ? "forth" : "back"));
}

function linkOf(outer: Place, inner: Place, arm: Arm, account: string | undefined): LeafLink {
  const named = account === undefined ? {} : { account };
  return arm.sidecar === true ? { from: inner, to: outer, ...named } : { from: outer, to: inner, ...named };
}
