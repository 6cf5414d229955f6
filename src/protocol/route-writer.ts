// Writers for the control lines of routes. Source: route.md §1, §3, §5.

import { jsonOf } from "../lib/json.ts";
import { authority } from "../lib/system-error.ts";
import type { LeafPermission } from "./leaf-documents.ts";
import { permission } from "./leaf-writer.ts";
import type { GossipMode, PoolSlot, RouteInfo, ServerAddresses } from "./route-documents.ts";

/** The fields that describe this server on routes. */
export interface RouteIdentity {
  readonly serverId: string;
  readonly serverName: string;
  readonly version: string;
  readonly cluster: string;
  readonly host: string;
  readonly port: number;
  /** True if other servers must dial `host` and `port`, rather than the address that our connection comes
   *  from. */
  readonly isAdvertised: boolean;
  readonly maxPayload: number;
  readonly authRequired: boolean;
  readonly tlsRequired: boolean;
  readonly addresses: ServerAddresses;
  /** The subjects that this server accepts from other servers (`import`), and sends to them (`export`). */
  readonly import: LeafPermission;
  readonly export: LeafPermission;
}

const line = (word: string, document: object): string => `${word} ${jsonOf(document)}\r\n`;

/** Returns undefined for an empty value, because JSON.stringify omits undefined fields. */
const some = <T extends string | readonly string[]>(value: T): T | undefined =>
  value.length > 0 ? value : undefined;
const set = (value: boolean): true | undefined => value || undefined;

const ruleOf = (rule: LeafPermission): object | undefined =>
  rule.allow === null && rule.deny.length === 0 ? undefined : permission(rule);

export function routeUrl(host: string, port: number): string {
  return `nats-route://${authority(host, port)}/`;
}

/** What one INFO says besides the server's identity. */
interface RouteInfoDetails {
  /** The configured or the negotiated compression mode. Sent only during the handshake. */
  readonly compression?: string;
  readonly gossipMode?: GossipMode | undefined;
  readonly isLameDuck?: boolean;
  /** The number of pooled routes between two servers. With 0, one connection carries all accounts. */
  readonly poolSize?: number;
  readonly slot?: PoolSlot;
}

/** Returns the INFO about this server. */
export function routeInfoLine(
  self: RouteIdentity,
  { compression, gossipMode = 0, isLameDuck = false, poolSize = 0, slot = 0 }: RouteInfoDetails,
): string {
  const { clients, webSocket, leafs, gateway } = self.addresses;
  return line("INFO", {
    server_id: self.serverId,
    server_name: self.serverName,
    version: self.version,
    proto: 3, // The peer may send message traces.
    go: "",
    host: self.host,
    port: self.port,
    headers: true,
    auth_required: set(self.authRequired),
    tls_required: set(self.tlsRequired),
    tls_verify: set(self.tlsRequired),
    max_payload: self.maxPayload,
    ip: self.isAdvertised ? routeUrl(self.host, self.port) : undefined,
    cluster: self.cluster,
    connect_urls: some(clients),
    ws_connect_urls: some(webSocket),
    leafnode_urls: some(leafs),
    gateway_url: some(gateway),
    lnoc: true,
    lnocu: true,
    ln: true,
    isthmus: true, // nats-server ignores it.
    compression,
    gossip_mode: gossipMode || undefined,
    route_pool_size: poolSize || undefined,
    ...slotFields(slot),
    ldm: set(isLameDuck),
    import: ruleOf(self.import),
    export: ruleOf(self.export),
  });
}

function slotFields(slot: PoolSlot): object {
  return typeof slot === "string" ? { route_account: slot } : { route_pool_idx: slot || undefined };
}

/** Returns the INFO that tells another Isthmus server which gateways are connected to this one. */
export function routeRegionsLine(serverId: string, gateways: readonly string[]): string {
  return line("INFO", { server_id: serverId, isthmus_regions: gateways });
}

/** Returns the INFO that gives another Isthmus server the secret key with which we sign reply subjects (see
 *  src/access/border/reply-tag.ts). Send it only after that server has authenticated. */
export function routeReplyKeyLine(serverId: string, key: string): string {
  return line("INFO", { server_id: serverId, isthmus_reply_key: key });
}

/** Solicitor only. Returns the CONNECT, which precedes the INFO. */
export function routeConnectLine(self: RouteIdentity, user: string | null, password: string | null): string {
  return line("CONNECT", {
    echo: true,
    verbose: false,
    pedantic: false,
    user: user ?? undefined,
    pass: user === null ? undefined : (password ?? ""),
    tls_required: self.tlsRequired,
    headers: true,
    name: self.serverId,
    cluster: self.cluster,
    lnoc: true,
    lnocu: true,
    ln: true,
  });
}

/** Returns the INFO that confirms a peer's request to move an account to a dedicated route. `moveId` is the
 *  id of that request. */
export function routeMovedLine(moveId: string): string {
  return line("INFO", { route_acc_add_reqid: moveId });
}

/** Returns the INFO that announces a new server to the other servers, which then dial it at `url`. It is sent
 *  once for the route pool, and once for each account with a dedicated route. */
export function routeGossipLine(
  of: RouteInfo,
  url: string,
  gossipMode: GossipMode,
  account?: string,
): string {
  return line("INFO", {
    server_id: of.serverId,
    server_name: of.serverName,
    version: of.version,
    proto: of.proto,
    go: "",
    host: of.host,
    port: of.port,
    headers: of.headers,
    auth_required: set(of.authRequired),
    max_payload: 0,
    ip: url,
    cluster: of.cluster,
    gossip_mode: gossipMode || undefined,
    route_account: account,
  });
}
