// Parsers for the INFO and CONNECT of routes. Although the servers of a cluster trust each other, the input
// is validated: fields of the wrong type count as absent, and lists are bounded. Source: route.md §1, §5.

import { type Fields, flag, membersOf, readObject, text } from "./documents.ts";
import { entries, whole } from "./leaf-documents.ts";
import { REPORT_FIELD, type Report, readReport } from "./report.ts";
import { PEERS_FIELD, type PeerChanges, readPeerChanges } from "./route-peers.ts";

/** A server's support for route lines that name an origin, which is the cluster of a leaf node. */
export interface OriginSupport {
  /** The server understands LS+ and LMSG with an origin. */
  readonly names: boolean;
  /** LS- includes the origin too. */
  readonly removes: boolean;
  /** `_` stands for leaf nodes without a cluster name. */
  readonly unnamed: boolean;
}

/** Tells an INFO's receiver whether to announce the described server to the rest of the cluster:
 *  - 0: announce it, unless the receiver itself learned of it by gossip.
 *  - 1: never announce it.
 *  - 2: announce it even if the receiver learned of it by gossip. */
export type GossipMode = 0 | 1 | 2;

/** Identifies one of several routes between two servers, by its index in the pool or by the single account
 *  that it carries. Source: route.md §2. */
export type PoolSlot = number | string;

/** The host:port addresses that a server advertises for its listeners. */
export interface ServerAddresses {
  readonly clients: readonly string[];
  readonly webSocket: readonly string[];
  readonly leafs: readonly string[];
  /** The gateway listener's address, or "" if the server has no gateways. */
  readonly gateway: string;
}

/** Maximum route pool size accepted from a peer, the same as in the configuration. It bounds the number of
 *  connections to one server. */
const POOL_SIZE_MAX = 100;

export const NO_ADDRESSES: ServerAddresses = { clients: [], webSocket: [], leafs: [], gateway: "" };

/** The fields of an INFO on a route. It describes its sender, another server of the cluster, or a gateway. */
export interface RouteInfo {
  readonly serverId: string;
  readonly serverName: string;
  readonly version: string;
  readonly proto: number;
  readonly host: string;
  readonly port: number;
  /** `nats-route://host:port/` if the server advertises an address; else "". */
  readonly url: string;
  readonly headers: boolean;
  /** True if the sender is an Isthmus server. Of two duplicate routes between Isthmus servers, the one opened
   *  by the server with the smaller id is kept. */
  readonly isIsthmus: boolean;
  readonly authRequired: boolean;
  /** The compression mode, or "" if the server does not support compression. */
  readonly compression: string;
  readonly cluster: string;
  readonly origins: OriginSupport;
  readonly addresses: ServerAddresses;
  /** The number of connections across which the server spreads its accounts. With 0, one connection carries
   *  them all. */
  readonly poolSize: number;
  readonly slot: PoolSlot;
  /** If not "", the sender was reloaded and is about to open a dedicated route for the account in `slot`. It
   *  first waits for an INFO that repeats this id. */
  readonly moveId: string;
  readonly gossipMode: GossipMode;
  readonly lameDuck: boolean;
  /** A remote gateway and its URLs; "" if the INFO is about a server. */
  readonly gateway: string;
  readonly gatewayUrls: readonly string[];
  /** The names of the gateways that are connected to the sender, or null if the INFO is about something else.
   *  Only Isthmus sends this. */
  readonly regionServers: readonly string[] | null;
  /** The secret key with which the sender signs reply subjects (see src/access/border/reply-tag.ts), or "" if
   *  the INFO is about something else. Only Isthmus sends this. */
  readonly replyKey: string;
  /** Changes of the servers that are connected to the sender, or null if the INFO is about something else.
   *  Only Isthmus sends this. */
  readonly peerChanges: PeerChanges | null;
  readonly report: Report | null;
}

export function routeInfo(fields: Fields): RouteInfo {
  const mode = whole(fields, "gossip_mode");
  return {
    serverId: text(fields, "server_id"),
    serverName: text(fields, "server_name"),
    version: text(fields, "version"),
    proto: whole(fields, "proto"),
    host: text(fields, "host"),
    port: whole(fields, "port"),
    url: text(fields, "ip"),
    headers: flag(fields, "headers"),
    isIsthmus: flag(fields, "isthmus"),
    authRequired: flag(fields, "auth_required"),
    compression: text(fields, "compression"),
    cluster: text(fields, "cluster"),
    origins: originSupport(fields),
    addresses: {
      clients: entries(fields, "connect_urls") ?? [],
      webSocket: entries(fields, "ws_connect_urls") ?? [],
      leafs: entries(fields, "leafnode_urls") ?? [],
      gateway: text(fields, "gateway_url"),
    },
    poolSize: Math.min(whole(fields, "route_pool_size"), POOL_SIZE_MAX),
    slot: text(fields, "route_account") || whole(fields, "route_pool_idx"),
    moveId: text(fields, "route_acc_add_reqid"),
    gossipMode: mode === 1 || mode === 2 ? mode : 0,
    lameDuck: flag(fields, "ldm"),
    gateway: text(fields, "gateway"),
    gatewayUrls: entries(fields, "gateway_urls") ?? [],
    regionServers: entries(fields, "isthmus_regions"),
    replyKey: text(fields, "isthmus_reply_key"),
    peerChanges: fields.has(PEERS_FIELD) ? readPeerChanges(fields.get(PEERS_FIELD)) : null,
    report: fields.has(REPORT_FIELD) ? readReport(fields.get(REPORT_FIELD), "", null) : null,
  };
}

/** Parses a response to `$SYS.REQ.SERVER.<id>.ROUTEZ`, and returns the accounts that have a dedicated route.
 *  The list is empty if the payload is not such a response. */
export function dedicatedAccounts(payload: Uint8Array): readonly string[] {
  const routes = membersOf(readObject(payload, 0, payload.length)?.get("data"))?.get("routes");
  if (!Array.isArray(routes)) return [];
  const values = routes.map((route) => membersOf(route)?.get("account"));
  return values.filter((value): value is string => typeof value === "string" && value !== "");
}

function originSupport(fields: Fields): OriginSupport {
  const unnamed = flag(fields, "ln");
  return { names: unnamed || flag(fields, "lnoc"), removes: unnamed || flag(fields, "lnocu"), unnamed };
}
