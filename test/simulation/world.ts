// The simulated world: virtual time, a network, and the random numbers of one seed. Isthmus servers run in it
// with the real `net/` (server.ts). planned-world.ts fills it with models of nats-server and checks each
// protocol line; deployment.ts fills it with servers from configuration files and measures their outages.

import type { Millis } from "../../src/lib/clock.ts";
import { SeededRandom } from "../../src/lib/random.ts";
import { VirtualClock } from "./clock.ts";
import { Network } from "./network.ts";
import { Trace } from "./trace.ts";

export abstract class World {
  readonly clock = new VirtualClock();
  readonly trace = new Trace(this.clock);
  readonly random: SeededRandom;
  readonly network: Network;

  constructor(seed: number) {
    this.random = new SeededRandom(seed);
    this.network = new Network(this.clock, this.fork(), this.trace);
  }

  /** Records a broken promise. */
  abstract fail(violation: string): void;

  /** Random numbers for one part, so that its use of them changes no other part. */
  fork(): SeededRandom {
    return new SeededRandom(this.random.uint32());
  }

  pass(millis: Millis): void {
    this.clock.runUntil(this.clock.now() + millis);
  }

  /** Lets time pass until the condition holds. Throws if that takes more than 30 s. */
  passUntil(condition: () => boolean): void {
    for (const end = this.clock.now() + 30_000; !condition(); this.pass(100))
      if (this.clock.now() >= end) throw new Error(`waited in vain for ${condition}`);
  }
}
