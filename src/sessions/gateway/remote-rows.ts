// Stores a remote cluster's interest as rows of the interest store, from single lines or from batches.

import { INTEREST_KEY } from "../../border/budgets/region-budget.ts";
import { bytesOf, latin1TextOf } from "../../lib/bytes.ts";
import { hashBytes, hashStart } from "../../lib/hash.ts";
import { hasWhiteSpace, isValidSubject } from "../../protocol/subject/subject.ts";
import type { Interest, SessionCore } from "../common/core.ts";
import { InterestKind } from "../common/kind.ts";
import type { OutboundAccount } from "./outbound-account.ts";
import type { OutboundMemory } from "./outbound-memory.ts";

/** Up to this many no-interest subjects are invalidated one by one after each batch of a snapshot. */
const NO_INTEREST_FEW = 32;
const NOTHING = new Uint8Array(0);
/** Under an allow list, the tag of a row adds up why it exists: DIRECT if the remote has sent its pattern,
 *  and PART for each wider pattern of which it is an allowed part. */
const DIRECT = 1;
const PART = 2;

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
    private readonly memory: OutboundMemory,
  ) {
    const holder = InterestKind.Gateway;
    this.#interest = { account: 0, buf: NOTHING, from: 0, to: 0, queue: 0, holder, owner, tag: 0, weight: 1 };
  }

  /** Reports whether the account may have another row. */
  hasRoom(account: number): boolean {
    return this.core.store.hasRoom(account, this.core.hasAccount(account));
  }

  /** Adds the interest of the line in the frame, as far as the region's budget has room. */
  add(state: OutboundAccount, queue: number): void {
    const { buf, subjectFrom, subjectTo, queuesFrom, queuesTo } = this.core.frame;
    // The cluster could read such a name as interest in a subject outside the list.
    if (
      state.out.hasAllowList &&
      (hasWhiteSpace(buf, subjectFrom, subjectTo) || hasWhiteSpace(buf, queuesFrom, queuesTo))
    ) {
      state.deniedInterest++;
      return;
    }
    const isAllowed = state.out.isOpen || state.out.allowsInterest(buf, subjectFrom, subjectTo);
    if (isAllowed) this.#addAllowed(state, queue);
    else state.deniedInterest++;
    const tagged = this.#taggedInterestOf(state, queue);
    if (tagged !== null) this.#add(state, tagged, DIRECT);
  }

  /** A pattern that is wider than an allow list is stored as its allowed parts. Otherwise the cluster would
   *  see subscribers of other subjects, and give them a share of its queue groups. */
  #addAllowed(state: OutboundAccount, queue: number): void {
    const parts = this.#partsOf(state, queue);
    const whole = this.#interestOf(state, queue);
    if (parts === null) return void this.#add(state, whole, DIRECT);
    const wide = this.#wide.get(state.account) ?? new Set();
    if (parts.length === 0 || wide.has(this.#keyOf(queue))) return;
    if (!this.#take(whole)) return this.#refuse(whole);
    const refused = parts.findIndex((part) => !this.#add(state, part, PART));
    if (refused < 0) {
      this.#wide.set(state.account, wide.add(this.#keyOf(queue)));
      this.count++;
      return;
    }
    // The removal of the pattern drops all its parts, so it has all of them or none.
    for (const part of parts.slice(0, refused)) this.#drop(state, part, PART);
    this.#give(whole);
  }

  /** Returns false if the row is new and a budget has no room for it. */
  #add(state: OutboundAccount, interest: Interest, reason: number): boolean {
    const { store } = this.core;
    const { queue } = interest;
    let added = 0;
    if (this.#take(interest)) {
      added = this.core.interest.addOnce(interest);
      if (added !== 0) this.#counted(state, queue, 1);
      else this.#give(interest);
    } else if (store.find(interest) === 0) {
      this.#refuse(interest);
      return false;
    }
    if (!state.out.hasAllowList) return true;
    const row = added || store.find(interest);
    // Its match cost was refused.
    if (row === 0) return false;
    store.setRowTag(row, reason === DIRECT ? store.rowTag(row) | DIRECT : store.rowTag(row) + PART);
    return true;
  }

  /** Removes the interest of the line in the frame. */
  drop(state: OutboundAccount, queue: number): void {
    if (this.#wide.get(state.account)?.delete(this.#keyOf(queue)) === true) {
      this.count--;
      this.#give(this.#interestOf(state, queue));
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
    this.#give(interest);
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
      const node = cursor.next();
      const row = this.#plainRow(node);
      if (row === 0) continue;
      const pattern = new Uint8Array(store.subjectLength(node));
      this.memory.interest.give(pattern, 0, store.copySubject(node, pattern, 0), 0);
      interest.remove(row);
      this.#counted(state, 0, -1);
    }
    const wide = this.#wide.get(state.account) ?? new Set();
    for (const key of wide) {
      yield;
      if (!key.startsWith("0 ")) continue;
      const pattern = Buffer.from(key.slice(2), "latin1");
      this.memory.interest.give(pattern, 0, pattern.length, 0);
      wide.delete(key);
      this.count--;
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
    const { store, accounts } = this.core;
    const { account } = state;
    if (account !== store.batchReader.account && !store.batchReader.isOf(account, accounts.bytes(account)))
      return;
    const before = store.rows();
    const read = this.#receive();
    this.#counted(state, 0, store.rows() - before);
    if (read > 0) this.#invalidate(state);
  }

  /** @hot The same for an account without rows to which the inbox is set. Returns the number of new rows. */
  readNewAccount(): number {
    const { store } = this.core;
    const before = store.rows();
    this.#receive();
    const rows = store.rows() - before;
    this.count += rows;
    return rows;
  }

  /** @hot Lets the batch reader read, and charges what it has stored. Returns the number of bytes read. */
  #receive(): number {
    const { usual } = this.memory.interest;
    const read = this.core.interest.receiveInterest(this.owner, usual.allowance.room);
    if (read > 0) usual.add(this.core.store.batchReader.cost);
    return read;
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

  #take({ buf, from, to, queue }: Interest): boolean {
    return this.memory.interest.take(buf, from, to, this.core.queues.length(queue));
  }

  #give({ buf, from, to, queue }: Interest): void {
    this.memory.interest.give(buf, from, to, this.core.queues.length(queue));
  }

  #refuse({ buf, from, to, queue }: Interest): void {
    const isLong = this.memory.interest.isLong(buf, from, to, this.core.queues.length(queue));
    this.memory.refuse(isLong ? "subscriptions to long subjects" : "subscriptions", INTEREST_KEY);
  }

  #counted(state: OutboundAccount, queue: number, change: number): void {
    this.count += change;
    if (queue === 0) state.plainRows += change;
    else state.queueRows += change;
  }
}
