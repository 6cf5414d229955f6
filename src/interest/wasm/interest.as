// The entry point of the interest store's WebAssembly module, which `bun run compile` builds. The caller,
// src/interest/store.ts, documents each function, and writes the subject to TEXT before calling it.

import { closeCursor, findAccount, openCursor } from "./interest-accounts";
import { openTable } from "./interest-buckets";
import { addCost, removeCost } from "./interest-cost";
import { addEntry, findEntry, removeEntry } from "./interest-entries";
import { findGroup, firstGroup, firstRow, groupOf, nodeOf, rowCount } from "./interest-groups";
import { hash, readPattern } from "./interest-hash";
import {
  CLASS_BITS,
  CLASS_MASK,
  CURSOR_AT,
  GROUP_KEY,
  GROUP_NEXT,
  NODE_LENGTH,
  NODE_NEXT,
  TEXT,
} from "./interest-layout";
import { findNode, matchNodes, readNode } from "./interest-nodes";
import { COUNTERS, free, get, GROUPS, LITERALS, set, slotWords, take, WILDS } from "./interest-pages";

export { closeCursor, findAccount, findGroup, firstGroup, firstRow, groupOf, nodeOf, openCursor, rowCount };
export { command, complete } from "./interest-commands";
export { applyLines, writeAllLines, writeLines } from "./interest-lines";
/** Exported for tests only. */
export { free, slotWords, take };

/** Initializes the store. Call it once, after writing the hash function's keys to KEYS. */
export function begin(): void {
  openTable(LITERALS);
  openTable(WILDS);
  openTable(GROUPS);
  openTable(COUNTERS);
}

/** Adds a row for the pattern at TEXT and returns it. With `once`, returns 0 when the owner already has a row
 *  in the group. */
export function add(
  account: u32,
  length: u32,
  key: u32,
  owner: u32,
  tag: u32,
  weight: u32,
  once: u32,
): u32 {
  readPattern(account, TEXT, TEXT + length);
  return addEntry(account, TEXT, length, key, owner, tag, weight, once != 0);
}

/** Removes a row, and its group and node when they are empty. Returns 1 when the group was removed. */
export function remove(row: u32): u32 {
  return removeEntry(row) ? 1 : 0;
}

/** Charges the budget of `payer` for the matching work that one subscription to the node's pattern adds.
 *  Returns 0 if the TypeScript side refuses the charge. */
export function charge(node: u32, payer: u32, queueCost: u32): u32 {
  return addCost(readNode(node), payer, get(node + NODE_LENGTH), node, queueCost) ? 1 : 0;
}

/** Reverts one successful `charge`. */
export function refund(node: u32, payer: u32, queueCost: u32): void {
  removeCost(readNode(node), payer, get(node + NODE_LENGTH), node, queueCost);
}

/** Returns the owner's row in the group `key` of the pattern at TEXT, or 0 if there is none. */
export function find(account: u32, length: u32, key: u32, owner: u32): u32 {
  readPattern(account, TEXT, TEXT + length);
  return findEntry(account, TEXT, length, key, owner);
}

/** Returns the node of the pattern at TEXT, or 0 if there is none. */
export function node(account: u32, length: u32): u32 {
  readPattern(account, TEXT, TEXT + length);
  return findNode(account, TEXT, length);
}

/** Returns the number of rows for the pattern at TEXT and this queue. Counts the groups of each class c whose
 *  bit 1 << c is set in `classes`. */
export function count(account: u32, length: u32, queue: u32, classes: u32): u32 {
  const at = node(account, length);
  if (at == 0) return 0;
  let rows: u32 = 0;
  for (let cls: u32 = 0; cls <= <u32>CLASS_MASK; cls++) {
    if ((classes & (1 << cls)) == 0) continue;
    const group = findGroup(at, (queue << CLASS_BITS) | cls);
    if (group != 0) rows += rowCount(group);
  }
  return rows;
}

/** Advances the cursor past its next node with a group of one of the `classes`, and returns that node.
 *  Returns 0 if there is none among the next `countMax` nodes. */
export function nextOf(cursor: u32, classes: u32, countMax: u32): u32 {
  for (let node = get(cursor + CURSOR_AT); node != 0 && countMax > 0; countMax--) {
    const next = get(node + NODE_NEXT);
    set(cursor + CURSOR_AT, next);
    for (let group = firstGroup(node); group != 0; group = get(group + GROUP_NEXT)) {
      if ((classes & (1 << (get(group + GROUP_KEY) & CLASS_MASK))) != 0) return node;
    }
    node = next;
  }
  return 0;
}

/** Finds the groups whose pattern matches the literal subject at TEXT. Returns how many are at FOUND. */
export function match(account: u32, length: u32): u32 {
  return matchNodes(account, TEXT, length);
}

/** Returns the hash of the pattern at TEXT, for tests. */
export function hashOf(account: u32, length: u32): u32 {
  readPattern(account, TEXT, TEXT + length);
  return hash;
}
