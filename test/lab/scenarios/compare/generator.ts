// Turns a seed into a plan. Changing the order or the number of choices changes what the seeds mean.

import { below, SeededRandom } from "../../../../src/lib/random.ts";
import { sum } from "../../traffic/delivery.ts";
import {
  type ApplicationKind,
  BYTES_PER_MEGABIT,
  type ComparisonPlan,
  isNetworkFault,
  isPause,
  NETWORK_FAULTS,
  OVERHEAD_BYTES,
  type PlannedApplication,
  type PlannedFault,
  READER_KINDS,
  SENDER_KINDS,
  SERVER_FAULTS,
  serverNamesOf,
  TENANTS,
  times,
} from "./plan.ts";

/** The total length of a plan's faults, which keeps the average seed at about a minute. */
const FAULT_SECONDS_MAX = 42;
/** The ranges from which the length of a fault is chosen. */
const FAULT_SECONDS = [
  [2, 8],
  [2, 20],
  [2, 40],
  [2, 40],
] as const;
const PAUSE_SECONDS = [
  [2, 6],
  [4, 10],
  [4, 10],
  [10, 40],
] as const;

class Choices {
  readonly #random: SeededRandom;

  constructor(seed: number) {
    this.#random = new SeededRandom(seed);
  }

  /** An item that is listed twice is twice as likely. */
  one<const T>(items: readonly T[]): T {
    return items[below(this.#random, items.length)]!;
  }

  /** An integer from `min` to `max`, inclusive. */
  between(min: number, max: number): number {
    return min + below(this.#random, max - min + 1);
  }

  percent(chance: number): boolean {
    return below(this.#random, 100) < chance;
  }
}

/** The same seed always gives the same plan. `stretch` multiplies the length of each fault. */
export function planFor(seed: number, stretch = 1): ComparisonPlan {
  const choose = new Choices(seed);
  const names = ["east", "west", "north"].slice(0, choose.one([2, 2, 3]));
  // Most traffic goes to west, and only a region of three has a second server to which it can fail over.
  const sizeOf = (name: string): number => choose.one(name === "west" ? [1, 2, 3, 3, 3] : [1, 1, 1, 2, 3]);
  const regions = Object.fromEntries(names.map((name) => [name, sizeOf(name)]));
  // The first server always has a tunnel, and the first application always sends from there.
  const withoutTunnel = choose.percent(25)
    ? serverNamesOf(regions)
        .slice(1)
        .filter(() => choose.percent(50))
    : [];
  const linkBytesPerSecond = choose.one([2, 4, 6, 10]) * BYTES_PER_MEGABIT;
  const seconds = choose.between(18, 26);

  const hasFlood = choose.percent(25);
  const liveShare = choose.one(hasFlood ? [0.1, 0.2, 0.4] : [0.1, 0.2, 0.4, 0.4, 0.6, 0.75]);
  const live = liveApplications(choose, names, liveShare * linkBytesPerSecond);
  const spareBytes = (1 - liveShare) * linkBytesPerSecond * seconds;
  const applications = [
    ...live,
    ...(hasFlood ? [flood(choose, linkBytesPerSecond)] : []),
    ...(choose.percent(hasFlood ? 20 : 45) ? catchingUp(choose, spareBytes) : []),
  ].map((application, index) => ({ ...application, name: `app${index + 1}` }));

  return {
    seed,
    regions,
    withoutTunnel,
    hasTls: choose.percent(80),
    hasShortPings: choose.percent(20),
    maxBacklog: choose.percent(hasFlood ? 50 : 10) ? choose.one(["2MB", "8MB"]) : null,
    linkBytesPerSecond,
    roundTripMillis: choose.one([20, 40, 80, 150]),
    applications,
    faults: faultsFor(choose, applications.slice(0, live.length), stretch),
    seconds,
  };
}

type Unnamed = Omit<PlannedApplication, "name">;

/** Applications with steady rates, which together send about `bytesPerSecond`. Most send from east to west,
 *  so that they compete with each other, with a flood, and with the readers that catch up. */
function liveApplications(choose: Choices, regions: readonly string[], bytesPerSecond: number): Unnamed[] {
  const kinds = [...SENDER_KINDS, ...READER_KINDS, "requests", "push consumer", "pull consumer"] as const;
  const weights = times(choose.between(4, 7), () => choose.one([1, 1, 1, 4, 16]));
  return weights.map((weight, index) => {
    const kind = index === 0 ? "publisher" : choose.one(kinds);
    const from = index === 0 || choose.percent(60) ? "east" : choose.one(regions);
    const others = regions.filter((region) => region !== from);
    const to = [index === 0 || choose.percent(60) ? others[0]! : choose.one(others)];
    if (kind === "queue group" && choose.percent(70)) to.push(...others.filter((other) => other !== to[0]));
    const perSecond = choose.one(weight === 1 ? [5, 10, 20] : [20, 50, 100]);
    const messageBytes = (bytesPerSecond * weight) / sum(weights) / perSecond;
    return {
      kind,
      account: choose.one(TENANTS),
      from,
      to,
      perSecond,
      payloadBytes: Math.max(16, Math.round(messageBytes - OVERHEAD_BYTES)),
      isCompressible: choose.percent(25),
      ...acksFor(choose, kind, [1, 2, 2, 5, 10]),
    };
  });
}

function flood(choose: Choices, linkBytesPerSecond: number): Unnamed {
  const [factor, seconds] = choose.one([
    [1.5, 10],
    [3, 5],
    [8, 1],
  ]);
  const payloadBytes = choose.one([4_000, 16_000, 64_000]);
  return {
    kind: "publisher",
    account: choose.one(TENANTS),
    from: "east",
    to: ["west"],
    perSecond: Math.ceil((factor * linkBytesPerSecond) / payloadBytes),
    payloadBytes,
    isCompressible: false,
    flood: { afterSeconds: choose.between(1, 6), seconds },
  };
}

/** Readers that have `bytes` to read in total. Each has its own stream of incompressible messages, because
 *  readers of the same stream compress so well that they would not congest the link. */
function catchingUp(choose: Choices, bytes: number): Unnamed[] {
  const count = choose.one([1, 2, 4, 4, 8]);
  const [kind, account] = [choose.one([...READER_KINDS, "pull consumer"]), choose.one(TENANTS)];
  const payloadBytes = choose.one([500, 1_000, 2_000]);
  const backlog = Math.round(bytes / count / (payloadBytes + OVERHEAD_BYTES));
  const common = { kind, account, from: "east", to: ["west"], perSecond: 0, isCompressible: false };
  const reader = { ...common, payloadBytes, backlog, ...acksFor(choose, kind, [10, 30, 30]) };
  return times(count, () => reader);
}

function acksFor(choose: Choices, kind: ApplicationKind, waits: readonly number[]): Pick<Unnamed, "acks"> {
  if (kind !== "push consumer" && kind !== "pull consumer") return {};
  const [waitSeconds, maxDeliver] = [choose.one(waits), choose.one([1, 3, 3, 5, -1])];
  return { acks: { waitSeconds, maxDeliver, maxPending: choose.one([200, 1_000]) } };
}

function faultsFor(choose: Choices, live: readonly PlannedApplication[], stretch: number): PlannedFault[] {
  const count = choose.one([0, 0, 1, 1, 1, 1, 2, 2, 3]);
  // A queue group with members in two regions may not notice that one of them fails.
  const victims = live.filter(({ to }) => to.length === 1);
  return times(count, () => {
    const kind = choose.one([
      ...NETWORK_FAULTS,
      ...SERVER_FAULTS,
      "reset",
      "reset",
      "silence",
      "pause",
      "pause",
    ]);
    const victim = choose.one(victims);
    const target = isNetworkFault(kind)
      ? "region"
      : choose.one(
          isPause(kind)
            ? ["gateway end", "gateway end", "gateway end", "first server"]
            : ["gateway end", "gateway end", "first server", "region", "region"],
        );
    const region = target === "gateway end" || choose.percent(70) ? victim.to[0]! : victim.from;
    const longest = Math.floor(FAULT_SECONDS_MAX / count);
    // Most pauses end before the write deadline of 10 s, after which gateways lose messages too.
    const [min, max] = isPause(kind) ? choose.one(PAUSE_SECONDS) : choose.one(FAULT_SECONDS);
    const seconds = Math.min(longest, choose.between(min, max)) * stretch;
    return { kind, victim: victim.name, region, target, afterSeconds: choose.between(3, 6), seconds };
  });
}
