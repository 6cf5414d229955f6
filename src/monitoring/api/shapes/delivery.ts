// How the messages of one nats-server reach another region, as its tunnel judges it.

/** The parts of a message's path, in order. routes: those between the servers of one cluster. */
export const HOPS = [
  "local server",
  "local tunnel",
  "WAN",
  "remote tunnel",
  "remote server",
  "routes",
] as const;
export type Hop = (typeof HOPS)[number];

/** The best first. late: messages arrive, but requests time out. stopped: none arrives. */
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
  /** From this nats-server to the remote one, for the messages that wait longest. Absent if it is not
   *  known. */
  readonly delay_ms?: number;
  /** The round trip between the two nats-servers, without the wait in the tunnel's queue. */
  readonly rtt_ms?: number;
  /** The time since the remote server was last known to read; absent if it never was. */
  readonly last_arrival_ms?: number;
}
