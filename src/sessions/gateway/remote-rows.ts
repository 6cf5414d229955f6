// Stores a remote cluster's interest as rows of the interest store, from single lines or from batches.

import { bytesOf, latin1TextOf } from "../../lib/bytes.ts";
import { hashBytes, hashStart } from "../../lib/hash.ts";
import { REGION_INTEREST_MAX, REMOTE_INTEREST_MAX } from "../../lib/limits.ts";
import { isValidSubject } from "../../protocol/subject/subject.ts";
import type { Interest, SessionCore } from "../common/core.ts";
import { InterestKind } from "../common/kind.ts";
import type { OutboundAccount } from "./outbound-account.ts";

/** Up to this many no-interest subjects are invalidated one by one after each batch of a snapshot. */
const NO_INTEREST_FEW = 32;
const NOTHING = new Uint8Array(0);
/** Under an allow list, the tag of a row adds up why it exists: DIRECT if the remote has sent its pattern,
 *  and PART for each wider pattern of which it is an allowed part. */
const DIRECT = 1;
const PART = 2;

/** Shared by the connections to all servers of a region, so that more names do not get more memory. */
export interface RegionQuota {
  /** The owner of the account and queue group names that the region adds. */
  readonly id: number;
  rows: number;
}

export class RemoteRows {
  /** Number of rows in all accounts. */
  count = 0;

  /** The interest of the last line. Reused, because a snapshot may have a million lines. */
  readonly #interest: Interest;
  /** The patterns that are stored in parts, as `queue pattern` by account. Each counts as a row too. */
  readonly #wide = new Map<number, Set<string>>();

  constructor(
    private readonly core: SessionCore,
    private readonly owner: number,
    private readonly quota: RegionQuota,
  ) {
    const holder = InterestKind.Gateway;
    this.#interest = { account: 0, buf: NOTHING, from: 0, to: 0, queue: 0, holder, owner, tag: 0, weight: 1 };
  }

  get #rowsLeft(): number {
    return Math.min(REMOTE_INTEREST_MAX - this.count, REGION_INTEREST_MAX - this.quota.rows);
  }

  /** Reports whether the account may have another row. */
  hasRoom(account: number): boolean {
    return this.core.store.hasRoom(account, this.core.hasAccount(account));
  }

  /** Adds the interest of the line in the frame. Returns false if the remote has reached its maximum of
   *  rows. */
  add(state: OutboundAccount, queue: number): boolean {
    const { buf, subjectFrom, subjectTo } = this.core.frame;
    const isAllowed = state.out.isOpen || state.out.allowsInterest(buf, subjectFrom, subjectTo);
    if (!isAllowed) state.deniedInterest++;
    else if (!this.#addAllowed(state, queue)) return false;
    const tagged = this.#taggedInterestOf(state, queue);
    return tagged === null || this.#add(state, tagged, DIRECT);
  }

  /** A pattern that is wider than an allow list is stored as its allowed parts. Otherwise the cluster would
   *  see subscribers of other subjects, and give them a share of its queue groups. */
  #addAllowed(state: OutboundAccount, queue: number): boolean {
    const parts = this.#partsOf(state, queue);
    if (parts === null) return this.#add(state, this.#interestOf(state, queue), DIRECT);
    const wide = this.#wide.get(state.account) ?? new Set();
    if (parts.length === 0 || wide.has(this.#keyOf(queue))) return true;
    if (this.#rowsLeft <= parts.length) return false;
    this.#wide.set(state.account, wide.add(this.#keyOf(queue)));
    this.#used(1);
    return parts.every((part) => this.#add(state, part, PART));
  }

  #add(state: OutboundAccount, interest: Interest, reason: number): boolean {
    if (this.#rowsLeft <= 0) return false;
    const { store } = this.core;
    const { queue } = interest;
    const added = this.core.interest.addOnce(interest);
    if (added !== 0) this.#counted(state, queue, 1);
    if (!state.out.hasAllowList) return true;
    const row = added || store.find(interest);
    // Its match cost was refused.
    if (row === 0) return true;
    store.setRowTag(row, reason === DIRECT ? store.rowTag(row) | DIRECT : store.rowTag(row) + PART);
    return true;
  }

  /** Removes the interest of the line in the frame. */
  drop(state: OutboundAccount, queue: number): void {
    if (this.#wide.get(state.account)?.delete(this.#keyOf(queue)) === true) {
      this.#used(-1);
      for (const part of this.#partsOf(state, queue)!) this.#drop(state, part, PART);
    } else this.#drop(state, this.#interestOf(state, queue), DIRECT);
    const tagged = this.#taggedInterestOf(state, queue);
    if (tagged !== null) this.#drop(state, tagged, DIRECT);
  }

  #drop(state: OutboundAccount, interest: Interest, reason: number): void {
    const { store } = this.core;
    const { queue } = interest;
    const row = store.find(interest);
    if (row === 0) return;
    const left = reason === DIRECT ? store.rowTag(row) & ~DIRECT : store.rowTag(row) - PART;
    if (left > 0) return store.setRowTag(row, left);
    this.core.interest.remove(row);
    this.#counted(state, queue, -1);
  }

  #keyOf(queue: number): string {
    const { buf, subjectFrom, subjectTo } = this.core.frame;
    return `${queue} ${latin1TextOf(buf, subjectFrom, subjectTo)}`;
  }

  /** Returns null if the pattern in the frame is stored as it is. */
  #partsOf(state: OutboundAccount, queue: number): Interest[] | null {
    const { buf, subjectFrom, subjectTo } = this.core.frame;
    const parts = state.out.hasAllowList ? state.out.allowedParts(buf, subjectFrom, subjectTo) : null;
    const valid = parts?.map(bytesOf).filter((part) => isValidSubject(part, 0, part.length));
    return valid?.map((part) => this.#interestIn(part, state, queue)) ?? null;
  }

  #interestIn(pattern: Uint8Array, state: OutboundAccount, queue: number): Interest {
    return { ...this.#interestOf(state, queue), buf: pattern, from: 0, to: pattern.length };
  }

  /** Under an allow list, interest in an inbox is stored behind the region's tag. There it matches only the
   *  responses to the region's own requests. */
  #taggedInterestOf(state: OutboundAccount, queue: number): Interest | null {
    const { buf, subjectFrom, subjectTo } = this.core.frame;
    const pattern = state.out.tag?.addToPattern(buf, subjectFrom, subjectTo) ?? null;
    return pattern && this.#interestIn(pattern, state, queue);
  }

  /** Returns the interest of the line in the frame. */
  #interestOf({ account }: OutboundAccount, queue: number): Interest {
    const { buf, subjectFrom, subjectTo } = this.core.frame;
    const interest = this.#interest;
    interest.account = account;
    interest.buf = buf;
    interest.from = subjectFrom;
    interest.to = subjectTo;
    interest.queue = queue;
    return interest;
  }

  /** Removes all plain rows. This is rare: after a second start, or after A- or A+ following a snapshot
   *  (gateway.md §3.7). It walks through all subjects of the account, and yields after each. */
  *dropPlain(state: OutboundAccount): Generator<void, void> {
    const { store, interest } = this.core;
    using cursor = store.cursor(state.account);
    for (; state.plainRows > 0 && !cursor.isDone; yield) {
      const row = this.#plainRow(cursor.next());
      if (row === 0) continue;
      interest.remove(row);
      this.#counted(state, 0, -1);
    }
    const wide = this.#wide.get(state.account) ?? new Set();
    for (const key of wide) {
      if (key.startsWith("0 ") && wide.delete(key)) this.#used(-1);
      yield;
    }
  }

  /** Returns the plain row of this gateway at a node; 0 if there is none. */
  #plainRow(node: number): number {
    const { store } = this.core;
    const group = store.groupOf(node, 0, InterestKind.Gateway);
    let row = group === 0 ? 0 : store.groupFirstRow(group);
    while (row !== 0 && store.rowOwner(row) !== this.owner) row = store.nextRow(row);
    return row;
  }

  /** @hot Adds and removes rows for the next plain lines of the account in the inbox, as far as they need
   *  nothing but add() and drop(). The caller reads the rest line by line. */
  readBatch(state: OutboundAccount): void {
    if (!state.out.isOpen || !this.hasRoom(state.account)) return;
    if (state.mode !== "Transitioning" && state.mode !== "InterestOnly") return;
    const { store, interest, accounts } = this.core;
    const { account } = state;
    if (account !== store.batchReader.account && !store.batchReader.isOf(account, accounts.bytes(account)))
      return;
    const before = store.rows();
    const read = interest.receiveInterest(this.owner, this.#rowsLeft);
    this.#counted(state, 0, store.rows() - before);
    if (read > 0) this.#invalidate(state);
  }

  /** @hot The same for an account without rows to which the inbox is set. Returns the number of new rows. */
  readNewAccount(): number {
    const { store, interest } = this.core;
    const before = store.rows();
    interest.receiveInterest(this.owner, this.#rowsLeft);
    const rows = store.rows() - before;
    this.#used(rows);
    return rows;
  }

  /** Invalidates cached results after new interest. Until the snapshot is complete, the remote gets all
   *  subjects without RS-, so only results for the no-interest subjects change. */
  #invalidate({ account, mode, optimistic, noInterest }: OutboundAccount): void {
    const { generations, seed } = this.core;
    if (mode !== "Transitioning" || !optimistic || noInterest.size > NO_INTEREST_FEW)
      return generations.bump(account);
    for (const subject of noInterest) {
      const bytes = bytesOf(subject);
      const hash = hashBytes(hashStart(seed, account), bytes, 0, bytes.length);
      generations.bumpSubject(generations.counterOf(account, hash, bytes, 0, bytes.length));
    }
  }

  #used(rows: number): void {
    this.count += rows;
    this.quota.rows += rows;
  }

  #counted(state: OutboundAccount, queue: number, change: number): void {
    this.#used(change);
    if (queue === 0) state.plainRows += change;
    else state.queueRows += change;
  }
}
