// The shape of a row in the list of work, and the loads that several rows use.

import { randomBytes } from "node:crypto";
import type { Peer, Peers } from "./peer.ts";

/** What differs from the usual server. */
export interface ServerSetup {
  /** Top-level keys of the configuration, and keys of its `leafnodes` block. */
  readonly keys?: Record<string, unknown>;
  readonly leafnodes?: object;
  /** Further accounts, and further keys of the account of the load. */
  readonly accounts?: object;
  readonly loadAccount?: object;
  /** CONNECT fields of the client that watches. */
  readonly watcher?: object;
}

export interface PeerWork {
  readonly name: string;
  /** How many of which unit the load asks for. The cost is given for one. */
  readonly amount: readonly [count: number, unit: string];
  /** What keeps this work from holding up others. */
  readonly bound: string;
  /** Goal for the time until all of it is done. */
  readonly secondsMax?: number;
  /** Starts the server and prepares the load. Returns the part that is measured. */
  prepare(start: (setup?: ServerSetup) => Promise<Peers>, count: number): Promise<() => Promise<unknown>>;
}

export const MB = 1_000_000;
export const INPUT = "input time of a turn";
export const OUTPUT = "output time of a turn";

export const times = <T>(count: number, make: (i: number) => Promise<T>): Promise<T[]> =>
  Promise.all(Array.from({ length: count }, (_, i) => make(i)));
export const linesOf = (count: number, line: (i: number) => string): string =>
  Array.from({ length: count }, (_, i) => `${line(i)}\r\n`).join("");
export const subscriptions = (count: number): string =>
  linesOf(count, (i) => `SUB s.${Bun.hash(`${i}`)} ${i}`);
/** Hexadecimal digits shrink to a half at best, and compressing them is slow. */
const megabyte = (): string => `PUB big ${MB}\r\n${randomBytes(MB / 2).toHex()}`;

/** Opens connections a hundred at a time, which no queue of the system drops. */
export async function many(count: number, open: () => Promise<Peer>): Promise<Peer[]> {
  const peers: Peer[] = [];
  while (peers.length < count) peers.push(...(await times(Math.min(100, count - peers.length), open)));
  return peers;
}

/** Returns a load in which each of the peers sends the same lines at once. */
export function burst(peers: readonly Peer[], lines: string): () => Promise<unknown> {
  const encoded = peers[0]!.encode(Buffer.from(lines));
  return () => Promise.all(peers.map((peer) => peer.sync(encoded)));
}

/** A client publishes megabytes to receivers that `open` connects. */
export function megabytesTo(
  receivers: number,
  open: (peers: Peers) => Promise<Peer>,
  setup?: ServerSetup,
): PeerWork["prepare"] {
  return async (start, count) => {
    const peers = await start(setup);
    const all = await many(receivers, () => open(peers));
    const publish = burst([await peers.client()], linesOf(count / receivers, megabyte));
    return () => Promise.all([publish(), ...all.map((peer) => peer.receives((count / receivers / 2) * MB))]);
  };
}

/** Connections that `open` connects send these lines at once. */
export function burstOf(
  senders: number,
  open: (peers: Peers) => Promise<Peer>,
  lines: (each: number) => string,
  setup?: ServerSetup,
): PeerWork["prepare"] {
  return async (start, count) => {
    const peers = await start(setup);
    return burst(await many(senders, () => open(peers)), lines(count / senders));
  };
}
