// Random choices for tests that generate their configurations and steps from a seed.

import { SeededRandom, shuffled } from "../../src/lib/random.ts";

export class Draw {
  readonly #random: SeededRandom;

  constructor(seed: number) {
    this.#random = new SeededRandom(seed);
  }

  /** An integer 0 ≤ n < count. */
  below(count: number): number {
    return this.#random.uint32() % count;
  }

  chance(percent: number): boolean {
    return this.below(100) < percent;
  }

  of<T>(list: readonly T[]): T {
    return list[this.below(list.length)]!;
  }

  /** Between one and `max` results of `one`. */
  some<T>(max: number, one: () => T): T[] {
    return Array.from({ length: 1 + this.below(max) }, one);
  }

  shuffled<T>(list: readonly T[]): T[] {
    return shuffled(this.#random, list);
  }
}
