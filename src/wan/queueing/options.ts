// Options of the queue in which messages wait for a slow link, as plain values.

import type { Millis } from "../../lib/clock.ts";

export interface LaneOptions {
  readonly name: string;
  /** Only messages of these accounts and subjects; null: all. */
  readonly accounts: readonly string[] | null;
  readonly subjects: readonly string[] | null;
  /** Lanes with a higher priority are sent first. */
  readonly priority: number;
  /** A message that waited longer is dropped; 0: no limit. */
  readonly maxAgeMillis: Millis;
  /** Bytes of all messages that may wait in this lane; 0: only the limit of the link applies. */
  readonly pendingMax: number;
  /** Which messages to drop when the lane is full. */
  readonly drops: "oldest" | "newest";
}

export interface LinkOptions {
  /** A message belongs to the first lane that matches. The last one has neither accounts nor subjects. */
  readonly lanes: readonly LaneOptions[];
  /** Each account's share of the link while other accounts have a backlog too, by name. The default is 1. */
  readonly weights: ReadonlyMap<string, number>;
  /** False: all messages wait in the order of their arrival, and neither lanes nor weights apply. */
  readonly isFair?: boolean | undefined;
  /** Bytes a second that the connection may send; absent: no limit. */
  readonly rateMax?: number | undefined;
  /** For a tunnel, whose only source is its nats-server: that server closes the connection if a write blocks
   *  for this long. See `sheds` in flow-queue.ts. */
  readonly sourceDeadlineMillis?: Millis;
  /** Price of 10^9 bytes on the wire; 0: unknown. */
  readonly pricePerGb: number;
}

/** The lane of all messages that belong to no other. It drops nothing. */
export const DEFAULT_LANE: LaneOptions = {
  name: "default",
  accounts: null,
  subjects: null,
  priority: 0,
  maxAgeMillis: 0,
  pendingMax: 0,
  drops: "oldest",
};

/** A link without configured lanes. */
export const ONE_LANE: LinkOptions = { lanes: [DEFAULT_LANE], weights: new Map(), pricePerGb: 0 };
