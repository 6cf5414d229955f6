// Finds the heavy hitters among any number of keys in a fixed amount of memory: a parallel multistage filter
// with conservative update. Source: Estan and Varghese, "New Directions in Traffic Measurement and
// Accounting", SIGCOMM 2002, §3.2 and §3.3.2.

const STAGE_BITS = 15;
const STAGE_COUNTERS = 1 << STAGE_BITS;

export class MultistageFilter {
  /** The counters of both stages: the first half of the array is stage 1, the second half stage 2. */
  readonly #counters = new Float64Array(2 * STAGE_COUNTERS);

  /** @hot Adds weight to the key with this hash of 30 bits. Returns an estimate of the weight that the key
   *  had before, which is never too low. */
  add(hash: number, weight: number): number {
    const counters = this.#counters;
    const first = hash & (STAGE_COUNTERS - 1);
    const second = STAGE_COUNTERS + (hash >> STAGE_BITS);
    const before = Math.min(counters[first]!, counters[second]!);
    counters[first] = Math.max(counters[first]!, before + weight);
    counters[second] = Math.max(counters[second]!, before + weight);
    return before;
  }
}
