// Requests garbage collections when memory has grown. Bun gives each read a new buffer, collects less and
// less often while the heap looks stable, and counts memory reserved by WebAssembly as heap; a busy server
// would otherwise accumulate a hundred MiB of garbage.

import type { Millis } from "../lib/clock.ts";
import { residentBytes } from "../monitoring/process-meter.ts";

const CHECK_MILLIS: Millis = 200;
/** The growth that justifies a collection. That of a large heap takes longer, so it is a share. */
const GROWTH = 1.1;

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
    if (bytes < this.#leastBytes * GROWTH) return;
    this.#leastBytes = bytes;
    this.collect();
  }
}
