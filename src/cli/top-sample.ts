// Samples of a server's statistics for `isthmus top`, and the rates between two of them.

import { duration, millisOf } from "../monitoring-api/format.ts";
import { LINK_STATES, linksOf } from "../monitoring-api/links.ts";
import { combined, linksByCluster, regionLinks } from "../monitoring-api/regions.ts";
import type { Accstatz, Client, Connz } from "../monitoring-api/shapes/clients.ts";
import type {
  GatewayAccountInfo,
  Gatewayz,
  OwnRegion,
  Sent,
  TunneledConnection,
} from "../monitoring-api/shapes/gatewayz.ts";
import type { Leafz } from "../monitoring-api/shapes/leafz.ts";
import type { ConnectionInfo, LaneFields } from "../monitoring-api/shapes/parts.ts";
import type { Varz } from "../monitoring-api/shapes/servers.ts";
import type { Statusz } from "../monitoring-api/shapes/statusz.ts";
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
  readonly kind: "gateway" | "route" | "hub" | "leaf" | "account" | "client" | "tunneled";
  /** The state of the link, or a summary such as "1 of 2 up" if the line stands for several links. */
  readonly state: string;
  readonly rtt: string;
  readonly pendingBytes: number;
  /** Interest modes of a region's accounts; the id of a client. */
  readonly mode: string;
  /** Only for gateways and accounts: the bytes sent on the current day and in the current month (UTC). */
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
  /** The lanes in which messages wait now. */
  readonly lanes: readonly (NonNullable<LaneFields["lanes"]>[number] & { readonly gateway: string })[];
  readonly status: Statusz;
  readonly links: readonly TopLine[];
  readonly accounts: readonly TopLine[];
  readonly clients: readonly TopLine[];
  /** The connections that pass a tunnel. */
  readonly tunneled: readonly TopLine[];
}

/** A line with its rates per second. */
export type Rated = TopLine & { readonly rate: Counts };

/** Throws as ServerClient.get() does. */
export async function sample(server: ServerClient): Promise<Sample> {
  const [status, varz, gatewayz, leafz, accstatz, connz] = (await Promise.all([
    server.get("/statusz"),
    server.get("/varz"),
    server.get("/gatewayz?accs=1"),
    server.get("/leafz"),
    server.get("/accstatz"),
    server.get(`/connz?kind=Client&sort=bytes_to&limit=${CLIENTS_MAX}`),
  ])) as [Statusz, Varz, Gatewayz, Leafz, Accstatz, Connz];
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
    lanes: Object.entries(gatewayz.outbound_gateways ?? {}).flatMap(([gateway, { lanes = [] }]) =>
      lanes.filter(({ pending_msgs }) => pending_msgs > 0).map((lane) => ({ gateway, ...lane })),
    ),
    status,
    links: linkLines(gatewayz, leafz),
    accounts: accountLines(accstatz, gatewayz),
    clients: connz.connections.map(clientLine),
    tunneled: (gatewayz.tunnel?.connections ?? []).map(tunneledLine),
  };
}

/** One line for each other region, and one for all connections with a cluster. */
function linkLines(gatewayz: Gatewayz, leafz: Leafz): TopLine[] {
  const links = linksOf(gatewayz, leafz);
  const clusters = [...linksByCluster(links).values()];
  return [...regionLinks(links, gatewayz.region), ...clusters.map(combined)].map((link) => {
    const { key, name, kind, links, pendingBytes } = link;
    const up = links.filter(({ state }) => state === "up").length;
    const isPartlyUp = up > 0 && up < links.length;
    const accounts = gatewayz.outbound_gateways?.[links[0]!.name]?.accounts ?? [];
    return {
      key: `${kind}:${key}`,
      name,
      kind: kind === "spoke" ? "leaf" : kind,
      state: isPartlyUp ? `${up} of ${links.length} up` : LINK_STATES[link.state].toLowerCase(),
      rtt: rttCell(link.rttMillis),
      pendingBytes,
      mode: kind === "gateway" ? modesOf(accounts, gatewayz.tunnel !== undefined) : "",
      inMsgs: link.in.messages,
      inBytes: link.in.bytes,
      outMsgs: link.out.messages,
      outBytes: link.out.bytes,
      ...(kind === "gateway" && link.sent),
    };
  });
}

/** Three digits and the unit as one word, such as "13.1ms"; "" if it was not measured. */
function rttCell(millis: number | null): string {
  return millis === null ? "" : duration(millis).replaceAll(" ", "");
}

/** Formats the modes, such as `3 Interest-Only, 1 Optimistic`. A tunnel also lists the accounts of closed
 *  connections, which have no mode. */
function modesOf(all: readonly GatewayAccountInfo[], isTunnel: boolean): string {
  const accounts = all.filter(({ mode }) => !isTunnel || mode !== "Unknown");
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
  return all.map(({ acc, sent, received }) => ({
    rtt: "",
    pendingBytes: 0,
    key: acc,
    name: acc,
    kind: "account",
    state: "",
    mode: "",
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

function connectionCounts(one: ConnectionInfo): Counts & Pick<TopLine, "rtt" | "pendingBytes"> {
  return {
    rtt: rttCell(millisOf(one.rtt)),
    pendingBytes: one.pending_bytes,
    inMsgs: one.in_msgs,
    inBytes: one.in_bytes,
    outMsgs: one.out_msgs,
    outBytes: one.out_bytes,
  };
}

function tunneledLine({ from, to, state, connection }: TunneledConnection): TopLine {
  const name = `${from} to ${to}`;
  return {
    ...connectionCounts(connection),
    key: String(connection.cid),
    name,
    kind: "tunneled",
    state,
    mode: "",
  };
}

function clientLine(one: Client): TopLine {
  return {
    ...connectionCounts(one),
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
