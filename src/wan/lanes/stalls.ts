// The periods in which a link sent nothing. Events do not grow older meanwhile, so that none is lost when
// the link stalls, or when its connection is replaced.

import type { Millis } from "../../lib/clock.ts";

/** Shorter periods count as waiting. */
export const STALL_MILLIS: Millis = 2_000;

interface Stall {
  readonly from: Millis;
  readonly to: Millis;
}

export class Stalls {
  #all: Stall[] = [];

  /** The link sent nothing in this period. Returns false if that was not long. */
  add(from: Millis, to: Millis): boolean {
    const isLong = to - from > STALL_MILLIS;
    if (isLong) this.#all.push({ from, to });
    return isLong;
  }

  /** No message has waited since before this time. */
  forgetBefore(oldest: Millis): void {
    this.#all = this.#all.filter(({ to }) => to > oldest);
  }

  /** Returns how long a message has waited since then for other ones. */
  ageOf(since: Millis, now: Millis): Millis {
    let age = now - since;
    for (const { from, to } of this.#all) age -= Math.max(0, to - Math.max(from, since));
    return age;
  }

  clear(): void {
    if (this.#all.length > 0) this.#all = [];
  }
}
