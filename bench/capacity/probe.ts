// A client that sends PING every millisecond, so that every pause of the system shows as a late PONG. It
// needs a process of its own; otherwise it would also measure pauses of the load.

import type { WireEnd } from "../lib/wire-end.ts";

/** In milliseconds since 1970, so that all processes use the same time. */
export interface Span {
  readonly from: number;
  readonly to: number;
}

const GAP_MILLIS = 1;

export class Probe {
  /** The time of each PING, and the milliseconds until its PONG. */
  readonly #answers: [at: number, millis: number][] = [];
  #timer: Timer | undefined;

  constructor(private readonly end: WireEnd) {}

  start(): void {
    this.#timer = setInterval(() => {
      const at = now();
      this.end.ping(() => this.#answers.push([at, now() - at]));
    }, GAP_MILLIS);
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  /** The longest wait of the PINGs sent in the time span. */
  longestMillis({ from, to }: Span): number {
    const within = this.#answers.filter(([at]) => at >= from && at < to);
    return within.reduce((longest, [, millis]) => Math.max(longest, millis), 0);
  }
}

export function now(): number {
  return performance.timeOrigin + performance.now();
}
