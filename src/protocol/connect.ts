// Parses the CONNECT of clients and gateways. The peer is not trusted, and as in nats-server, a field of the
// wrong type makes the whole line invalid. Sources: gateway.md §1.3; client-and-auth.md §1.3.

import { type Fields, flag, number, readObject, text } from "./documents.ts";
import { resumableVersion } from "./resumable-field.ts";

/** The fields of CONNECT that nats-server reads for every kind of connection, with their types. Source:
 *  ClientOpts in client.go of nats-server 2.15. */
const CONNECT_TYPES: ReadonlyMap<string, string> = new Map(
  Object.entries({
    boolean: "echo verbose pedantic tls_required new_account headers no_responders",
    string: "user pass auth_token nkey jwt sig proxy_sig account remote_account name lang version",
    number: "protocol",
    object: "import export",
  }).flatMap(([type, names]) => names.split(" ").map((name) => [name, type] as const)),
);

/** Returns a CONNECT's fields, or null if it is not a JSON object or a field has a type that nats-server
 *  would reject. A null field counts as absent. */
export function readConnect(buf: Uint8Array, from: number, to: number): Fields | null {
  const fields = readObject(buf, from, to);
  if (fields === null) return null;
  for (const [name, value] of fields) {
    const type = CONNECT_TYPES.get(name);
    if (type !== undefined && value !== null && typeof value !== type) return null;
  }
  return Number.isInteger(fields.get("protocol") ?? 0) ? fields : null;
}

/** The fields of a CONNECT from a gateway or a client. */
export interface Connect {
  verbose: boolean;
  pedantic: boolean;
  echo: boolean;
  headers: boolean;
  noResponders: boolean;
  protocol: number;
  user: string;
  pass: string;
  token: string;
  nkey: string;
  jwt: string;
  sig: string;
  name: string;
  lang: string;
  version: string;
  account: string;
  gateway: string;
  cluster: string;
  /** The version of the resumable link that starts after this line, or 0 if none starts. */
  resumableVersion: number;
}

const SERVER_DEFAULTS: Connect = {
  verbose: false,
  pedantic: false,
  echo: true,
  headers: false,
  noResponders: false,
  protocol: 0,
  user: "",
  pass: "",
  token: "",
  nkey: "",
  jwt: "",
  sig: "",
  name: "",
  lang: "",
  version: "",
  account: "",
  gateway: "",
  cluster: "",
  resumableVersion: 0,
};

/** The options that apply to a client until it sends CONNECT. */
export const NO_CONNECT: Connect = { ...SERVER_DEFAULTS, verbose: true, pedantic: true };

/** Converts a CONNECT's fields. An absent field keeps its value from `before`, the connection's previous
 *  CONNECT. `server` is true for a gateway. */
export function connect(
  fields: Fields,
  server: boolean,
  before = server ? SERVER_DEFAULTS : NO_CONNECT,
): Connect {
  return {
    verbose: flag(fields, "verbose", before.verbose),
    pedantic: flag(fields, "pedantic", before.pedantic),
    echo: flag(fields, "echo", before.echo),
    headers: flag(fields, "headers", before.headers),
    noResponders: flag(fields, "no_responders", before.noResponders),
    protocol: number(fields, "protocol", before.protocol),
    user: text(fields, "user", before.user),
    pass: text(fields, "pass", before.pass),
    token: text(fields, "auth_token", before.token),
    nkey: text(fields, "nkey", before.nkey),
    jwt: text(fields, "jwt", before.jwt),
    sig: text(fields, "sig", before.sig),
    name: text(fields, "name", before.name),
    lang: text(fields, "lang", before.lang),
    version: text(fields, "version", before.version),
    account: text(fields, "account", before.account) || (flag(fields, "new_account") ? "new" : ""),
    gateway: text(fields, "gateway", before.gateway),
    cluster: text(fields, "cluster", before.cluster),
    resumableVersion: server ? resumableVersion(fields) : 0,
  };
}

/** Reports whether two CONNECTs have the same credentials and account. */
export function isSameLogin(one: Connect, other: Connect): boolean {
  const fields = ["user", "pass", "token", "nkey", "jwt", "sig", "account"] as const;
  return fields.every((field) => one[field] === other[field]);
}
