// Runs monitoring work in time slices, so that messages are forwarded in between. Simple fields and sums are
// computed by plain functions. Only work that takes long with many connections or subjects yields: choosing
// the entries of a list (pick.ts), making their rows, walking through subjects, and writing the text
// (answer-text.ts).

import type { Millis } from "../../lib/clock.ts";

/** Yields where other work may run, and returns the result. State that is read after a `yield` may have
 *  changed: connections may be closed, subscriptions removed. */
export type Sliced<T> = Generator<void, T>;

/** Number of cheap items, such as connections or subjects, that are processed between two yields. */
const ITEMS_AT_ONCE = 32;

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

/** Runs the next slice; null if the work is not finished. */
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

  /** Counts one more; true if it is time for a yield. */
  isOver(): boolean {
    return ++this.#items % ITEMS_AT_ONCE === 0;
  }
}

/** Calls `look`, which must be short, for each item. */
export function* forEachInSlices<T>(items: Iterable<T>, look: (item: T) => void): Sliced<void> {
  const pace = new Pace();
  for (const item of items) {
    look(item);
    if (pace.isOver()) yield;
  }
}

/** Like `map`, with a pause after each row. An item may have closed before its row is made. */
export function* rowsOf<T, Row>(items: readonly T[], rowOf: (item: T) => Row): Sliced<Row[]> {
  const rows: Row[] = [];
  for (const item of items) {
    rows.push(rowOf(item));
    yield;
  }
  return rows;
}
