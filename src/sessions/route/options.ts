// Options of routes, the connections between the servers of this cluster, as plain values.

import type { Permission } from "../../accounts/permissions/permission.ts";
import type { Millis } from "../../lib/clock.ts";
import type { RouteIdentity } from "../../protocol/route-writer.ts";
import { parseServerUrl, type ServerUrl } from "../dialing/server-url.ts";
import type { CompressionOptions } from "../inter-server/compression.ts";

export interface RouteOptions {
  readonly identity: RouteIdentity;
  /** Configured servers. Others are learned from them. */
  readonly urls: readonly ServerUrl[];
  /** Connections to each nats-server that has several too, and accounts with a connection of their own there,
   *  the system account included. 0: one connection carries all accounts. */
  readonly poolSize: number;
  readonly dedicated: ReadonlySet<string>;
  /** Credentials that other servers must present, and that are sent to servers learned from others. The
   *  password is plain text or a bcrypt hash. */
  readonly user: string | null;
  readonly password: string | null;
  /** Subjects that this server takes from the others and gives to them, in all accounts. */
  readonly import: Permission;
  readonly export: Permission;
  readonly compression: CompressionOptions;
  /** Time within which CONNECT and INFO must arrive. */
  readonly authTimeoutMillis: Millis;
  readonly pingMillis: Millis;
  readonly pingMax: number;
  /** Failed dials after which a learned server is forgotten. */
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
