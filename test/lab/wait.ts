// Waits for conditions and promises with a timeout, used by tests with real processes instead of fixed
// sleeps.

/** The pause between two probes is a tenth of the time waited so far, within these bounds. Many probes are
 *  HTTP requests, and a hundred of them a second cost more than the rest of a test. */
const POLL_MILLIS_MIN = 5;
const POLL_MILLIS_MAX = 50;

/** The default time limit of a wait. It only ends a test that has failed, so it is generous. */
export const DEADLINE_MILLIS = 30_000;

/** Calls `probe` until it returns something other than undefined or false, and returns that. After
 *  `withinMillis`, throws an error with `what` and the last error of the probe. A probe that throws is called
 *  again. */
export async function until<T>(
  what: string,
  probe: () => T | undefined | false | Promise<T | undefined | false>,
  withinMillis = DEADLINE_MILLIS,
): Promise<T> {
  const from = performance.now();
  let last: unknown;
  for (;;) {
    try {
      const answer = await probe();
      if (answer !== undefined && answer !== false) return answer;
    } catch (error) {
      last = error;
    }
    const waited = performance.now() - from;
    if (waited >= withinMillis) {
      const why = last === undefined ? "" : `; last: ${last instanceof Error ? last.message : String(last)}`;
      throw new Error(`waited ${withinMillis} ms in vain until ${what}${why}`);
    }
    await Bun.sleep(Math.min(POLL_MILLIS_MAX, Math.max(POLL_MILLIS_MIN, waited / 10)));
  }
}

/** Resolves like `promise`, or rejects with an error that names `what` after `withinMillis`. The timer is
 *  always cleared. */
export async function within<T>(what: string, promise: Promise<T>, withinMillis: number): Promise<T> {
  let timer: Timer | undefined;
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Error(`not within ${withinMillis} ms: ${what}`)), withinMillis);
  });
  try {
    return await Promise.race([promise, late]);
  } finally {
    clearTimeout(timer);
  }
}

/**
 * Returns the message of the error with which `promise` is rejected, and throws if it is fulfilled.
 *
 * Use this instead of the `rejects` and `resolves` of `expect`. They wait in a nested event loop, which drops
 * the events that the outer loop has not handled yet. If one of those belongs to the pipe of a child process,
 * its output is never read again (oven-sh/bun#33261).
 */
export function rejectionOf(promise: Promise<unknown>): Promise<string> {
  const fulfilled = (): never => {
    throw new Error("the promise was expected to be rejected, but it was fulfilled");
  };
  return promise.then(fulfilled, (error) => (error instanceof Error ? error.message : String(error)));
}
