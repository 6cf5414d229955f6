// The INFO and CONNECT fields that a tunnel forwards, which are those that nats-server 2.8 to 2.15 sends on a
// gateway connection. Source: gateway.md §1.3, §1.4.
//
// A tunnel never forwards the JSON that it received, because Go could read it differently: Go accepts
// `gateway_urlſ` for `gateway_urls`, and takes the last non-null value of a repeated name. Instead, the
// tunnel writes each known field once, with the value that it used for its own checks. Fields of newer
// servers are dropped too, because they could enable protocol operations that a tunnel cannot parse.

import { jsonOf } from "../../lib/json.ts";
import { readConnect } from "../../protocol/connect.ts";
import { commandAccount, type Fields, number, readObject } from "../../protocol/documents.ts";

export type JsonVerb = "INFO" | "CONNECT";

/** Fields with this prefix apply to one hop only, and are never forwarded. */
const OWN_PREFIX = "isthmus_";

/** The highest known `proto`, which announces message traces, and the highest known `gateway_cmd`. */
const PROTO_MAX = 3;
const COMMAND_MAX = 3;

/** For each Go type, a check that Go would accept the JSON value and read it as we do. */
const TYPES = {
  bool: (value) => typeof value === "boolean",
  string: isText,
  strings: (value) => Array.isArray(value) && value.every(isText),
  int32: (value) => typeof value === "number" && value === (value | 0),
  byte: (value) => typeof value === "number" && value === (value & 0xff),
  bytes: (value) => typeof value === "string" && (value === "" || commandAccount(value) !== null),
} as const satisfies Record<string, (value: unknown) => boolean>;

type Type = keyof typeof TYPES;

const KNOWN: Readonly<Record<JsonVerb, ReadonlyMap<string, Type>>> = {
  INFO: typesByName({
    string: "server_id server_name version go host gateway gateway_url",
    bool: "headers auth_required tls_required tls_verify gateway_nrp gateway_iom",
    int32: "proto port max_payload",
    strings: "gateway_urls",
    byte: "gateway_cmd",
    bytes: "gateway_cmd_payload",
  }),
  CONNECT: typesByName({
    string: "user pass name cluster gateway",
    bool: "echo verbose pedantic tls_required headers",
  }),
};

/** The parser for each verb's JSON. It returns the fields, or null if the JSON is not an object or a known
 *  field has the wrong type. */
export const READERS: Readonly<Record<JsonVerb, typeof readObject>> = {
  INFO: (buf, from, to) => checked("INFO", readObject(buf, from, to)),
  CONNECT: (buf, from, to) => checked("CONNECT", readConnect(buf, from, to)),
};

/** Returns a complete INFO or CONNECT line. It contains the known fields of `fields`, overridden by
 *  `changes`. */
export function lineOf(verb: JsonVerb, fields: Fields, changes: object = {}): string {
  const kept = new Map([...fields].filter(([name, value]) => KNOWN[verb].has(name) && value !== null));
  if (number(kept, "proto") > PROTO_MAX) kept.set("proto", PROTO_MAX);
  return `${verb} ${jsonOf({ ...Object.fromEntries(kept), ...changes })}\r\n`;
}

/** Whether the INFO has an unknown `gateway_cmd`. Its other fields may then mean something different. */
export function isUnknownCommand(info: Fields): boolean {
  return number(info, "gateway_cmd") > COMMAND_MAX;
}

/** Describes, for the log, each part of the line that this version does not know. */
export function unknownParts(verb: JsonVerb, fields: Fields): string[] {
  const names = [...fields.keys()].filter((name) => !KNOWN[verb].has(name) && !name.startsWith(OWN_PREFIX));
  const parts = names.map((name) => `the field "${name}" of ${verb}`);
  if (verb === "CONNECT") return parts;
  if (number(fields, "proto") > PROTO_MAX) parts.push(`a proto above ${PROTO_MAX}`);
  if (isUnknownCommand(fields)) parts.push(`the gateway_cmd ${number(fields, "gateway_cmd")}`);
  return parts;
}

function checked(verb: JsonVerb, fields: Fields | null): Fields | null {
  for (const [name, value] of fields ?? []) {
    const type = KNOWN[verb].get(name);
    if (type !== undefined && value !== null && !TYPES[type](value)) return null;
  }
  return fields;
}

function isText(value: unknown): boolean {
  return typeof value === "string";
}

function typesByName(names: Partial<Record<Type, string>>): Map<string, Type> {
  const entries = Object.entries(names) as [Type, string][];
  return new Map(entries.flatMap(([type, list]) => list.split(" ").map((name) => [name, type] as const)));
}
