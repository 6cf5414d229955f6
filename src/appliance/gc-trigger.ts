// Requests garbage collections when memory has grown. Bun collects less and less often while the heap looks
// stable, and counts memory reserved by WebAssembly as heap; a busy server would otherwise accumulate a
// hundred MiB of garbage.

import type { Millis } from "../lib/clock.ts";
import { residentBytes } from "../monitoring/process-meter.ts";

const CHECK_MILLIS: Millis = 1_000;
/** Growth in bytes that justifies a collection of a few milliseconds. */
const GROWTH_BYTES = 24 * 1024 * 1024;

export class GcTrigger {
  #timer: Timer | undefined;
  #leastBytes = Number.POSITIVE_INFINITY;

  constructor(private readonly collect: () => void = () => Bun.gc(false)) {}

  start(): void {
    this.#timer = setInterval(() => this.check(residentBytes()), CHECK_MILLIS);
    this.#timer.unref();
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  /** Checks the resident memory in bytes; null if unknown. */
  check(bytes: number | null): void {
    if (bytes === null) return;
    this.#leastBytes = Math.min(this.#leastBytes, bytes);
    if (bytes - this.#leastBytes < GROWTH_BYTES) return;
    this.#leastBytes = bytes;
    this.collect();
  }
}
