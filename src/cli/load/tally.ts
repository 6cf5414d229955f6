// Counts the received, lost, duplicated and reordered messages of one sender, and records their delays.

import { build } from "hdr-histogram-js";

/** Delays in milliseconds. */
interface Percentiles {
  readonly p50: number;
  readonly p90: number;
  readonly p99: number;
  readonly p999: number;
  readonly max: number;
}

export interface Counts {
  readonly sent: number;
  /** Messages that arrived, not counting duplicates. */
  readonly received: number;
  readonly lost: number;
  readonly duplicated: number;
  /** Messages that arrived after a later one. */
  readonly reordered: number;
  /** Null if nothing arrived. */
  readonly delayMillis: Percentiles | null;
}

export class Tally {
  sent = 0;
  received = 0;
  #duplicated = 0;
  #reordered = 0;
  #highest = -1;
  /** A bit set of the sequence numbers that have arrived. */
  #seen = new Uint8Array(1024);
  readonly #delayMicros = build({ numberOfSignificantValueDigits: 3 });

  /**
   * The number of messages sent after the highest sequence number that has arrived. Earlier missing messages
   * count as lost, not as in flight.
   */
  get inFlight(): number {
    return this.sent - this.#highest - 1;
  }

  /** Counts a sent message and returns its sequence number. */
  send(): number {
    if (this.sent >>> 3 === this.#seen.length) {
      const seen = this.#seen;
      this.#seen = new Uint8Array(2 * seen.length);
      this.#seen.set(seen);
    }
    return this.sent++;
  }

  /** Returns false for a duplicate, and for a number that was never sent. */
  receive(number: number, delayMillis: number): boolean {
    if (number >= this.sent) return false;
    const bit = 1 << (number & 7);
    if ((this.#seen[number >>> 3]! & bit) !== 0) {
      this.#duplicated++;
      return false;
    }
    this.#seen[number >>> 3]! |= bit;
    this.received++;
    if (number < this.#highest) this.#reordered++;
    else this.#highest = number;
    this.#delayMicros.recordValue(Math.round(delayMillis * 1000));
    return true;
  }

  counts(): Counts {
    const { sent, received } = this;
    const at = (percentile: number): number => this.#delayMicros.getValueAtPercentile(percentile) / 1000;
    return {
      sent,
      received,
      lost: sent - received,
      duplicated: this.#duplicated,
      reordered: this.#reordered,
      delayMillis:
        received === 0 ? null : { p50: at(50), p90: at(90), p99: at(99), p999: at(99.9), max: at(100) },
    };
  }
}
