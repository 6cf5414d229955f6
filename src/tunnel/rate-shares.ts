// Divides `link.max_rate` between this tunnel's connections to one region. The kernel paces each socket by
// itself, so each gets a share, and the shares add up to the limit.

import type { Millis } from "../lib/clock.ts";
import type { Egress } from "../sessions/common/egress.ts";

/** A connection without a backlog keeps at least this fraction of an equal share, so that its next messages
 *  can be sent at once. */
const RESERVED_PART = 1 / 8;
/** A connection without a backlog gets this multiple of its recent rate, up to an equal share. */
const HEADROOM = 1.5;
/** A connection's recent rate is an average over about this time. */
const AVERAGE_MILLIS: Millis = 1_000;

interface Usage {
  wireBytes: number;
  at: Millis;
  bytesPerSecond: number;
}

export class RateShares {
  readonly #usage = new WeakMap<Egress, Usage>();

  /** Sets `rateMax` in the queue of each output. Call it several times a second. */
  divide(rateMax: number, outputs: readonly Egress[], now: Millis): void {
    const equal = rateMax / outputs.length;
    const needs = outputs.map((output) => {
      const need = Math.max(equal * RESERVED_PART, this.#rateOf(output, now) * HEADROOM);
      return output.pendingBytes > 0 ? equal : Math.min(equal, need);
    });
    const spare = needs.reduce((left, need) => left - need, rateMax);
    const waiting = outputs.filter(({ pendingBytes }) => pendingBytes > 0);
    const takers = waiting.length > 0 ? waiting : outputs;
    for (const [at, output] of outputs.entries())
      output.queue!.rateMax = Math.floor(needs[at]! + (takers.includes(output) ? spare / takers.length : 0));
  }

  /** Returns the output's recent rate on the wire, in bytes per second. */
  #rateOf(output: Egress, now: Millis): number {
    const { wireBytes } = output;
    const usage = this.#usage.get(output) ?? { wireBytes, at: now, bytesPerSecond: 0 };
    const kept = Math.max(0, 1 - (now - usage.at) / AVERAGE_MILLIS);
    const added = ((wireBytes - usage.wireBytes) * 1_000) / Math.max(AVERAGE_MILLIS, now - usage.at);
    const bytesPerSecond = usage.bytesPerSecond * kept + added;
    this.#usage.set(output, { wireBytes, at: now, bytesPerSecond });
    return bytesPerSecond;
  }
}
