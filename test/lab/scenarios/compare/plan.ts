// Turns a seed into a plan: the topology, the link, the applications and the faults of one comparison.

import { below, SeededRandom } from "../../../../src/lib/random.ts";
import { sum } from "../../traffic/delivery.ts";

export const TENANTS = ["SHOP", "PAY"] as const;
export const READER_KINDS = ["push consumer", "pull consumer", "ordered consumer", "mirror"] as const;
export const SENDER_KINDS = ["publisher", "requests", "queue group", "stream publisher"] as const;
export const NETWORK_FAULTS = ["reset", "silence"] as const;
export const SERVER_FAULTS = ["kill", "kill host", "restart", "lame duck", "pause", "pause host"] as const;

export type ApplicationKind = (typeof READER_KINDS | typeof SENDER_KINDS)[number];
export type FaultKind = (typeof NETWORK_FAULTS | typeof SERVER_FAULTS)[number];

export interface PlannedApplication {
  /** Unique in its plan, and valid as a subject and as the name of a stream. */
  readonly name: string;
  readonly kind: ApplicationKind;
  readonly account: string;
  /** The region of the sender, or of the stream that is read. */
  readonly from: string;
  /** The receiving region. Only a queue group can have members in several. */
  readonly to: readonly string[];
  /** 0 for a reader that catches up. */
  readonly perSecond: number;
  readonly payloadBytes: number;
  readonly isCompressible: boolean;
  /** A flood sends only during this period, and faster than the link. */
  readonly flood?: { readonly afterSeconds: number; readonly seconds: number };
  /** A reader that catches up finds this many messages in its stream, and no new ones are added. */
  readonly backlog?: number;
  /** The settings of a push or pull consumer. A `maxDeliver` of -1 is unlimited. */
  readonly acks?: { readonly waitSeconds: number; readonly maxDeliver: number; readonly maxPending: number };
}

export interface PlannedFault {
  readonly kind: FaultKind;
  /** The name of an application that the fault must disturb. */
  readonly victim: string;
  readonly region: string;
  /** The whole region, the server that has its clients and streams, or the server at which the gateway
   *  connection from the victim's region ends. */
  readonly target: "region" | "first server" | "gateway end";
  /** Counted from the end of the previous fault, or from the start. */
  readonly afterSeconds: number;
  readonly seconds: number;
}

export interface ComparisonPlan {
  readonly seed: number;
  /** The number of servers in each region. */
  readonly regions: Readonly<Record<string, number>>;
  /** The names of the servers that have no tunnel in either system. */
  readonly withoutTunnel: readonly string[];
  readonly hasTls: boolean;
  /** `ping_interval: 1s` and `ping_max: 2` instead of nats-server's defaults. */
  readonly hasShortPings: boolean;
  /** The tunnels' `max_backlog`, or null for the default. */
  readonly maxBacklog: string | null;
  /** The rate of each region's uplink, in each direction. */
  readonly linkBytesPerSecond: number;
  readonly roundTripMillis: number;
  readonly applications: readonly PlannedApplication[];
  readonly faults: readonly PlannedFault[];
  /** The applications send for at least this long, and until they have recovered from the last fault. */
  readonly seconds: number;
}

const BYTES_PER_MEGABIT = 125_000;
/** An estimate of what the protocol line, a reply subject, TLS and TCP add to each message. */
const OVERHEAD_BYTES = 150;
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

export function serverNamesOf(regions: ComparisonPlan["regions"]): string[] {
  return Object.entries(regions).flatMap(([name, count]) => times(count, (index) => `${name}-${index + 1}`));
}

export function isNetworkFault(kind: FaultKind): boolean {
  return NETWORK_FAULTS.some((each) => each === kind);
}

export function isPause(kind: FaultKind): boolean {
  return kind === "pause" || kind === "pause host";
}

export function isReader({ kind }: PlannedApplication): boolean {
  return READER_KINDS.some((each) => each === kind);
}

/** What these applications put on the link while they send, in bytes per second and without compression. */
export function offeredBy(applications: readonly PlannedApplication[]): number {
  return sum(applications.map(({ perSecond, payloadBytes }) => perSecond * (payloadBytes + OVERHEAD_BYTES)));
}

/** The bytes that floods and backlogs put on the link, in addition to the steady traffic. */
export function bulkBytesOf({ applications }: ComparisonPlan): number {
  const messagesOf = ({ backlog, flood, perSecond }: PlannedApplication): number =>
    backlog ?? perSecond * (flood?.seconds ?? 0);
  return sum(applications.map((each) => messagesOf(each) * (each.payloadBytes + OVERHEAD_BYTES)));
}

/** Several lines: the topology, then each application, then each fault. */
export function describePlan(plan: ComparisonPlan): string {
  const settings = [
    Object.entries(plan.regions)
      .map(([name, servers]) => `${name} (${servers})`)
      .join(", "),
    plan.withoutTunnel.length > 0 && `no tunnel at ${plan.withoutTunnel.join(", ")}`,
    `${plan.linkBytesPerSecond / BYTES_PER_MEGABIT} Mbit/s, ${plan.roundTripMillis} ms`,
    plan.hasTls ? "TLS" : "no TLS",
    plan.hasShortPings && "short pings",
    plan.maxBacklog !== null && `max_backlog ${plan.maxBacklog}`,
    `at least ${plan.seconds} s`,
  ];
  return [
    `seed ${plan.seed}: ${settings.filter(Boolean).join("; ")}`,
    ...[...Map.groupBy(plan.applications, (each) => describeApplication(each, plan))].map(
      ([text, alike]) => `  ${alike.map(({ name }) => name).join(", ")}: ${text}`,
    ),
    ...plan.faults.map((fault) => `  after ${fault.afterSeconds} s: ${describeFault(fault, plan)}`),
  ].join("\n");
}

function describeApplication(application: PlannedApplication, plan: ComparisonPlan): string {
  const { kind, account, from, to, perSecond, payloadBytes, backlog, flood, acks } = application;
  const share = Math.round((100 * offeredBy([application])) / plan.linkBytesPerSecond);
  const details = [
    `${kind} in ${account}, ${from} to ${to.join(" or ")}`,
    backlog === undefined ? `${perSecond}/s (${share}% of the link)` : `catches up on ${backlog} messages`,
    `${payloadBytes} bytes${application.isCompressible ? ", compressible" : ""}`,
    flood && `floods for ${flood.seconds} s after ${flood.afterSeconds} s`,
    acks &&
      `ack_wait ${acks.waitSeconds}s, max_deliver ${acks.maxDeliver}, max_ack_pending ${acks.maxPending}`,
  ];
  return details.filter(Boolean).join(", ");
}

export function describeFault(fault: PlannedFault, plan: ComparisonPlan): string {
  const target = {
    region: `all of ${fault.region}`,
    "first server": `${fault.region}-1`,
    "gateway end": `the server in ${fault.region} at which ${victimOf(fault, plan).from}-1's connection ends`,
  }[fault.target];
  return `${fault.kind} for ${fault.seconds} s, ${target}`;
}

export function victimOf({ victim }: PlannedFault, plan: ComparisonPlan): PlannedApplication {
  return plan.applications.find(({ name }) => name === victim)!;
}

function times<T>(length: number, make: (index: number) => T): T[] {
  return Array.from({ length }, (_, index) => make(index));
}
