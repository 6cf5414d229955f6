// The options of a link's fair queue.

import type { Millis } from "../../lib/clock.ts";

export interface TrafficClassOptions {
  readonly name: string;
  /** The class takes only messages that match these accounts and subjects. A null list matches everything. */
  readonly accounts: readonly string[] | null;
  readonly subjects: readonly string[] | null;
  /** Traffic classes with a higher priority are sent first. */
  readonly priority: number;
  /** A message that has waited longer than this is dropped. 0 means no limit. */
  readonly maxAgeMillis: Millis;
  /** The maximum queued bytes in this traffic class. With 0, only the link's limit applies. */
  readonly pendingMax: number;
  /** Which messages to drop when the traffic class is full. */
  readonly drops: "oldest" | "newest";
}

export interface LinkOptions {
  /** A message belongs to the first traffic class that matches. The last one has neither accounts nor
   *  subjects. */
  readonly trafficClasses: readonly TrafficClassOptions[];
  /** The weights by account name, which divide a congested link among the accounts. The default is 1. */
  readonly weights: ReadonlyMap<string, number>;
  /** If false, all messages are sent in their order of arrival, and neither traffic classes nor weights
   *  apply. */
  readonly isFair?: boolean | undefined;
  /** The bytes per second that the connection may send. There is no limit if it is absent. */
  readonly rateMax?: number | undefined;
  /** The write deadline of a tunnel's nats-server, which closes the connection if a write blocks for this
   *  long. A router leaves it unset, so it does not shed load, and assumes the default deadline for
   *  redeliveries. See `sheds` in flow-queue.ts. */
  readonly sourceDeadlineMillis?: Millis;
  /** The price of 10^9 bytes on the wire, or 0 if it is unknown. */
  readonly pricePerGb: number;
}

/** The traffic class for messages that match no other. It has no limits of its own. */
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
