// A case runs in steps, so that the two systems can take turns. Each `yield` hands over to the other system.

/** Yields what comes next. After "warm-up", it receives the duration of one more round of warm-up in
 *  milliseconds, or 0 if the warm-up is over. */
export type Steps<Sample> = AsyncGenerator<"warm-up" | "round", Sample, number>;

/** One repetition can take just milliseconds, and the first one after the other system's turn finds the CPU's
 *  caches cold. Repetitions are therefore grouped into at most this many rounds. */
const ROUNDS_MAX = 6;

/** The round to which repetition `at` of `count` belongs. */
export function roundOf(at: number, count: number): number {
  return Math.floor((at * ROUNDS_MAX) / count);
}

export function startsRound(at: number, count: number): boolean {
  return roundOf(at, count) !== roundOf(at - 1, count);
}

/** Repeats `act` throughout each round of the warm-up, and then calls `afterRound`. */
export async function* warmed(act: () => Promise<unknown>, afterRound?: () => Promise<unknown>): Steps<void> {
  for (let millis = yield "warm-up"; millis > 0; millis = yield "warm-up") {
    const until = performance.now() + millis;
    do await act();
    while (performance.now() < until);
    await afterRound?.();
  }
}
