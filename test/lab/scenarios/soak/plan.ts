// The faults of a round, and the seed of the next one, from a seed.

import { below, SeededRandom } from "../../../../src/lib/random.ts";
import { FAULTS, type Fault } from "./faults.ts";

export interface Planned {
  readonly fault: Fault;
  /** From the beginning of the round. */
  readonly afterMillis: number;
  readonly millis: number;
}

/** Half of the rounds have one fault: only for these do the guides name a gap. */
const COUNTS = [1, 1, 1, 2, 2, 3];
const QUIET_MILLIS = 1_500;
const SPREAD_MILLIS = 3_000;

/** All rounds of a run are alike in this. */
export function hasTls(seed: number): boolean {
  return seed % 2 === 1;
}

/** `only`: a pattern for the names of faults. Throws if none matches. */
export function planOf(seed: number, only: string): { planned: Planned[]; next: number } {
  const random = new SeededRandom(seed);
  const one = <T>(all: readonly T[]): T => all[below(random, all.length)]!;
  const named = FAULTS.filter(({ name }) => RegExp(only).test(name));
  if (named.length === 0) throw new Error(`--only: no fault matches "${only}"; --help lists them`);
  let free = named.filter(({ needsTls }) => hasTls(seed) || !needsTls);
  if (free.length === 0) throw new Error(`--only: "${only}" needs TLS; give an odd --seed`);
  const next = below(random, 2 ** 30) * 2 + (seed % 2);
  const planned: Planned[] = [];
  for (let left = one(COUNTS); left > 0 && free.length > 0; left--) {
    const fault = one(one([...Map.groupBy(free, ({ name }) => name).values()]));
    const afterMillis = QUIET_MILLIS + (planned.length === 0 ? 0 : below(random, SPREAD_MILLIS));
    planned.push({ fault, afterMillis, millis: one(fault.seconds ?? [0]) * 1_000 });
    free = free.filter(({ holds }) => !holds.some((held) => fault.holds.includes(held)));
  }
  return { planned, next };
}
