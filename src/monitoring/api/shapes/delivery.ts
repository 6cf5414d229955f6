// The shape of a delivery: whether one nats-server's messages reach another region in time, as measured by
// that server's tunnel.

/** The hops on a message's path, in order. "routes" are the connections between the servers of one
 *  cluster. */
export const HOPS = [
  "local server",
  "local tunnel",
  "WAN",
  "remote tunnel",
  "remote server",
  "routes",
] as const;
export type Hop = (typeof HOPS)[number];

/** Ordered from best to worst. "late" means that messages arrive but requests time out, and "stopped" that no
 *  message arrives. */
export const DELIVERY_STATES = ["in time", "late", "stopped"] as const;
export type DeliveryState = (typeof DELIVERY_STATES)[number];

export interface Delivery {
  /** The receiving region. */
  readonly to: string;
  /** The nats-server that receives the messages; absent without a connection. */
  readonly to_server?: string;
  readonly state: DeliveryState;
  /** The hop at fault; absent if the state is "in time", or if the hop is not known. */
  readonly hop?: Hop;
  /** The time from this nats-server to the remote one, for the messages that wait longest. Absent if
   *  unknown. */
  readonly delay_ms?: number;
  /** The round trip between the two nats-servers, without the wait in the tunnel's queue. */
  readonly rtt_ms?: number;
  /** The time since the remote server was last known to read from the connection. Absent if it has never been
   *  seen reading. */
  readonly last_arrival_ms?: number;
}
