// What a seed decides about a failover. The first seeds have the faults of STORIES, which lead through each
// cell of the table. The others draw theirs.

import type { Millis } from "../../../../src/lib/clock.ts";
import { below, type Random, SeededRandom } from "../../../../src/lib/random.ts";
import { FAILOVER, type FailoverState } from "../../../../src/tunnel/failover/states.ts";
import { pick } from "../trial.ts";
import { FAULT_KINDS, type FaultKind, type Layout } from "./regions.ts";

/** `when`: the time after the fault before, or the state that the connection must reach first. A fault hits
 *  the connection's peer, unless it names another position. */
export type Fault = readonly [kind: FaultKind, millis: Millis, when?: Millis | FailoverState, at?: number];

export interface FailoverTrial extends Layout {
  /** What east publishes, as a multiple of `rate`. */
  readonly load: number;
  readonly faults: readonly Fault[];
}

/** Longer than any state lasts. */
const LONG: Millis = 40_000;

type Story = Pick<FailoverTrial, "faults"> & Partial<FailoverTrial>;

const one = (...faults: Fault[]): Story => ({ tunnels: "paired", servers: 1, faults });
const three = (...faults: Fault[]): Story => ({ tunnels: "paired", servers: 3, faults });
const plain = (...faults: Fault[]): Story => ({ tunnels: "none", servers: 3, faults });
/** The login takes less time than the state Settling. */
const near = (story: Story): Story => ({ ...story, delayMillis: 2, rate: 2_000, load: 0.1 });

export const STORIES: readonly Story[] = [
  ...FAULT_KINDS.map((kind) => three([kind, 6_000])),
  ...(["stop", "kill", "freeze", "busy", "black hole"] as const).map((kind) => plain([kind, 6_000])),
  three(["black hole", 20_000]),
  { ...three(["black hole", 6_000], ["black hole", 7_000, 900]), rate: 2_000, load: 0.1, delayMillis: 10 },
  three(["partition", LONG]),
  plain(["black hole", 4_000], ["kill", 3_000, "Suspect"]),
  one(["kill", 8_000]),
  one(["kill tunnel", 8_000]),
  three(["kill", 9_000], ["silent host", 8_000, "Draining"]),
  three(["lame duck", 9_000], ["partition", 9_000, "Draining"]),
  one(["freeze", 5_000]),
  // The remote tunnel ends the link at its write deadline.
  one(["freeze", 24_000]),
  one(["lame duck", 26_000], ["busy", 24_000, "Leaving"]),
  one(["black hole", 4_000], ["reset", 0, "Suspect"]),
  // The remote tunnel gives up waiting for the release.
  one(["partition", 13_000], ["kill", 1_000, 500]),
  one(["lame duck", 1_000]),
  ...(["black hole", "reset", "freeze", "close at tunnel"] as const).map((kind) =>
    one(["lame duck", 9_000], [kind, 4_500, "Leaving"]),
  ),
  ...(["black hole", "reset", "kill"] as const).map((kind) => three(["freeze", 9_000], [kind, 4_000, 3_000])),
  // More messages wait than the sockets of a gateway would hold.
  { ...plain(["silent host", LONG]), rate: 2_000, load: 1 },
  ...(["reset", "silent host", "freeze"] as const).map((kind) =>
    three(["lame duck", 9_000], [kind, 8_000, "Draining"]),
  ),
  ...(["silent host", "freeze"] as const).map((kind) => three(["kill", 3_000], [kind, 8_000, "Joining"])),
  three(["kill", 3_000], ["freeze", 2_000, "Joining"], ["reset", 0, 500]),
  plain(["kill", 3_000], ["kill", 3_000, "Joining"]),
  near(three(["kill", 3_000], ["reset", 0, "Settling"])),
  near(plain(["kill", 3_000], ["kill", 3_000, "Settling"])),
];

export function failoverTrialOf(seed: number): FailoverTrial {
  const random = new SeededRandom(seed);
  const servers = pick(random, [1, 2, 3, 3]);
  const link = { compression: pick(random, [1, "off", "off"]) };
  return {
    seed,
    tunnels: pick(random, ["none", "paired", "paired", "shared", "balanced"]),
    servers,
    ...pick(random, [
      { rate: 2_000, load: 0.1 },
      { rate: 200, load: 2 },
    ]),
    delayMillis: pick(random, [2, 10, 40]),
    gateway: { link },
    faults: Array.from({ length: 1 + below(random, 3) }, (_, i) => faultOf(random, i === 0, servers)),
    ...STORIES[seed - 1],
  };
}

function faultOf(random: Random, isFirst: boolean, servers: number): Fault {
  const millis = 100 + below(random, pick(random, [1_000, 4_000, 9_000]));
  const isTimed = isFirst || below(random, 2) === 0;
  const when = isTimed ? below(random, 3_000) : pick(random, Object.keys(FAILOVER) as FailoverState[]);
  const kind = pick(random, FAULT_KINDS);
  return below(random, 5) === 0 ? [kind, millis, when, below(random, servers)] : [kind, millis, when];
}
