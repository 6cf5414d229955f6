// Samples of a server's statistics for `isthmus top`, and the rates between two of them.

import { duration, many, millisOf } from "../monitoring-api/format.ts";
import { LINK_STATES, type LinkSummary, linksOf } from "../monitoring-api/links.ts";
import { byRegion, type RegionLink } from "../monitoring-api/regions.ts";
import type { Accstatz, Client, Connz } from "../monitoring-api/shapes/clients.ts";
import type { GatewayAccountInfo, Gatewayz, OwnRegion, Sent } from "../monitoring-api/shapes/gatewayz.ts";
import type { Leafz } from "../monitoring-api/shapes/leafz.ts";
import type { Varz } from "../monitoring-api/shapes/servers.ts";
import { currentUsage } from "../monitoring-api/usage.ts";
import type { ServerClient } from "./server-client.ts";

/** Maximum number of clients in a sample. */
const CLIENTS_MAX = 512;

/** Totals since the start, with directions as seen by the server. */
interface Counts {
  readonly inMsgs: number;
  readonly outMsgs: number;
  readonly inBytes: number;
  readonly outBytes: number;
}

export interface TopLine extends Counts {
  /** Unique among lines of the same kind. */
  readonly key: string;
  readonly name: string;
  readonly kind: "gateway" | "route" | "hub" | "leaf" | "account" | "client";
  readonly state: string;
  /** Of a region with several servers: how many are connected in both directions. */
  readonly servers?: { readonly up: number; readonly all: number };
  readonly rtt: string;
  readonly pendingBytes: number;
  /** Interest modes of a gateway's accounts; the account of a leaf node. */
  readonly mode: string;
  /** Of gateways and accounts, with the current day and month in UTC. */
  readonly today?: Sent;
  readonly month?: Sent;
}

export interface Sample {
  readonly atMillis: number;
  readonly server: { readonly name: string; readonly version: string; readonly uptime: string };
  readonly cpuPercent: number;
  readonly memBytes: number;
  readonly connections: number;
  readonly subscriptions: number;
  readonly slowConsumers: number;
  readonly isLame: boolean;
  readonly region: OwnRegion | undefined;
  readonly links: readonly TopLine[];
  readonly accounts: readonly TopLine[];
  readonly clients: readonly TopLine[];
}

/** A line with its rates per second. */
export type Rated = TopLine & { readonly rate: Counts };

/** Throws ToolError. */
export async function sample(server: ServerClient): Promise<Sample> {
  const [varz, gatewayz, leafz, accstatz, connz] = (await Promise.all([
    server.get("/varz"),
    server.get("/gatewayz?accs=1"),
    server.get("/leafz"),
    server.get("/accstatz"),
    server.get(`/connz?kind=Client&sort=bytes_to&limit=${CLIENTS_MAX}`),
  ])) as [Varz, Gatewayz, Leafz, Accstatz, Connz];
  return {
    atMillis: performance.now(),
    server: { name: varz.server_name, version: varz.metadata.product_version, uptime: varz.uptime },
    cpuPercent: varz.cpu,
    memBytes: varz.mem,
    connections: varz.connections,
    subscriptions: varz.subscriptions,
    slowConsumers: varz.slow_consumers,
    isLame: varz.lame_duck_mode === true,
    region: gatewayz.region,
    links: byRegion(linksOf(gatewayz, leafz), gatewayz.region).map((link) => linkLine(link, gatewayz)),
    accounts: accountLines(accstatz, gatewayz),
    clients: connz.connections.map(clientLine),
  };
}

/** A link or a whole region, as the dashboard shows it. */
function linkLine(link: LinkSummary | RegionLink, { outbound_gateways: gateways }: Gatewayz): TopLine {
  const { key, name, kind, account, pendingBytes } = link;
  const servers = "links" in link ? link.links : [link];
  return {
    key,
    name,
    kind: kind === "spoke" ? "leaf" : kind,
    state: LINK_STATES[link.state].toLowerCase(),
    ...(servers.length > 1 && {
      servers: { up: servers.filter(({ state }) => state === "up").length, all: servers.length },
    }),
    rtt: rttCell(link.rttMillis),
    pendingBytes,
    mode: kind === "gateway" ? modesOf(gateways?.[servers[0]!.name]?.accounts ?? []) : `account ${account}`,
    inMsgs: link.in.messages,
    inBytes: link.in.bytes,
    outMsgs: link.out.messages,
    outBytes: link.out.bytes,
    ...link.sent,
  };
}

/** Three digits and the unit as one word, such as "13.1ms"; "" if it was not measured. */
function rttCell(millis: number | null): string {
  return millis === null ? "" : duration(millis).replaceAll(" ", "");
}

/** Formats the modes, such as `3 Interest-Only, 1 Optimistic`. */
function modesOf(accounts: readonly GatewayAccountInfo[]): string {
  const counts = new Map<string, number>();
  for (const { interest_mode: mode } of accounts) counts.set(mode, (counts.get(mode) ?? 0) + 1);
  return [...counts].map(([mode, count]) => `${count} ${mode}`).join(", ");
}

function accountLines(
  { account_statz: all }: Accstatz,
  { now, outbound_gateways: outbound }: Gatewayz,
): TopLine[] {
  const crossing = Map.groupBy(
    Object.values(outbound ?? {}).flatMap(({ accounts = [] }) => accounts),
    ({ name }) => name,
  );
  return all.map(({ acc, conns, leafnodes, sent, received }) => ({
    rtt: "",
    pendingBytes: 0,
    key: acc,
    name: acc,
    kind: "account",
    state: "",
    mode: `${many(conns, "client")}, ${many(leafnodes, "leaf node")}`,
    inMsgs: received.msgs,
    inBytes: received.bytes,
    outMsgs: sent.msgs,
    outBytes: sent.bytes,
    ...currentUsage(
      now,
      (crossing.get(acc) ?? []).map(({ usage }) => usage),
    ),
  }));
}

function clientLine(one: Client): TopLine {
  return {
    rtt: rttCell(millisOf(one.rtt)),
    pendingBytes: one.pending_bytes,
    inMsgs: one.in_msgs,
    inBytes: one.in_bytes,
    outMsgs: one.out_msgs,
    outBytes: one.out_bytes,
    key: String(one.cid),
    name: one.name ?? "",
    kind: "client",
    state: `${one.ip}:${one.port}`,
    mode: `cid:${one.cid}`,
  };
}

/**
 * Returns the lines of `now` with their rates since `before`, sorted by bytes. New lines have a rate of 0.
 */
export function rated(before: readonly TopLine[], now: readonly TopLine[], seconds: number): Rated[] {
  const known = new Map(before.map((line) => [line.key, line]));
  const lines = now.map((line) => {
    const past = known.get(line.key) ?? line;
    const per = (key: keyof Counts) => Math.max(0, line[key] - past[key]) / seconds;
    const rate = {
      inMsgs: per("inMsgs"),
      outMsgs: per("outMsgs"),
      inBytes: per("inBytes"),
      outBytes: per("outBytes"),
    };
    return { ...line, rate };
  });
  const weight = ({ rate }: Rated) => rate.inBytes + rate.outBytes;
  return lines.sort((a, b) => weight(b) - weight(a));
}
