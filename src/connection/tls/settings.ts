// The configured TLS settings for each kind of connection.

import type { Millis } from "../../lib/clock.ts";
import type { TlsContext } from "./context.ts";

export type ListenerKind = "client" | "gateway" | "leaf" | "route" | "websocket";

/** Whether TLS begins before INFO (true) or after it (false). A number means before INFO if the peer sends
 *  something within that many milliseconds, and otherwise after it. Source: leafnode.md §11. */
export type HandshakeFirst = boolean | Millis;

/** A listener's TLS settings. */
export interface ListenerTls {
  /** The listener's TLS context, or null without TLS. Each handshake uses the context's current
   *  certificate. */
  readonly context: TlsContext | null;
  readonly handshakeFirst: HandshakeFirst;
  /** Whether clients that do not start TLS are accepted unencrypted. The default is false. It has no effect
   *  if `handshakeFirst` is true. */
  readonly allowClear?: boolean;
  /** The maximum number of TLS handshakes per second, above which connections are closed. If it is absent or
   *  null, there is no limit. */
  readonly handshakesPerSecondMax?: number | null;
}

/** The TLS settings for accepted and solicited leaf node connections. */
export interface LeafTls extends ListenerTls {
  /** The contexts of the remotes that have a tls block, by index in the configuration. Other remotes are
   *  verified with the system's authorities. */
  readonly remotes: ReadonlyMap<number, TlsContext>;
  /** Contexts for the HTTPS proxies of those remotes, by the same index. */
  readonly proxies: ReadonlyMap<number, TlsContext>;
}

/** The TLS settings for all connections except accepted WebSockets, which are configured in
 *  WebSocketOptions. */
export interface TlsSettings {
  readonly clients: ListenerTls;
  /** It is null if routes do not use TLS. */
  readonly routes: TlsContext | null;
  /** It is null if gateways do not use TLS. */
  readonly gateways: TlsContext | null;
  /** Remote gateways with their own tls block, by name. */
  readonly remotes: ReadonlyMap<string, TlsContext>;
  readonly leafs: LeafTls;
}

export function listenerTls(
  { clients, routes, gateways, leafs }: TlsSettings,
  kind: ListenerKind,
): ListenerTls {
  if (kind === "gateway") return { context: gateways, handshakeFirst: true };
  if (kind === "route") return { context: routes, handshakeFirst: true };
  return kind === "leaf" ? leafs : clients;
}

/** The TLS requirements for a new connection. A reload may change them. */
export type TlsPolicy = Pick<ListenerTls, "context" | "allowClear">;
