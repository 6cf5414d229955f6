// Combines /gatewayz, /leafz and /routez into one list of links. A gateway link consists of one outbound
// connection and the inbound connections; a leaf node link is a single connection.

import { regionOf } from "../../lib/region-name.ts";
import { many, millisOf, sentText, timeOf } from "./format.ts";
import type { GatewayEntry, Gatewayz, OutboundGateway, Sent, TunneledConnection } from "./shapes/gatewayz.ts";
import type { Leaf, LeafRemoteInfo, Leafz } from "./shapes/leafz.ts";
import type { RemoteFields, TrafficClassFields } from "./shapes/parts.ts";
import type { Routez } from "./shapes/routez.ts";

/** "oneway" is a gateway that is connected in only one direction. "down" means that the connection has closed
 *  or that dialing fails, and "off" that the remote is disabled. */
export type LinkHealth = "up" | "oneway" | "connecting" | "down" | "standby" | "off";

export type LinkKind = "gateway" | "route" | "hub" | "spoke";

interface LinkCounts {
  readonly messages: number;
  readonly bytes: number;
}

export interface LinkSummary {
  /** Identifies the link in URLs. Inbound leaf nodes get a new key after each reconnect. */
  readonly key: string;
  readonly kind: LinkKind;
  /** The id in /leafz of a connected leaf node. */
  readonly id?: number;
  /** The name that the peer gives itself. */
  readonly name: string;
  /** A gateway's region, or another peer's cluster. If that is unknown, it is the link's name. */
  readonly cluster: string;
  /** The account of a leaf node link; "" for gateways, which carry all accounts. */
  readonly account: string;
  readonly state: LinkHealth;
  /** Why the link is not up. */
  readonly why: string;
  /** When the link came up or went down, in milliseconds since 1970; null if that is unknown. */
  readonly since: number | null;
  readonly nextAttempt: number | null;
  readonly rttMillis: number | null;
  /** Totals since the connections were opened: sent to the peer and received from it. */
  readonly out: LinkCounts;
  readonly in: LinkCounts;
  /** The bytes sent to another region today and this month (UTC). Only gateways have this field. */
  readonly sent?: { readonly today: Sent; readonly month: Sent };
  readonly pendingBytes: number;
  readonly suppressed: number;
  readonly reconnects: number;
  /** The traffic class fields of the link's connection, as in the endpoint's response; absent without a
   *  connection. */
  readonly trafficClasses?: TrafficClassFields;
  /** Only for a tunnel: the connections to and from the region that pass through it. */
  readonly tunneled?: readonly TunneledConnection[];
  /** Further details as pairs of label and text. */
  readonly facts: readonly (readonly [label: string, text: string])[];
}

export const LINK_KINDS: Readonly<Record<LinkKind, string>> = {
  gateway: "Gateway",
  route: "Route",
  hub: "Leaf hub",
  spoke: "Leaf node",
};

export const LINK_STATES: Readonly<Record<LinkHealth, string>> = {
  up: "Connected",
  oneway: "One way",
  connecting: "Connecting",
  down: "Down",
  standby: "Standby",
  off: "Disabled",
};

/** The state of a remote that is connected, but whose connection is not listed in the response. */
const UP_WITHOUT_DETAILS = { state: "up", why: "", since: null, nextAttempt: null } as const;

/** The server's reason for a remote that has not connected yet. */
export const NEVER_TRIED = "Not Connected Yet";

const NO_COUNTS: LinkCounts = { messages: 0, bytes: 0 };
const NOTHING_SENT: Sent = { wire_bytes: 0, saved_bytes: 0 };

/** Returns gateways by name, then leaf node remotes, then inbound leaf nodes. */
export function linksOf(gatewayz: Gatewayz, leafz: Leafz): LinkSummary[] {
  const outbounds = gatewayz.outbound_gateways ?? {};
  const names = new Set([...Object.keys(outbounds), ...Object.keys(gatewayz.inbound_gateways)]);
  const gateways = [...names].sort().map((name) => {
    const link = gatewayLink(name, outbounds[name], gatewayz.inbound_gateways[name] ?? [], gatewayz.now);
    return gatewayz.tunnel === undefined
      ? link
      : tunnelLink(link, outbounds[name]!, gatewayz.tunnel.connections);
  });
  const byRemote = new Map(leafz.leafs.map((leaf) => [leaf.remote, leaf]));
  // A remote that has never connected does not know its cluster, so take it from a remote with the same URLs.
  const known = leafz.remotes.filter(({ remote_cluster }) => remote_cluster !== undefined);
  const clusters = new Map(known.map(({ name, remote_cluster }) => [name, remote_cluster]));
  const dialled = leafz.remotes.map((remote) => {
    const remote_cluster = remote.remote_cluster ?? clusters.get(remote.name) ?? remote.name;
    return remoteLink({ ...remote, remote_cluster }, byRemote.get(remote.remote));
  });
  return [...gateways, ...dialled, ...leafz.leafs.filter(({ remote }) => remote === undefined).map(leafLink)];
}

/** Whether the peer is a leaf node that connected to this server. */
export function isAccepted({ key }: LinkSummary): boolean {
  return key.startsWith("leaf:");
}

/** Returns the connected link with the most messages; null if none is connected. */
export function busiestOf(links: readonly LinkSummary[]): LinkSummary | null {
  const messages = (link: LinkSummary): number => link.out.messages + link.in.messages;
  const connected = links.filter(({ state }) => state === "up" || state === "oneway");
  return connected.toSorted((a, b) => messages(b) - messages(a))[0] ?? null;
}

/**
 * Returns the account with the most messages to this gateway. `gatewayz` must list the accounts sorted by
 * messages. The system account is returned only if there is no other.
 */
export function busiestAccount(gatewayz: Gatewayz, gateway: string, systemAccount: string): string {
  const accounts = gatewayz.outbound_gateways?.[gateway]?.accounts ?? [];
  return (accounts.find(({ name }) => name !== systemAccount) ?? accounts[0])?.name ?? "$G";
}

/** `now` is the server's time, as RFC 3339 text in UTC. */
function gatewayLink(
  name: string,
  outbound: OutboundGateway | undefined,
  inbounds: readonly GatewayEntry[],
  now: string,
): LinkSummary {
  const out = outbound !== undefined && outbound.connection.cid !== 0 ? outbound : undefined;
  const peer = out ?? inbounds[0];
  const inboundConnections = inbounds.map(({ connection }) => connection);
  const sent = {
    today: outbound?.usage.days[now.slice(0, "2026-12-31".length)] ?? NOTHING_SENT,
    month: outbound?.usage.months[now.slice(0, "2026-12".length)] ?? NOTHING_SENT,
  };
  return {
    key: `gateway:${name}`,
    kind: "gateway",
    name,
    cluster: regionOf(name),
    account: "",
    sent,
    ...gatewayState(outbound, out !== undefined, inbounds),
    rttMillis: millisOf((out?.connection ?? inboundConnections[0])?.rtt),
    out:
      out === undefined ? NO_COUNTS : { messages: out.connection.out_msgs, bytes: out.connection.out_bytes },
    in: {
      messages: inboundConnections.reduce((sum, { in_msgs }) => sum + in_msgs, 0),
      bytes: inboundConnections.reduce((sum, { in_bytes }) => sum + in_bytes, 0),
    },
    pendingBytes:
      (out?.connection.pending_bytes ?? 0) +
      inboundConnections.reduce((sum, one) => sum + one.pending_bytes, 0),
    suppressed: outbound?.connection.suppressed ?? 0,
    reconnects: outbound?.reconnects ?? 0,
    ...(outbound === undefined ? {} : { trafficClasses: outbound }),
    facts: facts({
      "On the wire today": outbound && sentText(sent.today),
      "On the wire this month": outbound && sentText(sent.month),
      Server: peer?.server_name,
      "NATS protocol": peer?.version,
      Connections: `${out === undefined ? 0 : 1} out, ${inboundConnections.length} in`,
      Learned: outbound?.configured === true ? "from the configuration" : "by gossip",
      TLS: peer === undefined ? undefined : (peer.connection.tls_version ?? "none"),
      URLs: outbound?.urls.join(" "),
    }),
  };
}

/**
 * Adapts a link for a tunnel. A tunnel's link can be up without any connection, because all connections may
 * pass through the region's other tunnels.
 */
function tunnelLink(
  link: LinkSummary,
  outbound: OutboundGateway,
  all: readonly TunneledConnection[],
): LinkSummary {
  const tunneled = all.filter(({ region }) => region === link.name);
  const outs = tunneled.filter(({ direction }) => direction === "outbound").length;
  const [oldest] = tunneled;
  const { out_msgs: messages, out_bytes: bytes } = outbound.connection;
  return {
    ...link,
    ...(outbound.state === "connected"
      ? { ...UP_WITHOUT_DETAILS, since: timeOf(oldest?.connection.start) }
      : dialState(outbound)),
    out: { messages, bytes },
    tunneled,
    facts: facts({
      "On the wire today": sentText(link.sent!.today),
      "On the wire this month": sentText(link.sent!.month),
      Connections: `${outs} out, ${tunneled.length - outs} in`,
      TLS: oldest && (oldest.connection.tls_version ?? "none"),
      URLs: outbound.urls.join(" "),
    }),
  };
}

function gatewayState(
  outbound: OutboundGateway | undefined,
  isOut: boolean,
  inbounds: readonly GatewayEntry[],
): Pick<LinkSummary, "state" | "why" | "since" | "nextAttempt"> {
  const start = timeOf((isOut ? outbound?.connection : inbounds[0]?.connection)?.start);
  if (isOut && inbounds.length > 0) return { state: "up", why: "", since: start, nextAttempt: null };
  if (isOut)
    return {
      state: "oneway",
      why: "no inbound connection from this region",
      since: start,
      nextAttempt: null,
    };
  if (outbound === undefined) {
    return {
      state: "oneway",
      why: "inbound only: this region is not configured here and announced no address",
      since: start,
      nextAttempt: null,
    };
  }
  const dialling = dialState(outbound);
  if (inbounds.length === 0) return dialling;
  return { ...dialling, state: "oneway", why: `no outbound connection: ${dialling.why}` };
}

/** Returns the state of a remote that is not connected. */
function dialState(remote: RemoteFields): Pick<LinkSummary, "state" | "why" | "since" | "nextAttempt"> {
  const { down_since, last_error, reason, state } = remote;
  const since = timeOf(down_since);
  const nextAttempt = timeOf(remote.next_attempt);
  if (state === "disabled") return { state: "off", why: "disabled in the configuration", since, nextAttempt };
  const texts = [reason === NEVER_TRIED ? "" : reason, last_error];
  const reasons = texts.filter((text) => text !== undefined && text !== "");
  const why = [...new Set(reasons)].join("; ");
  if (state === "standby") return { state, why: "another server is active", since, nextAttempt };
  const isDown = reasons.length > 0;
  return { state: isDown ? "down" : "connecting", why: why || "no response yet", since, nextAttempt };
}

export function remoteLink(remote: LeafRemoteInfo, leaf: Leaf | undefined): LinkSummary {
  const kind = remote.is_spoke ? "hub" : "spoke";
  const base = leaf === undefined ? null : leafLink(leaf);
  const more = facts({
    URLs: remote.urls.join(" "),
    Loops: remote.loops === 0 ? undefined : String(remote.loops),
  });
  if (base !== null) {
    return {
      ...base,
      key: `remote:${remote.remote}`,
      kind,
      reconnects: remote.reconnects,
      facts: [...base.facts, ...more],
    };
  }
  return {
    key: `remote:${remote.remote}`,
    kind,
    name: remote.remote_cluster ?? remote.name,
    cluster: remote.remote_cluster ?? remote.name,
    account: remote.account,
    ...(remote.state === "connected" ? UP_WITHOUT_DETAILS : dialState(remote)),
    rttMillis: null,
    out: NO_COUNTS,
    in: NO_COUNTS,
    pendingBytes: 0,
    suppressed: 0,
    reconnects: remote.reconnects,
    facts: more,
  };
}

function leafLink(leaf: Leaf): LinkSummary {
  return {
    key: `leaf:${leaf.id}`,
    id: leaf.id,
    // As in nats-server, `is_spoke` describes the server itself, so its peer is the hub.
    kind: leaf.is_spoke ? "hub" : "spoke",
    name: leaf.name,
    cluster: leaf.remote_cluster ?? leaf.name,
    account: leaf.account,
    state: "up",
    why: "",
    since: timeOf(leaf.start),
    nextAttempt: null,
    rttMillis: millisOf(leaf.rtt),
    out: { messages: leaf.out_msgs, bytes: leaf.out_bytes },
    in: { messages: leaf.in_msgs, bytes: leaf.in_bytes },
    pendingBytes: leaf.pending_bytes,
    suppressed: 0,
    reconnects: 0,
    trafficClasses: leaf,
    facts: facts({
      Account: leaf.account,
      "NATS protocol": leaf.version,
      Cluster: leaf.remote_cluster,
      Address: `${leaf.ip}:${leaf.port}`,
      TLS: leaf.tls_version ?? "none",
      Transport: leaf.websocket === true ? "WebSocket" : "TCP",
      Compression: compressionText(leaf),
      Interest: many(leaf.subscriptions, "subject"),
      Refused: leaf.refused === 0 ? undefined : many(leaf.refused, "message"),
      "Last error": leaf.last_error,
    }),
  };
}

/** Describes the compression. The ratio is shown only if it is above 1: S2's framing can make short messages
 *  longer. */
export function compressionText({ compression, out_compression_ratio: ratio = 1 }: Leaf): string {
  if (compression === undefined) return "none";
  if (compression === "s2_uncompressed") return "none while the round trip is short";
  return ratio > 1 ? `${compression}, ${ratio.toFixed(1)} : 1` : compression;
}

function facts(all: Readonly<Record<string, string | undefined>>): [string, string][] {
  return Object.entries(all).filter((entry): entry is [string, string] => {
    return entry[1] !== undefined && entry[1] !== "";
  });
}

const ROUTE = {
  kind: "route",
  cluster: "this cluster",
  account: "",
  suppressed: 0,
  reconnects: 0,
} as const;

/** Returns a link for each other server of the cluster, including the servers that are down. */
export function routeLinks({ routes, remotes = [] }: Routez): LinkSummary[] {
  const up = [...Map.groupBy(routes, ({ remote_name }) => remote_name).values()].map(routeLink);
  const down = remotes
    .filter(({ state }) => state === "waiting" || state === "dialing")
    .map((remote): LinkSummary => {
      const why = [remote.reason, remote.last_error].filter((text) => text !== undefined).join("; ");
      return {
        ...ROUTE,
        key: `route:${remote.url}`,
        name: remote.url,
        state: why === "" ? "connecting" : "down",
        why: why || "no response yet",
        since: timeOf(remote.down_since),
        nextAttempt: timeOf(remote.next_attempt),
        rttMillis: null,
        out: NO_COUNTS,
        in: NO_COUNTS,
        pendingBytes: 0,
        facts: [["Learned", remote.configured ? "from the configuration" : "from another server"]],
      };
    });
  return [...up, ...down];
}

/** Combines all route connections to one server into one link. */
function routeLink(connections: Routez["routes"]): LinkSummary {
  const first = connections[0]!;
  const sum = (count: (route: typeof first) => number): number =>
    connections.reduce((total, route) => total + count(route), 0);
  const subjects = sum(({ subscriptions }) => subscriptions);
  return {
    ...ROUTE,
    key: `route:${first.remote_name}`,
    name: first.remote_name,
    state: "up",
    why: "",
    since: timeOf(first.start),
    nextAttempt: null,
    rttMillis: millisOf(first.rtt),
    out: { messages: sum(({ out_msgs }) => out_msgs), bytes: sum(({ out_bytes }) => out_bytes) },
    in: { messages: sum(({ in_msgs }) => in_msgs), bytes: sum(({ in_bytes }) => in_bytes) },
    pendingBytes: sum(({ pending_size }) => pending_size),
    facts: [
      ["NATS protocol", first.version ?? "unknown"],
      ["Address", `${first.ip}:${first.port}`],
      ["Connections", `${connections.length}`],
      ["TLS", first.tls_version ?? "none"],
      ["Interest", many(subjects, "subject")],
    ],
  };
}
