// Defines the options and limits of client connections.

import type { ConnectionLimits } from "../../access/accounts/login.ts";
import type { Millis } from "../../lib/clock.ts";

/** TLS options that INFO contains. Source: client-and-auth.md §1.2. */
export interface ClientTlsOptions {
  /** The server asks for a client certificate. */
  readonly verify: boolean;
  /** Clients may also connect without TLS. */
  readonly allowClear: boolean;
}

export interface ClientOptions {
  readonly serverId: string;
  readonly serverName: string;
  /** The nats-server version whose behaviour clients can expect. */
  readonly version: string;
  /** The name of the cluster, or "" if the server is in none. */
  readonly cluster: string;
  /** The JetStream domain. It is absent if the server has none. */
  readonly domain?: string | undefined;
  readonly host: string;
  readonly port: number;
  readonly authRequired: boolean;
  readonly webSocket: boolean;
  /** The `host:port` of each server in this cluster. It is empty if they are not advertised to clients. */
  readonly connectUrls: readonly string[];
  /** The TLS options; null or absent without TLS. */
  readonly tls?: ClientTlsOptions | null;
  /** Clients may log in by signing a nonce. */
  readonly asksSignatures: boolean;
  /** Maximum payload of a message, in bytes. */
  readonly maxPayload: number;
  /** Maximum length of a control line, in bytes. */
  readonly maxControlLine: number;
  /** The maximum number of subscriptions per connection, or 0 for no limit. */
  readonly maxSubscriptions: number;
  /** The maximum number of tokens in a subscription's subject, or 0 for no limit. */
  readonly maxSubjectTokens: number;
  readonly authTimeoutMillis: Millis;
  readonly pingMillis: Millis;
  readonly pingMax: number;
  /** Maximum pending bytes for one client; a client with more is closed. */
  readonly pendingMax: number;
}

/** The options that the configuration gives to all clients. The remaining options depend on the listener, the
 *  users and the cluster. */
export interface SharedClientOptions
  extends Omit<ClientOptions, "authRequired" | "asksSignatures" | "webSocket" | "connectUrls"> {
  readonly maxConnections: number;
}

/** Returns the smaller of the server's and the account's limits for one client; `limits` is null if the
 *  account has none. */
export function limitsOf(
  { maxPayload, maxSubscriptions }: ClientOptions,
  limits: ConnectionLimits | null,
): { readonly payloadMax: number; readonly subscriptionsMax: number } {
  const { subs, payload } = limits ?? { subs: -1, payload: -1 };
  const own = maxSubscriptions > 0 ? maxSubscriptions : Number.POSITIVE_INFINITY;
  return {
    payloadMax: payload < 0 ? maxPayload : Math.min(maxPayload, payload),
    subscriptionsMax: subs < 0 ? own : Math.min(own, subs),
  };
}
