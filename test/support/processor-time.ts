// Processor time, for tests that show that the work for a hostile input does not grow out of proportion.
// Unlike the time on the clock, it does not depend on the load of the machine.

/** Milliseconds of processor time that this thread has used so far. The threads of the JIT compiler and the
 *  garbage collector are left out, because they run at random moments. Only the sum of user and system time
 *  is exact: the kernel divides it by sampling, so either part can stand still for many milliseconds. */
export function processorMillis(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1_000;
}

/** The processor time of the fastest of several runs, in milliseconds. A single short run may include a pause
 *  for garbage collection. */
export function leastProcessorMillis(work: () => void, runs = 8): number {
  const times = Array.from({ length: runs }, () => {
    const before = processorMillis();
    work();
    return processorMillis() - before;
  });
  return Math.min(...times);
}
