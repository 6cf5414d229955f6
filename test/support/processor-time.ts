// Processor time, for tests that show that the work for a hostile input does not grow out of proportion.
// Unlike the time on the clock, it does not depend on the load of the machine.

/** Milliseconds of processor time that this process has used so far. Only this sum is exact. The kernel
 *  updates its two parts, and the figures for a single thread, at intervals of several milliseconds. */
export function processorMillis(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}

/** The processor time of the fastest of several runs, in milliseconds. A single short run may include work
 *  of the JIT compiler or the garbage collector. */
export function leastProcessorMillis(work: () => void, runs = 8): number {
  const times = Array.from({ length: runs }, () => {
    const before = processorMillis();
    work();
    return processorMillis() - before;
  });
  return Math.min(...times);
}
