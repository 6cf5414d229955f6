// The shapes of the responses about servers as a whole: /varz and the health probes.

import type { Hop } from "./delivery.ts";
import type { ResponseHead, TrafficFields } from "./parts.ts";

/**
 * The identity and statistics in /varz. The response also has fields that repeat the configuration; they are
 * not typed here, because no part of Isthmus reads them.
 */
export interface Varz extends ResponseHead, TrafficFields {
  readonly server_name: string;
  readonly start: string;
  readonly uptime: string;
  /** Resident memory in bytes. */
  readonly mem: number;
  readonly cores: number;
  readonly gomaxprocs: number;
  /** In percent of one core. */
  readonly cpu: number;
  readonly connections: number;
  readonly total_connections: number;
  readonly routes: number;
  readonly remotes: number;
  readonly leafnodes: number;
  readonly subscriptions: number;
  /** How many of `in_msgs` took the fast path. nats-server has no such field. */
  readonly in_fast_path_msgs: number;
  readonly in_client_msgs: number;
  readonly in_client_bytes: number;
  readonly out_client_msgs: number;
  readonly out_client_bytes: number;
  readonly slow_consumers: number;
  readonly stale_connections: number;
  readonly slow_consumer_stats: CountsByKind;
  readonly stale_connection_stats: CountsByKind;
  readonly lame_duck_mode?: boolean;
  readonly system_account: string;
  readonly gateway: { readonly name?: string; readonly tunnel?: object; readonly [setting: string]: unknown };
  readonly cluster: { readonly name?: string; readonly [setting: string]: unknown };
  readonly metadata: { readonly product: string; readonly product_version: string };
}

export type CountsByKind = Readonly<Record<"clients" | "routes" | "gateways" | "leafs", number>>;

/** /healthz without its details, /livez and /readyz. */
export interface Healthz {
  readonly status: string;
  readonly error?: string;
}

/** An entry of `problems` in /healthz?details=1. docs/reference/problems.md lists the kinds. */
export interface Problem {
  readonly kind: string;
  /** True if this kind of problem never puts messages at risk. */
  readonly notice?: true;
  /** Absent if the problem does not concern a single account. */
  readonly account?: string;
  /** What the problem is about: a region, a server, a file or a subject. */
  readonly about?: string;
  /** For a tunnel or a route: the hop on the messages' path that is at fault. */
  readonly hop?: Hop;
  /** `reason` and `remedy` are sentences without a full stop. */
  readonly reason: string;
  readonly remedy: string;
  /** `code` identifies the cause: for a connection it is a reason from docs/how-to/troubleshooting.md, and
   *  for a limit it is the configuration key. `since` is when the problem began, if that is known. */
  readonly code?: string;
  readonly since?: string;
}
