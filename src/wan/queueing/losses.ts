// Counts the messages that were dropped while they waited for a slow link, by traffic class, account and
// cause.

import type { Millis } from "../../lib/clock.ts";

/** Why a message was lost:
 *  - `max_age`: it waited too long.
 *  - `max_pending`: too many bytes were queued.
 *  - `closed`: it was still queued when the connection ended.
 *  - `unconfirmed`: it was sent, but still unacknowledged when we gave up on the peer. It may have
 *  arrived. */
export type LossCause = "max_age" | "max_pending" | "closed" | "unconfirmed";

export interface Loss {
  readonly trafficClass: string;
  /** The account's name. Once there are COUNTS_MAX records, all further accounts are counted under "". */
  readonly account: string;
  readonly cause: LossCause;
  messages: number;
  bytes: number;
}

/** Maximum number of loss records (one for each traffic class, account and cause) for one link. */
const COUNTS_MAX = 4_096;

export class Losses {
  readonly #counts = new Map<string, Loss>();
  /** Number of dropped messages. */
  messages = 0;
  /** How many of the messages were dropped for `max_age` or `max_pending`. */
  congestionDrops = 0;
  /** When the last message was dropped. */
  lastAt: Millis = Number.NEGATIVE_INFINITY;

  /** Adds dropped messages to a loss record, which must come from of(). */
  add(count: Loss, messages: number, bytes: number, now: Millis): void {
    this.lastAt = Math.max(this.lastAt, now);
    this.messages += messages;
    if (count.cause === "max_age" || count.cause === "max_pending") this.congestionDrops += messages;
    count.messages += messages;
    count.bytes += bytes;
  }

  addAll(other: Losses): void {
    for (const { trafficClass, account, cause, messages, bytes } of other.counts())
      this.add(this.of(trafficClass, account, cause), messages, bytes, other.lastAt);
  }

  /** Returns the number of dropped messages for each cause. */
  byCause(): Record<LossCause, number> {
    const sums = { max_age: 0, max_pending: 0, closed: 0, unconfirmed: 0 };
    for (const { cause, messages } of this.#counts.values()) sums[cause] += messages;
    return sums;
  }

  counts(): Iterable<Readonly<Loss>> {
    return this.#counts.values();
  }

  of(trafficClass: string, account: string, cause: LossCause): Loss {
    // The key is unambiguous, because account names contain no line ends.
    const key = `${cause}\n${account}\n${trafficClass}`;
    const known = this.#counts.get(key);
    if (known !== undefined) return known;
    if (this.#counts.size >= COUNTS_MAX && account !== "") return this.of(trafficClass, "", cause);
    const count = { trafficClass, account, cause, messages: 0, bytes: 0 };
    this.#counts.set(key, count);
    return count;
  }
}

/** A period of losses ends after this time without a loss. */
const OVER_MILLIS: Millis = 10_000;

/** Notices when a link begins to drop messages, and when it keeps up again. */
export class LossPeriod {
  /** When the current period began, or null while nothing is being lost. */
  since: Millis | null = null;
  /** The total of lost messages when this period began, and at the last call of update(). */
  #before = 0;
  #seen = 0;
  #lastAt: Millis = 0;

  constructor(private readonly losses: Losses) {}

  /** Messages lost in this period. */
  get messages(): number {
    return this.since === null ? 0 : this.losses.congestionDrops - this.#before;
  }

  /** Must be called several times per second. Returns a log line when a period begins or ends, and otherwise
   *  null. */
  update(now: Millis): string | null {
    const messages = this.losses.congestionDrops;
    if (messages > this.#seen) {
      const before = this.#seen;
      this.#seen = messages;
      this.#lastAt = now;
      if (this.since !== null) return null;
      this.since = now;
      this.#before = before;
      return "The link cannot keep up: dropping messages";
    }
    if (this.since === null || now - this.#lastAt < OVER_MILLIS) return null;
    const seconds = Math.round((this.#lastAt - this.since) / 1_000);
    const text = `The link has caught up: ${this.messages} messages were dropped in ${seconds} s`;
    this.since = null;
    return text;
  }
}
