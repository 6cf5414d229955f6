// Measures this process's memory and CPU usage, for /varz and /metrics.

import { availableParallelism } from "node:os";
import type { ProcessFigures } from "./query/source.ts";

/** Minimum period over which CPU usage is averaged, in milliseconds; nats-server samples once a second. */
const WINDOW_MILLIS = 1_000;

/** Resident memory in bytes; null if the system cannot tell, for example without a free file descriptor. */
export function residentBytes(): number | null {
  try {
    return process.memoryUsage.rss();
  } catch {
    return null;
  }
}

/** CPU usage is the average since the last sample, over at least a second. */
export class ProcessMeter {
  readonly #cores = availableParallelism();
  #sampledAt = 0;
  #sampledCpu = 0;
  #percent = 0;
  #memBytes = 0;

  figures(): ProcessFigures {
    const now = performance.now();
    const elapsed = now - this.#sampledAt;
    if (elapsed >= WINDOW_MILLIS || this.#sampledAt === 0) {
      const { user, system } = process.cpuUsage();
      const cpu = (user + system) / 1_000;
      this.#percent = Math.round(((cpu - this.#sampledCpu) / Math.max(1, elapsed)) * 1_000) / 10;
      this.#sampledAt = now;
      this.#sampledCpu = cpu;
    }
    this.#memBytes = residentBytes() ?? this.#memBytes;
    return { memBytes: this.#memBytes, cpuPercent: this.#percent, cores: this.#cores };
  }
}
