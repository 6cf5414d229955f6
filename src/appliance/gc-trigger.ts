// Requests garbage collections when memory has grown. Bun allocates a new buffer for each read. It collects
// less and less often while the heap looks stable, and it counts the memory that WebAssembly reserves as
// heap. Without these requests, a busy server would accumulate a hundred MiB of garbage.

import type { Millis } from "../lib/clock.ts";
import { residentBytes } from "../monitoring/process-meter.ts";

const CHECK_MILLIS: Millis = 200;
/**
 * Collect when memory has grown by this factor. It is relative, because collecting a large heap takes longer.
 */
const GROWTH_FACTOR = 1.1;

export class GcTrigger {
  #checkedAt: Millis = 0;
  #leastBytes = Number.POSITIVE_INFINITY;

  /** `measure` returns the resident memory in bytes; null if it is unknown. */
  constructor(
    private readonly collect: () => void = () => Bun.gc(false),
    private readonly measure = residentBytes,
  ) {}

  /** Call it several times a second. */
  check(now: Millis): void {
    if (now - this.#checkedAt < CHECK_MILLIS) return;
    this.#checkedAt = now;
    const bytes = this.measure();
    if (bytes === null) return;
    this.#leastBytes = Math.min(this.#leastBytes, bytes);
    if (bytes < this.#leastBytes * GROWTH_FACTOR) return;
    this.#leastBytes = bytes;
    this.collect();
  }
}
