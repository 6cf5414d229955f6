// Parses JSON in the system account: request bodies, which hold an endpoint's options and a server filter,
// and other servers' responses. The input is untrusted. Errors use the texts of Go's JSON decoder, because
// tools display them. Source: nats-server 2.15, events.go, monitor.go.

import { textOf } from "../../lib/bytes.ts";
import { IsthmusError } from "../../lib/errors.ts";
import { parseJson } from "../../lib/json.ts";

/** A request has failed. The status and the text become part of the response. */
export class RequestError extends IsthmusError {
  readonly code = "request";

  constructor(
    readonly status: number,
    text: string,
  ) {
    super(text);
  }
}

export type GoType = "string" | "bool" | "int" | "uint64" | "[]string";
export type BodyMembers = Readonly<Record<string, GoType>>;

/** The options of one kind of request, with Go's type names for error texts. */
export interface BodyShape {
  /** Such as ConnzEventOptions. */
  readonly outer: string;
  /** Such as ConnzOptions. */
  readonly inner: string;
  readonly members: BodyMembers;
}

export type BodyValues = ReadonlyMap<string, unknown>;

/** The options that select servers. A server that does not match sends no response. */
const FILTER: BodyMembers = {
  server_name: "string",
  cluster: "string",
  host: "string",
  exact_match: "bool",
  tags: "[]string",
  domain: "string",
};

/** Maximum body size in bytes; JSON.parse limits the nesting. */
const BODY_BYTES_MAX = 65_536;

/** Returns the body's known members, after checking their types. Throws RequestError. */
export function readValues(payload: Uint8Array, { outer, inner, members }: BodyShape): BodyValues {
  const values = new Map<string, unknown>();
  if (payload.length === 0) return values;
  const parsed = parse(payload);
  if (parsed === null) return values;
  if (typeof parsed !== "object" || Array.isArray(parsed)) {
    throw new RequestError(
      400,
      `json: cannot unmarshal ${kindOf(parsed)} into Go value of type server.${outer}`,
    );
  }
  const types = new Map(Object.entries({ ...FILTER, ...members }));
  for (const [written, value] of Object.entries(parsed)) {
    const name = written.toLowerCase();
    const kind = types.get(name);
    if (kind === undefined || value === null) continue;
    if (!isOfKind(value, kind)) {
      const owner = members[name] === undefined ? "EventFilterOptions" : inner;
      throw new RequestError(
        400,
        `json: cannot unmarshal ${kindOf(value, kind)} into Go struct field ${outer}.${owner}.${name} of type ${kind}`,
      );
    }
    values.set(name, value);
  }
  return values;
}

function parse(payload: Uint8Array): unknown {
  if (payload.length > BODY_BYTES_MAX) throw new RequestError(400, "request body too large");
  const text = textOf(payload).toWellFormed();
  try {
    return parseJson(text);
  } catch {
    throw new RequestError(400, syntaxFault(text));
  }
}

/** Uses Go's text for the most common errors. */
function syntaxFault(text: string): string {
  const first = text.trimStart()[0];
  if (first === undefined) return "unexpected end of JSON input";
  if (!'{["-0123456789tfn'.includes(first))
    return `invalid character ${quoted(first)} looking for beginning of value`;
  const last = text.trimEnd().at(-1)!;
  return "}]".includes(last)
    ? `invalid character ${quoted(last)} in JSON input`
    : "unexpected end of JSON input";
}

function quoted(character: string): string {
  return character === "'" ? `'\\''` : `'${JSON.stringify(character).slice(1, -1).replace('\\"', '"')}'`;
}

/**
 * Returns Go's name for the type of a JSON value. For a number that is not a valid integer, Go's text
 * includes the value.
 */
function kindOf(value: unknown, wanted?: GoType): string {
  if (Array.isArray(value)) return "array";
  if (typeof value === "boolean") return "bool";
  const showsValue = typeof value === "number" && (wanted === "int" || wanted === "uint64");
  return showsValue ? `number ${value}` : typeof value;
}

function isOfKind(value: unknown, kind: GoType): boolean {
  switch (kind) {
    case "bool":
      return typeof value === "boolean";
    case "string":
      return typeof value === "string";
    case "[]string":
      return Array.isArray(value) && value.every((each) => typeof each === "string");
    case "int":
      return Number.isInteger(value) && Math.abs(value as number) <= 2 ** 63;
    case "uint64":
      return Number.isInteger(value) && (value as number) >= 0 && (value as number) <= 2 ** 64;
  }
}

/** The properties of this server that a filter can match. */
export interface ServerProperties {
  readonly name: string;
  readonly host: string;
  readonly cluster: string;
  readonly tags: readonly string[];
  /** The JetStream domain. It is undefined if the server has none. */
  readonly domain: string | undefined;
}

/** Whether the request's server filter matches this server. */
export function isSelected(values: BodyValues, self: ServerProperties): boolean {
  const exact = values.get("exact_match") === true;
  const fits = (name: string, own: string): boolean => {
    const wanted = (values.get(name) as string | undefined) ?? "";
    return wanted === "" || (exact ? own === wanted : own.includes(wanted));
  };
  if (!fits("server_name", self.name) || !fits("host", self.host) || !fits("cluster", self.cluster))
    return false;
  const tags = (values.get("tags") as readonly string[] | undefined) ?? [];
  if (!tags.every((tag) => self.tags.includes(tag.trim().toLowerCase()))) return false;
  const domain = values.get("domain");
  return !domain || domain === self.domain;
}

type Parsed = Readonly<Record<string, unknown>>;

/** Maximum response size in bytes: enough for the STATSZ of a server with hundreds of gateways. */
const RESPONSE_BYTES_MAX = 1_048_576;

/** The value as an object; an empty object for any other value. */
export function fieldsOf(value: unknown): Parsed {
  return typeof value === "object" && value !== null ? (value as Parsed) : {};
}

/** The object in the payload; an empty object if there is none. */
export function parsedObject(payload: Uint8Array): Parsed {
  if (payload.length === 0 || payload.length > RESPONSE_BYTES_MAX) return {};
  try {
    return fieldsOf(parseJson(textOf(payload)));
  } catch {
    return {};
  }
}
