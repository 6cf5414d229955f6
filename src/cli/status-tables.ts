// Formats the summary and the tables of `isthmus status`. A router shows the regions as they report
// themselves. A tunnel shows the links and servers of the whole super-cluster, or one server.

import { namesServer } from "../lib/region-name.ts";
import {
  bytes,
  bytesPerSecond,
  duration,
  grouped,
  IN_CURRENCY,
  many,
  millisOf,
  namesText,
  savedText,
} from "../monitoring/api/format.ts";
import {
  isBrief,
  lossCountText,
  lossSummary,
  messagesText,
  unknownLossesText,
} from "../monitoring/api/losses.ts";
import { DELIVERY_STATES, type Delivery } from "../monitoring/api/shapes/delivery.ts";
import type { BoxStatus, RegionLoss, RegionStatus, Statusz } from "../monitoring/api/shapes/statusz.ts";
import type {
  SuperClusterLink,
  SuperClusterRegion,
  SuperClusterServer,
  SuperClusterTotals,
  Superclusterz,
} from "../monitoring/api/shapes/superclusterz.ts";
import { deliveryText, findingsText, isClusterKnown, unreportedRegions } from "../monitoring/api/status.ts";
import { costText } from "../monitoring/api/traffic.ts";
import { table } from "./output.ts";
import { limitFor, narrowTable, paragraphs, wrapped } from "./screen.ts";

/** With more links than this, the first screen has a row for each region instead. */
const LINKS_MAX = 6;

/** Shown for a figure that is not known. */
const UNKNOWN = "?";

const DELIVERY_HEADS = ["DELIVERY", "DELAY"];

/** The columns that are left out of a table that is too wide, in this order. */
const OPTIONAL_HEADS = ["SAVED", "COST", "SENT", "RATE", "RTT"];

export function routerLines(status: Statusz, columns: number, isWhole: boolean): string[] {
  const { server_name: name, version, regions, losses = [], boxes = [] } = status;
  const summary = findingsText(status, isClusterKnown(status) ? "no problems" : "no known problems");
  const heads = ["REGION", "LINK", "RTT", "ACTIVE", "STANDBYS", "ACCOUNTS UP", "PROBLEMS"];
  const hasSidecars = regions.some(
    ({ report }) => report && (report.accounts > 0 || namesServer(report.active)),
  );
  const rows = [heads, ...regions.map((region) => regionCells(region, status))];
  const boxRows = [
    ["BOX", "STATE", "VERSION", "CLIENTS", "EDGES", "OUTBOUND", "INBOUND"],
    ...boxes.map(boxCells),
  ];
  const unknownLines = (all: Parameters<typeof unreportedRegions>[0]): string[] =>
    unreportedRegions(all).flatMap(({ names, why }) => wrapped(`? ${names}: ${why}`, columns, ""));
  return [
    ...wrapped(`${summary}, as seen by isthmus ${version} at ${name}`, columns, ""),
    ...(losses.every(isBrief) ? [] : wrapped(lossHeadline(losses), columns, "")),
    "",
    ...narrowTable(
      hasSidecars ? rows : rows.map((row) => row.toSpliced(heads.indexOf("ACTIVE"), 3)),
      columns,
    ),
    ...unknownLines(regions),
    ...(boxes.length < 2 ? [] : ["", ...narrowTable(boxRows, columns), ...unknownLines(boxes)]),
    ...knownServerLines(status, columns, isWhole),
  ];
}

function boxCells({
  name,
  state,
  version,
  clients,
  edges,
  outbound = [],
  inbound = [],
}: BoxStatus): string[] {
  if (state !== "up") return [name, state, ...Array<string>(5).fill(UNKNOWN)];
  return [
    name,
    state,
    version!,
    `${clients}`,
    `${edges}`,
    namesText(outbound) || "-",
    namesText(inbound) || "-",
  ];
}

/** If nothing was counted, the summary would only repeat the words of the incidents below it. */
function lossHeadline(losses: readonly RegionLoss[]): string {
  const isCounted = losses.some((loss) => loss.lost_messages + loss.unconfirmed_messages > 0);
  return isCounted ? lossSummary(losses) : `${many(losses.length, "interruption")} in the last hour`;
}

/** Counts the edge servers. `isWhole` adds the servers of each region, and each absent edge server. */
function knownServerLines({ regions, edges }: Statusz, columns: number, isWhole: boolean): string[] {
  const texts = regions.flatMap(({ name, servers = [] }) => {
    if (!isWhole || servers.length === 0) return [];
    const parts = (["up", "missing"] as const).flatMap((state) => {
      const names = servers.filter((server) => server.state === state).map((server) => server.name);
      return names.length === 0 ? [] : `${state === "up" ? "" : "missing: "}${names.join(", ")}`;
    });
    return `servers of ${name || "this cluster"}: ${parts.join("; ")}`;
  });
  if (edges !== undefined && edges.connected + edges.absent > 0)
    texts.push(
      `edge servers: ${edges.connected} connected${edges.absent === 0 ? "" : `, ${edges.absent} absent`}`,
    );
  const absent = isWhole ? (edges?.absent_servers ?? []) : [];
  const rows = absent.map(({ name, host, account = "", state }) => [name, host, account, state]);
  return [
    ...(texts.length === 0 ? [] : ["", ...paragraphs(texts, columns)]),
    ...(rows.length === 0 ? [] : ["", ...table([["EDGE", "HOST", "ACCOUNT", "STATE"], ...rows])]),
  ];
}

function regionCells({ name, link, rtt, report }: RegionStatus, status: Statusz): string[] {
  const millis = millisOf(rtt);
  const first = [name || "-", link === "own" ? "this region" : link, millis === null ? "" : duration(millis)];
  const count = status.problems.filter(({ region }) => region === name).length;
  const isKnown = link === "own" ? isClusterKnown(status) : report !== undefined;
  const known = isKnown || count > 0 ? `${count}` : UNKNOWN;
  if (report === undefined) return [...first, "?", "?", "?", known];
  const { active, standbys, accounts, accounts_up: up } = report;
  return [...first, active || "none", `${standbys}`, accounts === 0 ? "-" : `${up} of ${accounts}`, known];
}

export function superClusterLines(superCluster: Superclusterz, columns: number, isWhole: boolean): string[] {
  const { regions, links, totals, server_name: name, version } = superCluster;
  const servers = regions.flatMap((region) => region.servers);
  const size = `${many(regions.length, "region")} and ${many(servers.length, "server")}`;
  const byLink = isWhole || links.length <= limitFor(columns, LINKS_MAX);
  const isPartial = links.some(({ uncounted }) => uncounted.length > 0);
  const tableColumns = isWhole ? Number.POSITIVE_INFINITY : columns;
  const headline = `${findingsText(superCluster)} in ${size}, as seen by isthmus ${version} at ${name}`;
  return [
    ...paragraphs([headline, ...totalsTexts(totals, isPartial)], columns),
    "",
    ...(byLink ? linkTable(superCluster, tableColumns) : regionTable(superCluster, columns)),
    ...uncountedLines(links, columns),
    ...(isWhole ? ["", ...serverTable(superCluster)] : []),
    ...(byLink && !isWhole ? ["", ...regions.flatMap((region) => serverLines(region, columns))] : []),
  ];
}

/** Throws an Error if no server has this name. */
export function oneServerLines({ regions }: Superclusterz, name: string, columns: number): string[] {
  const region = regions.find(({ servers }) => servers.some((server) => server.name === name));
  if (region === undefined) throw new Error(`no server is named "${name}"; isthmus status --all lists them`);
  const server = region.servers.find((each) => each.name === name)!;
  const {
    address,
    state,
    why,
    version,
    server_version: serverVersion,
    deliveries = [],
    dialers,
    totals,
  } = server;
  const facts = [
    ...(serverVersion === undefined ? [] : [`nats-server ${serverVersion}`]),
    state === "tunnel" ? `isthmus ${version}` : why === undefined ? state : `${state}: ${why}`,
    ...(dialers === undefined ? [] : [`used by ${dialers.join(", ") || "no nats-server"}`]),
  ];
  const rows = deliveries.map((each) => [
    ...[each.to, each.to_server ?? "", ...deliveryCells(each), known(each.rtt_ms, duration)],
    each.last_arrival_ms === undefined ? "never" : `${duration(each.last_arrival_ms)} ago`,
  ]);
  const heads = ["TO", "SERVER", ...DELIVERY_HEADS, "RTT", "LAST ARRIVAL"];
  const headline = `${name} in ${region.name}${address ? ` at ${address}` : ""}: ${facts.join(", ")}`;
  return [
    ...paragraphs([headline, ...(totals.lost_messages === undefined ? [] : totalsTexts(totals))], columns),
    ...(rows.length === 0 ? [] : ["", ...fittingTable([heads, ...rows], columns)]),
  ];
}

/** Returns one line each for the bytes, the cost and the losses. `isPartial` means that some traffic was not
 *  counted. */
function totalsTexts(totals: SuperClusterTotals, isPartial = false): string[] {
  const { wire_bytes: wire = 0, saved_bytes: saved = 0, cost, saved_cost } = totals;
  const share = savedText({ wire_bytes: wire, saved_bytes: saved });
  const saving = `${bytes(saved)} saved by compression${share && ` (${share})`}`;
  const money = `cost: ${costText(cost)} spent and ${costText(saved_cost)} saved, ${IN_CURRENCY}`;
  return [
    `this month: ${isPartial ? "at least " : ""}${bytes(wire)} sent, ${saving}`,
    ...(cost === undefined ? [] : [money]),
    lossTotalsText(totals),
  ];
}

/** Such as "all time: 7 messages lost, 46 unconfirmed, unknown losses in 2 incidents". Next to unknown
 *  losses, a count of 0 would mislead, so it is left out. */
function lossTotalsText(totals: SuperClusterTotals): string {
  const { lost_messages: lost = 0, unconfirmed_messages: unconfirmed = 0 } = totals;
  const unknown = unknownLossesText(totals);
  const parts = [
    lost > 0 || unknown === "" ? `${messagesText(lost)} lost` : "",
    unconfirmed > 0 || unknown === "" ? `${grouped(unconfirmed)} unconfirmed` : "",
    unknown,
  ];
  return `all time: ${parts.filter(Boolean).join(", ")}`;
}

/** Formats a table, and drops optional columns before it truncates any cell. Cells are longest during an
 *  outage, when they matter most. */
function fittingTable(rows: readonly string[][], columns: number): string[] {
  const fits = table(rows).every((line) => Bun.stringWidth(line) <= columns);
  const at = OPTIONAL_HEADS.map((head) => rows[0]!.indexOf(head)).find((index) => index >= 0);
  if (fits || at === undefined) return narrowTable(rows, columns);
  return fittingTable(
    rows.map((row) => row.toSpliced(at, 1)),
    columns,
  );
}

function linkTable({ links, totals }: Superclusterz, columns: number): string[] {
  const rows = links.map((link) => [
    ...[`${link.from} → ${link.to}`, ...deliveryCells(link)],
    ...Object.values(totalCells(link.totals, totals, link.uncounted.length > 0)),
  ]);
  return fittingTable([["LINK", ...DELIVERY_HEADS, ...totalHeads(totals)], ...rows], columns);
}

function regionTable({ regions, links, totals }: Superclusterz, columns: number): string[] {
  const rows = regions.map(({ name, servers, totals: ofRegion }) => {
    const own = links.filter(({ from }) => from === name);
    const state = DELIVERY_STATES.findLast((worst) => own.some((link) => link.state === worst));
    const alike = own.filter((link) => link.state === state);
    const targets = alike.map(({ to }) => to);
    const where = state === "in time" ? "" : ` to ${namesText(targets, 1)}`;
    const delays = alike.flatMap(({ delay_ms }) => delay_ms ?? []);
    const isPartial = own.some(({ uncounted }) => uncounted.length > 0);
    return [
      ...[name, serversText(servers), state === undefined ? UNKNOWN : state + where],
      delays.length === 0 ? UNKNOWN : duration(Math.max(...delays)),
      ...Object.values(totalCells(ofRegion, totals, isPartial)),
    ];
  });
  return fittingTable([["FROM", "TUNNELS", ...DELIVERY_HEADS, ...totalHeads(totals)], ...rows], columns);
}

function serverTable({ regions, totals: all }: Superclusterz): string[] {
  const rows = regions.flatMap(({ name: region, servers }) =>
    servers.map(({ name, address = "", state, version, server_version = "", totals }) => {
      const cells = Object.values(totalCells(totals, all)).slice(1);
      return [region, name, address, server_version, version ?? state, ...cells];
    }),
  );
  const heads = ["REGION", "SERVER", "ADDRESS", "NATS", "TUNNEL", ...totalHeads(all).slice(1)];
  return narrowTable([heads, ...rows], Number.POSITIVE_INFINITY);
}

/** Such as "7 of 9". */
function serversText(servers: readonly SuperClusterServer[]): string {
  const tunnels = servers.filter(({ state }) => state === "tunnel").length;
  return servers.length === 0 ? UNKNOWN : `${tunnels} of ${servers.length}`;
}

/** Such as "east: east-1, east-2; no tunnel: east-3". */
function serverLines({ name, servers }: SuperClusterRegion, columns: number): string[] {
  const parts = (["tunnel", "no tunnel", "bypass", "missing", "not asked"] as const).flatMap((state) => {
    const names = servers.filter((server) => server.state === state).map((server) => server.name);
    return names.length === 0
      ? []
      : `${state === "tunnel" ? "tunnels" : state}: ${namesText(names, limitFor(columns, 4))}`;
  });
  return wrapped(`${name}: ${parts.join("; ") || "this region has no gateway to it"}`, columns, "");
}

function uncountedLines(links: readonly SuperClusterLink[], columns: number): string[] {
  const names = [...new Set(links.flatMap(({ uncounted }) => uncounted))];
  if (names.length === 0) return [];
  return wrapped(
    `The totals leave out some traffic of ${namesText(names, limitFor(columns, 3))}, which no tunnel has reported.`,
    columns,
    "",
  );
}

function deliveryCells(delivery: Delivery | SuperClusterLink): string[] {
  return [
    delivery.state === "unknown" ? UNKNOWN : deliveryText(delivery),
    known(delivery.delay_ms, duration),
  ];
}

function known(value: number | undefined, text: (value: number) => string): string {
  return value === undefined ? UNKNOWN : text(value);
}

/** Returns the cells of `totals` by their headings. COST and UNCONFIRMED appear only if `all`, the totals of
 *  the super-cluster, have a price or an unconfirmed message. With `isPartial`, some traffic was not counted,
 *  so the bytes are a lower bound. */
function totalCells(totals: SuperClusterTotals, all: SuperClusterTotals, isPartial = false) {
  const { bytes_per_second: rate, wire_bytes, saved_bytes = 0, cost } = totals;
  return {
    RATE: known(rate, bytesPerSecond),
    SENT: known(wire_bytes, (wire) => (isPartial ? "≥ " : "") + bytes(wire)),
    SAVED: known(wire_bytes, (wire) => savedText({ wire_bytes: wire, saved_bytes }) || "0 %"),
    ...(all.cost === undefined ? {} : { COST: known(cost, costText) }),
    LOST: lossCountText(totals, "lost_messages"),
    ...(all.unconfirmed_messages ? { UNCONFIRMED: lossCountText(totals, "unconfirmed_messages") } : {}),
  };
}

function totalHeads(all: SuperClusterTotals): string[] {
  return Object.keys(totalCells(all, all));
}
