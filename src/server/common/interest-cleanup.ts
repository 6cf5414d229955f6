// Removes the interest of closed connections in slices. Removing a million rows at once would block all
// messages. These rows receive nothing meanwhile, because only open connections become targets.

import type { Cursor, InterestStore } from "../../interest/store.ts";
import type { Log } from "../../lib/log.ts";
import type { Subscription } from "../../sessions/client/subscriptions.ts";
import type { SharedInterest } from "../../sessions/common/core.ts";
import { InterestKind } from "../../sessions/common/kind.ts";

/** Work units a turn, one unit for each place looked at: one or two milliseconds. */
const TURN_WORK = 6_000;
/** A row takes much longer if hundreds of leaf nodes must hear of it, so time limits a turn too. */
const TURN_MILLIS = 2;
/** Removing a row costs as much as looking at this many places. */
const ROW_WORK = 20;
const VISIT_WORK = 1;

/** Removes one row, or looks at one place that may have one. Returns the work units it took; 0 when it is
 *  done. */
type PendingRemoval = () => number;

export class InterestCleanup {
  readonly #pending: PendingRemoval[] = [];
  /** Those of regions come last. They can have millions of rows, and until the interest of a closed client is
   *  removed, regions send us messages for its queue groups. */
  readonly #ofRegions: PendingRemoval[] = [];
  /** Work units left in this turn. */
  #left = TURN_WORK;
  #leftMillis = TURN_MILLIS;

  constructor(
    private readonly store: InterestStore,
    private readonly interest: SharedInterest,
    private readonly log: Log,
  ) {}

  get isIdle(): boolean {
    return this.#pending.length === 0 && this.#ofRegions.length === 0;
  }

  /** Schedules the removal of all rows of this gateway in these accounts; `cleared` is called after each
   *  account, and `done` after the last one. */
  removeGateway(
    owner: number,
    accounts: Iterable<number>,
    cleared: (account: number) => void,
    done: () => void,
  ): void {
    const left = [...accounts];
    let cursor: Cursor | null = null;
    this.#ofRegions.push(() => {
      const account = left.at(-1);
      if (account === undefined) {
        done();
        return 0;
      }
      cursor ??= this.store.cursor(account);
      if (!cursor.isDone) return this.#clear(cursor, owner);
      cursor.close();
      cursor = null;
      left.pop();
      cleared(account);
      return VISIT_WORK;
    });
  }

  /** Schedules the removal of all rows that `next` returns, until it returns 0; then calls `done`. */
  removeRows(next: () => number, done: () => void): void {
    this.#pending.push(() => {
      const row = next();
      if (row !== 0) this.interest.remove(row);
      else done();
      return row === 0 ? 0 : ROW_WORK;
    });
  }

  /** Calls `change`, which changes one row, until it returns false. Begins at once. */
  inSlices(change: () => boolean): void {
    this.#pending.push(() => (change() ? ROW_WORK : 0));
    this.continueTurn();
  }

  /** Schedules the removal of all subscriptions that the iterator yields; it yields undefined for empty
   *  places. Removes at once as many as this turn has time for. One member of each queue group is removed
   *  last and the others silently, so that peers get one line for the group. */
  removeSubscriptions(
    subscriptions: Iterator<Subscription | undefined>,
    remove: (subscription: Subscription, isSilent: boolean) => void,
  ): void {
    const last = new Map<number, Subscription>();
    // An iterator of a map also yields the entries that are added later.
    const members = last.values();
    this.#pending.push(() => {
      const { done, value } = subscriptions.next();
      if (done === true) {
        const member = members.next().value;
        if (member !== undefined) remove(member, false);
        return member === undefined ? 0 : ROW_WORK;
      }
      if (value === undefined) return VISIT_WORK;
      const group = this.store.rowGroup(value.row);
      const isSilent = last.has(group);
      if (value.queue !== 0 && !isSilent && this.store.groupCount(group) > 1) last.set(group, value);
      else remove(value, isSilent);
      return ROW_WORK;
    });
    this.continueTurn();
  }

  /** Begins a new turn and does its share of the work. Returns whether there is more. */
  step(): boolean {
    this.#left = TURN_WORK;
    this.#leftMillis = TURN_MILLIS;
    this.continueTurn();
    return !this.isIdle;
  }

  /** Does the work that this turn still has time for. All connections that close in one turn share that
   *  time. */
  continueTurn(): void {
    if (this.isIdle) return;
    const { clock } = this.log;
    const until = clock.now() + this.#leftMillis;
    while (this.#left > 0 && this.#leftMillis > 0 && !this.isIdle) {
      const queue = this.#pending.length > 0 ? this.#pending : this.#ofRegions;
      const work = this.#attempt(queue[0]!);
      if (work === 0) queue.shift();
      this.#left -= work;
      if (work >= ROW_WORK) this.#leftMillis = until - clock.now();
    }
  }

  /** A removal that throws is not tried again, so that it does not block the others. */
  #attempt(removal: PendingRemoval): number {
    try {
      return removal();
    } catch (error) {
      this.log.unexpected("removing interest", error);
      return 0;
    }
  }

  /** Removes the rows of a gateway at the cursor's node. If they are too many for one turn, the cursor stays
   *  there. */
  #clear(cursor: Cursor, owner: number): number {
    const { store } = this;
    const node = cursor.upcoming;
    let work = 0;
    let rows = 0;
    let group = store.nodeFirstGroup(node);
    while (group !== 0) {
      work += VISIT_WORK;
      const next = store.nextGroup(group);
      let row = store.groupClass(group) === InterestKind.Gateway ? store.groupFirstRow(group) : 0;
      while (row !== 0 && store.rowOwner(row) !== owner) row = store.nextRow(row);
      if (row !== 0) {
        this.interest.remove(row);
        work += ROW_WORK;
        if (++rows * ROW_WORK >= TURN_WORK) return work;
      }
      group = next;
    }
    // The removal of a node moves the cursor.
    if (cursor.upcoming === node) cursor.next();
    return work;
  }
}
