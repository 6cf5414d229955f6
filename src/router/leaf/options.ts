// Defines the options of accepted and solicited leaf node connections.

import type { LeafDialOptions, LeafUrl } from "../../connection/dialing/targets.ts";
import type { Millis } from "../../lib/clock.ts";
import type { ResumableOptions } from "../../wan/options.ts";
import type { LinkOptions } from "../../wan/queueing/options.ts";
import type { CompressionOptions } from "../inter-server/compression.ts";

/** This server's identity, as INFO and CONNECT show it. */
export interface LeafIdentity {
  readonly serverId: string;
  readonly serverName: string;
  /** The nats-server version whose behavior is implemented. */
  readonly version: string;
  readonly cluster: string;
  /** The cluster name for logging in at hubs, if it differs from `cluster`: see
   *  src/router/sidecar/failover/presence.ts. */
  readonly loginCluster?: string;
  /** The JetStream domain. It is absent if the server has none. */
  readonly domain?: string | undefined;
  /** The accounts for which `default_js_domain` is "". */
  readonly emptyDomainAccounts?: ReadonlySet<string>;
  readonly maxPayload: number;
}

/** A user of `leafnodes.authorization`. The password is plain text or a bcrypt hash. */
export interface LeafUser {
  readonly user: string;
  readonly password: string;
  /** The user's account. If it is null, the account of the `authorization` block or the global account
   *  applies. */
  readonly account: string | null;
}

/** Logins that `leafnodes.authorization` accepts. Source: leafnode.md §7. */
export interface LeafAuthorization {
  readonly users: readonly LeafUser[];
  /** The public key of the only leaf node that may log in, or null if none is configured. */
  readonly nkey: string | null;
  /** The account of users that have none of their own, or null for the global account. */
  readonly account: string | null;
}

/** Limits of all leaf node connections, accepted and solicited. */
export interface LeafLimits {
  readonly pingMillis: Millis;
  readonly pingMax: number;
  /** Maximum pending bytes of one connection; further messages are dropped and counted. */
  readonly pendingMax: number;
  readonly link: LinkOptions;
  /** Maximum bytes of a control line from a logged-in leaf node. */
  readonly maxControlLine: number;
}

export interface LeafListenOptions {
  /** The host and port that INFO announces. */
  readonly host: string;
  readonly port: number;
  /** The `host:port` of every leaf node listener in this cluster, including ours. It is sent as
   *  leafnode_urls. */
  readonly urls: readonly string[];
  /** Like `urls`, for WebSocket listeners; empty without such a listener. */
  readonly webSocketUrls: readonly string[];
  readonly authTimeoutMillis: Millis;
  readonly compression: CompressionOptions;
  /** The oldest version that a leaf node may have, as x.y.z, or null to accept any version. */
  readonly minVersion: string | null;
  /** No leaf node gets the interest of other leaf nodes. */
  readonly isolate: boolean;
  /** Leaf nodes that have left, or whose logins keep failing, are reported as problems. */
  readonly reportsMissing: boolean;
  readonly tlsRequired: boolean;
  readonly tlsVerify: boolean;
  /** Whether TLS begins before INFO. A number means: wait this long for the leaf node to begin TLS, and send
   *  INFO first if it does not. */
  readonly handshakeFirst: boolean | Millis;
  /** The user is taken from the leaf node's TLS certificate. */
  readonly verifyAndMap: boolean;
  /** The logins that leaf nodes may use. If it is null, they log in like clients. */
  readonly authorization: LeafAuthorization | null;
}

/** Contents of a .creds file. */
export interface LeafCredentials {
  readonly jwt: string;
  readonly seed: string;
  /** The public key of the user's account in the cluster; "" if the JWT cannot be decoded. */
  readonly clusterAccount: string;
  /** When the user expires, in milliseconds since 1970; Infinity if the user does not expire. */
  readonly expiresAt: Millis;
  /** The user's maximum payload in bytes, or -1 for no limit. */
  readonly payloadMax: number;
}

export interface LeafRemoteOptions extends LeafDialOptions {
  readonly urls: readonly LeafUrl[];
  /** The connection's local account. It is "" for a remote with `inspect`. */
  readonly account: string;
  /** The hub's name for the login's account, if it is configured. */
  readonly remoteAccount?: string | null;
  readonly credentials: LeafCredentials | null;
  /** The path of the credentials file, if there is one. */
  readonly credentialsFile?: string | null;
  readonly nkeySeed: string | null;
  readonly denyImports: readonly string[];
  readonly denyExports: readonly string[];
  /** The connection only reads the cluster's imports, and belongs to no account. The default is false. */
  readonly inspect?: boolean;
  /** Whether this server acts as the hub, even though it dials the remote. */
  readonly hub: boolean;
  /** Does not send the interest of other leaf nodes over this connection. */
  readonly isolate: boolean;
  /** Asks the hub not to send us the interest of its other leaf nodes. */
  readonly requestIsolation: boolean;
  readonly disabled: boolean;
  readonly noRandomize: boolean;
  readonly ignoreDiscovered: boolean;
  readonly reconnectMillis: Millis;
  readonly compression: CompressionOptions;
  /** Requires TLS whatever the hub's INFO says; set by a tls block or a tls:// or wss:// URL. */
  readonly tlsRequired: boolean;
}

export interface LeafOptions {
  readonly identity: LeafIdentity;
  readonly limits: LeafLimits;
  /** The options of resumable links with other Isthmus servers. */
  readonly resumable: ResumableOptions;
  /** The options of the leaf node listener, or null if this server accepts no leaf nodes. */
  readonly listen: LeafListenOptions | null;
  readonly remotes: readonly LeafRemoteOptions[];
  /** The configuration declares that the cluster has no imports. A sidecar without an `inspect` remote is
   *  then not reported as a problem. */
  readonly clusterHasNoImports: boolean;
}
