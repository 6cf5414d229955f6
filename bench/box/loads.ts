// The loads of the suite `box`, and what the benchmark and its load process tell each other.

import type { Packed } from "../lib/histogram.ts";

export const EDGE_COUNT = 24;
export const CLIENT_COUNT = 200;
export const PAYLOAD_BYTES = 550;
export const USER = "shop";

export interface Load {
  readonly name: string;
  /** The method of `Applications` that performs it once. */
  readonly action:
    | "feed"
    | "dividedFeed"
    | "edgeMessage"
    | "edgeRequest"
    | "clientRequest"
    | "requestWithOwnInbox"
    | "login"
    | "streamInfo";
  readonly unit: "message" | "request" | "login";
  readonly perSecond: number;
  /** The JIT compiler optimizes a function after a number of calls, so a slow load warms up faster. */
  readonly warmUpPerSecond: number;
  /** This many are due at the same time. */
  readonly burst: number;
}

const BURSTS = { burst: 100 };

export const EDGE_MESSAGES = load("Edges send 5,000 messages per second", "edgeMessage", "message", 5_000);

export const LOADS: readonly Load[] = [
  load(`A feed of 300 messages per second to ${EDGE_COUNT} edges`, "feed", "message", 300, {
    warmUpPerSecond: 900,
  }),
  load(
    `A feed of 20 bursts of 100 messages per second to ${EDGE_COUNT} edges`,
    "feed",
    "message",
    2_000,
    BURSTS,
  ),
  load("The same bursts, with a different half for each edge", "dividedFeed", "message", 2_000, BURSTS),
  EDGE_MESSAGES,
  load("Edges send 2,000 requests per second", "edgeRequest", "request", 2_000),
  load("Clients send 2,000 requests per second", "clientRequest", "request", 2_000),
  load("Edges send 500 requests per second, each with its own inbox", "requestWithOwnInbox", "request", 500, {
    warmUpPerSecond: 2_000,
  }),
  load("60 clients log in per second, with TLS and a password", "login", "login", 60, {
    warmUpPerSecond: 180,
  }),
  load("Clients send 300 JetStream API requests per second", "streamInfo", "request", 300, {
    warmUpPerSecond: 3_000,
  }),
];

function load(
  name: string,
  action: Load["action"],
  unit: Load["unit"],
  perSecond: number,
  more: Partial<Load> = {},
): Load {
  return { name, action, unit, perSecond, warmUpPerSecond: perSecond, burst: 1, ...more };
}

/** The client ports of a deployment, and the authority that has signed the boxes' certificate. */
export interface Entries {
  readonly boxes: readonly number[];
  readonly edges: readonly number[];
  readonly region: number;
  readonly caFile: string;
}

/** The load process connects once, and then runs rounds. */
export type Order = { readonly entries: Entries } | { readonly load: Load; readonly millis: number };

export interface Round {
  /** The messages, requests or logins that were started. */
  readonly count: number;
  /** From the planned time of each to its arrival at each receiver, or to its response. */
  readonly latency: Packed;
}
