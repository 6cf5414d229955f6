// Decides whether a cached set of receivers is outdated. A change of interest never clears a cache; it only
// increments a counter. Each cached result stores its version, which is the sum of the counters that it
// depends on. Counters only increase, so the sum differs after any change.
//
// The fast path applies the same rule in isCurrent() in src/router/routing/fast-path/cache-table.as.

import { DOT, UNDERSCORE } from "../lib/ascii.ts";
import { grown } from "../lib/grown.ts";
import { hashBytes, hashStart } from "../lib/hash.ts";

const FIRST_CAPACITY = 1024;
/** The number of counters that all subjects share, which must be a power of two. It is large enough that a
 *  change rarely invalidates an unrelated subject. Half of the counters are reserved for inboxes, so that
 *  their frequent changes affect no other subjects. */
const SUBJECT_COUNTERS = 32_768;
/** The index of the topology's counter in `accounts`. No account has this id. */
const TOPOLOGY = 0;

/** The counters for accounts, for subjects and for the topology, which includes the set of gateways and their
 *  order. A cached result depends on three counters: its account's, its subject's and the topology's. */
export class Generations {
  /** Both arrays must be filled with zeros. `accounts` is replaced by a larger array when needed. */
  constructor(
    public accounts: Int32Array = new Int32Array(FIRST_CAPACITY),
    readonly subjects: Int32Array = new Int32Array(SUBJECT_COUNTERS),
  ) {
    accounts[TOPOLOGY] = 1;
  }

  get topology(): number {
    return this.accounts[TOPOLOGY]!;
  }

  /** @hot Returns the current version of an account's results for the subjects that use this counter. */
  ofSubject(account: number, counter: number): number {
    return (this.of(account) + this.topology + this.subjects[counter]!) | 0;
  }

  /** Returns the version of results that depend only on the account and the topology. */
  ofAccount(account: number): number {
    return (this.of(account) + this.topology) | 0;
  }

  /** Invalidates all results of all accounts. Call it when the topology changes. */
  moved(): void {
    this.accounts[TOPOLOGY]!++;
  }

  /** Invalidates all results for this account. */
  bump(account: number): void {
    // Allocates only when the array must grow.
    if (account >= this.accounts.length) this.accounts = grown(this.accounts, account + 1);
    this.accounts[account]!++;
  }

  /** Returns the number of changes to this account. */
  of(account: number): number {
    return this.accounts[account] ?? 0;
  }

  /** Invalidates the results for the subjects with this counter. */
  bumpSubject(counter: number): void {
    this.subjects[counter]!++;
  }

  /** @hot Returns the index of the counter for the subject buf[from, to), whose hash is `hash`. */
  counterOf(account: number, hash: number, buf: Uint8Array, from: number, to: number): number {
    const half = this.subjects.length >> 1;
    const end = inboxEnd(buf, from, to);
    const key = end === from ? hash : hashBytes(hashStart(0, account), buf, from, end);
    return ((key ^ (key >>> 15)) & (half - 1)) + (end === from ? 0 : half);
  }
}

/** @hot Returns the end of an inbox's first two tokens, or `from` if the subject is not an inbox. Any subject
 *  that begins with `_` counts as an inbox. Inboxes with the same first two tokens share one counter, so that
 *  a subscription to `_INBOX.a.*` need not invalidate its whole account. */
export function inboxEnd(buf: Uint8Array, from: number, to: number): number {
  if (buf[from] !== UNDERSCORE) return from;
  let at = from;
  for (let dots = 0; at < to; at++) if (buf[at] === DOT && ++dots === 2) break;
  return at;
}
