// Waits for a condition, with a time limit.

/** Time limit for each step of the demo. */
export const STEP_MILLIS = 40_000;
const PAUSE_MILLIS = 100;

/** Calls `isDone` after each pause, until it returns true. Throws `failure` after the time limit. */
export async function until(failure: string, isDone: () => boolean | Promise<boolean>): Promise<void> {
  const start = performance.now();
  for (let due = start + PAUSE_MILLIS; performance.now() < start + STEP_MILLIS; due += PAUSE_MILLIS) {
    await Bun.sleep(Math.max(0, due - performance.now()));
    if (await isDone()) return;
  }
  throw new Error(`${failure} within ${STEP_MILLIS / 1_000} s; is this machine overloaded?`);
}
