// Decides which replies need a routing prefix on gateways. These are replies that match a subscription of the
// last two seconds, because its interest may not have reached the remote cluster yet. Source: gateway.md
// §4.3. An unneeded prefix does no harm.

import type { Millis } from "../../lib/clock.ts";
import { RECENT_COMPARED_MAX, RECENT_SUBSCRIPTION_MILLIS } from "../../lib/limits.ts";
import { matches } from "../../protocol/subject/match.ts";

interface Recent {
  readonly until: Millis;
  readonly pattern: Uint8Array;
}

/** The recent subscriptions of one account. */
export class ReplyWindow {
  #recent: Recent[] = [];
  /** Until then every reply gets a prefix, because there are too many subscriptions to compare. */
  #allUntil: Millis = 0;

  /** Records a subscription to the pattern buf[from, to). */
  subscribed(buf: Uint8Array, from: number, to: number, now: Millis): void {
    this.#expire(now);
    const until = now + RECENT_SUBSCRIPTION_MILLIS;
    if (this.#recent.length >= RECENT_COMPARED_MAX) this.#allUntil = until;
    else this.#recent.push({ until, pattern: buf.slice(from, to) });
  }

  /** @hot Reports whether the reply needs a prefix. */
  covers(buf: Uint8Array, from: number, to: number, now: Millis): boolean {
    if (this.#allUntil > now) return true;
    if (this.#recent.length === 0) return false;
    this.#expire(now);
    for (let i = 0; i < this.#recent.length; i++) {
      const { pattern } = this.#recent[i]!;
      if (matches(pattern, 0, pattern.length, buf, from, to)) return true;
    }
    return false;
  }

  /** @hot Reports whether no reply needs a prefix at the moment. */
  isEmpty(now: Millis): boolean {
    this.#expire(now);
    return this.#recent.length === 0 && this.#allUntil <= now;
  }

  #expire(now: Millis): void {
    const recent = this.#recent;
    if (recent.length > 0 && recent[0]!.until <= now)
      this.#recent = recent.filter(({ until }) => until > now);
  }
}

/** The windows of all accounts, by account id. */
export class ReplyWindows {
  readonly #windows = new Map<number, ReplyWindow>();

  find(account: number): ReplyWindow | undefined {
    return this.#windows.get(account);
  }

  /** Returns the window of an account, and makes it if needed. */
  of(account: number): ReplyWindow {
    let window = this.#windows.get(account);
    if (window === undefined) {
      window = new ReplyWindow();
      this.#windows.set(account, window);
    }
    return window;
  }
}
