// Lets messages go before the engine's compiler threads, if they have to share one core. At equal priority,
// the compilers take two thirds of it whenever code runs often for the first time: during the first logins or
// scrapes. With more cores they run elsewhere, and a low priority would only let other programs starve them.

import { readdirSync, readFileSync } from "node:fs";
import { availableParallelism, getPriority, setPriority } from "node:os";
import type { Millis } from "../lib/clock.ts";

const THREADS = "/proc/self/task";
/** The engine ends idle threads, and starts new ones with the priority of the main thread. */
const CHECK_MILLIS: Millis = 1_000;
const COMPILER_NAME = /^(JITWorker|JSCWarmUp)/;
/** Nice values: under full load, each compiler still gets 3 % of the core. */
const NICE_ADDED = 15;
const NICE_MAX = 19;

/** Begins, and returns the function that stops it. Does nothing with several cores, or without Linux. */
export function keepCompilersLow(): () => void {
  if (process.platform !== "linux" || availableParallelism() > 1) return () => {};
  let known: string[] = [];
  const check = (): void => {
    try {
      const threads = readdirSync(THREADS);
      for (const id of threads) if (!known.includes(id)) lowerCompiler(id);
      known = threads;
    } catch {
      // A thread has just ended, or the system does not allow it.
    }
  };
  check();
  const timer = setInterval(check, CHECK_MILLIS).unref();
  return () => clearInterval(timer);
}

/** On Linux, each thread has a priority of its own. */
function lowerCompiler(id: string): void {
  if (COMPILER_NAME.test(readFileSync(`${THREADS}/${id}/comm`, "latin1")))
    setPriority(Number(id), Math.min(getPriority() + NICE_ADDED, NICE_MAX));
}
