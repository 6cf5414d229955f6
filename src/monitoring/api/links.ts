// Combines /gatewayz, /leafz and /routez into one list of links. A gateway link consists of one outbound
// connection and the inbound connections; a leaf node link is a single connection. Whether a region is
// connected comes from /statusz, because the region may be connected to another server of our cluster.

import { isSidecarLogin, namesServer, regionOf } from "../../lib/region-name.ts";
import { many, millisOf, sentText, timeOf } from "./format.ts";
import type { GatewayEntry, Gatewayz, OutboundGateway, Sent, TunneledConnection } from "./shapes/gatewayz.ts";
import type { Leaf, LeafRemoteInfo, Leafz } from "./shapes/leafz.ts";
import type { RemoteFields, TrafficClassFields } from "./shapes/parts.ts";
import type { Routez } from "./shapes/routez.ts";
import type { RegionStatus, Statusz } from "./shapes/statusz.ts";
import type { TrafficVolume } from "./shapes/trafficz.ts";
import { findingsOf } from "./status.ts";

/** "oneway" is a gateway that is connected in only one direction. "down" means that the connection has closed
 *  or that dialing fails, and "off" that the remote is disabled. */
export type LinkHealth = "up" | "oneway" | "connecting" | "down" | "standby" | "off";

export type LinkKind = "gateway" | "route" | "hub" | "spoke";

export interface LinkSummary {
  /** Identifies the link in URLs. Inbound leaf nodes get a new key after each reconnect. */
  readonly key: string;
  readonly kind: LinkKind;
  /** The id in /leafz of a connected leaf node. */
  readonly id?: number;
  /** The key of its series in /historyz. All leaf node connections to one cluster share a series. */
  readonly series: string;
  /** The name that the peer gives itself, or its host if it has none. */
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
  readonly out: TrafficVolume;
  readonly in: TrafficVolume;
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

/** The server's reason for a remote that has not connected yet. */
export const NEVER_TRIED = "Not Connected Yet";

const NO_COUNTS: TrafficVolume = { messages: 0, bytes: 0 };
const NOTHING_SENT: Sent = { wire_bytes: 0, saved_bytes: 0 };

/** A link that is up, and of which nothing else is known. Each kind of link overrides what it knows. */
const DEFAULTS = {
  account: "",
  state: "up",
  why: "",
  since: null,
  nextAttempt: null,
  rttMillis: null,
  out: NO_COUNTS,
  in: NO_COUNTS,
  pendingBytes: 0,
  suppressed: 0,
  reconnects: 0,
} as const;

/** Returns gateways by name, then leaf node remotes, then inbound leaf nodes. */
export function linksOf(gatewayz: Gatewayz, leafz: Leafz, regions: readonly RegionStatus[]): LinkSummary[] {
  const outbounds = gatewayz.outbound_gateways ?? {};
  const names = new Set([...Object.keys(outbounds), ...Object.keys(gatewayz.inbound_gateways)]);
  // A region may be connected only to other servers of our cluster.
  const listed = new Set([...names].map(regionOf));
  for (const { name, link } of regions) if (link !== "own" && !listed.has(name)) names.add(name);
  const gateways = [...names].sort().map((name) => {
    const [outbound, inbounds] = [outbounds[name], gatewayz.inbound_gateways[name] ?? []];
    const region = regions.find((each) => each.name === regionOf(name));
    const link = gatewayLink(name, outbound, inbounds, region?.link, gatewayz.now);
    return gatewayz.tunnel === undefined || outbound === undefined
      ? link
      : tunnelLink(link, outbound, gatewayz.tunnel.connections);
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
export function isAccepted({ key }: Pick<LinkSummary, "key">): boolean {
  return key.startsWith("leaf:");
}

/** Whether /statusz counts the peer as an edge server. It leaves out sidecars, which log in and out as their
 *  roles change. */
export function isEdge(link: LinkSummary): boolean {
  return isAccepted(link) && !isSidecarLogin(link.cluster, link.name);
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
  region: RegionStatus["link"] | undefined,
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
    ...DEFAULTS,
    key: `gateway:${name}`,
    series: `gateway:${name}`,
    kind: "gateway",
    name,
    cluster: regionOf(name),
    sent,
    since: timeOf(peer?.connection.start),
    ...gatewayState(name, region, outbound, inbounds.length > 0),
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
      Server: peer?.server_name && nameOr(peer.server_name, peer.connection.ip ?? ""),
      "NATS protocol": peer?.version,
      Connections: `${out === undefined ? 0 : 1} out, ${inboundConnections.length} in`,
      Learned: outbound?.configured === true ? "from the configuration" : "by gossip",
      TLS: peer === undefined ? undefined : (peer.connection.tls_version ?? "none"),
      URLs: outbound?.urls.join(" "),
    }),
  };
}

/** Replaces the figures of a link with those of the connections that pass through a tunnel. */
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
    since: link.state === "up" ? timeOf(oldest?.connection.start) : link.since,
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

/**
 * Adds the reason to the state that /statusz gives the gateway's region. Only a gateway that is one of
 * several in its region, such as a stopped standby, can be worse off than the region.
 */
function gatewayState(
  name: string,
  region: RegionStatus["link"] | undefined,
  outbound: OutboundGateway | undefined,
  hasInbound: boolean,
): Pick<LinkSummary, "state" | "why"> & Partial<Pick<LinkSummary, "since" | "nextAttempt">> {
  const dialing = outbound === undefined || outbound.state === "connected" ? null : dialState(outbound);
  if (dialing !== null && (region === undefined || (namesServer(name) && !hasInbound))) return dialing;
  if (region === "down") return dialing ?? { state: "down", why: "no connection works", since: null };
  if (region !== "one way") return (namesServer(name) ? dialing : null) ?? { state: "up", why: "" };
  if (dialing !== null) return { ...dialing, state: "oneway", why: `no outbound connection: ${dialing.why}` };
  const why =
    outbound === undefined
      ? "inbound only: this region is not configured here and announced no address"
      : "no inbound connection from this region";
  return { state: "oneway", why };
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
  const own = { key: `remote:${remote.remote}`, kind, reconnects: remote.reconnects } as const;
  const more = facts({
    URLs: remote.urls.join(" "),
    Loops: remote.loops === 0 ? undefined : String(remote.loops),
  });
  if (leaf !== undefined) {
    const base = leafLink(leaf);
    return { ...base, ...own, facts: [...base.facts, ...more] };
  }
  const cluster = remote.remote_cluster ?? remote.name;
  return {
    ...DEFAULTS,
    ...own,
    series: `${kind}:${cluster}`,
    name: nameOr(cluster, remote.name),
    cluster: nameOr(cluster, remote.name),
    account: remote.account,
    // A remote may be connected although the response does not list its connection.
    ...(remote.state === "connected" ? {} : dialState(remote)),
    facts: more,
  };
}

/** A server without a `server_name` goes by its id, which means nothing to a reader and changes with every
 *  start. */
export function nameOr(name: string, host: string): string {
  return name === "" || /^N[A-Z2-7]{55}$/.test(name) ? host : name;
}

function leafLink(leaf: Leaf): LinkSummary {
  // As in nats-server, `is_spoke` describes the server itself, so its peer is the hub.
  const kind = leaf.is_spoke ? "hub" : "spoke";
  const cluster = leaf.remote_cluster ?? leaf.name;
  return {
    ...DEFAULTS,
    key: `leaf:${leaf.id}`,
    series: `${kind}:${cluster}`,
    id: leaf.id,
    kind,
    name: nameOr(leaf.name, leaf.ip),
    cluster: nameOr(cluster, leaf.ip),
    account: leaf.account,
    since: timeOf(leaf.start),
    rttMillis: millisOf(leaf.rtt),
    out: { messages: leaf.out_msgs, bytes: leaf.out_bytes },
    in: { messages: leaf.in_msgs, bytes: leaf.in_bytes },
    pendingBytes: leaf.pending_bytes,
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

/** Returns the pairs of label and text that have a text. */
export function facts(all: Readonly<Record<string, string | undefined>>): [string, string][] {
  return Object.entries(all).filter((entry): entry is [string, string] => Boolean(entry[1]));
}

const ROUTE = { ...DEFAULTS, kind: "route", cluster: "this cluster" } as const;

/** Returns a link for each other server of the cluster, including those that /statusz lists as missing. */
export function routeLinks(
  { routes }: Routez,
  status: Pick<Statusz, "regions" | "problems" | "notices">,
): LinkSummary[] {
  const up = [...Map.groupBy(routes, ({ remote_name }) => remote_name).values()].map(routeLink);
  // The other sidecar of a pair is listed too, but is reached over a gateway.
  const missing = (status.regions[0]?.servers ?? []).filter(
    ({ name, state }) => state !== "up" && !namesServer(name),
  );
  const down = missing.map(
    ({ name, host, since }): LinkSummary => ({
      ...ROUTE,
      key: `route:${name}`,
      series: `route:${name}`,
      name,
      state: "down",
      why: findingsOf(status).find(({ about, reported }) => about === name && !reported)?.reason ?? "",
      since: timeOf(since),
      facts: [["Host", host]],
    }),
  );
  // A server with only a part of its pool is in both lists.
  return [...up.filter(({ name }) => !missing.some((server) => server.name === name)), ...down];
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
    series: `route:${first.remote_name}`,
    name: nameOr(first.remote_name, first.ip),
    since: timeOf(first.start),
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
