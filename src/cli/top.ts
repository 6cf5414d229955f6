// `isthmus top`: shows the problems, and the current rates of links, accounts and clients.

import { bytes, count, duration, savedText } from "../monitoring-api/format.ts";
import { lossLine } from "../monitoring-api/losses.ts";
import { roleText } from "../monitoring-api/regions.ts";
import type { OwnRegion } from "../monitoring-api/shapes/gatewayz.ts";
import { findingsOf } from "../monitoring-api/status.ts";
import type { Invocation } from "./command.ts";
import type { Out } from "./output.ts";
import { cut, largestFitting, narrowTable, screenOf } from "./screen.ts";
import type { ServerClient } from "./server-client.ts";
import { reasonOf, summaryOf, titleOf } from "./status.ts";
import { type Rated, rated, type Sample, sample } from "./top-sample.ts";

const INTERVAL_SECONDS = 1;
const ROWS = 10;
/** Includes Ctrl-C and Ctrl-D, which arrive as ordinary keys while the terminal is in raw mode. */
const QUIT_KEYS = ["q", "\x03", "\x04"];

/** The output of --json, one line per sample. */
interface Rates {
  readonly sample: Omit<Sample, "links" | "accounts" | "clients" | "tunneled" | "atMillis">;
  readonly links: readonly Rated[];
  readonly accounts: readonly Rated[];
  readonly clients: readonly Rated[];
  readonly tunneled: readonly Rated[];
}

/** Runs until q is pressed; with `--once`, compares two samples and exits. */
export async function top(server: ServerClient, { flags, exit }: Invocation, out: Out): Promise<number> {
  const millis = Math.max(100, Number(flags["interval"] ?? INTERVAL_SECONDS) * 1_000);
  const isOnce = flags["once"] === "true";
  let before = await sample(server);
  if (!isOnce && process.stdin.isTTY)
    process.stdin.setRawMode(true).on("data", (key) => QUIT_KEYS.includes(`${key}`) && exit(0));
  for (;;) {
    await Bun.sleep(millis);
    const now = await sample(server);
    const rates = compare(before, now, Number(flags["rows"] ?? ROWS));
    before = now;
    const { columns, rows } = screenOf(process.stdout);
    const draw = (limit: number): string[] => linesOf(rates, server.address, columns, limit);
    if (flags["json"] === "true") out.line(JSON.stringify(rates));
    else if (flags["rows"] === undefined) out.lines(largestFitting(rows, ROWS, draw), !isOnce);
    else out.lines(draw(Number(flags["rows"])), !isOnce);
    if (isOnce) return 0;
  }
}

function compare(before: Sample, now: Sample, rows: number): Rates {
  const seconds = (now.atMillis - before.atMillis) / 1_000;
  const { links, accounts, clients, tunneled, atMillis: _, ...rest } = now;
  return {
    sample: rest,
    links: rated(before.links, links, seconds),
    accounts: rated(before.accounts, accounts, seconds).slice(0, rows),
    clients: rated(before.clients, clients, seconds).slice(0, rows),
    tunneled: rated(before.tunneled, tunneled, seconds).slice(0, rows),
  };
}

const RATES = ["IN/S", "OUT/S", "IN B/S", "OUT B/S"];
/** Bytes on the wire to other regions, and their cost. */
const USAGE = ["WIRE TODAY", "WIRE MONTH"];

/** Shows every region, and up to `limit` problems, other links, accounts and clients. */
function linesOf(rates: Rates, place: string, columns: number, limit: number): string[] {
  const { links, accounts, clients, tunneled } = rates;
  const regions = links.filter(({ kind }) => kind === "gateway");
  const others = links.filter(({ kind }) => kind !== "gateway").slice(0, limit);
  const section = (heads: string[], rightFrom: number, rows: string[][]): string[] =>
    rows.length === 0 ? [] : ["", ...narrowTable([heads, ...rows], columns, rightFrom)];
  const linkCells = (line: Rated): string[] => [
    line.kind === "gateway" ? line.name : `${line.kind} ${line.name}`,
    line.state,
    ...connectionCells(line),
  ];
  return [
    ...headLines(rates.sample, place, limit).map((line) => cut(line, columns)),
    ...section(["LINK", "STATE", "RTT", "PENDING", ...RATES], 2, [...regions, ...others].map(linkCells)),
    ...section(
      ["REGION", "INTEREST MODES", ...USAGE, "SAVED"],
      2,
      regions.map((line) => [line.name, line.mode, ...usageCells(line), savedText(line.month)]),
    ),
    ...section(
      ["LANE", "TO", "WAITING", "PENDING", "OLDEST"],
      2,
      rates.sample.lanes.slice(0, limit).map(laneCells),
    ),
    ...section(
      ["SERVERS", "STATE", "RTT", "PENDING", ...RATES],
      2,
      tunneled.slice(0, limit).map((line) => [line.name, line.state, ...connectionCells(line)]),
    ),
    ...section(
      ["ACCOUNT", ...RATES, ...USAGE],
      1,
      accounts.slice(0, limit).map((line) => [line.name, ...rateCells(line), ...usageCells(line)]),
    ),
    ...section(
      ["CLIENT", "ID", "RTT", "PENDING", ...RATES],
      2,
      clients.slice(0, limit).map((line) => [line.name || line.state, line.mode, ...connectionCells(line)]),
    ),
  ];
}

function headLines(now: Rates["sample"], place: string, limit: number): string[] {
  const { server, cpuPercent, memBytes, connections, subscriptions, slowConsumers, isLame, status } = now;
  const load = `clients ${connections}  subscriptions ${subscriptions}  slow consumers ${slowConsumers}`;
  return [
    `isthmus ${server.version}  ${isLame ? "LAME DUCK  " : ""}${server.name}  up ${server.uptime}  (${place})`,
    `cpu ${cpuPercent.toFixed(0)} %  memory ${bytes(memBytes)}  ` +
      (status.tunnel === undefined ? load : `tunnel of ${status.regions[0]!.name}`),
    ...(now.region === undefined ? [] : [regionLine(now.region)]),
    summaryOf(status) +
      (findingsOf(status).length === 0 ? "" : "; isthmus status has all, with their remedies"),
    ...(status.losses ?? []).slice(0, 1).map((loss) => `lost ${lossLine(loss, status.now)}`),
    ...findingsOf(status)
      .slice(0, limit)
      .flatMap((problem) => [titleOf(problem, status), `  ${reasonOf(problem)}`]),
  ];
}

function regionLine({ name, servers }: OwnRegion): string {
  return `region ${name}: ${servers.map((server) => `${server.name} ${roleText(server)}`).join("; ")}`;
}

function laneCells(lane: Sample["lanes"][number]): string[] {
  const { name, gateway, pending_msgs, pending_bytes, pending_age_ms } = lane;
  return [name, gateway, count(pending_msgs), bytes(pending_bytes), duration(pending_age_ms)];
}

function connectionCells(line: Rated): string[] {
  return [line.rtt, bytes(line.pendingBytes), ...rateCells(line)];
}

function rateCells({ rate: { inMsgs, outMsgs, inBytes, outBytes } }: Rated): string[] {
  return [count(inMsgs), count(outMsgs), bytes(Math.round(inBytes)), bytes(Math.round(outBytes))];
}

function usageCells({ today, month }: Rated): string[] {
  return [today, month].map((sent) => {
    if (sent === undefined) return "";
    return bytes(sent.wire_bytes) + (sent.cost === undefined ? "" : ` = ${sent.cost.toFixed(2)}`);
  });
}
