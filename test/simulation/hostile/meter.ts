// Measures the processor time of each step of a server, and the heap. These are the only checks that depend
// on the machine, so the fixed seeds run without them.

import { edenGC, fullGC } from "bun:jsc";
import { type Millis, NEVER } from "../../../src/lib/clock.ts";
import type { AnyCore } from "../../../src/server/any-core.ts";
import type { SimulatedProcess } from "../process.ts";
import type { SimulatedServer } from "../server.ts";
import type { HostileChecker } from "./checker.ts";

const MIB = 1024 * 1024;

/** Fifty times what a turn may spend on input. */
const STEP_MILLIS_MAX = 250;
/** A seed is given up after this much processor time. A flood can ask for minutes of work in small steps. */
const SEED_MILLIS_MAX = 8_000;
/** A charged clock stands still for this long in each step, so that the run stays about the same. */
const FREE_MILLIS = 100;
/** Any clock advances after this time, or a step that a server would end on time could last for minutes. */
const FREE_MILLIS_MAX = 8 * STEP_MILLIS_MAX;
const SAMPLE_MILLIS = 2;
const HEAP_PERIOD_MILLIS = 50;
/** After a full collection, the next one waits until the heap has grown by this much. */
const COLLECTION_BYTES = 16 * MIB;

/** Ends a run that has used up its time, or has confirmed its long step. It is not a failure. */
export class OutOfTime extends Error {}

function threadMillis(): Millis {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1_000;
}

export class Meter {
  readonly #startedAt = threadMillis();
  #baseBytes = Number.POSITIVE_INFINITY;
  /** All servers, also those that have ended, so that the memory which they reserved stays in the heap. */
  readonly #cores: AnyCore[] = [];
  #sample = { at: 0, millis: 0 };
  #heapReadAt: Millis = 0;
  /** The size of the heap at which the next full collection starts. */
  #collectsAtBytes = 0;

  /** With `chargesClock`, a server's clock advances while it computes, so that it can end a step on time as
   *  it does in production. The run then differs each time, so this only serves to confirm a long step. */
  constructor(private readonly chargesClock = false) {}

  /** Call it before the first attack. The heap's growth counts from here. */
  begin(): void {
    fullGC();
    this.#baseBytes = this.#heapBytes();
  }

  /** `boundBytes` returns by how much the heap may have grown at this moment. */
  watch(
    { host, process, core }: SimulatedServer<AnyCore>,
    checker: HostileChecker,
    boundBytes: () => number,
  ): void {
    this.#cores.push(core);
    // A server that restarts reserves the fast path's memory again, which the heap's size counts twice.
    if (!core.isTunnel) this.#baseBytes += 2 * (core.fastPathMemory?.bytes.length ?? 0);
    const charge = chargeClock(process, this.chargesClock ? FREE_MILLIS : FREE_MILLIS_MAX);
    process.runStep = (step) => {
      const before = this.#sampled();
      charge(step);
      const now = this.#sampled();
      if (now - before > STEP_MILLIS_MAX)
        checker.fail("long step", `a step of ${host} took ${(now - before).toFixed()} ms`);
      if (now - this.#heapReadAt > HEAP_PERIOD_MILLIS) this.#checkHeap(checker, boundBytes());
      const isConfirmed = this.chargesClock && checker.violations.has("long step");
      if (isConfirmed || now - this.#startedAt > SEED_MILLIS_MAX * (this.chargesClock ? 2 : 1))
        throw new OutOfTime();
    };
  }

  /** The thread's processor time, exact to SAMPLE_MILLIS. Most steps take less time than a system call. */
  #sampled(): Millis {
    const at = performance.now();
    if (at - this.#sample.at > SAMPLE_MILLIS) this.#sample = { at, millis: threadMillis() };
    return this.#sample.millis;
  }

  /** Bun counts a WebAssembly memory twice: once by itself, and once for its buffer. */
  #heapBytes(): number {
    const stores = this.#cores.flatMap((core) => (core.isTunnel ? [] : core.store));
    return stores.reduce(
      (rest, store) => rest - store["memory"].bytes.length,
      process.memoryUsage().heapUsed,
    );
  }

  #checkHeap(checker: HostileChecker, boundBytes: number): void {
    // Only a collection updates the heap's size, and a large heap may go without one for a whole seed.
    edenGC();
    if (this.#heapBytes() > Math.max(this.#baseBytes + boundBytes, this.#collectsAtBytes)) {
      fullGC();
      const grownBytes = this.#heapBytes() - this.#baseBytes;
      this.#collectsAtBytes = this.#heapBytes() + COLLECTION_BYTES;
      const [grown, bound] = [grownBytes, boundBytes].map((bytes) => Math.round(bytes / MIB));
      if (grownBytes > boundBytes)
        checker.fail("heap", `the heap grew by ${grown} MiB, and may grow by ${bound}`);
    }
    this.#heapReadAt = threadMillis();
  }
}

/** Makes the clock of a process advance during a long step. Returns the function that runs such a step. */
function chargeClock(process: SimulatedProcess, freeMillis: Millis): (step: () => void) => void {
  const now = process.now.bind(process);
  let stepAt = NEVER;
  let chargedMillis = 0;
  const ofStep = (): Millis => Math.max(0, performance.now() - stepAt - freeMillis);
  process.now = () => now() + chargedMillis + ofStep();
  return (step) => {
    stepAt = performance.now();
    step();
    chargedMillis += ofStep();
    stepAt = NEVER;
  };
}
