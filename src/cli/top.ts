// `isthmus top`: shows the current rates of links, accounts and clients, once or continuously.

import { roleText } from "../monitoring-api/regions.ts";
import type { OwnRegion, Sent } from "../monitoring-api/shapes/gatewayz.ts";
import type { Invocation } from "./command.ts";
import { type Out, table } from "./output.ts";
import type { ServerClient } from "./server-client.ts";
import { type Rated, rated, type Sample, sample } from "./top-sample.ts";

const INTERVAL_SECONDS = 1;
const ROWS = 10;

/** The output of --json, one line per sample. */
interface Rates {
  readonly sample: Omit<Sample, "links" | "accounts" | "clients" | "atMillis">;
  readonly links: readonly Rated[];
  readonly accounts: readonly Rated[];
  readonly clients: readonly Rated[];
}

/** Runs until it is interrupted; with `--once`, compares two samples and exits. */
export async function top(server: ServerClient, { flags }: Invocation, out: Out): Promise<number> {
  const millis = Math.max(100, Number(flags["interval"] ?? INTERVAL_SECONDS) * 1_000);
  const rows = Number(flags["rows"] ?? ROWS);
  let before = await sample(server);
  for (;;) {
    await Bun.sleep(millis);
    const now = await sample(server);
    const picture = compare(before, now, rows);
    before = now;
    if (flags["json"] === "true") out.line(JSON.stringify(picture));
    else out.lines(linesOf(picture, server.address), flags["once"] !== "true");
    if (flags["once"] === "true") return 0;
  }
}

function compare(before: Sample, now: Sample, rows: number): Rates {
  const seconds = (now.atMillis - before.atMillis) / 1_000;
  const { links, accounts, clients, atMillis: _, ...rest } = now;
  return {
    sample: rest,
    links: rated(before.links, links, seconds),
    accounts: rated(before.accounts, accounts, seconds).slice(0, rows),
    clients: rated(before.clients, clients, seconds).slice(0, rows),
  };
}

function linesOf({ sample: now, links, accounts, clients }: Rates, place: string): string[] {
  const { server, cpuPercent, memBytes, connections, subscriptions, slowConsumers, isLame } = now;
  return [
    `isthmus ${server.version}  ${server.name}  up ${server.uptime}${isLame ? "  LAME DUCK" : ""}  (${place})`,
    `cpu ${cpuPercent.toFixed(0)} %  memory ${bytesText(memBytes)}  clients ${connections}  ` +
      `subscriptions ${subscriptions}  slow consumers ${slowConsumers}`,
    ...(now.region === undefined ? [] : [regionLine(now.region)]),
    "",
    ...section(["LINK", "KIND", "STATE", "MODE", "RTT", "PENDING"], links, USAGE, (line) => [
      line.name,
      line.kind,
      line.servers === undefined
        ? line.state
        : `${line.state}, ${line.servers.up} of ${line.servers.all} servers`,
      line.mode,
      line.rtt,
      bytesText(line.pendingBytes),
    ]),
    "",
    ...section(["ACCOUNT", "", "", "", "", ""], accounts, USAGE, (line) => [
      line.name,
      line.mode,
      "",
      "",
      "",
      "",
    ]),
    "",
    ...section(["CLIENT", "ID", "ADDRESS", "", "RTT", "PENDING"], clients, [], (line) => [
      line.name,
      line.mode,
      line.state,
      "",
      line.rtt,
      bytesText(line.pendingBytes),
    ]),
  ];
}

function regionLine({ name, servers }: OwnRegion): string {
  return `region ${name}: ${servers.map((server) => `${server.name} ${roleText(server)}`).join("; ")}`;
}

const RATES = ["IN MSG/S", "OUT MSG/S", "IN B/S", "OUT B/S"];
/** Bytes on the wire to other regions, and their cost. */
const USAGE = ["WIRE TODAY", "WIRE MONTH"];

/** Index of the first numeric column, the round trip time. */
const NUMBERS_FROM = 4;

function section(
  heads: readonly string[],
  lines: readonly Rated[],
  more: readonly string[],
  show: (line: Rated) => string[],
): string[] {
  const rows = lines.map((line) => [
    ...show(line),
    countText(line.rate.inMsgs),
    countText(line.rate.outMsgs),
    bytesText(line.rate.inBytes),
    bytesText(line.rate.outBytes),
    ...(more.length === 0 ? [] : [sentText(line.today), sentText(line.month)]),
  ]);
  return table([[...heads, ...RATES, ...more], ...rows], NUMBERS_FROM);
}

function sentText(sent: Sent | undefined): string {
  if (sent === undefined) return "";
  const { wire_bytes: bytes, cost } = sent;
  return cost === undefined ? bytesText(bytes) : `${bytesText(bytes)} = ${cost.toFixed(2)}`;
}

function countText(value: number): string {
  return value >= 100 ? String(Math.round(value)) : String(Math.round(value * 10) / 10);
}

const UNITS = ["B", "KB", "MB", "GB", "TB"];

function bytesText(value: number): string {
  let unit = 0;
  let left = value;
  for (; left >= 1_000 && unit < UNITS.length - 1; unit++) left /= 1_000;
  return `${left >= 100 || unit === 0 ? Math.round(left) : left.toFixed(1)} ${UNITS[unit]}`;
}
