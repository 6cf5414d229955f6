// The periods in which a link sent nothing. These periods do not count towards the age of events, so that
// events do not expire when the link stalls, or when its connection is replaced.

import type { Millis } from "../../lib/clock.ts";

/** Only a longer period without sending counts as a stall. */
export const STALL_MILLIS: Millis = 2_000;

interface Stall {
  readonly from: Millis;
  readonly to: Millis;
}

export class Stalls {
  #all: Stall[] = [];

  /** Records a period in which the link sent nothing. Returns false if it was too short to be a stall. */
  add(from: Millis, to: Millis): boolean {
    const isLong = to - from > STALL_MILLIS;
    if (isLong) this.#all.push({ from, to });
    return isLong;
  }

  /** Forgets the stalls that ended before `oldest`, the arrival time of the oldest waiting message. */
  forgetBefore(oldest: Millis): void {
    this.#all = this.#all.filter(({ to }) => to > oldest);
  }

  /** Returns the age of a message that arrived at `since`, not counting stalls. */
  ageOf(since: Millis, now: Millis): Millis {
    let age = now - since;
    for (const { from, to } of this.#all) age -= Math.max(0, to - Math.max(from, since));
    return age;
  }

  clear(): void {
    if (this.#all.length > 0) this.#all = [];
  }
}
