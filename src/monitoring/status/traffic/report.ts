// Builds the /trafficz response for a period. It has one row for each pattern and verdict, with shares and
// costs.

import { textOf } from "../../../lib/bytes.ts";
import { printable } from "../../../lib/printable.ts";
import type { AnyCore } from "../../../server/any-core.ts";
import type { ResponseHead } from "../../api/shapes/parts.ts";
import {
  type CountingServer,
  type LinkTraffic,
  type TrafficDirection,
  type TrafficPeriod,
  type TrafficRow,
  type TrafficSort,
  type TrafficVolume,
  type Trafficz,
  VERDICTS,
  type Verdict,
} from "../../api/shapes/trafficz.ts";
import { byVerdict, sortedRows, sumOfVolumes, totalsOf } from "../../api/traffic.ts";
import type { Bucket, RegionSums, TrafficPeriods } from "./periods.ts";
import type { Row } from "./row.ts";

/** An absent or empty filter selects everything. */
export interface TrafficQuery {
  readonly period: TrafficPeriod;
  readonly region?: string;
  readonly direction?: TrafficDirection | "";
  readonly account?: string;
  readonly verdict?: Verdict | "";
  /** Default: bytes. */
  readonly sort?: TrafficSort;
  /** The number of rows; default: all. */
  readonly limit?: number;
  /** If true, received messages that the sending tunnel has already counted are left out. */
  readonly isOnce?: boolean;
}

export type TrafficReport = Omit<Trafficz, keyof ResponseHead>;

const ROWS_AT_ONCE = 128;

/** Builds the report. `periods` is null if traffic counting is off. Yields so that other work can run. */
export function* trafficOf(
  core: AnyCore,
  periods: TrafficPeriods | null,
  { period, region, direction, account, verdict, sort = "bytes", limit, isOnce }: TrafficQuery,
): Generator<void, TrafficReport> {
  const now = core.now();
  const whole = periods === null ? { from: now, rows: [], regions: [] } : yield* periods.read(period);
  const bucket = isOnce ? { ...whole, rows: whole.rows.filter(isCountedOnce) } : whole;
  const isSelected = (link: Pick<LinkTraffic, "region" | "direction">): boolean =>
    (!region || link.region === region) && (!direction || link.direction === direction);
  const links: LinkTraffic[] = [];
  const rows: TrafficRow[] = [];
  for (const { link, counted } of linksOf(bucket, core.regions.storesInterest, isOnce)) {
    if (!isSelected(link)) continue;
    links.push(link);
    for (const [index, row] of counted.entries()) {
      if (index % ROWS_AT_ONCE === 0) yield;
      if (account && row.account !== account) continue;
      rows.push(...shownRows(row, link).filter((shown) => !verdict || shown.verdict === verdict));
    }
  }
  return {
    ...countingServerOf(core),
    enabled: core.options.countsTraffic !== false,
    period,
    seconds: Math.max(1, Math.round((now - bucket.from) / 1_000)),
    links: links.sort((a, b) => byText(a.region, b.region) || byText(b.direction, a.direction)),
    totals: totalsOf(rows),
    rows: sortedRows(rows, sort).slice(0, limit),
  };
}

/** Identifies the server that counted the traffic. If it is a standby, the active server is named too. */
export function countingServerOf({ options, pair }: AnyCore): CountingServer {
  const active = pair?.status.active ?? "";
  return {
    server_name: options.client.serverName,
    ...(active === "" || active === options.gateway?.identity.gateway ? {} : { active: printable(active) }),
  };
}

function isCountedOnce({ link, isDenied }: Row): boolean {
  return link.direction === "outbound" || link.isDirect === true || isDenied;
}

function byText(one: string, other: string): number {
  return Number(one > other) - Number(one < other);
}

/** Totals the rows of each link. `seesUnwanted` is true if messages without remote interest reach this
 *  server, so that it can count them. */
function linksOf(
  { rows, regions }: Bucket,
  seesUnwanted: boolean,
  isOnce = false,
): { link: LinkTraffic; counted: Row[] }[] {
  const { outbound = [], inbound = [] } = Object.groupBy(rows, ({ link }) => link.direction);
  const to = Map.groupBy(outbound, ({ link }) => link.region);
  const from = Map.groupBy(inbound, ({ link }) => link.region);
  const sums = new Map(regions.map((each) => [each.region, each]));
  const linkOf = (region: string, direction: TrafficDirection, counted: Row[]) => {
    const volumeOf = (verdict: Verdict) => rounded(sumOfVolumes(counted.map((row) => VOLUMES[verdict](row))));
    const volumes = byVerdict(volumeOf);
    const sent = sums.get(region);
    const received = isOnce && sent?.directBytes ? { wire_bytes: sent.directBytes } : {};
    const savings = sent === undefined || direction === "inbound" ? received : savingsOf(sent, seesUnwanted);
    return { link: { region: printable(region), direction, ...volumes, ...savings }, counted };
  };
  return [
    ...[...new Set([...to.keys(), ...sums.keys()])].map((name) =>
      linkOf(name, "outbound", to.get(name) ?? []),
    ),
    ...[...from].map(([name, counted]) => linkOf(name, "inbound", counted)),
  ];
}

function savingsOf(sums: RegionSums, seesUnwanted: boolean): Partial<LinkTraffic> {
  const { wireBytes, plainBytes, cost, unwantedMessages: messages, unwantedBytes: bytes } = sums;
  return {
    wire_bytes: wireBytes,
    compression_saved_bytes: Math.max(0, plainBytes - wireBytes),
    ...(cost === null ? {} : { cost }),
    ...(seesUnwanted ? { interest_saved: rounded({ messages, bytes }) } : {}),
  };
}

const NOTHING: TrafficVolume = { messages: 0, bytes: 0 };

/**
 * Functions that return a row's sent, denied and dropped volume. A message is counted when it is queued, and
 * subtracted from `sent` if it is dropped. `sent` can be negative, because the message may have been counted
 * in an earlier period or in another row.
 */
const VOLUMES: Readonly<Record<Verdict, (row: Row) => TrafficVolume>> = {
  sent: ({ isDenied, messages, bytes, droppedMessages, droppedBytes }) =>
    isDenied ? NOTHING : { messages: messages - droppedMessages, bytes: bytes - droppedBytes },
  denied: ({ isDenied, messages, bytes }) => (isDenied ? { messages, bytes } : NOTHING),
  dropped: ({ droppedMessages, droppedBytes }) => ({ messages: droppedMessages, bytes: droppedBytes }),
};

function shownRows(row: Row, link: LinkTraffic): TrafficRow[] {
  const { region, direction, sent, denied, dropped, cost } = link;
  const linkBytes = sent.bytes + denied.bytes + dropped.bytes;
  const example = shownText(row.example);
  const isExampleExact = example !== "" && Buffer.from(example).toString("latin1") === row.example;
  const names = {
    region,
    direction,
    account: printable(row.account),
    pattern: row.varies ? shownText(row.pattern) : example,
    ...(isExampleExact ? { example } : {}),
    ...(row.stream === "" ? {} : { stream: shownText(row.stream) }),
  };
  return VERDICTS.flatMap((verdict) => {
    const { messages, bytes } = rounded(VOLUMES[verdict](row));
    if (messages === 0) return [];
    const hasCost = verdict === "sent" && cost !== undefined;
    const price = hasCost ? { cost: cost * shareOf(bytes, sent.bytes) } : {};
    return { ...names, verdict, messages, bytes, share: shareOf(bytes, linkBytes), ...price };
  });
}

function shareOf(part: number, whole: number): number {
  return whole === 0 ? 0 : Math.min(1, part / whole);
}

/** Decodes a string that holds one byte per character as UTF-8, and escapes its control characters. */
function shownText(latin1: string): string {
  return printable(textOf(Buffer.from(latin1, "latin1")));
}

function rounded({ messages, bytes }: TrafficVolume): TrafficVolume {
  return { messages: Math.max(0, Math.round(messages)), bytes: Math.max(0, Math.round(bytes)) };
}
