// The loads of the suite `box`, and what the benchmark and its load process tell each other.

import type { Packed } from "../lib/histogram.ts";

export const EDGE_COUNT = 24;
export const CLIENT_COUNT = 200;
export const PAYLOAD_BYTES = 550;
export const USER = "shop";
/** The duration of a lead-in, as a share of its round. */
export const LEAD_IN_SHARE = 0.25;

export interface Load {
  readonly name: string;
  /** The method of `Applications` that performs it once. */
  readonly action:
    | "feed"
    | "dividedFeed"
    | "regionMessage"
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
  /** The rate of requests between two local clients of a box during this load, per second. */
  readonly localPerSecond: number;
}

/** A load without a rate of its own, for a box under a CPU limit. */
export interface Traffic {
  readonly name: string;
  /** The load whose messages it sends. */
  readonly load: Load;
  /** This many under way keep one core busy in spite of the WAN's delay. A part of a core gets that part. */
  readonly underWayPerCore: number;
  /** The average number of receivers whose latency is measured. */
  readonly fanOut: number;
}

const BURSTS = { burst: 100 };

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
  load("Edges send 5,000 messages per second", "edgeMessage", "message", 5_000),
  load(
    "The same messages, beside 200 requests per second between local clients",
    "edgeMessage",
    "message",
    5_000,
    {
      localPerSecond: 200,
    },
  ),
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

export const FEED = traffic(`A feed to ${EDGE_COUNT} edges`, "feed", 4_000, EDGE_COUNT);
export const EDGE_MESSAGES = traffic("Edges send messages", "edgeMessage", 10_000);
export const EDGE_REQUESTS = traffic("Edges send requests", "edgeRequest", 10_000);

export const TRAFFIC: readonly Traffic[] = [
  FEED,
  traffic("A different half of a feed for each edge", "dividedFeed", 4_000, EDGE_COUNT / 2),
  EDGE_MESSAGES,
  EDGE_REQUESTS,
  traffic("Clients send requests", "clientRequest", 4_000),
  traffic("Requests with an inbox each", "requestWithOwnInbox", 4_000),
  traffic("Clients log in", "login", 100),
  traffic("JetStream API requests", "streamInfo", 2_000),
];

/** A sidecar or a tunnel sees no logins, and only one copy of a feed. */
export const CROSSING_TRAFFIC: readonly Traffic[] = [
  {
    ...EDGE_MESSAGES,
    name: "The region sends messages",
    load: { ...EDGE_MESSAGES.load, action: "regionMessage" },
  },
  ...TRAFFIC.filter(({ load, fanOut }) => fanOut === 1 && load.action !== "login"),
];

function traffic(name: string, action: Load["action"], underWayPerCore: number, fanOut = 1): Traffic {
  return { name, load: LOADS.find((each) => each.action === action)!, underWayPerCore, fanOut };
}

function load(
  name: string,
  action: Load["action"],
  unit: Load["unit"],
  perSecond: number,
  more: Partial<Load> = {},
): Load {
  return { name, action, unit, perSecond, warmUpPerSecond: perSecond, burst: 1, localPerSecond: 0, ...more };
}

/** The client ports of a deployment, and the authority that has signed the boxes' certificate. */
export interface Entries {
  readonly boxes: readonly number[];
  readonly edges: readonly number[];
  readonly region: number;
  readonly caFile: string;
  /** The prefix under which the clients reach the region's JetStream. */
  readonly jetStreamApi: string;
}

/** A round at the load's own rate. */
export interface Paced {
  readonly load: Load;
  readonly millis: number;
}

export interface Round {
  /** The messages, requests or logins that were started. */
  readonly count: number;
  /** From the planned time of each to its arrival at each receiver, or to its response. */
  readonly latency: Packed;
  /** The round trips of the requests between local clients. */
  readonly localLatency: Packed;
}

/** A round that keeps the box busy. A lead-in that is not measured comes before `millis`. */
export interface Saturating {
  readonly traffic: Traffic;
  readonly millis: number;
  readonly boxPid: number;
}

export interface Throughput {
  /** The messages, responses or logins that arrived. A message of a feed counts once. */
  readonly perSecond: number;
  /** The cores that the box used meanwhile. */
  readonly usedCores: number;
}

export interface CapacityRound extends Throughput {
  readonly latency: Packed;
}

export interface OverloadRound extends Throughput {
  /** The share of the messages that missed at least one receiver, from 0 to 1. */
  readonly lostShare: number;
  /** From the end of the load until its backlog has arrived and every edge reaches the region. */
  readonly recoveryMillis: number;
}

/** The load process connects once, and then runs rounds. */
export interface Orders {
  connect(entries: Entries): Promise<void>;
  round(order: Paced): Promise<Round>;
  capacity(order: Saturating & { readonly underWay: number }): Promise<CapacityRound>;
  overload(order: Saturating & { readonly perSecond: number }): Promise<OverloadRound>;
}

export type Order = readonly [name: keyof Orders, argument: unknown];
