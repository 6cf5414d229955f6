// Parsers for the JSON of INFO and CONNECT. The peer is not trusted: every field is checked, unknown fields
// are ignored, and field names are case-insensitive. Sources: gateway.md §1.3, §1.4;
// client-and-auth.md §1.2, §1.3.

import { BACKSLASH, QUOTE } from "../lib/ascii.ts";
import { textOf } from "../lib/bytes.ts";
import { parseJson } from "../lib/json.ts";
import { IDENTITIES_FIELD } from "./account-identity.ts";
import { REPORTS_FIELD } from "./report.ts";
import { resumableVersion } from "./resumable-field.ts";

/** Maximum nesting depth. No valid INFO or CONNECT reaches it. */
const DEPTH_MAX = 16;

/** The field by which tunnels recognize each other; see src/tunnel/lines/extensions.ts. */
export const TUNNEL_FIELD = "isthmus_tunnel";

export type Fields = ReadonlyMap<string, unknown>;

/** Returns the members of a JSON object by lower-case name, or null when the bytes are not a JSON object. */
export function readObject(buf: Uint8Array, from: number, to: number): Fields | null {
  if (tooDeep(buf, from, to)) return null;
  let value: unknown;
  try {
    value = parseJson(textOf(buf, from, to));
  } catch {
    return null;
  }
  return membersOf(value);
}

/** Returns the members of a value by lower-case name, or null when it is not an object. */
export function membersOf(value: unknown): Fields | null {
  if (typeof value !== "object" || value === null || Array.isArray(value)) return null;
  const members = new Map<string, unknown>();
  for (const [name, member] of Object.entries(value)) members.set(name.toLowerCase(), member);
  return members;
}

/** Reports whether the JSON is nested too deeply. Brackets inside strings do not count: a password may
 *  contain them. */
function tooDeep(buf: Uint8Array, from: number, to: number): boolean {
  let depth = 0;
  let quoted = false;
  for (let i = from; i < to; i++) {
    const byte = buf[i];
    if (byte === QUOTE) quoted = !quoted;
    else if (quoted) i += byte === BACKSLASH ? 1 : 0;
    else if (byte === 0x7b || byte === 0x5b) depth++;
    else if (byte === 0x7d || byte === 0x5d) depth--;
    if (depth > DEPTH_MAX) return true;
  }
  return false;
}

export const text = (fields: Fields, name: string, absent = ""): string => {
  const value = fields.get(name);
  return typeof value === "string" ? value : absent;
};
export const flag = (fields: Fields, name: string, absent = false): boolean => {
  const value = fields.get(name);
  return typeof value === "boolean" ? value : absent;
};
export const number = (fields: Fields, name: string, absent = 0): number => {
  const value = fields.get(name);
  return typeof value === "number" && Number.isFinite(value) ? value : absent;
};
const texts = (fields: Fields, name: string): string[] => {
  const value = fields.get(name);
  return Array.isArray(value) ? value.filter((item): item is string => typeof item === "string") : [];
};

/** The fields of a gateway's INFO. */
export interface GatewayInfo {
  serverId: string;
  serverName: string;
  version: string;
  proto: number;
  headers: boolean;
  gateway: string;
  urls: string[];
  /** The one of `urls` that is the peer's own; "" if it names none. */
  url: string;
  /** An Isthmus tunnel has written this INFO for its nats-server. */
  isTunnel: boolean;
  /** The peer understands `_GR_.` replies. */
  newReplyPrefix: boolean;
  /** The peer switches every account to interest-only mode on its own. */
  interestOnly: boolean;
  /** The resumable link version that both sides support, or 0 if the peer offers no resumable links. */
  resumableVersion: number;
  /** The peer sends and reads Isthmus status reports (report.ts). */
  hasReports: boolean;
  /** The peer is the dialer, and will send the identities of its accounts (account-identity.ts). */
  hasIdentities: boolean;
  /** The `gateway_cmd` field: 0 for none, 1 for gossip, 2 to start a switch to interest-only mode, and 3 to
   *  complete it. */
  command: number;
  /** Base64 of an account name, or "". */
  commandPayload: string;
}

export function gatewayInfo(fields: Fields): GatewayInfo {
  return {
    serverId: text(fields, "server_id"),
    serverName: text(fields, "server_name"),
    version: text(fields, "version"),
    proto: number(fields, "proto"),
    headers: flag(fields, "headers"),
    gateway: text(fields, "gateway"),
    urls: texts(fields, "gateway_urls"),
    url: text(fields, "gateway_url"),
    isTunnel: fields.get(TUNNEL_FIELD) !== undefined,
    newReplyPrefix: flag(fields, "gateway_nrp"),
    interestOnly: flag(fields, "gateway_iom"),
    resumableVersion: resumableVersion(fields),
    hasReports: flag(fields, REPORTS_FIELD),
    hasIdentities: flag(fields, IDENTITIES_FIELD),
    command: number(fields, "gateway_cmd"),
    commandPayload: text(fields, "gateway_cmd_payload"),
  };
}

/** Decodes the account name in a command that starts or completes a switch to interest-only mode. Returns
 *  null if the payload is empty or not base64. */
export function commandAccount(payload: string): Uint8Array | null {
  if (payload === "" || !/^[A-Za-z0-9+/]+={0,2}$/.test(payload) || payload.length % 4 !== 0) return null;
  return Buffer.from(payload, "base64");
}
