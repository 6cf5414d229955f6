// What a seed decides about a super-cluster with tunnels: its servers, its limits, its load and its faults.

import type { Millis } from "../../../src/lib/clock.ts";
import { below, type Random, SeededRandom } from "../../../src/lib/random.ts";

export const REGIONS = ["east", "west"] as const;
export type Region = (typeof REGIONS)[number];

/** The publishers send for this time, and all faults begin in it. */
export const TRAFFIC_MILLIS: Millis = 12_000;

/** "cut" resets the WAN's sockets, "partition" also refuses new ones, and "stall" lets no byte pass. With
 *  "pause", the nats-servers of west stop reading. None lasts long enough to end a connection. */
const FAULT_KINDS = ["cut", "partition", "stall", "pause"] as const;

export interface Fault {
  readonly kind: (typeof FAULT_KINDS)[number];
  readonly at: Millis;
  readonly millis: Millis;
}

export interface TunnelTrial {
  readonly seed: number;
  /** The number of tunnels on dedicated hosts; null if a tunnel runs beside each nats-server. */
  readonly dedicated: Readonly<Record<Region, number>> | null;
  readonly servers: Readonly<Record<Region, number>>;
  /** Of each connection across the WAN, in bytes per millisecond. */
  readonly rate: number;
  readonly delayMillis: Millis;
  /** What each nats-server of a region publishes, as a multiple of `rate`. */
  readonly load: Readonly<Record<Region, number>>;
  /** `max_backlog`; null for the default, which the load never reaches. */
  readonly backlogBytes: number | null;
  readonly writeDeadlineMillis: Millis;
  readonly isCompressed: boolean;
  readonly faults: readonly Fault[];
}

export function tunnelTrialOf(seed: number): TunnelTrial {
  const random = new SeededRandom(seed);
  const oneOrTwo = () => ({ east: 1 + below(random, 2), west: 1 + below(random, 2) });
  const fault = (): Fault => ({
    kind: pick(random, FAULT_KINDS),
    at: below(random, TRAFFIC_MILLIS),
    millis: 100 + below(random, 2_500),
  });
  return {
    seed,
    dedicated: below(random, 4) === 0 ? oneOrTwo() : null,
    servers: oneOrTwo(),
    rate: pick(random, [100, 200]),
    delayMillis: pick(random, [2, 10, 40]),
    load: { east: pick(random, [2, 4]), west: pick(random, [0.1, 0.5]) },
    backlogBytes: pick(random, [null, 2 ** 20, 2 ** 20]),
    writeDeadlineMillis: pick(random, [1_000, 2_000, 10_000]),
    isCompressed: below(random, 4) === 0,
    faults: Array.from({ length: below(random, 4) }, fault),
  };
}

export function pick<T>(random: Random, choices: readonly T[]): T {
  return choices[below(random, choices.length)]!;
}
