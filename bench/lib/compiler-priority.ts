// Lets a load process go before its own compiler threads, which would take two thirds of its core whenever
// code runs often for the first time. Not for a server: docs/develop/profiles.md. Linux only.

import { readdirSync, readFileSync } from "node:fs";
import { setPriority } from "node:os";

const THREADS = "/proc/self/task";
/** The runtime ends idle threads, and starts new ones with the priority of the main thread. */
const CHECK_MILLIS = 1_000;
const COMPILER_NAME = /^(JITWorker|JSCWarmUp)/;
const NICE = 15;

export function keepCompilersLow(): void {
  const check = (): void => {
    try {
      for (const id of readdirSync(THREADS))
        if (COMPILER_NAME.test(readFileSync(`${THREADS}/${id}/comm`, "latin1")))
          setPriority(Number(id), NICE);
    } catch {
      // A thread has just ended, or this is not Linux.
    }
  };
  setInterval(check, CHECK_MILLIS).unref();
}
