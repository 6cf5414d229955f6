// Options of the JavaScript engine for test processes. The engine reads them from the environment at startup.

/** Tests are too short for the JIT's last optimizer to pay: without it they take a third less processor
 *  time. The servers that they start keep it, see lab/process.ts. */
const JIT = { BUN_JSC_useFTLJIT: "0" };

/** Most servers of tests live for seconds, and would spend a quarter of their processor time on optimizing
 *  code that hardly runs again. With ten times the default thresholds, only hot code is optimized. */
export const REAL_JIT = {
  ...JIT,
  BUN_JSC_thresholdForOptimizeAfterWarmUp: "10000",
  BUN_JSC_thresholdForOptimizeAfterLongWarmUp: "10000",
};

/** Each server has a WebAssembly memory. With thousands of servers in one process, the runtime would run a
 *  full garbage collection for each, to reserve address space that tests don't need: ten times slower. */
export const UNIT_JIT = { ...JIT, BUN_JSC_useWasmFastMemory: "0" };
