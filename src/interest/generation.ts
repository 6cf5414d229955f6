// Decides whether cached receivers are outdated. Changes increment counters. A cached result stores the sum
// of the counters that it depends on: they never decrease, so the sum differs after any change. No cache is
// cleared explicitly. The fast path has the same rule for its entries, in isCurrent of
// src/routing/fast-path/cache-table.as.

import { grown } from "../lib/grown.ts";

const FIRST_CAPACITY = 1024;
/** Number of counters that subjects share: enough that a change rarely affects another subject. A power of
 *  two. */
const SUBJECT_COUNTERS = 16_384;
/** The index of the topology's counter; no account has this number. */
const TOPOLOGY = 0;

/** Counters for accounts, for subjects, and one for the topology: which gateways exist, and their order.
 *  A cached result depends on one of each. */
export class Generations {
  /** Both arrays are zeroed. `accounts` is replaced by a larger array when needed. */
  constructor(
    public accounts: Int32Array = new Int32Array(FIRST_CAPACITY),
    readonly subjects: Int32Array = new Int32Array(SUBJECT_COUNTERS),
  ) {
    accounts[TOPOLOGY] = 1;
  }

  get topology(): number {
    return this.accounts[TOPOLOGY]!;
  }

  /** @hot Returns the version of results for one subject of an account. The hash includes the account. */
  ofSubject(account: number, hash: number): number {
    return (this.of(account) + this.topology + this.subjects[this.counterOf(hash)]!) | 0;
  }

  /** Returns the version of results that depend on no literal subject. */
  ofAccount(account: number): number {
    return (this.of(account) + this.topology) | 0;
  }

  /** Invalidates all results that contain a gateway. */
  moved(): void {
    this.accounts[TOPOLOGY]!++;
  }

  /** Invalidates all results for this account. */
  bump(account: number): void {
    if (account >= this.accounts.length) this.accounts = grown(this.accounts, account + 1);
    this.accounts[account]!++;
  }

  /** Returns the number of changes to this account. */
  of(account: number): number {
    return this.accounts[account] ?? 0;
  }

  /** Invalidates results for one literal subject, whose interest changed. The hash includes the account. */
  bumpSubject(hash: number): void {
    this.subjects[this.counterOf(hash)]!++;
  }

  /** Returns the index of the counter for a hash. */
  counterOf(hash: number): number {
    return (hash ^ (hash >>> 15)) & (this.subjects.length - 1);
  }
}
