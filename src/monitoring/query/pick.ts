// Filters, sorts and pages a long list, in time slices.

import { forEachInSlices, type Sliced } from "./slices.ts";

/**
 * Strings sort in ascending order and numbers in descending order, as most lists need. Negate a number to
 * sort it in ascending order.
 */
export type SortKey<T> = (item: T) => number | string;

export interface Selection<T> {
  /** Selects the items to list. If it is absent, all items are listed. */
  readonly wanted?: (item: T) => boolean;
  /** The first key that differs decides. Items with equal keys keep their order. */
  readonly order: readonly SortKey<T>[];
  readonly offset?: number;
  readonly limit: number;
}

export interface Picked<T> {
  readonly items: readonly T[];
  /** Number of wanted items, on this page or not. */
  readonly total: number;
}

/** Number of items that are sorted or merged in one step. */
const SORTED_AT_ONCE = 100;

interface Keyed<T> {
  readonly item: T;
  readonly keys: readonly (number | string)[];
}

/** Reads the keys of each item once, since they may change between two slices. */
export function* pick<T>(
  items: Iterable<T>,
  { wanted, order, offset = 0, limit }: Selection<T>,
): Sliced<Picked<T>> {
  const all: Keyed<T>[] = [];
  yield* forEachInSlices(items, (item) => {
    if (wanted?.(item) ?? true) all.push({ item, keys: order.map((keyOf) => keyOf(item)) });
  });
  const first = yield* firstOf(all, offset + limit);
  return { items: first.slice(offset, offset + limit).map(({ item }) => item), total: all.length };
}

/** Merge sort that returns at least the first `count` items; later items may be left out. */
function* firstOf<T>(all: Keyed<T>[], count: number): Sliced<Keyed<T>[]> {
  yield;
  if (all.length <= SORTED_AT_ONCE) return all.sort(compare);
  const left = yield* firstOf(all.slice(0, all.length >> 1), count);
  const right = yield* firstOf(all.slice(all.length >> 1), count);
  const merged: Keyed<T>[] = [];
  for (let i = 0, j = 0; merged.length < Math.min(count, all.length);) {
    const isLeft = j === right.length || (i < left.length && compare(left[i]!, right[j]!) <= 0);
    merged.push(isLeft ? left[i++]! : right[j++]!);
    if (merged.length % SORTED_AT_ONCE === 0) yield;
  }
  return merged;
}

function compare<T>(left: Keyed<T>, right: Keyed<T>): number {
  for (let i = 0; i < left.keys.length; i++) {
    const a = left.keys[i]!;
    const b = right.keys[i]!;
    if (a === b) continue;
    const isFirst = typeof a === "number" ? a > (b as number) : a < b;
    return isFirst ? -1 : 1;
  }
  return 0;
}
