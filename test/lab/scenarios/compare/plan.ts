// A plan: the deployment, the link, the applications and the faults of one comparison.

import { sum } from "../../traffic/delivery.ts";

export const DEPLOYMENTS = ["tunnels", "box", "boxes", "sidecars", "pairs"] as const;
export const TENANTS = ["SHOP", "PAY"] as const;
export const READER_KINDS = ["push consumer", "pull consumer", "ordered consumer", "mirror"] as const;
export const SENDER_KINDS = ["publisher", "requests", "queue group", "stream publisher"] as const;
export const NETWORK_FAULTS = ["reset", "silence"] as const;
export const SERVER_FAULTS = ["kill", "kill host", "restart", "lame duck", "pause", "pause host"] as const;

export type DeploymentName = (typeof DEPLOYMENTS)[number];
export type ApplicationKind = (typeof READER_KINDS | typeof SENDER_KINDS)[number];
export type FaultKind = (typeof NETWORK_FAULTS | typeof SERVER_FAULTS)[number] | "yield";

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
  /** The run ends without waiting for the backlog of this flood, which would need minutes to cross the
   *  link. */
  readonly leavesBacklog?: true;
  /** The name of a publisher with the same rate. This application only receives that publisher's messages. */
  readonly subscribesTo?: string;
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
  /** A role in the region; `describeFault` explains each. The first server has the clients and streams. */
  readonly target:
    | "region"
    | "first server"
    | "gateway end"
    | "sidecar's server"
    | "standby's server"
    | "sidecar";
  /** Counted from the end of the previous fault, or from the start. */
  readonly afterSeconds: number;
  readonly seconds: number;
}

export interface ComparisonPlan {
  /** Only a hand-written plan has a name. */
  readonly name?: string;
  readonly seed: number;
  readonly deployment: DeploymentName;
  /** The number of servers in each region, without tunnels and sidecars. */
  readonly regions: Readonly<Record<string, number>>;
  /** The names of the servers that have no tunnel in either system. */
  readonly withoutTunnel: readonly string[];
  readonly hasTls: boolean;
  /** `ping_interval: 1s` and `ping_max: 2` instead of nats-server's defaults. */
  readonly hasShortPings: boolean;
  /** Isthmus's `max_backlog`, or null for the default. */
  readonly maxBacklog: string | null;
  /** The rate of each slow uplink, in each direction. */
  readonly linkBytesPerSecond: number;
  readonly roundTripMillis: number;
  readonly applications: readonly PlannedApplication[];
  readonly faults: readonly PlannedFault[];
  /** The applications send for at least this long, and until they have recovered from the last fault. */
  readonly seconds: number;
}

export const BYTES_PER_MEGABIT = 125_000;
/** An estimate of what the protocol line, a reply subject, TLS and TCP add to each message. */
export const OVERHEAD_BYTES = 150;

export function serverNamesOf(regions: ComparisonPlan["regions"]): string[] {
  return Object.entries(regions).flatMap(([name, count]) => times(count, (index) => `${name}-${index + 1}`));
}

/** For a region, the one in the same network, which a flood can reach at no cost for the test. */
export const EDGE_OF: Readonly<Record<string, string>> = { east: "south", west: "coast" };

export function siteOf(region: string): string {
  return Object.keys(EDGE_OF).find((site) => EDGE_OF[site] === region) ?? region;
}

/** A box or sidecar in east has a fast uplink, so that one destination can be congested while others are
 *  not. */
export function hasSlowUplink(region: string, { deployment }: ComparisonPlan): boolean {
  return deployment === "tunnels" || siteOf(region) !== "east";
}

/** Such a plan has no other faults. */
export function hasSidecarFaults({ faults }: ComparisonPlan): boolean {
  return faults.some(({ target }) => target === "sidecar");
}

/** Whether the fault also hits the tunnel of a server, or the sidecars of a whole region. */
export function isHostFault(kind: FaultKind): boolean {
  return kind === "kill host" || kind === "pause host";
}

export function isNetworkFault(kind: FaultKind): boolean {
  return NETWORK_FAULTS.some((each) => each === kind);
}

export function isPause(kind: FaultKind): boolean {
  return kind === "pause" || kind === "pause host";
}

export function isReader({ kind }: Pick<PlannedApplication, "kind">): boolean {
  return READER_KINDS.some((each) => each === kind);
}

/** What these applications put on the link while they send, in bytes per second and without compression. */
export function offeredBy(applications: readonly PlannedApplication[]): number {
  return sum(applications.map(({ perSecond, payloadBytes }) => perSecond * (payloadBytes + OVERHEAD_BYTES)));
}

/** The bytes that floods and backlogs put on the link, in addition to the steady traffic. */
export function bulkBytesOf({ applications }: ComparisonPlan): number {
  const messagesOf = ({ backlog, flood, perSecond, subscribesTo }: PlannedApplication): number =>
    subscribesTo === undefined ? (backlog ?? perSecond * (flood?.seconds ?? 0)) : 0;
  return sum(applications.map((each) => messagesOf(each) * (each.payloadBytes + OVERHEAD_BYTES)));
}

export function titleOf({ name, seed }: ComparisonPlan): string {
  return name === undefined ? `seed ${seed}` : `plan ${name}`;
}

/** Several lines: the topology, then each application, then each fault. */
export function describePlan(plan: ComparisonPlan): string {
  const settings = [
    plan.deployment,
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
    `${titleOf(plan)}: ${settings.filter(Boolean).join("; ")}`,
    ...[...Map.groupBy(plan.applications, (each) => describeApplication(each, plan))].map(
      ([text, alike]) => `  ${alike.map(({ name }) => name).join(", ")}: ${text}`,
    ),
    ...describeFaults(plan),
  ].join("\n");
}

/** An indented line for each fault. */
export function describeFaults(plan: ComparisonPlan): string[] {
  return plan.faults.map((fault) => `  after ${fault.afterSeconds} s: ${describeFault(fault, plan)}`);
}

function describeApplication(application: PlannedApplication, plan: ComparisonPlan): string {
  const { kind, account, from, to, perSecond, payloadBytes, backlog, flood, acks } = application;
  const share = Math.round((100 * offeredBy([application])) / plan.linkBytesPerSecond);
  const details = [
    `${kind} in ${account}, ${from} to ${to.join(" or ")}`,
    backlog === undefined ? `${perSecond}/s (${share}% of the link)` : `catches up on ${backlog} messages`,
    `${payloadBytes} bytes${application.isCompressible ? ", compressible" : ""}`,
    flood && `floods for ${flood.seconds} s after ${flood.afterSeconds} s`,
    application.subscribesTo && `receives the messages of ${application.subscribesTo}`,
    acks &&
      `ack_wait ${acks.waitSeconds}s, max_deliver ${acks.maxDeliver}, max_ack_pending ${acks.maxPending}`,
  ];
  return details.filter(Boolean).join(", ");
}

export function describeFault(fault: PlannedFault, plan: ComparisonPlan): string {
  const dialer = plan.deployment === "box" ? "east" : victimOf(fault, plan).from;
  const target = {
    region: `all of ${fault.region}`,
    "first server": `${fault.region}-1`,
    "gateway end": `the server in ${fault.region} at which ${dialer}-1's connection ends`,
    "sidecar's server": `the server to which the active sidecar of ${fault.region} is connected`,
    "standby's server": `the server to which the standby of ${fault.region} is connected`,
    sidecar: `the active sidecar of ${fault.region}`,
  }[fault.target];
  return `${fault.kind} for ${fault.seconds} s, ${target}`;
}

export function victimOf({ victim }: PlannedFault, plan: ComparisonPlan): PlannedApplication {
  return plan.applications.find(({ name }) => name === victim)!;
}

export function times<T>(length: number, make: (index: number) => T): T[] {
  return Array.from({ length }, (_, index) => make(index));
}
