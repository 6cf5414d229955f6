// TLS settings by kind of connection, as the configuration has them.

import type { Millis } from "../../lib/clock.ts";
import type { TlsContext } from "./context.ts";

export type ListenerKind = "client" | "gateway" | "leaf" | "route" | "websocket";

/** When TLS begins: before INFO, after it, or before it only if the peer sends something within this many
 *  milliseconds. Source: leafnode.md §11. */
export type HandshakeFirst = boolean | Millis;

/** TLS of a listener. */
export interface ListenerTls {
  /** null: no TLS. Each handshake uses the current certificate of the context. */
  readonly context: TlsContext | null;
  readonly handshakeFirst: HandshakeFirst;
  /** Whether clients that do not start TLS are accepted unencrypted. Absent: false. Has no effect if
   *  `handshakeFirst` is true. */
  readonly allowClear?: boolean;
  /** Maximum number of TLS handshakes per second; connections over it are closed. Absent or null: no
   *  limit. */
  readonly handshakesPerSecondMax?: number | null;
}

/** TLS of leaf node connections. */
export interface LeafTls extends ListenerTls {
  /** Contexts of remotes with a tls block, by index; the others are verified with the system's
   *  authorities. */
  readonly remotes: ReadonlyMap<number, TlsContext>;
  /** Contexts for the HTTPS proxies of those remotes, by the same index. */
  readonly proxies: ReadonlyMap<number, TlsContext>;
}

/** TLS of all connections except accepted WebSockets, whose listener has it in its own options. */
export interface TlsSettings {
  readonly clients: ListenerTls;
  /** null: routes do not use TLS. */
  readonly routes: TlsContext | null;
  /** null: gateways do not use TLS. */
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
