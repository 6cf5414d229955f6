// The responses that tunnels send to each other, and their parsers. A response is untrusted input: a field of
// the wrong type counts as empty, lists are truncated, and texts are made printable.
// Specification: docs/develop/protocol/super-cluster.md.

import { type Incident, readIncidents } from "../../protocol/incident.ts";
import { type ProblemGroup, readGroup } from "../../protocol/report.ts";
import { countOf, listOf, textOf } from "../../protocol/report-fields.ts";
import type { Demand } from "../../wan/queueing/rate-shares.ts";
import { DELIVERY_STATES, type Delivery, HOPS } from "../api/shapes/delivery.ts";
import type { DeniedMessages } from "../api/shapes/statusz.ts";
import {
  DIRECTIONS,
  type TrafficRow,
  type TrafficVolume,
  type Trafficz,
  VERDICTS,
} from "../api/shapes/trafficz.ts";
import { byVerdict } from "../api/traffic.ts";
import type { ProblemSeverity } from "../status/problems/severity.ts";
import { type Ledger, nameOf, type RegionCounts, readCounts, readLedgers } from "./ledgers.ts";

/** The limits on the lists and texts in one response. */
export const LIST_MAX = 256;
export const FINDINGS_MAX = 32;
export const TRAFFIC_ROWS_MAX = 2_000;
const PATTERN_LENGTH_MAX = 1_024;

/** Every response begins with these fields. */
export interface ResponseHeader {
  /** The tunnel's server id. */
  readonly id: string;
  /** The name and address of the tunnel's nats-server, or of the tunnel itself if it runs on a dedicated
   *  host. */
  readonly name: string;
  readonly address: string;
  /** The servers to which the nats-server had routes `routedAgeMs` ago. */
  readonly routed: readonly string[];
  readonly routedAgeMs: number;
  /** The servers that the tunnel knows in its region, each with the time since it last responded. */
  readonly roster: readonly RosterEntry[];
  /** True if the tunnel is being removed on purpose, so that its server is no longer expected to have a
   *  tunnel. */
  readonly isRetiring: boolean;
  /** True until the tunnel has heard from its nats-server. Until then, `name` and `address` are its own. */
  readonly isUnnamed: boolean;
}

export interface RosterEntry {
  readonly address: string;
  readonly name: string;
  readonly ageMs: number;
}

/** A server that a tunnel remembers; see membership.ts. */
export interface RememberedServer {
  readonly region: string;
  readonly name: string;
  /** At most two, as `host:port`. */
  readonly addresses: readonly string[];
  readonly hadTunnel: boolean;
}

/** The response to "figures", which tunnels request from each other in the background. */
export interface Figures extends ResponseHeader {
  /** The tunnel's own ledger, and its copies of the ledgers from its region and from the reader's region. */
  readonly ledgers: readonly Ledger[];
  /** The bandwidth demand of each outbound connection. */
  readonly demands: readonly (Demand & { readonly to: string })[];
  /** A digest of the tunnel's rules; "" for a reader in another region. */
  readonly rules: string;
  /** A digest of the nats-server's account names; "" if they are unknown, or for a reader in another
   *  region. */
  readonly accounts: string;
}

/** The response to "status". */
export interface Status extends Figures {
  readonly version: string;
  readonly serverVersion: string;
  /** For how long the tunnel has seen its nats-server run. */
  readonly serverAgeMs: number;
  readonly deliveries: readonly Delivery[];
  /** Bytes per second on the wire: sent, and received from nats-servers without a tunnel. */
  readonly sentRates: RegionCounts;
  readonly receivedRates: RegionCounts;
  /** The nats-servers that have dialed this tunnel, each with its own region and the region that it
   *  reaches. */
  readonly dialers: readonly Dialer[];
  readonly findings: readonly Finding[];
  readonly incidents: readonly Incident[];
  readonly denied: readonly DeniedMessages[];
  /** The servers, in any region, that the tunnel's latest query found missing or running without their former
   *  tunnel. */
  readonly unresolved: readonly RememberedServer[];
}

export interface Dialer {
  readonly name: string;
  readonly from: string;
  readonly to: string;
}

export interface Finding extends ProblemGroup {
  readonly severity: ProblemSeverity;
}

/** The response to "traffic". */
export type Traffic = ResponseHeader & Pick<Trafficz, "enabled" | "seconds" | "links" | "rows">;

function readHeader(value: unknown): ResponseHeader {
  const { id, name, address, routed, routedAgeMs, roster, isRetiring, isUnnamed } = Object(value);
  return {
    ...{ id: nameOf(id), name: nameOf(name), address: nameOf(address) },
    routed: listOf(routed).slice(0, LIST_MAX).map(nameOf),
    routedAgeMs: countOf(routedAgeMs),
    roster: each(roster, ({ address, name, ageMs }) => {
      return { address: nameOf(address), name: nameOf(name), ageMs: countOf(ageMs) };
    }),
    isRetiring: isRetiring === true,
    isUnnamed: isUnnamed === true,
  };
}

export function readRememberedServer(value: unknown): RememberedServer {
  const { region, name, addresses, hadTunnel } = Object(value);
  return {
    region: nameOf(region),
    name: nameOf(name),
    addresses: listOf(addresses).slice(0, 2).map(nameOf),
    hadTunnel: hadTunnel === true,
  };
}

export function readFigures(value: unknown): Figures {
  const { ledgers, demands, rules, accounts } = Object(value);
  return {
    ...readHeader(value),
    ledgers: readLedgers(ledgers, LIST_MAX),
    demands: each(demands, ({ to, bytesPerSecond, isWaiting }) => {
      return { to: nameOf(to), bytesPerSecond: countOf(bytesPerSecond), isWaiting: isWaiting === true };
    }),
    rules: nameOf(rules),
    accounts: nameOf(accounts),
  };
}

export function readStatus(value: unknown): Status {
  const { version, serverVersion, serverAgeMs, deliveries, sentRates, receivedRates } = Object(value);
  const { dialers, findings, incidents, denied, unresolved } = Object(value);
  return {
    ...readFigures(value),
    ...{ version: nameOf(version), serverVersion: nameOf(serverVersion), serverAgeMs: countOf(serverAgeMs) },
    deliveries: each(deliveries, readDelivery),
    sentRates: readCounts(sentRates),
    receivedRates: readCounts(receivedRates),
    dialers: each(dialers, ({ name, from, to }) => ({
      name: nameOf(name),
      from: nameOf(from),
      to: nameOf(to),
    })),
    findings: each(findings, readFinding, FINDINGS_MAX),
    incidents: readIncidents(incidents, FINDINGS_MAX),
    denied: each(denied, readDenied, FINDINGS_MAX),
    unresolved: each(unresolved, readRememberedServer),
  };
}

function readDelivery({ to, to_server, state, hop, delay_ms, rtt_ms, last_arrival_ms }: Members): Delivery {
  return {
    to: nameOf(to),
    state: oneOf(DELIVERY_STATES, state) ?? "stopped",
    ...present({ to_server: nameOf(to_server) || undefined, hop: oneOf(HOPS, hop) }),
    ...present({ delay_ms: amountOf(delay_ms), rtt_ms: amountOf(rtt_ms) }),
    ...present({ last_arrival_ms: amountOf(last_arrival_ms) }),
  };
}

function readFinding(finding: Members): Finding {
  return { ...readGroup(finding), severity: oneOf(["critical", "notice"], finding["severity"]) ?? "warning" };
}

function readDenied({
  about,
  direction,
  messages,
  queue_messages: queueMessages,
  accounts,
}: Members): DeniedMessages {
  const counts = { messages: countOf(messages), queue_messages: countOf(queueMessages) };
  const way = oneOf(DIRECTIONS, direction) ?? "outbound";
  return {
    about: nameOf(about),
    direction: way,
    ...counts,
    accounts: listOf(accounts).slice(0, 5).map(nameOf),
  };
}

export function readTraffic(value: unknown): Traffic {
  const { enabled, seconds, links, rows } = Object(value);
  return {
    ...readHeader(value),
    enabled: enabled === true,
    seconds: countOf(seconds),
    links: each(links, (link) => ({
      ...readWay(link),
      ...byVerdict((verdict) => readVolume(Object(link[verdict]))),
      ...present({ wire_bytes: amountOf(link["wire_bytes"]) }),
      ...present({ compression_saved_bytes: amountOf(link["compression_saved_bytes"]) }),
    })),
    rows: each(rows, readRow, TRAFFIC_ROWS_MAX + LIST_MAX),
  };
}

function readRow(row: Members): TrafficRow {
  const { account, pattern, example, stream, verdict } = row;
  return {
    ...readWay(row),
    account: nameOf(account),
    pattern: textOf(pattern, PATTERN_LENGTH_MAX) || ">",
    ...present({
      example: textOf(example, PATTERN_LENGTH_MAX) || undefined,
      stream: nameOf(stream) || undefined,
    }),
    verdict: oneOf(VERDICTS, verdict) ?? "sent",
    ...readVolume(row),
    share: 0,
  };
}

function readWay({ region, direction }: Members): Pick<TrafficRow, "region" | "direction"> {
  return { region: nameOf(region), direction: oneOf(DIRECTIONS, direction) ?? "outbound" };
}

function readVolume({ messages, bytes }: Members): TrafficVolume {
  return { messages: countOf(messages), bytes: countOf(bytes) };
}

type Members = Readonly<Record<string, unknown>>;

function each<T>(list: unknown, read: (members: Members) => T, max = LIST_MAX): T[] {
  return listOf(list)
    .slice(0, max)
    .map((item) => read(Object(item)));
}

export function oneOf<const T extends string>(values: readonly T[], value: unknown): T | undefined {
  return values.find((known) => known === value);
}

function amountOf(value: unknown): number | undefined {
  return typeof value === "number" && value >= 0 && value <= Number.MAX_SAFE_INTEGER ? value : undefined;
}

/** Leaves out the members that are undefined. */
export function present<T extends object>(members: T): { [Name in keyof T]?: Exclude<T[Name], undefined> } {
  return Object.fromEntries(Object.entries(members).filter(([, value]) => value !== undefined)) as never;
}
