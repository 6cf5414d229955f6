// `isthmus traffic`: shows which subjects cross, what they cost, and which are denied or dropped. The data
// comes from /trafficz.

import { bytes, count, IN_CURRENCY, many } from "../monitoring/api/format.ts";
import {
  type TrafficRow,
  type TrafficSort,
  type Trafficz,
  VERDICTS,
} from "../monitoring/api/shapes/trafficz.ts";
import {
  bytesOfLink,
  COUNTING_IS_OFF,
  costText,
  linkFiguresOf,
  linkText,
  patternText,
  periodText,
  shareText,
  sortedRows,
  sumOfTraffic,
  uncountedText,
} from "../monitoring/api/traffic.ts";
import type { Invocation } from "./command.ts";
import type { Out } from "./output.ts";
import { largestFitting, limitFor, narrowTable, paragraphs, type Screen, screenOf } from "./screen.ts";
import { ServerClient } from "./server-client.ts";

const FILTERS = ["region", "direction", "account", "verdict", "server", "price"];

/**
 * A `limit` above the number of rows that any server has. All rows are needed to compute sums and to choose
 * the rows for the screen.
 */
const ALL_ROWS = 1_000_000;

/** Number of links that the first screen shows. */
const LINKS_MAX = 6;

export async function traffic({ flags }: Invocation, out: Out): Promise<number> {
  const { all, limit: asked, sort = "bytes", json } = flags;
  if (all === "true" && asked !== undefined) throw new Error("--all and --limit cannot be combined");
  const limit = all === "true" ? ALL_ROWS : asked === undefined ? undefined : Number(asked);
  const sum = await askServers(flags);
  const found = { ...sum, rows: sortedRows(sum.rows, sort as TrafficSort) };
  if (json === "true")
    out.line(JSON.stringify({ ...found, rows: chosenRows(found.rows, limit ?? ALL_ROWS) }, null, 2));
  else out.lines(trafficLines(found, screenOf(process.stdout), limit), false);
  return 0;
}

/** Returns the sum of the servers' responses, counting each server once. A tunnel's response already covers
 *  the other tunnels, so it is returned unchanged. Throws if a server has `count_traffic` off. */
async function askServers(flags: Invocation["flags"]): Promise<Trafficz> {
  const query = new URLSearchParams({ limit: `${ALL_ROWS}` });
  for (const name of ["period", ...FILTERS]) if (flags[name] !== undefined) query.set(name, flags[name]);
  const ask = async (url: string | undefined): Promise<[id: string, Trafficz]> => {
    const server = await ServerClient.find({ admin: flags["admin"], pair: flags["pair"], url });
    const found = (await server.getForSuperCluster(
      `/superclusterz/traffic?${query}`,
      `/trafficz?${query}`,
    )) as Trafficz;
    if (!found.enabled) throw new Error(`${server.address}: ${COUNTING_IS_OFF}`);
    return [found.server_id, found];
  };
  const urls = flags["url"]?.split(" ") ?? [undefined];
  const all = [...new Map(await Promise.all(urls.map(ask))).values()];
  const { active, ...first } = all[0]!;
  if (first.tunnels !== undefined) return first;
  if ((flags["server"] ?? flags["price"]) !== undefined)
    throw new Error("--server and --price need a tunnel");
  const joined = (name: "server_id" | "server_name"): string => all.map((each) => each[name]).join(", ");
  const standby = active !== undefined && all.every((each) => each.active !== undefined) ? { active } : {};
  return {
    ...first,
    server_id: joined("server_id"),
    server_name: joined("server_name"),
    ...standby,
    ...sumOfTraffic(all),
  };
}

/** Without `limit`, the lines fit the screen. With it, all links are shown and no text is truncated. */
function trafficLines(found: Trafficz, { columns, rows }: Screen, limit?: number): string[] {
  const note = [
    uncountedText(found),
    found.active === undefined ? "" : "Repeat --url to add up several servers.",
    found.links.some(({ cost }) => cost !== undefined) ? `Costs are ${IN_CURRENCY}.` : "",
  ];
  const place = found.tunnels === undefined ? found.server_name : many(found.tunnels, "tunnel");
  const head = paragraphs([`Traffic of ${periodText(found)} at ${place}`, ...note.filter(Boolean)], columns);
  const draw = (linksMax: number, rowsMax: number, width: number): string[] => [
    ...head,
    ...linkLines(found, linksMax, width),
    "",
    ...rowLines(found, rowsMax, width),
  ];
  if (limit !== undefined) return draw(found.links.length, limit, Number.POSITIVE_INFINITY);
  return largestFitting(rows, found.rows.length, (rowsMax) =>
    draw(limitFor(columns, LINKS_MAX), rowsMax, columns),
  );
}

function linkLines({ links }: Trafficz, limit: number, columns: number): string[] {
  if (links.length === 0) return [];
  const largest = new Set(links.toSorted((a, b) => bytesOfLink(b) - bytesOfLink(a)).slice(0, limit));
  const figures = linkFiguresOf(links);
  const cells = links
    .filter((link) => largest.has(link))
    .map((link) => [linkText(link), ...figures.map(({ text }) => text(link))]);
  // The column headings have two lines, with the last word of each title in the second one.
  const titles = [["LINK"], ...figures.map(({ title }) => title.toUpperCase().split(" "))];
  const heads = [titles.map((words) => words.slice(0, -1).join(" ")), titles.map((words) => words.at(-1)!)];
  const more = links.length > limit ? [`${many(links.length - limit, "more link")}, which --all shows`] : [];
  return [...narrowTable([...heads, ...cells], columns, 1), ...more];
}

function rowLines({ rows }: Trafficz, limit: number, columns: number): string[] {
  if (rows.length === 0)
    return ["no matching messages in this period; names of regions and accounts are case-sensitive"];
  const shown = chosenRows(rows, limit);
  const cost = shown.some((row) => row.cost !== undefined) ? "COST" : "";
  const heads = ["LINK", "ACCOUNT", "SUBJECTS", "VERDICT", "MESSAGES", "BYTES", "SHARE", cost];
  const cells = shown.map((row) => [
    ...[linkText(row), row.account, patternText(row), row.verdict],
    ...[count(row.messages), bytes(row.bytes), shareText(row.share), costText(row.cost)],
  ]);
  const lines = narrowTable([heads, ...cells], columns, heads.indexOf("MESSAGES"));
  const rest = Object.groupBy(new Set(rows).difference(new Set(shown)), ({ verdict }) => verdict);
  const kinds = VERDICTS.flatMap((verdict) => (rest[verdict] ? `${rest[verdict].length} ${verdict}` : []));
  return kinds.length === 0 ? lines : [...lines, `more rows, which --all shows: ${kinds.join(", ")}`];
}

/**
 * Chooses `limit` rows, and keeps their order. Up to a quarter of the places is reserved for dropped rows and
 * another quarter for denied rows, so that larger rows do not hide them.
 */
function chosenRows(rows: readonly TrafficRow[], limit: number): TrafficRow[] {
  const claims = (["dropped", "denied"] as const).flatMap((verdict) =>
    rows.filter((row) => row.verdict === verdict).slice(0, Math.floor(limit / 4)),
  );
  const chosen = new Set(new Set([...claims, ...rows]).values().take(limit));
  return rows.filter((row) => chosen.has(row));
}
