// Closes the monitoring ports while no file descriptor is free. Bun's HTTP server accepts the connections of
// these ports, and would retry a failed accept in a busy loop.

import type { Descriptors } from "../connection/net/descriptors.ts";
import type { Millis } from "../lib/clock.ts";
import type { Log } from "../lib/log.ts";
import type { PortOwner } from "../lib/staged.ts";

/** How long descriptors must be available before a port opens again. */
const RECOVERY_MILLIS: Millis = 1_000;

export class DescriptorWatch {
  /** The closed listeners, and for each the last time at which too few descriptors were free. */
  readonly #closed = new Map<PortOwner, Millis>();

  /** `listeners` returns the current monitoring listeners. */
  constructor(
    private readonly descriptors: Pick<Descriptors, "free" | "reserved" | "logRefusal">,
    private readonly listeners: () => readonly PortOwner[],
    private readonly log: Log,
  ) {}

  /**
   * Call it several times a second. The ports are needed for diagnosis, so they may use most of the reserved
   * descriptors before they are closed.
   */
  check(now: Millis): void {
    const isShort = this.descriptors.free() <= this.descriptors.reserved / 4;
    const listeners = this.listeners();
    for (const listener of listeners) {
      const shortAt = this.#closed.get(listener);
      if (isShort) {
        if (shortAt === undefined) listener.stop();
        this.#closed.set(listener, now);
        this.descriptors.logRefusal(now, this.log);
      } else if (shortAt !== undefined && now - shortAt >= RECOVERY_MILLIS) {
        this.#closed.delete(listener);
        listener.reopen();
      }
    }
    // A reload may have replaced listeners.
    for (const listener of this.#closed.keys())
      if (!listeners.includes(listener)) this.#closed.delete(listener);
  }
}
