// Removes the interest of closed connections in slices. Removing a million rows at once would block all
// messages. Rows that wait for their removal attract no messages, because only open connections become
// targets.

import type { SharedInterest } from "../../connection/session/core.ts";
import { InterestKind } from "../../connection/session/kind.ts";
import type { Cursor, InterestStore } from "../../interest/store.ts";
import type { Log } from "../../lib/log.ts";
import { AT_ONCE_MILLIS, TimeSlice } from "../../lib/time-slice.ts";
import type { Subscription } from "../client/subscriptions.ts";

/** Work units for each turn of the event loop; together they take one or two milliseconds. Visiting one entry
 *  costs one unit. */
const TURN_WORK = 6_000;
/** A turn also has a time limit: a removal takes much longer if it is sent to hundreds of leaf nodes. */
const TURN_MILLIS = 2;
/** The further time in a turn for removing as many rows as the turn has added. It is twice the time that a
 *  turn gives to input. */
const KEEP_UP_MILLIS = 20;
/** How many rows inBackground() may change at once in one turn. */
const AT_ONCE_ROWS = 10_000;
/** The work units for removing one row, and for visiting one entry. */
const ROW_WORK = 20;
const VISIT_WORK = 1;

/** Removes one row, or visits one entry that may have a row. Returns the work units spent, or 0 if the
 *  removal is complete. */
type PendingRemoval = () => number;

export class InterestCleanup {
  readonly #pending: PendingRemoval[] = [];
  /** Removals for gateway connections, which run after all others because they can have millions of rows.
   *  They must not delay the removals for closed clients: until those are done, other regions keep sending us
   *  messages for the clients' queue groups. The work of inBackground() also waits here. */
  readonly #background: PendingRemoval[] = [];
  readonly #turn: TimeSlice;
  readonly #atOnce: TimeSlice;
  /** The fewest rows that the store had after a step since removals have been pending; otherwise infinity. */
  #fewestRows = Number.POSITIVE_INFINITY;

  constructor(
    private readonly store: InterestStore,
    private readonly interest: SharedInterest,
    private readonly log: Log,
  ) {
    this.#turn = new TimeSlice(log.clock, TURN_WORK, TURN_MILLIS);
    this.#atOnce = new TimeSlice(log.clock, AT_ONCE_ROWS, AT_ONCE_MILLIS);
  }

  get isIdle(): boolean {
    return this.#pending.length === 0 && this.#background.length === 0;
  }

  /** Schedules the removal of a gateway's rows in these accounts. `cleared` is called after each account, and
   *  `done` after the last. */
  removeGateway(
    owner: number,
    accounts: Iterable<number>,
    cleared: (account: number) => void,
    done: () => void,
  ): void {
    const left = [...accounts];
    let cursor: Cursor | null = null;
    this.#background.push(() => {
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

  /** Calls `change` repeatedly, in slices, until it returns false. Each call must change at most one row. The
   *  first slice runs at once. */
  inSlices(change: () => boolean): void {
    this.#pending.push(() => (change() ? ROW_WORK : 0));
    this.continueTurn();
  }

  /** Like inSlices(), for work that messages should not come between, but that a tenant can make last very
   *  long. So the first slice is much larger, and after it, all other waiting work goes before each call of
   *  `change`. `change` returns how many rows it has changed, or null if the work is complete. */
  inBackground(change: () => number | null): void {
    if (this.#atOnce.run(change)) return;
    const queue = this.#background;
    queue.push(() => {
      if (change() === null) return 0;
      queue.push(queue.shift()!);
      return ROW_WORK;
    });
    this.continueTurn();
  }

  /** Schedules the removal of all subscriptions that the iterator yields; it yields undefined for empty
   *  slots. As many as this turn has time for are removed at once. The members of a queue group are removed
   *  without notifying peers, except for the member that is removed last. So peers get only one line for each
   *  group. */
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

  /** Begins a new turn and does one turn's work. Returns whether any work remains. */
  step(): boolean {
    this.#turn.renew();
    this.#atOnce.renew();
    this.#keepUp();
    this.continueTurn();
    if (this.#pending.length === 0) this.#fewestRows = Number.POSITIVE_INFINITY;
    else this.#fewestRows = Math.min(this.#fewestRows, this.store.rows());
    return !this.isIdle;
  }

  /** Removes as many rows as were added since the removals began. A turn can add far more rows than
   *  TURN_WORK removes, so a peer that subscribes and reconnects in a loop would otherwise fill memory. */
  #keepUp(): void {
    if (this.#pending.length === 0) return;
    const slice = new TimeSlice(this.log.clock, Number.POSITIVE_INFINITY, KEEP_UP_MILLIS);
    slice.run(() => (this.store.rows() > this.#fewestRows ? this.#advance(this.#pending) : null));
  }

  /** Does the work that this turn still has time for. All connections that close in one turn share that
   *  time. */
  continueTurn(): void {
    if (this.isIdle) return;
    this.#turn.run(() => this.#advance(this.#pending.length > 0 ? this.#pending : this.#background));
  }

  /** Does one step of the queue's first removal. Returns the work units spent, or null if there is none. */
  #advance(queue: PendingRemoval[]): number | null {
    if (queue.length === 0) return null;
    const work = this.#attempt(queue[0]!);
    if (work === 0) queue.shift();
    return work;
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
      const row = store.rowIn(group, InterestKind.Gateway, owner);
      if (row !== 0) {
        this.interest.remove(row);
        work += ROW_WORK;
        if (++rows * ROW_WORK >= TURN_WORK) return work;
      }
      group = next;
    }
    // Advance the cursor, unless the removal of its node has already done so.
    if (cursor.upcoming === node) cursor.next();
    return work;
  }
}
