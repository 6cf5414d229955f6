// Defines the options of routes, which connect the servers of this cluster.

import type { Permission } from "../../access/permissions/permission.ts";
import { parseServerUrl, type ServerUrl } from "../../connection/dialing/server-url.ts";
import type { Millis } from "../../lib/clock.ts";
import type { RouteIdentity } from "../../protocol/route-writer.ts";
import type { CompressionOptions } from "../inter-server/compression.ts";

export interface RouteOptions {
  readonly identity: RouteIdentity;
  /** The configured servers. The other servers of the cluster are learned from them. */
  readonly urls: readonly ServerUrl[];
  /** `poolSize` is the number of connections to each server that also uses a pool. If it is 0, one connection
   *  carries all accounts. `dedicated` has the accounts that get a connection of their own to such a server,
   *  including the system account. */
  readonly poolSize: number;
  readonly dedicated: ReadonlySet<string>;
  /** Credentials that other servers must present. We also send them when we dial a discovered server. The
   *  password is plain text or a bcrypt hash. */
  readonly user: string | null;
  readonly password: string | null;
  /** The subjects that this server accepts from other servers, and that it sends to them, in all accounts. */
  readonly import: Permission;
  readonly export: Permission;
  readonly compression: CompressionOptions;
  /** Time within which CONNECT and INFO must arrive. */
  readonly authTimeoutMillis: Millis;
  readonly pingMillis: Millis;
  readonly pingMax: number;
  /** The number of retries after which a learned server is forgotten. */
  readonly connectRetries: number;
  readonly connectBackoff: boolean;
  /** Maximum pending bytes of one route; further messages are dropped and counted. */
  readonly pendingMax: number;
  /** Maximum time a write may block before the route is closed. */
  readonly writeDeadlineMillis: Millis;
  /** Does not announce the other servers' addresses to clients. */
  readonly noAdvertise: boolean;
}

/** Parses the `nats-route://host:port/` of an INFO; null if it is invalid. */
export function parseRouteUrl(text: string): ServerUrl | null {
  const url = /^nats(-route)?:/i.test(text) ? parseServerUrl(text, 0) : null;
  return url && { ...url, user: null, password: null };
}
