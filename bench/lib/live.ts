// Messages sent at planned times, independent of the system's speed, so that a pause counts for every message
// that waited. Records what happened to each. The remote end has interest in even numbers and not in odd
// ones.

import { build, type Histogram } from "hdr-histogram-js";
import { NUMBER_DIGITS } from "./line-sink.ts";
import type { WireEnd } from "./wire-end.ts";

export const WANTED = "live.wanted";
const UNWANTED = "live.noise";
const PAYLOAD_BYTES = 64;
const FILLER = "x".repeat(PAYLOAD_BYTES - NUMBER_DIGITS);
/** Latency is recorded in microseconds, up to a minute. */
const LATENCY_MAX = 60_000_000;

export interface Latency {
  readonly count: number;
  /** In microseconds. */
  readonly p50: number;
  readonly p99: number;
  readonly p999: number;
  readonly max: number;
}

/** Results of the messages with interest that were planned in a time span. */
export interface Interval extends Latency {
  readonly lost: number;
  readonly duplicated: number;
  /** Messages that arrived although there was no interest in them. */
  readonly wasted: number;
}

export function histogram(): Histogram {
  return build({
    lowestDiscernibleValue: 1,
    highestTrackableValue: LATENCY_MAX,
    numberOfSignificantValueDigits: 3,
  });
}

export function latencyOf(histogram: Histogram): Latency {
  return {
    count: histogram.totalCount,
    p50: histogram.getValueAtPercentile(50),
    p99: histogram.getValueAtPercentile(99),
    p999: histogram.getValueAtPercentile(99.9),
    max: histogram.maxValue,
  };
}

export class Live {
  sent = 0;
  /** Minimum time between two writes; 0 sends each message as soon as it is due. */
  stepNanos = 0;
  readonly #gap: number;
  readonly #seen: Uint8Array;
  readonly #written: Float64Array;
  readonly #arrived: Float64Array;
  #startedAt = 0;
  #running = false;
  readonly #heads: readonly string[];

  /** `verb`: the start of a line up to the subject: "PUB " or "RMSG account ". `shares`: 1 if there is
   *  interest in all messages, 2 if in every other one. */
  constructor(
    private readonly sender: WireEnd,
    private readonly verb: string,
    perSecond: number,
    private readonly shares: 1 | 2,
    seconds = 60,
  ) {
    this.#gap = 1e9 / perSecond;
    const most = Math.ceil(perSecond * seconds);
    this.#seen = new Uint8Array(most);
    this.#written = new Float64Array(most);
    this.#arrived = new Float64Array(most);
    this.#heads = [WANTED, UNWANTED].map((subject) => `${this.verb}${subject} ${PAYLOAD_BYTES}\r\n`);
  }

  /** Call this with the number of each message that arrives. */
  readonly arrived = (number: number): void => {
    if (number >= this.#seen.length) return;
    if (this.#seen[number]! < 255) this.#seen[number]!++;
    if (this.#arrived[number] === 0) this.#arrived[number] = Bun.nanoseconds();
  };

  start(): void {
    this.#startedAt = Bun.nanoseconds();
    this.#running = true;
    const turn = (): void => {
      if (!this.#running) return;
      this.#pump();
      setImmediate(turn);
    };
    turn();
  }

  /** Stops sending, and waits briefly for messages under way. */
  async stop(aftermathMillis = 300): Promise<void> {
    this.#running = false;
    await Bun.sleep(aftermathMillis);
  }

  /** Results of the messages planned from `from` until `to`, both as Bun.nanoseconds. Latency since
   *  "written" leaves out the pauses of the load itself. */
  between(from: number, to: number, since: "planned" | "written" = "planned"): Interval {
    const latencies = histogram();
    let [lost, duplicated, wasted] = [0, 0, 0];
    const first = Math.max(0, Math.ceil((from - this.#startedAt) / this.#gap));
    const end = Math.min(this.sent, Math.ceil((to - this.#startedAt) / this.#gap));
    for (let number = first; number < end; number++) {
      const seen = this.#seen[number]!;
      if (number % this.shares !== 0) {
        if (seen > 0) wasted++;
        continue;
      }
      if (seen === 0) lost++;
      else latencies.recordValue(Math.min(LATENCY_MAX, this.#micros(number, since)));
      if (seen > 1) duplicated++;
    }
    return { ...latencyOf(latencies), lost, duplicated, wasted };
  }

  /** The maximum latency in each of `points` steps from `from` to `to`: [ms from `zero`, microseconds]. */
  timeline(from: number, to: number, zero: number, points: number): [number, number][] {
    const step = (to - from) / points;
    const longest = new Map<number, number>();
    for (let number = 0; number < this.sent; number++) {
      const planned = this.#startedAt + number * this.#gap;
      if (planned < from || planned >= to || this.#arrived[number] === 0) continue;
      const at = Math.floor((planned - from) / step);
      longest.set(at, Math.max(longest.get(at) ?? 0, this.#micros(number)));
    }
    return [...longest].map(([at, micros]) => [round((from + at * step - zero) / 1e6), round(micros)]);
  }

  #micros(number: number, since = "planned"): number {
    const begun = since === "planned" ? this.#startedAt + number * this.#gap : this.#written[number]!;
    return Math.max(1, (this.#arrived[number]! - begun) / 1e3);
  }

  #pump(): void {
    const elapsed = Bun.nanoseconds() - this.#startedAt;
    const due = Math.min(this.#seen.length, Math.floor(elapsed / this.#gap) + 1);
    if (due <= this.sent || elapsed < this.sent * this.#gap + this.stepNanos) return;
    const lines: string[] = [];
    for (let number = this.sent; number < due; number++) {
      const digits = String(number).padStart(NUMBER_DIGITS, "0");
      lines.push(`${this.#heads[number % this.shares]}${digits}${FILLER}\r\n`);
    }
    this.#written.fill(Bun.nanoseconds(), this.sent, due);
    this.sent = due;
    this.sender.sendText(lines.join(""));
  }
}

function round(value: number): number {
  return Math.round(value * 100) / 100;
}
