// Parsers for the INFO and CONNECT of leaf nodes. The peer is not trusted: fields of the wrong type count as
// absent, lists are bounded, and invalid subjects are dropped. Source: leafnode.md §2.1, §2.2.

import { bytesOf } from "../lib/bytes.ts";
import { type Fields, flag, membersOf, number, text } from "./documents.ts";
import { resumableVersion } from "./resumable-field.ts";
import { isValidSubject } from "./subject/subject.ts";

/** Maximum number of entries read from a list. The rest is ignored. */
const LIST_ENTRIES_MAX = 1_024;
/** Maximum length of an entry in bytes. Longer entries are ignored. */
const ENTRY_BYTES_MAX = 4 * 1024;

/** The subjects allowed in one direction of a leaf node connection. Source: leafnode.md §8. */
export interface LeafPermission {
  /** Null allows every subject, and an empty list allows none. */
  readonly allow: readonly string[] | null;
  readonly deny: readonly string[];
}

/** The fields of an INFO on a leaf node connection, from the acceptor or the solicitor. */
export interface LeafInfo {
  serverId: string;
  serverName: string;
  version: string;
  proto: number;
  headers: boolean;
  /** 0 when absent. */
  clientId: number;
  nonce: string;
  /** The host:port addresses, without a scheme. Null means that the field is absent, so this is not a leaf
   *  node port. */
  urls: string[] | null;
  webSocketUrls: string[];
  cluster: string;
  /** The compression mode as received; null when absent. */
  compression: string | null;
  infoOnConnect: boolean;
  connectInfo: boolean;
  remoteAccount: string;
  tlsRequired: boolean;
  tlsVerify: boolean;
  /** In bytes; 0 when absent. */
  maxPayload: number;
  isSystem: boolean;
  /** Permission for messages from hub to spoke; null when absent. */
  import: LeafPermission | null;
  /** Permission for messages from spoke to hub; null when absent. */
  export: LeafPermission | null;
  jetStream: boolean;
  domain: string;
  /** Only the INFO of a gateway port has this field. */
  gateway: string;
  /** The resumable link version that both sides support, or 0 if the hub offers no resumable links. */
  resumableVersion: number;
}

export function leafInfo(fields: Fields): LeafInfo {
  return {
    serverId: text(fields, "server_id"),
    serverName: text(fields, "server_name"),
    version: text(fields, "version"),
    proto: whole(fields, "proto"),
    headers: flag(fields, "headers"),
    clientId: whole(fields, "client_id"),
    nonce: text(fields, "nonce"),
    urls: entries(fields, "leafnode_urls"),
    webSocketUrls: entries(fields, "ws_connect_urls") ?? [],
    cluster: text(fields, "cluster"),
    compression: text(fields, "compression") || null,
    infoOnConnect: flag(fields, "info_on_connect"),
    connectInfo: flag(fields, "connect_info"),
    remoteAccount: text(fields, "remote_account"),
    tlsRequired: flag(fields, "tls_required"),
    tlsVerify: flag(fields, "tls_verify"),
    maxPayload: whole(fields, "max_payload"),
    isSystem: flag(fields, "acc_is_sys"),
    import: permission(fields, "import", true),
    export: permission(fields, "export", false),
    jetStream: flag(fields, "jetstream"),
    domain: text(fields, "domain"),
    gateway: text(fields, "gateway"),
    resumableVersion: resumableVersion(fields),
  };
}

/** The fields of a CONNECT on a leaf node connection. An absent text is "". */
export interface LeafConnect {
  version: string;
  serverId: string;
  name: string;
  cluster: string;
  user: string;
  pass: string;
  token: string;
  nkey: string;
  jwt: string;
  sig: string;
  headers: boolean;
  /** The solicitor is the hub. */
  isHub: boolean;
  /** Subjects that the acceptor must not send to the solicitor. */
  denyPub: string[];
  isolate: boolean;
  compressMode: string;
  remoteAccount: string;
  protocol: number;
  /** Set by a gateway that dialed the wrong port. */
  gateway: string;
  /** Set by a client that dialed the wrong port. */
  lang: string;
  account: string;
  jetStream: boolean;
  domain: string;
  /** The version of the resumable link that starts after this line, or 0 if none starts. */
  resumableVersion: number;
}

export function leafConnect(fields: Fields): LeafConnect {
  return {
    version: text(fields, "version"),
    serverId: text(fields, "server_id"),
    name: text(fields, "name"),
    cluster: text(fields, "cluster"),
    user: text(fields, "user"),
    pass: text(fields, "pass"),
    token: text(fields, "auth_token"),
    nkey: text(fields, "nkey"),
    jwt: text(fields, "jwt"),
    sig: text(fields, "sig"),
    headers: flag(fields, "headers"),
    isHub: flag(fields, "is_hub"),
    // A shortened list does no harm, because the solicitor drops these messages too.
    denyPub: subjects(entries(fields, "deny_pub")),
    isolate: flag(fields, "isolate"),
    compressMode: text(fields, "compress_mode"),
    remoteAccount: text(fields, "remote_account"),
    protocol: whole(fields, "protocol"),
    gateway: text(fields, "gateway"),
    lang: text(fields, "lang"),
    account: text(fields, "account") || (flag(fields, "new_account") ? "new" : ""),
    jetStream: flag(fields, "jetstream"),
    domain: text(fields, "domain"),
    resumableVersion: resumableVersion(fields),
  };
}

/** Returns the field if it is a non-negative integer, and otherwise 0. */
export function whole(fields: Fields, name: string): number {
  const value = number(fields, name);
  return Number.isSafeInteger(value) && value > 0 ? value : 0;
}

/** Returns the strings of a list within LIST_ENTRIES_MAX and ENTRY_BYTES_MAX, or null when the field is not a
 *  list. */
export function entries(fields: Fields, name: string): string[] | null {
  const value = fields.get(name);
  if (!Array.isArray(value)) return null;
  const taken: string[] = [];
  for (const item of value) {
    if (taken.length === LIST_ENTRIES_MAX) break;
    if (typeof item === "string" && Buffer.byteLength(item) <= ENTRY_BYTES_MAX) taken.push(item);
  }
  return taken;
}

/** Returns the valid subjects in a list. */
function subjects(list: unknown): string[] {
  if (!Array.isArray(list)) return [];
  return list.filter((subject) => {
    if (typeof subject !== "string") return false;
    const bytes = bytesOf(subject);
    return isValidSubject(bytes, 0, bytes.length);
  });
}

/** Reads a permission. `emptyIsAll` says whether an empty `allow` list allows everything or nothing:
 *  nats-server reads it as everything in `import`, and as nothing in `export`. A list whose entries we all
 *  dropped as invalid always allows nothing, so that a restriction never turns into a permission. The
 *  lists are limited only by the length of the line, because the hub enforces every entry. */
function permission(fields: Fields, name: string, emptyIsAll: boolean): LeafPermission | null {
  const members = membersOf(fields.get(name));
  if (members === null) return null;
  const given = members.get("allow");
  const isAll = !Array.isArray(given) || (emptyIsAll && given.length === 0);
  return { allow: isAll ? null : subjects(given), deny: subjects(members.get("deny")) };
}
