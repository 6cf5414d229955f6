// Turns a seed into a plan. Changing the order or the number of choices changes what the seeds mean.

import { below, SeededRandom } from "../../../../src/lib/random.ts";
import { sum } from "../../traffic/delivery.ts";
import {
  type ApplicationKind,
  BYTES_PER_MEGABIT,
  type ComparisonPlan,
  type DeploymentName,
  EDGE_OF,
  isNetworkFault,
  isPause,
  isReader,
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

const LINK_MEGABITS = [2, 4, 6, 10];
const ROUND_TRIP_MILLIS = [20, 40, 80, 150];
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
export function planFor(seed: number, deployment: DeploymentName, stretch = 1): ComparisonPlan {
  const choose = new Choices(seed);
  const draw = deployment === "tunnels" ? tunnelPlan : deployment === "boxes" ? boxClusterPlan : routerPlan;
  const plan = draw(choose, deployment);
  const faults = plan.faults.map((fault) => ({ ...fault, seconds: fault.seconds * stretch }));
  return { ...plan, seed, deployment, faults };
}

/**
 * The plan for the replay with this number, counted from 1. Each fault begins up to a second earlier or
 * later, and an outage lasts up to a second longer, so that it meets the servers' timers in another phase. A
 * pause keeps its length, which decides whether a connection survives it.
 */
export function withShiftedFaults(plan: ComparisonPlan, replay: number): ComparisonPlan {
  const choose = new Choices(plan.seed ^ (replay << 24));
  const faults = plan.faults.map((fault) => ({
    ...fault,
    afterSeconds: (10 * fault.afterSeconds + choose.one([-1, 1]) * choose.between(3, 10)) / 10,
    seconds: (10 * fault.seconds + (isPause(fault.kind) ? 0 : choose.between(2, 8))) / 10,
  }));
  return { ...plan, faults };
}

type DrawnPlan = Omit<ComparisonPlan, "seed" | "deployment">;

function tunnelPlan(choose: Choices): DrawnPlan {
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
  const linkBytesPerSecond = choose.one(LINK_MEGABITS) * BYTES_PER_MEGABIT;
  const seconds = choose.between(18, 26);
  const applications = named(mixedTraffic(choose, names, linkBytesPerSecond, seconds));
  return {
    regions,
    withoutTunnel,
    hasTls: choose.percent(80),
    hasShortPings: choose.percent(20),
    maxBacklog: smallBacklogFor(choose, applications),
    linkBytesPerSecond,
    roundTripMillis: choose.one(ROUND_TRIP_MILLIS),
    applications,
    faults: faultsFor(choose, applications),
    seconds,
  };
}

/** A plan has one theme. "mixed" has the same kinds of traffic and faults as a plan for tunnels. */
function routerPlan(choose: Choices, deployment: DeploymentName): DrawnPlan {
  const isBox = deployment === "box";
  const others = isBox ? (["heavy flood"] as const) : (["sidecar faults", "short pauses"] as const);
  const theme = choose.one(["mixed", "mixed", "mixed", "heavy flood", ...others]);
  const regionCount = isBox || theme === "heavy flood" ? 3 : choose.one([2, 2, 3]);
  const names = ["east", "west", "north"].slice(0, regionCount);
  const linkBytesPerSecond = choose.one(LINK_MEGABITS) * BYTES_PER_MEGABIT;
  const seconds = choose.between(18, 26);
  const basic =
    theme === "mixed"
      ? mixedTraffic(choose, names, linkBytesPerSecond, seconds)
      : liveApplications(choose, names, choose.one([0.1, 0.2, 0.4]) * linkBytesPerSecond);
  const heavy = theme === "heavy flood" ? heavyFlood(choose, basic, isBox) : null;
  const traffic = heavy?.applications ?? basic;
  const applications = named(isBox ? aroundBox(choose, traffic) : traffic);

  const used = new Set(["east", "west", ...applications.flatMap(({ from, to }) => [from, ...to])]);
  const sizeOf = (name: string): number => {
    if (isBox) return name === "west" ? choose.one([2, 3, 3]) : 1;
    if (name !== "east" && name !== "west") return 1;
    return theme === "short pauses" ? 3 : choose.one([1, 3, 3]);
  };
  const regions = Object.fromEntries([...used].map((name) => [name, sizeOf(name)]));
  const drawFaults = {
    mixed: () => faultsFor(choose, applications),
    "heavy flood": () => [],
    "sidecar faults": () => sidecarFaults(choose, applications, deployment),
    "short pauses": () => shortPauses(choose),
  }[theme];
  return {
    regions,
    withoutTunnel: [],
    hasTls: !isBox || choose.percent(80),
    hasShortPings: false,
    maxBacklog: heavy === null ? smallBacklogFor(choose, applications) : heavy.maxBacklog,
    linkBytesPerSecond,
    roundTripMillis: choose.one(ROUND_TRIP_MILLIS),
    applications,
    faults: drawFaults().map((fault) => aimedAtRouter(choose, fault, deployment, regions)),
    seconds: heavy?.seconds ?? seconds,
  };
}

/** One or two floods congest the route. Most applications share the floods' account, and each end of an
 *  application is either a client of a box or behind its edge server. */
function boxClusterPlan(choose: Choices): DrawnPlan {
  const linkBytesPerSecond = choose.one(LINK_MEGABITS) * BYTES_PER_MEGABIT;
  const floods = times(choose.between(1, 2), () => ({
    ...flood(choose, linkBytesPerSecond),
    account: "SHOP",
  }));
  const live = liveApplications(choose, ["east", "west"], choose.one([0.1, 0.2, 0.4]) * linkBytesPerSecond);
  const placed = [...live, ...floods].map((each) => {
    // A box has no JetStream.
    const place = (region: string, stores: boolean) =>
      stores || choose.percent(50) ? EDGE_OF[region]! : region;
    return {
      ...each,
      account: choose.percent(60) ? "SHOP" : each.account,
      from: place(each.from, isReader(each)),
      to: [place(each.to[0]!, each.kind === "mirror" || each.kind === "stream publisher")],
    };
  });
  const applications = named(placed);
  const regions = Object.fromEntries(
    Object.entries(EDGE_OF).flatMap((pair) => pair.map((name) => [name, 1])),
  );
  return {
    regions,
    withoutTunnel: [],
    hasTls: choose.percent(80),
    hasShortPings: false,
    maxBacklog: null,
    linkBytesPerSecond,
    roundTripMillis: choose.one(ROUND_TRIP_MILLIS),
    applications,
    faults: (choose.percent(50) ? faultsFor(choose, applications) : []).map((fault) =>
      aimedAtRouter(choose, fault, "boxes", regions),
    ),
    seconds: choose.between(18, 26),
  };
}

type Unnamed = Omit<PlannedApplication, "name">;

function named(applications: readonly Unnamed[]): PlannedApplication[] {
  return applications.map((application, index) => ({ ...application, name: nameAt(index) }));
}

function nameAt(index: number): string {
  return `app${index + 1}`;
}

/** Steady traffic, and perhaps a flood or readers that catch up. The link can carry it all within the run. */
function mixedTraffic(
  choose: Choices,
  regions: readonly string[],
  linkBytesPerSecond: number,
  seconds: number,
): Unnamed[] {
  const hasFlood = choose.percent(25);
  const liveShare = choose.one(hasFlood ? [0.1, 0.2, 0.4] : [0.1, 0.2, 0.4, 0.4, 0.6, 0.75]);
  const spareBytes = (1 - liveShare) * linkBytesPerSecond * seconds;
  return [
    ...liveApplications(choose, regions, liveShare * linkBytesPerSecond),
    ...(hasFlood ? [flood(choose, linkBytesPerSecond)] : []),
    ...(choose.percent(hasFlood ? 20 : 45) ? catchingUp(choose, spareBytes) : []),
  ];
}

function smallBacklogFor(choose: Choices, applications: readonly Unnamed[]): string | null {
  return choose.percent(applications.some(({ flood }) => flood) ? 50 : 10)
    ? choose.one(["2MB", "8MB"])
    : null;
}

/** A flood of west, either well above `max_pending` (64 MB) or well past a small `max_backlog`. Its account
 *  also sends to a healthy region, which may subscribe to the flood itself. */
function heavyFlood(choose: Choices, steady: readonly Unnamed[], isBox: boolean) {
  const [maxBacklog, bytesPerSecond] = choose.one([
    [null, 6e6],
    [null, 6e6],
    ["8MB", 3e6],
    ["16MB", 3e6],
  ]);
  const [payloadBytes, hasFanOut] = [choose.one([16_000, 64_000]), choose.percent(40)];
  const flood = { afterSeconds: choose.between(1, 4), seconds: choose.between(18, 22) };
  // An edge server has one connection for all of an account's publishers, as a sidecar's cluster does.
  const from = isBox && !hasFanOut ? choose.one(["east", "south"]) : "east";
  const common = { kind: "publisher", account: "SHOP", from, isCompressible: false } as const;
  const flooding = { ...common, perSecond: Math.ceil(bytesPerSecond / payloadBytes), payloadBytes, flood };
  const light = { ...common, to: ["north"], perSecond: 10, payloadBytes: 200 };
  const others = [
    // The flooding account's other messages to west would still be behind the backlog when the run ends.
    ...steady.map((each) => ([each.from, ...each.to].includes("west") ? { ...each, account: "PAY" } : each)),
    light,
    { ...light, kind: "requests" as const },
  ];
  const applications: Unnamed[] = [
    // A fourth region with sidecars would take too much CPU time.
    ...(hasFanOut && !isBox ? others.map((each) => moved(each, { north: "south" })) : others),
    { ...flooding, to: ["west"], leavesBacklog: true },
    ...(hasFanOut ? [{ ...flooding, to: ["south"], subscribesTo: nameAt(others.length) }] : []),
  ];
  return { applications, maxBacklog, seconds: flood.afterSeconds + flood.seconds + 3 };
}

/** The main destination becomes either the cluster or the remote edge. The box has no JetStream, so its
 *  streams move to the edge server beside it. */
function aroundBox(choose: Choices, applications: readonly Unnamed[]): Unnamed[] {
  const swapped = choose.percent(50) ? { west: "north", north: "west" } : {};
  return applications.map((each) => {
    const storesAtSource = isReader(each) && each.from === "east";
    const storesAtTarget =
      (each.kind === "mirror" || each.kind === "stream publisher") && each.to[0] === "east";
    return moved(each, { ...swapped, ...((storesAtSource || storesAtTarget) && { east: "south" }) });
  });
}

function moved(application: Unnamed, regions: Readonly<Record<string, string | undefined>>): Unnamed {
  const { from, to } = application;
  return { ...application, from: regions[from] ?? from, to: to.map((region) => regions[region] ?? region) };
}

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

/** The steady applications, except for queue groups in two regions, which may not notice that one fails. */
function victimsAmong(applications: readonly PlannedApplication[]): PlannedApplication[] {
  return applications.filter(({ to, flood, backlog }) => to.length === 1 && !flood && backlog === undefined);
}

function faultsFor(choose: Choices, applications: readonly PlannedApplication[]): PlannedFault[] {
  const count = choose.one([0, 0, 1, 1, 1, 1, 2, 2, 3]);
  const victims = victimsAmong(applications);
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
    const seconds = Math.min(longest, choose.between(min, max));
    return { kind, victim: victim.name, region, target, afterSeconds: choose.between(3, 6), seconds };
  });
}

/** Replaces the target "gateway end" by the server that has the same role with a box or with sidecars. */
function aimedAtRouter(
  choose: Choices,
  fault: PlannedFault,
  deployment: DeploymentName,
  regions: ComparisonPlan["regions"],
): PlannedFault {
  if (fault.target !== "gateway end") return fault;
  if (regions[fault.region] === 1) return { ...fault, target: "first server" };
  if (deployment === "box") return fault;
  return {
    ...fault,
    target: deployment === "pairs" && choose.percent(15) ? "standby's server" : "sidecar's server",
  };
}

function sidecarFaults(
  choose: Choices,
  applications: readonly PlannedApplication[],
  deployment: DeploymentName,
): PlannedFault[] {
  const kinds = ["kill", "pause", "restart"] as const;
  return times(choose.between(1, 3), () => {
    const kind = choose.one(deployment === "pairs" ? [...kinds, "yield", "yield"] : kinds);
    const { name: victim, from, to } = choose.one(victimsAmong(applications));
    const [region, afterSeconds] = [choose.one([from, to[0]!]), choose.between(3, 6)];
    return { kind, victim, region, target: "sidecar", afterSeconds, seconds: choose.between(2, 8) };
  });
}

/** Pauses that every connection should survive. The first application always sends from east to west. */
function shortPauses(choose: Choices): PlannedFault[] {
  return times(choose.between(1, 3), () => ({
    kind: "pause",
    victim: nameAt(0),
    region: choose.one(["east", "west"]),
    target: "gateway end",
    afterSeconds: choose.between(3, 6),
    seconds: choose.between(2, 8),
  }));
}
