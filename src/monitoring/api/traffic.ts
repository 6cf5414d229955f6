// Adds up, sorts and formats the rows of /trafficz, for `isthmus traffic`, `isthmus plan` and the dashboard.

import { bytes, count, duration, namesText } from "./format.ts";
import {
  type CountingServer,
  type LinkTraffic,
  type TrafficRow,
  type TrafficSort,
  type TrafficVolume,
  type Trafficz,
  VERDICTS,
  type Verdict,
} from "./shapes/trafficz.ts";

type Link = Pick<TrafficRow, "from" | "region" | "direction">;
type Subjects = Pick<TrafficRow, keyof Link | "account" | "pattern" | "stream">;

/** Bytes in a gigabyte, the unit of prices. Providers bill in powers of ten. */
export const GB = 1e9;

export const COUNTING_IS_OFF = "count_traffic is off, so this server does not count subjects";

/**
 * Whether this is a remainder row, which sums the patterns that are too small for a row of their own. It
 * covers the row's account, or all accounts if `account` is "".
 */
export function isRemainder({ pattern }: Subjects): boolean {
  return pattern === ">";
}

/** Returns a key that is the same for rows that differ only in their verdict and their figures. */
export function subjectKeyOf({ from, region, direction, account, pattern, stream }: Subjects): string {
  return JSON.stringify([from, region, direction, account, pattern, stream]);
}

/** Adds up the counts of several servers, each of which must include all its rows. The result is not
 *  sorted. */
export function sumOfTraffic(all: readonly Pick<Trafficz, "seconds" | "links" | "rows">[]) {
  const byLink = Map.groupBy(
    all.flatMap((each) => each.links),
    linkText,
  );
  const links = new Map([...byLink].map(([name, group]) => [name, sumOfLinks(group)]));
  const byRow = Map.groupBy(
    all.flatMap((each) => each.rows.filter((row) => links.has(linkText(row)))),
    (row) => row.verdict + subjectKeyOf(row),
  );
  const rows = [...byRow.values()].map((group): TrafficRow => {
    const sum = { ...group[0]!, ...sumOfVolumes(group), ...sumOfField(group, "cost") };
    return { ...sum, share: Math.min(1, sum.bytes / Math.max(1, bytesOfLink(links.get(linkText(sum))!))) };
  });
  const seconds = Math.max(1, ...all.map((each) => each.seconds));
  return { seconds, links: [...links.values()], totals: totalsOf(rows), rows };
}

function sumOfLinks(links: readonly LinkTraffic[]): LinkTraffic {
  const saved = links.flatMap(({ interest_saved }) => interest_saved ?? []);
  return {
    ...links[0]!,
    ...byVerdict((verdict) => sumOfVolumes(links.map((link) => link[verdict]))),
    ...sumOfField(links, "wire_bytes"),
    ...sumOfField(links, "compression_saved_bytes"),
    ...sumOfField(links, "cost"),
    ...(saved.length === 0 ? {} : { interest_saved: sumOfVolumes(saved) }),
  };
}

/** Returns the total volume and the number of rows for each verdict. */
export function totalsOf(rows: readonly TrafficRow[]): Trafficz["totals"] {
  return byVerdict((verdict) => {
    const own = rows.filter((row) => row.verdict === verdict);
    return { ...sumOfVolumes(own), rows: own.length };
  });
}

export function byVerdict<T>(of: (verdict: Verdict) => T): Record<Verdict, T> {
  return { sent: of("sent"), denied: of("denied"), dropped: of("dropped") };
}

export function sumOfVolumes(all: readonly TrafficVolume[]): TrafficVolume {
  return { messages: 0, bytes: 0, ...sumOfField(all, "messages"), ...sumOfField(all, "bytes") };
}

/** Adds up the field `name` of all items, and returns `{ [name]: sum }`. Returns `{}` if no item has it. */
function sumOfField<Name extends string>(all: readonly { readonly [name in Name]?: number }[], name: Name) {
  const values = all.flatMap((each): number | number[] => each[name] ?? []);
  return values.length === 0 ? {} : { [name]: values.reduce((sum, value) => sum + value) };
}

/** Returns the link's sent, denied and dropped bytes together. */
export function bytesOfLink(link: LinkTraffic): number {
  return sumOfVolumes(VERDICTS.map((verdict) => link[verdict])).bytes;
}

/**
 * Sorts numbers in descending order and texts alphabetically. In a tie, the row with more bytes comes first.
 */
export function sortedRows(rows: readonly TrafficRow[], sort: TrafficSort): TrafficRow[] {
  const compare = (a: TrafficRow, b: TrafficRow): number => {
    if (sort === "bytes" || sort === "messages" || sort === "cost") return (b[sort] ?? 0) - (a[sort] ?? 0);
    return Number(a[sort] > b[sort]) - Number(a[sort] < b[sort]);
  };
  return rows.toSorted((a, b) => compare(a, b) || b.bytes - a.bytes || b.messages - a.messages);
}

/** Says which traffic is missing from these counts; "" if nothing is missing. */
export function uncountedText({ active, missing = [], without_tunnel: plain = [] }: CountingServer): string {
  if (active !== undefined)
    return `This server is a standby: ${active} forwards and counts the messages now.`;
  return [
    missing.length === 0 ? "" : `Not counted, because they do not respond: ${namesText(missing)}.`,
    plain.length === 0 ? "" : `Counted only where it reaches a tunnel: the traffic of ${namesText(plain)}.`,
  ]
    .join(" ")
    .trim();
}

/** Such as "the last 12 min 5 s". */
export function periodText({ seconds }: { readonly seconds: number }): string {
  return `the last ${duration(1_000 * Math.max(1, Math.round(seconds)))}`;
}

/** Such as "to west", or for the super-cluster "east → west". */
export function linkText({ from, region, direction }: Link): string {
  if (from !== undefined) return `${from} → ${region}`;
  return `${direction === "outbound" ? "to" : "from"} ${region}`;
}

export function patternText(row: Subjects): string {
  if (isRemainder(row)) return "(other subjects)";
  return row.stream === undefined ? row.pattern : `${row.pattern} (stream ${row.stream})`;
}

export function shareText(share: number): string {
  return share > 0 && share < 0.001 ? "<0.1 %" : `${(100 * share).toFixed(1)} %`;
}

/** Formats two significant digits and at least two decimal places, because one minute's cost is small. */
export function costText(cost: number | undefined): string {
  if (cost === undefined) return "";
  if (cost < 1e-6) return cost === 0 ? "0" : "<0.000001";
  return cost.toFixed(Math.max(2, 1 - Math.floor(Math.log10(cost))));
}

export interface LinkFigure {
  readonly title: string;
  /** "" if the link has no such figure. */
  text(link: LinkTraffic): string;
}

const LINK_FIGURES: readonly LinkFigure[] = [
  { title: "Messages", text: ({ sent }) => count(sent.messages) },
  { title: "Bytes", text: ({ sent }) => bytes(sent.bytes) },
  { title: "Denied", text: ({ denied }) => count(denied.messages) },
  // Show nothing instead of 0, which would mislead: messages lost while the link is down are not counted
  // here.
  { title: "Dropped", text: ({ dropped }) => (dropped.messages === 0 ? "" : count(dropped.messages)) },
  { title: "On the wire", text: (link) => bytesIfAny(link.wire_bytes) },
  { title: "Cost", text: ({ cost }) => costText(cost) },
  { title: "Saved by compression", text: (link) => bytesIfAny(link.compression_saved_bytes) },
  { title: "Saved by interest", text: (link) => bytesIfAny(link.interest_saved?.bytes) },
];

/** Returns the columns in which one of these links has a figure. */
export function linkFiguresOf(links: readonly LinkTraffic[]): LinkFigure[] {
  return LINK_FIGURES.filter(({ text }) => links.some((link) => text(link) !== ""));
}

function bytesIfAny(value: number | undefined): string {
  return value === undefined ? "" : bytes(Math.max(0, value));
}
