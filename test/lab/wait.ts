// Waits for conditions and promises with a timeout, used by tests with real processes instead of fixed
// sleeps.

/** The pause between two probes is a tenth of the time waited so far, within these bounds. Many probes are
 *  HTTP requests, and a hundred of them a second cost more than the rest of a test. */
const POLL_MILLIS_MIN = 5;
const POLL_MILLIS_MAX = 50;

/** The default time limit of a wait. It only ends a test that has failed, so it is generous. */
export const DEADLINE_MILLIS = 30_000;

/**
 * Runs `assertions` again and again until they no longer throw, and returns their result. After
 * `withinMillis`, throws the error of the last attempt, so the test fails with the assertion that did not
 * hold. Read endpoints, pages, logs and `status` inside `assertions`, so that each attempt reads them again.
 *
 * A condition that is returned instead of asserted could never fail, so the type refuses a boolean result.
 */
export async function eventually<T>(
  assertions: () => (T & NotBoolean<T>) | Promise<T & NotBoolean<T>>,
  withinMillis = DEADLINE_MILLIS,
): Promise<T> {
  const from = performance.now();
  for (;;) {
    try {
      return await assertions();
    } catch (error) {
      const waited = performance.now() - from;
      if (waited >= withinMillis) throw error;
      await Bun.sleep(Math.min(POLL_MILLIS_MAX, Math.max(POLL_MILLIS_MIN, waited / 10)));
    }
  }
}

type NotBoolean<T> = [Extract<T, boolean>] extends [never] ? unknown : never;

/** Calls `probe` until it returns something other than undefined or false, and returns that. After
 *  `withinMillis`, throws an error with `what` and the last error of the probe. A probe that throws is called
 *  again. Use this to set a test up, and `eventually` for what the test claims. */
export async function until<T>(
  what: string,
  probe: () => T | undefined | false | Promise<T | undefined | false>,
  withinMillis = DEADLINE_MILLIS,
): Promise<T> {
  let last: unknown;
  const attempt = async (): Promise<{ answer: T }> => {
    try {
      const answer = await probe();
      if (answer !== undefined && answer !== false) return { answer };
    } catch (error) {
      last = error;
    }
    const why = last === undefined ? "" : `; last: ${last instanceof Error ? last.message : String(last)}`;
    throw new Error(`waited ${withinMillis} ms in vain until ${what}${why}`);
  };
  return (await eventually(attempt, withinMillis)).answer;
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
