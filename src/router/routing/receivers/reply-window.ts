// Decides which reply subjects need a routing prefix on gateways. A reply needs one if it matches a
// subscription made in the last two seconds, because that interest may not have reached the remote cluster
// yet. Source: gateway.md §4.3.
//
// Only a hash of each pattern up to its first wildcard is stored. That can cause a false match. An unneeded
// prefix does no harm, except on a consumer's message: a nats-server that passes such a message through a
// service import no longer recognizes its acknowledgement subject (rewrites.md §9). Those replies therefore
// never get a prefix. In nats-server they rarely do, because the stored subject makes them too long to match.

import { AgedMap } from "../../../lib/aged-map.ts";
import { DOT, GREATER, STAR } from "../../../lib/ascii.ts";
import type { Millis } from "../../../lib/clock.ts";
import { HASH_PRIME, hashStart } from "../../../lib/hash.ts";
import { RECENT_SUBSCRIPTION_MILLIS, RECENT_SUBSCRIPTIONS_MAX } from "../../../lib/limits.ts";
import { ackSubjectAt } from "../../../protocol/subject/reserved.ts";

/** The recent subscriptions of all accounts. */
export class ReplyWindow {
  /** When a subscription stops being recent, by the hash of its account and its pattern up to a wildcard. */
  readonly #recent = new AgedMap<number, Millis>(RECENT_SUBSCRIPTIONS_MAX, () => 0);
  #until: Millis = 0;

  constructor(private readonly seed: number) {}

  /** Records a subscription to the pattern buf[from, to). If the table is full, the pattern is recorded as
   *  `>`, so that every reply of the account gets a prefix. */
  subscribed(account: number, buf: Uint8Array, from: number, to: number, now: Millis): void {
    this.#recent.dropWhile((until) => until <= now);
    const end = this.#recent.hasRoom(0) ? to : from;
    let hash = hashStart(this.seed, account);
    for (let i = from; i < end; i++) {
      const byte = buf[i]!;
      if ((byte === STAR || byte === GREATER) && (i === from || buf[i - 1] === DOT)) break;
      hash = Math.imul(hash ^ byte, HASH_PRIME);
    }
    this.#until = now + RECENT_SUBSCRIPTION_MILLIS;
    this.#recent.set(hash, this.#until);
  }

  /** @hot Reports whether the reply buf[from, to) needs a prefix. */
  covers(account: number, buf: Uint8Array, from: number, to: number, now: Millis): boolean {
    if (this.#until <= now || ackSubjectAt(buf, from, to) >= 0) return false;
    let hash = hashStart(this.seed, account);
    for (let i = from; i < to; i++) {
      if ((i === from || buf[i - 1] === DOT) && this.#isRecent(hash, now)) return true;
      hash = Math.imul(hash ^ buf[i]!, HASH_PRIME);
    }
    return this.#isRecent(hash, now);
  }

  #isRecent(hash: number, now: Millis): boolean {
    return (this.#recent.get(hash) ?? 0) > now;
  }
}
