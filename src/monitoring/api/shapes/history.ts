// The shapes of /historyz and /eventz, which show the last hour's traffic and the server's recent events.

import type { ResponseHead } from "./parts.ts";

export interface Historyz extends ResponseHead {
  /** The times of the samples in seconds since 1970, oldest first. */
  readonly at: readonly number[];
  /** Keyed by `total`, `regions`, `gateway:SERVER`, `route:SERVER`, `hub:CLUSTER` or `spoke:CLUSTER`. */
  readonly series: Readonly<Record<string, Series>>;
}

/**
 * The columns of a series: rates per second since the previous sample, the longest round-trip time, and the
 * pending bytes.
 */
export const SERIES_COLUMNS = ["out_msgs", "in_msgs", "out_bytes", "in_bytes", "rtt_ms", "pending"] as const;

/** Each column has one value for each time in `at`. The value is null if there was no connection. */
export type Series = Readonly<Record<(typeof SERIES_COLUMNS)[number], readonly (number | null)[]>>;

export interface Eventz extends ResponseHead {
  /** Newest first. */
  readonly events: readonly ServerEvent[];
}

export interface ServerEvent {
  readonly at: string;
  readonly kind: EventKind;
  /** The region that the event concerns; "" for a server without gateways. */
  readonly region: string;
  readonly text: string;
  /** "" if there is nothing to add. */
  readonly cause: string;
  /** True if another region reported the cause; this server has not verified it. */
  readonly reported?: boolean;
  /** Present if the event has repeated: the time of its first occurrence. */
  readonly repeated_since?: string;
}

/**
 * "active": a server has become active, for no known cause. "closed": connections to other servers have
 * ended. "mode": an interest mode has changed.
 */
export type EventKind =
  | "start"
  | "active"
  | "failover"
  | "reload"
  | "reload refused"
  | "problem"
  | "problem ended"
  | "loss"
  | "notice"
  | "notice ended"
  | "closed"
  | "mode";
