// How much a busy machine delays the processes of a measurement.

import { readFileSync } from "node:fs";
import type { Member } from "./member.ts";

const SAMPLE_MILLIS = 50;
/** Two seconds. */
const SAMPLES = 40;

export class MachineDelay {
  /** The most that a timer of this process was late, or a server waited for a core within two seconds. */
  millis = 0;
  /** The last samples, by process id. */
  readonly #waited = new Map<number, number[]>();
  readonly #timer = setInterval(() => this.#sample(), SAMPLE_MILLIS);
  #sampledAt = performance.now();

  constructor(private readonly servers: readonly Member[]) {}

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
  }

  #sample(): void {
    const now = performance.now();
    const delays = [this.millis, now - this.#sampledAt - SAMPLE_MILLIS];
    for (const { process } of this.servers.filter(({ running }) => running)) {
      const samples = [...(this.#waited.get(process.pid) ?? []).slice(-SAMPLES), waitedMillis(process.pid)];
      this.#waited.set(process.pid, samples);
      delays.push(samples.at(-1)! - samples[0]!);
    }
    this.millis = Math.round(Math.max(...delays));
    this.#sampledAt = now;
  }
}

/** How long the main thread has waited for a core since its start. 0 if it has ended, and without Linux. */
function waitedMillis(pid: number): number {
  try {
    return Number(readFileSync(`/proc/${pid}/schedstat`, "latin1").split(" ")[1]) / 1e6;
  } catch {
    return 0;
  }
}
