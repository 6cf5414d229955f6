// The peers with which every interop test runs, and the messages for peers that are not installed.

import { afterAll, afterEach } from "bun:test";
import { describeKind, type Kind, whyAbsent } from "../member.ts";
import { ALLOWED_SKIPS, describeUnless, testUnless } from "../skip.ts";
import { OLD_LINES, OLD_MARK } from "../tools/nats-server.ts";
import { World } from "./world.ts";

export interface PeerSpec {
  readonly title: string;
  readonly kind: Kind;
  readonly servers: 1 | 3;
  /** Before 2.9: sends all messages until it receives "no interest", and announces no interest by itself. */
  readonly optimistic: boolean;
}

export const PEERS: readonly PeerSpec[] = [
  peer("2.15", 1),
  peer("2.15", 3),
  peer("2.14", 1),
  peer("2.12", 1),
  peer("2.11", 1),
  peer("2.10", 1),
  peer("2.9", 1),
  peer("2.8", 1),
  peer("isthmus", 1),
];

/** The two directions in which a test runs: ISTHMUS is the cluster of Isthmus, PEER the cluster of the
 *  peer. */
export const DIRECTIONS = [
  ["ISTHMUS", "PEER"],
  ["PEER", "ISTHMUS"],
] as const;

/** Runs `cases` once for each peer, or only for those chosen. A peer that is not installed is skipped with a
 *  message. */
export function againstPeers(
  cases: (peer: PeerSpec) => void,
  chosen: (peer: PeerSpec) => boolean = () => true,
): void {
  for (const spec of PEERS.filter(chosen)) {
    describeWith(`${describeKind("isthmus")} and ${spec.title}`, ["isthmus", spec.kind], () => cases(spec));
  }
}

/** A describe block that needs servers of these kinds. If one is an old nats-server, the block runs only in
 *  `bun run test old`. */
export function describeWith(title: string, kinds: readonly Kind[], cases: () => void): void {
  if (!OLD_LINES.some((line) => kinds.includes(line))) describeIfInstalled(title, kinds, cases);
  else if (process.env["ISTHMUS_TEST_OLD"]) describeIfInstalled(`${title} ${OLD_MARK}`, kinds, cases);
  // One skipped test stands for the block, whose setup must not run.
  else testUnless(ALLOWED_SKIPS.oldRelease, title, () => {});
}

/** A describe block that is skipped with a message if a server is not installed. */
export function describeIfInstalled(title: string, kinds: readonly Kind[], cases: () => void): void {
  describeUnless(
    kinds.map(whyAbsent).find((reason) => reason !== undefined),
    title,
    cases,
  );
}

export function peer(kind: Kind, servers: 1 | 3): PeerSpec {
  const name = kind === "isthmus" ? `another ${describeKind(kind)}` : describeKind(kind);
  return { title: servers === 1 ? name : `${name} × ${servers}`, kind, servers, optimistic: kind === "2.8" };
}

/** An empty world for the tests of a describe block. Its servers stop after each test, or after all. */
export function useWorld(lifetime: "each" | "all"): World {
  const world = new World();
  if (lifetime === "each") afterEach(() => world.clear());
  afterAll(() => world.close());
  return world;
}
