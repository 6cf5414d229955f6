// Runs monitoring work in time slices, so that messages are forwarded in between. Plain functions compute
// simple fields and sums. Only work that grows with the number of connections or subjects yields: selecting a
// list's entries (pick.ts), building their rows, iterating over subjects, and writing the text
// (response-text.ts).

import type { Millis } from "../../lib/clock.ts";

/** Work that yields wherever other work may run, and then returns its result. State can change during a
 *  `yield`: connections may close, and subscriptions may be removed. */
export type Sliced<T> = Generator<void, T>;

/** Number of cheap items, such as connections or subjects, that are processed between two yields. */
const ITEMS_AT_ONCE = 32;

/** Returns for how many cheap items a text of this length counts. A peer's subject can have 64 KiB, and then
 *  takes milliseconds to convert or to escape. */
export function itemsIn(length: number): number {
  return length / 256;
}

/** Runs all slices at once and returns the result. */
export function runAtOnce<T>(sliced: Sliced<T>): T {
  for (;;) {
    const step = sliced.next();
    if (step.done === true) return step.value;
  }
}

/** Wraps work that is always short, and so needs only one step. */
export function* inOneStep<T>(work: () => T): Sliced<T> {
  yield;
  return work();
}

/** Runs the work for about `millis`. Returns its result, or null if it has not finished. */
export function runSlice<T>(
  sliced: Sliced<T>,
  millis: Millis,
  now: () => Millis,
): { readonly value: T } | null {
  const until = now() + millis;
  do {
    const step = sliced.next();
    if (step.done === true) return { value: step.value };
  } while (now() < until);
  return null;
}

/** Tells a loop over cheap items when to yield. A yield after each item would cost more than the item. */
export class Pace {
  #items = 0;

  /** Counts one item with a text of this length, and returns true if it is time to yield. */
  isOver(length = 0): boolean {
    this.#items += 1 + itemsIn(length);
    if (this.#items < ITEMS_AT_ONCE) return false;
    this.#items = 0;
    return true;
  }
}

/** Calls `visit`, which must be short, for each item. */
export function* forEachInSlices<T>(items: Iterable<T>, visit: (item: T) => void): Sliced<void> {
  const pace = new Pace();
  for (const item of items) {
    visit(item);
    if (pace.isOver()) yield;
  }
}

/** Like `map`, but yields after each row. A connection may therefore have closed before its row is built. */
export function* rowsOf<T, Row>(items: readonly T[], rowOf: (item: T) => Row): Sliced<Row[]> {
  const rows: Row[] = [];
  for (const item of items) {
    rows.push(rowOf(item));
    yield;
  }
  return rows;
}
