// Writes the control lines of the leaf node protocol. Each function says whether the acceptor or the
// solicitor sends its line. Source: leafnode.md §2.1, §2.2, §3, §9.2.

import { jsonOf } from "../lib/json.ts";
import type { LeafPermission } from "./leaf-documents.ts";
import { resumableField } from "./resumable-field.ts";

/** The fields that describe an acceptor on one connection. */
export interface LeafServerInfo {
  readonly serverId: string;
  readonly serverName: string;
  readonly version: string;
  readonly host: string;
  readonly port: number;
  readonly headers: boolean;
  readonly maxPayload: number;
  /** "" omits the field. */
  readonly cluster: string;
  /** The JetStream domain; NO_JETSTREAM if it is absent. */
  readonly domain?: string | undefined;
  /** The connection's id. It must be above 0, or the solicitor concludes that this is not a leaf node
   *  port. */
  readonly clientId: number;
  /** "" omits the field. */
  readonly nonce: string;
  /** The leaf node addresses, as host:port. They must include this server's own, or solicitors up to 2.14
   *  conclude that this is not a leaf node port. */
  readonly urls: readonly string[];
  readonly webSocketUrls: readonly string[];
  readonly tlsRequired: boolean;
  readonly tlsVerify: boolean;
  /** The configured compression mode. Null omits the field, which means that compression is not supported. */
  readonly compression: string | null;
  /** True if the acceptor offers a resumable link. */
  readonly offersResumable: boolean;
}

/** The additional fields of the INFO that answers CONNECT. */
export interface LeafBinding {
  /** The account to which the connection was bound. */
  readonly remoteAccount: string;
  readonly isSystem: boolean;
  /** Permission for messages from hub to spoke; null omits the field. */
  readonly import: LeafPermission | null;
  /** Permission for messages from spoke to hub; null omits the field. */
  readonly export: LeafPermission | null;
}

/**
 * The JetStream domain that this server announces if none is configured. No real domain can equal it, because
 * nats-server allows no dot in a JetStream domain. This server needs a domain of its own for the following
 * reason. When both ends of a connection in the system account have the same domain, or both have none,
 * nats-server treats them as one JetStream: it sends its Raft messages to this server, and a cluster that
 * dialed this server waits forever for a leader here. Source: addLeafNodeConnection in leafnode.go of
 * nats-server.
 */
export const NO_JETSTREAM = "no.jetstream";

const line = (word: string, document: object): string => `${word} ${jsonOf(document)}\r\n`;

/** Returns undefined for an empty value, because JSON.stringify omits undefined fields. */
const some = <T extends string | readonly string[]>(value: T): T | undefined =>
  value.length > 0 ? value : undefined;
const set = (value: boolean): true | undefined => value || undefined;

/** Returns the fields that every INFO of an acceptor has. */
function listenerFields(info: LeafServerInfo): object {
  return {
    server_id: info.serverId,
    server_name: info.serverName,
    version: info.version,
    proto: 3, // The peer may send message traces (leafnode.md §2.1).
    go: "",
    host: info.host,
    port: info.port,
    headers: info.headers,
    auth_required: true,
    tls_required: set(info.tlsRequired),
    tls_verify: set(info.tlsVerify),
    max_payload: info.maxPayload,
    cluster: some(info.cluster),
    domain: info.domain ?? NO_JETSTREAM,
    info_on_connect: true,
    leafnode_urls: info.urls,
    ws_connect_urls: some(info.webSocketUrls),
  };
}

/** Acceptor only. Returns the first INFO of a connection. */
export function leafInfoLine(info: LeafServerInfo): string {
  const { clientId, nonce, compression, offersResumable } = info;
  return line("INFO", {
    ...listenerFields(info),
    client_id: clientId,
    nonce: some(nonce),
    compression: compression ?? undefined,
    ...resumableField(offersResumable),
  });
}

/** Acceptor only. Returns the INFO that answers CONNECT. */
export function leafConnectedInfoLine(info: LeafServerInfo, more: LeafBinding): string {
  return line("INFO", {
    ...listenerFields(info),
    client_id: info.clientId,
    connect_info: true,
    remote_account: more.remoteAccount,
    acc_is_sys: set(more.isSystem),
    import: permission(more.import),
    export: permission(more.export),
  });
}

/** Acceptor only. Returns the INFO that announces a change, or that the acceptor is about to shut down. */
export function leafUpdateInfoLine(info: LeafServerInfo, isLameDuck = false): string {
  return line("INFO", { ...listenerFields(info), ldm: set(isLameDuck) });
}

/** Solicitor only. Returns the INFO after which both sides use S2. `maxPayload` is the largest message that
 *  the solicitor accepts, in bytes; no other line carries it. */
export function leafCompressionInfoLine(clientId: number, mode: string, maxPayload: number): string {
  return line("INFO", {
    server_id: "",
    server_name: "",
    version: "",
    proto: 0,
    go: "",
    host: "",
    port: 0,
    headers: false,
    max_payload: maxPayload,
    client_id: clientId,
    compression: mode,
  });
}

/** Returns a permission in its JSON form. A permission that allows nothing is written as a deny of `>`,
 *  because nats-server's JSON omits empty lists. */
export function permission(from: LeafPermission | null): object | undefined {
  if (from === null) return undefined;
  if (from.allow?.length === 0) return { deny: [">"] };
  return { allow: from.allow ?? undefined, deny: some(from.deny) };
}

/** The fields that describe a solicitor. Null and "" omit a field. */
export interface LeafConnectFields {
  readonly version: string;
  readonly serverId: string;
  readonly name: string;
  readonly cluster: string;
  /** The JetStream domain; NO_JETSTREAM if it is absent. */
  readonly domain?: string | undefined;
  readonly user: string | null;
  readonly pass: string | null;
  /** If the URL has a user but no password, that text is sent both as this token and as `user`. */
  readonly authToken: string | null;
  readonly nkey: string | null;
  readonly jwt: string | null;
  /** Signature of the nonce, base64url without padding. */
  readonly sig: string | null;
  readonly headers: true;
  readonly isHub: boolean;
  /** Subjects that the acceptor must not send to this server. */
  readonly denyPub: readonly string[];
  readonly isolate: boolean;
  /** The compression mode in effect on this side. */
  readonly compressMode: string;
  /** The name of the local account. */
  readonly remoteAccount: string;
  /** True if all bytes after this line belong to a resumable link. Set it only if the acceptor offered
   *  one. */
  readonly beginsResumable: boolean;
}

/** Solicitor only. Returns the CONNECT. It never contains `lang`, `account` or `gateway`, because acceptors
 *  reject them. */
export function leafConnectLine(fields: LeafConnectFields): string {
  return line("CONNECT", {
    version: fields.version,
    nkey: fields.nkey ?? undefined,
    jwt: fields.jwt ?? undefined,
    sig: fields.sig ?? undefined,
    user: fields.user ?? undefined,
    pass: fields.pass ?? undefined,
    auth_token: fields.authToken ?? undefined,
    server_id: fields.serverId,
    name: fields.name,
    is_hub: set(fields.isHub),
    cluster: some(fields.cluster),
    domain: fields.domain ?? NO_JETSTREAM,
    headers: fields.headers,
    deny_pub: some(fields.denyPub),
    isolate: set(fields.isolate),
    protocol: 3, // As in INFO.
    compress_mode: some(fields.compressMode),
    remote_account: some(fields.remoteAccount),
    ...resumableField(fields.beginsResumable),
  });
}
