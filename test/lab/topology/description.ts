// The description of a topology: clusters of real servers, their gateways, and the leaf node links between
// them. The same description runs with nats-servers, with Isthmus, and with one in place of the other.

import type { Shape } from "../faults/link-direction.ts";
import type { JsonObject, Kind } from "../member.ts";
import type { Site } from "../wan/wan.ts";

export interface Description {
  readonly clusters: readonly ClusterSpec[];
  readonly links?: readonly LeafLink[];
}

/** Keys for all servers of a cluster, or for each by its index. */
export type PerServer = JsonObject | ((index: number) => JsonObject);

export interface ClusterSpec {
  readonly name: string;
  /** What each server is; a list gives their number too. */
  readonly kind: Kind | readonly Kind[];
  /** Starts each server in place of the usual program for its kind. */
  readonly command?: readonly string[];
  /** Number of servers of one kind, connected by routes. They are named `<cluster>1`, `<cluster>2`, … */
  readonly servers?: 1 | 2 | 3;
  /** A single server is named so too. Otherwise it has the name of its cluster. */
  readonly numbered?: boolean;
  /** The servers in `cluster.routes` of each server, by index; absent: all. */
  readonly seeds?: (index: number) => readonly number[];
  /** Added to the cluster block. A single server has such a block only with this key. */
  readonly cluster?: PerServer;
  /** The clusters in `gateway.gateways`; no gateway block if absent. `east` stands for all `east/…` too. */
  readonly gateways?: readonly string[];
  /** Added to the gateway block, for example authorization. */
  readonly gateway?: JsonObject;
  /** "user:password" for the URLs of another cluster's gateways. */
  readonly credentials?: Readonly<Record<string, string>>;
  /** Names of its accounts. A client of account X logs in as "X-user". If absent, all clients are in $G. */
  readonly accounts?: readonly string[];
  /** Added to the leafnodes block, for example authorization, tls, compression. Null: no such block. */
  readonly leafnodes?: JsonObject | null;
  /** Remotes that are not clusters of the description. */
  readonly remotes?: readonly JsonObject[];
  /** Added to the websocket block, which accepts leaf nodes too; no such block if absent. */
  readonly websocket?: JsonObject;
  /** A small JetStream with a store per server, for every account but the system account. "accounts": no
   *  store; the accounts may use JetStream of other servers. */
  readonly jetstream?: boolean | "accounts";
  /** The domain of that JetStream. */
  readonly domain?: string;
  /** Added to the top level, for example max_payload. */
  readonly top?: PerServer;
  /** Puts a tap before each leaf node listener, or without one before each gateway listener, and advertises
   *  the tap's address. The links have plain lines, which tests can read. A shape makes them slow or long. */
  readonly tapped?: boolean | Shape;
  /** Puts taps into all its connections with other servers, so that faults can cut them. */
  readonly cabled?: boolean;
  /** Runs in this site of a packet network, where no tap reaches it. Others dial the site's host name. */
  readonly site?: Site;
  /** Does not start with the others. */
  readonly stopped?: boolean;
}

export interface LeafLink {
  /** The dialing cluster (each of its servers dials) and the accepting cluster (all its servers are
   *  configured). */
  readonly from: string;
  readonly to: string;
  /** An alternative to `to`; its URLs follow those of `to`. */
  readonly or?: string;
  /** For each dialing server, the index of the only server of `to` in its URLs. */
  readonly only?: (index: number) => number;
  /** The account of the dialing server and, if the accepting server has accounts, the account whose user it
   *  logs in as. */
  readonly account?: string;
  /** "user:password" for the URLs instead; "" for no login. */
  readonly login?: string;
  readonly scheme?: "nats-leaf" | "nats" | "tls" | "ws" | "wss";
  /** The path of the URLs. */
  readonly path?: string;
  /** Added to the remote, for example tls, credentials, deny_imports. */
  readonly remote?: JsonObject;
}

export function kindsOf({ kind, servers = 1 }: ClusterSpec): readonly Kind[] {
  return typeof kind === "string" ? Array.from({ length: servers }, () => kind) : kind;
}

/** The login of an account's user, as in `accountsOf`. */
export function loginOf(account: string): { user: string; pass: string } {
  return { user: `${account}-user`, pass: `${account}-pass` };
}

/** An accounts block in which account X has the one user "X-user" with the password "X-pass". */
export function accountsOf(names: readonly string[]): JsonObject {
  const account = (name: string) => [name, { users: [{ user: `${name}-user`, password: `${name}-pass` }] }];
  return Object.fromEntries(names.map(account)) as JsonObject;
}
