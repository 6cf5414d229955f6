// Divides `link.max_rate` among all connections from our region to another region. The kernel paces each
// socket separately. Every connection may use an equal share, and connections that need more borrow what the
// others leave unused. All of the region's tunnels compute this from the same demands, which they exchange
// through src/monitoring/super-cluster.

import type { Millis } from "../../lib/clock.ts";
import { DEMAND_FRESH_MILLIS, RATE_AVERAGE_MILLIS, RATE_HEADROOM } from "./constants.ts";
import type { Egress } from "./egress.ts";

export interface Demand {
  /** The recent rate on the wire. */
  readonly bytesPerSecond: number;
  /** The connection has a backlog. */
  readonly isWaiting: boolean;
}

interface Usage {
  wireBytes: number;
  at: Millis;
  bytesPerSecond: number;
}

export class RateShares {
  readonly #usage = new WeakMap<Egress, Usage>();
  /** The demands of the connections through our region's other tunnels, keyed by receiving region. */
  #others: ReadonlyMap<string, readonly Demand[]> = new Map();
  #heardAt: Millis = 0;

  heard(others: ReadonlyMap<string, readonly Demand[]>, at: Millis): void {
    this.#others = others;
    this.#heardAt = at;
  }

  /** Sets `rateMax` in each output's queue. It must be called several times per second. */
  divide(region: string, regionRateMax: number, outputs: readonly Egress[], now: Millis): void {
    const others = this.#others.get(region) ?? [];
    const equal = regionRateMax / (outputs.length + others.length);
    const own = outputs.map((output) => this.demandOf(output, now));
    const demands = now - this.#heardAt < DEMAND_FRESH_MILLIS ? [...own, ...others] : own;
    const needOf = ({ bytesPerSecond, isWaiting }: Demand): number =>
      isWaiting ? equal : Math.min(equal, bytesPerSecond * RATE_HEADROOM);
    const spare = demands.reduce((sum, demand) => sum + equal - needOf(demand), 0);
    const takers = demands.filter((demand) => needOf(demand) === equal);
    for (const [at, output] of outputs.entries())
      output.queue!.rateMax = Math.ceil(equal + (takers.includes(own[at]!) ? spare / takers.length : 0));
  }

  demandOf(output: Egress, now: Millis): Demand {
    return { bytesPerSecond: Math.round(this.#rateOf(output, now)), isWaiting: output.pendingBytes > 0 };
  }

  isLimited(output: Egress, now: Millis): boolean {
    const { rateMax } = output.queue!;
    const { bytesPerSecond, isWaiting } = this.demandOf(output, now);
    return rateMax > 0 && (isWaiting || bytesPerSecond * RATE_HEADROOM > rateMax);
  }

  /** Returns the output's recent rate on the wire, in bytes per second. */
  #rateOf(output: Egress, now: Millis): number {
    const { wireBytes } = output;
    const usage = this.#usage.get(output) ?? { wireBytes, at: now, bytesPerSecond: 0 };
    const decay = Math.max(0, 1 - (now - usage.at) / RATE_AVERAGE_MILLIS);
    const added = ((wireBytes - usage.wireBytes) * 1_000) / Math.max(RATE_AVERAGE_MILLIS, now - usage.at);
    const bytesPerSecond = usage.bytesPerSecond * decay + added;
    this.#usage.set(output, { wireBytes, at: now, bytesPerSecond });
    return bytesPerSecond;
  }
}
