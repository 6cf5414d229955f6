// Describes a hub or a route to the network driver, which dials it.

import type { Millis } from "../../lib/clock.ts";
import type { Outage } from "./outage.ts";
import type { ServerUrl } from "./server-url.ts";

/** The URL of a hub. A user name without a password is sent as a token (leafnode.md §2.2). */
export interface LeafUrl extends ServerUrl {
  readonly scheme: "nats" | "tls" | "ws" | "wss";
  /** The path of a ws or wss URL, without `/leafnode`: "" or "/base". */
  readonly path: string;
}

export interface LeafProxy {
  readonly url: string;
  readonly user: string | null;
  readonly password: string | null;
  readonly timeoutMillis: Millis;
}

/** The options of a leaf node remote that decide how its socket is opened. */
export interface LeafDialOptions {
  /** The position of the remote's entry in the configuration. An entry with a folder of credentials yields
   *  several remotes, which all have the same index. */
  readonly index: number;
  readonly firstInfoTimeoutMillis: Millis;
  readonly dialTimeoutMillis: Millis;
  readonly handshakeFirst: boolean;
  readonly webSocketCompression: boolean;
  readonly proxy: LeafProxy | null;
}

/** A hub to connect to. */
export interface LeafDialTarget {
  readonly remote: { readonly options: LeafDialOptions; readonly outage: Outage };
  readonly url: LeafUrl;
  /** The host name for verifying the certificate. */
  readonly tlsName: string;
}

/** Another server of this cluster to connect to. */
export interface RouteDialTarget {
  readonly outage: Outage;
  readonly url: ServerUrl;
  /** The host name for verifying the certificate. */
  readonly tlsName: string;
  /** The IP address to dial instead of the URL's host, or "". */
  readonly address: string;
  /** The addresses of the URL's host name that lead to this server itself, and are not dialed. */
  readonly ownAddresses: ReadonlySet<string>;
}
