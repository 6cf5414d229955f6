// The rows of the sidecar suite: each is a mix of traffic on one variant of the path.

/** What the applications send. All figures are for both directions together, unless they say otherwise. */
export interface Traffic {
  /** What a publication is, unless it is one of the requests below. */
  readonly kind: "event" | "job" | "mapped" | "noise" | "import" | "stream" | "mirror";
  /** Publications per second; absent for as many as arrive. Responses come on top. */
  readonly perSecond?: number;
  /** Share of the publications that are requests, from 0 to 1. */
  readonly requestShare?: number;
  /** Each request subscribes to a reply subject of its own, as old clients do. */
  readonly hasInboxEach?: true;
  /** Clients per second that subscribe to a wildcard inbox, make one request and leave. */
  readonly visitorsPerSecond?: number;
  /** Publications under way in one direction; default 1,000 at maximum throughput, and 20,000 at a fixed
   *  rate. */
  readonly windowCount?: number;
  readonly isOneWay?: true;
}

export interface Mix {
  readonly title: string;
  readonly traffic: Traffic;
  /** Runs right before each round, and is not measured. */
  readonly overload?: Traffic;
  /** Each round starts on an empty path, so a backlog needs time to show. */
  readonly roundMillisMin?: number;
}

const RATE = { perSecond: 20_000 } as const;
const VISITORS = { kind: "event", requestShare: 0.1, visitorsPerSecond: 20 } as const;

/** In the order of a run. Plain events come first, because a server remembers requests for seconds. */
export const MIXES = {
  events: { title: "events, max. rate", traffic: { kind: "event" } },
  "events-2k": { title: "events, 2,000/s", traffic: { kind: "event", perSecond: 2_000 } },
  "events-20k": { title: "events, 20,000/s", traffic: { kind: "event", ...RATE } },
  queues: { title: "queue groups, max. rate", traffic: { kind: "job" } },
  mappings: { title: "mapped subjects, max. rate", traffic: { kind: "mapped" } },
  noise: {
    title: "64 KiB of incompressible data, max. rate",
    traffic: { kind: "noise", windowCount: 32 },
  },
  requests: { title: "requests, one inbox, max. rate", traffic: { kind: "event", requestShare: 1 } },
  import: { title: "imported service, max. rate", traffic: { kind: "import" } },
  jetstream: { title: "JetStream publishing, max. rate", traffic: { kind: "stream" } },
  mirror: { title: "a mirror catches up", traffic: { kind: "mirror" } },
  "old-requests-20k": {
    title: "1 % requests, an inbox each, 20,000/s",
    traffic: { kind: "event", requestShare: 0.01, hasInboxEach: true, ...RATE },
  },
  "inbox-each-20k": {
    title: "10 % requests, an inbox each, 20,000/s",
    traffic: { kind: "event", requestShare: 0.1, hasInboxEach: true, ...RATE },
    roundMillisMin: 2_000,
  },
  "old-requests": {
    title: "10 % requests, an inbox each, max. rate",
    traffic: { kind: "event", requestShare: 0.1, hasInboxEach: true },
  },
  "inboxes-20k": { title: "10 % requests, new inboxes, 20,000/s", traffic: { ...VISITORS, ...RATE } },
  overload: {
    title: "events after an overload, max. rate",
    traffic: { kind: "event" },
    overload: { ...VISITORS, windowCount: 15_000 },
  },
  idle: { title: "idle", traffic: { kind: "event", perSecond: 0 } },
  // The window is more than the link holds, so the link is the limit.
  bulk: {
    title: "events one way, max. rate",
    traffic: { kind: "event", windowCount: 20_000, isOneWay: true },
  },
} as const satisfies Record<string, Mix>;

export type MixName = keyof typeof MIXES;

export interface Variant {
  readonly title: string;
  readonly hasTls: boolean;
  readonly isCompressed: boolean;
  readonly roundTripMillis: number;
  /** The start of a round that is not measured: queues fill, and TCP opens its window. */
  readonly leadMillis: number;
  /** Data arrives in bursts, one for each round trip, so a rate needs many of them. */
  readonly roundMillisMin?: number;
  /** The mixes that run unless others are named. */
  readonly mixes: readonly MixName[];
  readonly quickMixes?: readonly MixName[];
}

const ALL = (Object.keys(MIXES) as MixName[]).filter((name) => name !== "bulk");
const GUIDE = { hasTls: true, isCompressed: true, roundTripMillis: 10, leadMillis: 150, mixes: ALL };

export const VARIANTS = {
  default: {
    ...GUIDE,
    title: "TLS, 10 ms, default compression",
    quickMixes: ["events", "events-2k", "inbox-each-20k"],
  },
  off: {
    ...GUIDE,
    title: "TLS, 10 ms, compression off",
    isCompressed: false,
  },
  clear: {
    ...GUIDE,
    title: "clear text, 10 ms, compression off",
    hasTls: false,
    isCompressed: false,
    mixes: ["events", "events-2k", "events-20k"],
  },
  far: {
    ...GUIDE,
    title: "TLS, 150 ms, default compression; rounds of 3 s or more",
    roundTripMillis: 150,
    leadMillis: 2_500,
    roundMillisMin: 3_000,
    mixes: ["bulk"],
  },
} as const satisfies Record<string, Variant>;
