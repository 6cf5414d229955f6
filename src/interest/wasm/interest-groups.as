// Stores each node's groups and each group's rows. The first group is embedded in its node, and the first row
// in its group; further groups and rows get slots of their own. When an embedded group or row is removed, its
// place stays empty until another is added.
//
// A pattern may have thousands of queue groups. Groups with their own slots are therefore also in a hash
// table, keyed by node and group key, so that no lookup has to walk the node's list.

import { firstNode, insertNode, nextNode, removeNode } from "./interest-buckets";
import { pairHash } from "./interest-hash";
import {
  GROUP_KEY,
  GROUP_NEXT,
  NODE_BYTES,
  ROW_NEXT,
  ROW_OWNER,
  ROW_TAG,
  ROW_WEIGHT,
} from "./interest-layout";
import { change, free, get, GROUPS, set, slotWords, take } from "./interest-pages";

/** The word offset of the embedded group in a node. */
export const NODE_GROUP: u32 = NODE_BYTES - 6;

/**
 * A group is stored either in its node or in a slot of its own. In both cases, its address points to the
 * words that every group has, and the words of its first row follow those. In a slot of its own, two more
 * words come before the address: the node, and the previous group.
 */
const GROUP_NODE: u32 = -1;
const GROUP_PREVIOUS: u32 = -2;
/** The head of the list of the group's rows that have slots of their own. */
const GROUP_ROWS: u32 = 2;
const GROUP_ROW: u32 = 3;
/** The size in words of a group's own slot, and the offset of the group's address in that slot. nodeOf()
 *  recognizes such a slot by its size. */
const GROUP_WORDS: u32 = 8;
const GROUP_AT: u32 = 2;
/** The value of GROUP_KEY while the place for a node's first group is empty. */
const NO_GROUP: u32 = -1;

/**
 * A row is stored either in its group or in a slot of its own. In both cases, its address points to its
 * ROW_OWNER word. In a slot of its own, the words ROW_GROUP, ROW_PREVIOUS and ROW_NEXT come before that.
 * ROW_NEXT also works for the row in a group, because the word at that offset is the group's GROUP_ROWS.
 */
const ROW_GROUP: u32 = -3;
/** The link to the previous row. The head of the list has no previous row, so it uses this word for the
 *  length of the list, negated. */
const ROW_PREVIOUS: u32 = -2;
/** The size in words of a row's own slot, and the offset of the row's address in that slot. groupOf()
 *  recognizes such a slot by its size. */
const ROW_WORDS: u32 = 6;
const ROW_AT: u32 = 3;

/** Initializes a new node without groups. */
// @ts-ignore: decorator
@inline
export function openGroups(node: u32): void {
  set(node + NODE_GROUP + GROUP_NEXT, 0);
  set(node + NODE_GROUP + GROUP_KEY, NO_GROUP);
}

/** Returns the first group of a node, or 0. */
export function firstGroup(node: u32): u32 {
  const first = node + NODE_GROUP;
  return get(first + GROUP_KEY) == NO_GROUP ? get(first + GROUP_NEXT) : first;
}

/** Returns the group of a node with this key, or 0. */
export function findGroup(node: u32, key: u32): u32 {
  const first = node + NODE_GROUP;
  if (get(first + GROUP_KEY) == key) return first;
  if (get(first + GROUP_NEXT) == 0) return 0;
  const sum = pairHash(node, key);
  let group = firstNode(GROUPS, sum);
  while (group != 0 && (get(group + GROUP_NODE) != node || get(group + GROUP_KEY) != key)) {
    group = nextNode(sum);
  }
  return group;
}

/** Adds a group without rows. The node must not have a group with this key. */
export function addGroup(node: u32, key: u32): u32 {
  const first = node + NODE_GROUP;
  let group = first;
  if (get(first + GROUP_KEY) != NO_GROUP) {
    group = take(GROUP_WORDS) + GROUP_AT;
    const next = get(first + GROUP_NEXT);
    set(group + GROUP_NODE, node);
    set(group + GROUP_PREVIOUS, first);
    set(group + GROUP_NEXT, next);
    set(first + GROUP_NEXT, group);
    if (next != 0) set(next + GROUP_PREVIOUS, group);
    insertNode(GROUPS, pairHash(node, key), group);
  }
  set(group + GROUP_KEY, key);
  set(group + GROUP_ROWS, 0);
  set(group + GROUP_ROW + ROW_OWNER, 0);
  return group;
}

/** Removes a group without rows. Reports whether the node has no groups left. */
export function removeGroup(node: u32, group: u32): bool {
  const first = node + NODE_GROUP;
  if (group == first) set(first + GROUP_KEY, NO_GROUP);
  else {
    const next = get(group + GROUP_NEXT);
    const previous = get(group + GROUP_PREVIOUS);
    set(previous + GROUP_NEXT, next);
    if (next != 0) set(next + GROUP_PREVIOUS, previous);
    removeNode(GROUPS, pairHash(node, get(group + GROUP_KEY)), group);
    free(group - GROUP_AT);
  }
  return get(first + GROUP_KEY) == NO_GROUP && get(first + GROUP_NEXT) == 0;
}

/** Returns the node of a group. */
export function nodeOf(group: u32): u32 {
  return slotWords(group) == GROUP_WORDS ? get(group + GROUP_NODE) : group - NODE_GROUP;
}

/** Returns the group of a row. */
export function groupOf(row: u32): u32 {
  return slotWords(row) == ROW_WORDS ? get(row + ROW_GROUP) : row - GROUP_ROW;
}

/** Returns the number of rows in a group. */
export function rowCount(group: u32): u32 {
  const rows = get(group + GROUP_ROWS);
  const first: u32 = get(group + GROUP_ROW + ROW_OWNER) == 0 ? 0 : 1;
  return rows == 0 ? first : first - get(rows + ROW_PREVIOUS);
}

/** Returns the first row of a group, or 0. */
export function firstRow(group: u32): u32 {
  const first = group + GROUP_ROW;
  return get(first + ROW_OWNER) == 0 ? get(group + GROUP_ROWS) : first;
}

/** Returns the row of this owner in a group, or 0. The time grows with the number of rows. */
export function findRow(group: u32, owner: u32): u32 {
  let row = firstRow(group);
  while (row != 0 && get(row + ROW_OWNER) != owner) row = get(row + ROW_NEXT);
  return row;
}

/** Adds a row to a group. */
export function addRow(group: u32, owner: u32, tag: u32, weight: u32): u32 {
  let row = group + GROUP_ROW;
  if (get(row + ROW_OWNER) != 0) {
    row = take(ROW_WORDS) + ROW_AT;
    const next = get(group + GROUP_ROWS);
    set(row + ROW_GROUP, group);
    set(row + ROW_NEXT, next);
    set(row + ROW_PREVIOUS, next == 0 ? -1 : get(next + ROW_PREVIOUS) - 1);
    if (next != 0) set(next + ROW_PREVIOUS, row);
    set(group + GROUP_ROWS, row);
  }
  set(row + ROW_OWNER, owner);
  set(row + ROW_TAG, tag);
  set(row + ROW_WEIGHT, weight);
  return row;
}

/** Removes a row from its group. Reports whether the group has no rows left; the group itself stays. */
export function removeRow(group: u32, row: u32): bool {
  if (row == group + GROUP_ROW) {
    set(row + ROW_OWNER, 0);
    return get(group + GROUP_ROWS) == 0;
  }
  const next = get(row + ROW_NEXT);
  const previous = get(row + ROW_PREVIOUS);
  if (<i32>previous > 0) {
    set(previous + ROW_NEXT, next);
    if (next != 0) set(next + ROW_PREVIOUS, previous);
    change(get(group + GROUP_ROWS) + ROW_PREVIOUS, 1);
  } else {
    set(group + GROUP_ROWS, next);
    if (next != 0) set(next + ROW_PREVIOUS, previous + 1);
  }
  free(row - ROW_AT);
  return get(group + GROUP_ROWS) == 0 && get(group + GROUP_ROW + ROW_OWNER) == 0;
}
