// Counts the received, lost, duplicated and reordered messages of one sender, with their delays and gaps.

import { build, decodeFromCompressedBase64, encodeIntoCompressedBase64 } from "hdr-histogram-js";
import type { Gap } from "./report.ts";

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

/** The state of a Tally, in a form that can be sent to another process. */
export interface TallySnapshot extends Omit<Counts, "lost" | "delayMillis"> {
  readonly delays: string;
}

/** The number of recent messages that a Tally remembers. An older message that still arrives stays lost. */
export const REMEMBERED_COUNT = 1 << 24;

export class Delays {
  readonly #micros = build({ numberOfSignificantValueDigits: 3 });

  record(millis: number): void {
    this.#micros.recordValue(Math.max(0, Math.round(millis * 1000)));
  }

  encoded(): string {
    return encodeIntoCompressedBase64(this.#micros);
  }
}

export class Tally {
  sent = 0;
  received = 0;
  /** In milliseconds from the start of the step, like all times here. */
  lastArrival = 0;
  #longestGap: Gap = { millis: 0, atSeconds: 0, isUnfinished: false };
  #duplicated = 0;
  #reordered = 0;
  #highest = -1;
  #leastDelayMillis = Number.POSITIVE_INFINITY;
  /** The number of the first message that was sent in the second half of the step. */
  #firstLate = Number.POSITIVE_INFINITY;
  #leastLateDelayMillis = Number.POSITIVE_INFINITY;
  /** A ring of bits, which are set for the sequence numbers that have arrived. */
  readonly #seen = new Uint8Array(REMEMBERED_COUNT / 8);
  readonly #delays = new Delays();

  /**
   * The number of messages sent after the highest sequence number that has arrived. Earlier missing messages
   * count as lost, not as in flight.
   */
  get inFlight(): number {
    return this.sent - this.#highest - 1;
  }

  /** The total time for which the received messages were in flight, had each been as fast as the fastest. */
  get pathMillis(): number {
    return this.received === 0 ? 0 : this.received * this.#leastDelayMillis;
  }

  /**
   * The time for which even the fastest message of the second half was queued. As in CoDel, the minimum tells
   * a standing queue from stalls, between which some messages pass at once. One message is too few to tell.
   */
  get queueMillis(): number {
    return this.#highest > this.#firstLate ? this.#leastLateDelayMillis - this.#leastDelayMillis : 0;
  }

  /** Counts a sent message and returns its sequence number. */
  send(isInSecondHalf = false): number {
    if (isInSecondHalf) this.#firstLate = Math.min(this.#firstLate, this.sent);
    this.#seen[byteOf(this.sent)]! &= ~bitOf(this.sent);
    return this.sent++;
  }

  /** Returns false for a duplicate, and for a number that was never sent or is no longer remembered. */
  receive(number: number, delayMillis: number, at = 0): boolean {
    if (number >= this.sent || number < Math.max(0, this.sent - REMEMBERED_COUNT)) return false;
    if ((this.#seen[byteOf(number)]! & bitOf(number)) !== 0) {
      this.#duplicated++;
      return false;
    }
    this.#seen[byteOf(number)]! |= bitOf(number);
    // The wait for the first arrival is the path's latency, and not a gap.
    if (this.received++ > 0) this.#extendGap(at, false);
    this.lastArrival = at;
    if (number < this.#highest) this.#reordered++;
    else this.#highest = number;
    this.#delays.record(delayMillis);
    this.#leastDelayMillis = Math.min(this.#leastDelayMillis, delayMillis);
    if (number >= this.#firstLate)
      this.#leastLateDelayMillis = Math.min(this.#leastLateDelayMillis, delayMillis);
    return true;
  }

  /** If the last messages are missing, the time until `end` is a gap too. */
  longestGap(end: number): Gap {
    if (this.inFlight > 0) this.#extendGap(end, true);
    return this.#longestGap;
  }

  #extendGap(until: number, isUnfinished: boolean): void {
    const [millis, atSeconds] = [until - this.lastArrival, this.lastArrival / 1000];
    if (millis > this.#longestGap.millis) this.#longestGap = { millis, atSeconds, isUnfinished };
  }

  /** If the test was interrupted, the messages in flight are left out, because they may yet arrive. */
  snapshot(isInterrupted: boolean): TallySnapshot {
    return {
      sent: this.sent - (isInterrupted ? this.inFlight : 0),
      received: this.received,
      duplicated: this.#duplicated,
      reordered: this.#reordered,
      delays: this.#delays.encoded(),
    };
  }
}

/** Adds up the tallies of several senders. */
export function countsOf(tallies: readonly TallySnapshot[]): Counts {
  const total = (key: Exclude<keyof TallySnapshot, "delays">): number =>
    tallies.reduce((sum, tally) => sum + tally[key], 0);
  return {
    sent: total("sent"),
    received: total("received"),
    lost: total("sent") - total("received"),
    duplicated: total("duplicated"),
    reordered: total("reordered"),
    delayMillis: percentilesOf(tallies.map(({ delays }) => delays)),
  };
}

/** Merges the results of `Delays.encoded`. Returns null if they are all empty. */
export function percentilesOf(encoded: readonly string[]): Percentiles | null {
  const micros = build({ numberOfSignificantValueDigits: 3 });
  for (const each of encoded) micros.add(decodeFromCompressedBase64(each));
  if (micros.totalCount === 0) return null;
  const at = (percentile: number): number => micros.getValueAtPercentile(percentile) / 1000;
  return { p50: at(50), p90: at(90), p99: at(99), p999: at(99.9), max: at(100) };
}

function byteOf(number: number): number {
  return (number & (REMEMBERED_COUNT - 1)) >>> 3;
}

function bitOf(number: number): number {
  return 1 << (number & 7);
}
