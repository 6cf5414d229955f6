// Options of the queue in which messages wait for a slow link, as plain values.

import type { Millis } from "../../lib/clock.ts";

export interface TrafficClassOptions {
  readonly name: string;
  /** Only messages of these accounts and subjects; null: all. */
  readonly accounts: readonly string[] | null;
  readonly subjects: readonly string[] | null;
  /** Traffic classes with a higher priority are sent first. */
  readonly priority: number;
  /** A message that waited longer is dropped; 0: no limit. */
  readonly maxAgeMillis: Millis;
  /** Bytes of all messages that may wait in this traffic class; 0: only the limit of the link applies. */
  readonly pendingMax: number;
  /** Which messages to drop when the traffic class is full. */
  readonly drops: "oldest" | "newest";
}

export interface LinkOptions {
  /** A message belongs to the first traffic class that matches. The last one has neither accounts nor
   *  subjects. */
  readonly trafficClasses: readonly TrafficClassOptions[];
  /** Each account's share of the link while other accounts have a backlog too, by name. The default is 1. */
  readonly weights: ReadonlyMap<string, number>;
  /** False: all messages wait in the order of their arrival, and neither traffic classes nor weights
   *  apply. */
  readonly isFair?: boolean | undefined;
  /** Bytes per second that the connection may send; absent: no limit. */
  readonly rateMax?: number | undefined;
  /** For a tunnel, whose only source is its nats-server: that server closes the connection if a write blocks
   *  for this long. See `sheds` in flow-queue.ts. */
  readonly sourceDeadlineMillis?: Millis;
  /** Price of 10^9 bytes on the wire; 0: unknown. */
  readonly pricePerGb: number;
}

/** The traffic class of all messages that belong to no other. It drops nothing. */
export const DEFAULT_TRAFFIC_CLASS: TrafficClassOptions = {
  name: "default",
  accounts: null,
  subjects: null,
  priority: 0,
  maxAgeMillis: 0,
  pendingMax: 0,
  drops: "oldest",
};

/** A link without configured traffic classes. */
export const ONE_TRAFFIC_CLASS: LinkOptions = {
  trafficClasses: [DEFAULT_TRAFFIC_CLASS],
  weights: new Map(),
  pricePerGb: 0,
};
