// Adds, finds and removes rows by account, pattern, group key and owner. It creates and frees their nodes and
// groups as needed, and keeps the counts up to date.

import { findAccount } from "./interest-accounts";
import {
  addGroup,
  addRow,
  findGroup,
  findRow,
  groupOf,
  nodeOf,
  removeGroup,
  removeRow,
} from "./interest-groups";
import {
  ACCOUNT_MAX,
  ACCOUNT_QUEUE_GROUPS,
  ACCOUNT_ROWS,
  CLASS_BITS,
  GROUP_KEY,
  IS_FIRST,
  NODE_ACCOUNT,
  ROWS,
} from "./interest-layout";
import { closeNode, findNode, openNode } from "./interest-nodes";
import { change, get, set } from "./interest-pages";

/** Adds a row for the pattern [from, from + length), and returns the row. The pattern must be the one parsed
 *  last. With `once`, returns 0 when the owner already has a row in the group. */
export function addEntry(
  account: u32,
  from: u32,
  length: u32,
  key: u32,
  owner: u32,
  tag: u32,
  weight: u32,
  once: bool,
): u32 {
  const node = openNode(account, from, length);
  let group = findGroup(node, key);
  if (once && group != 0 && findRow(group, owner) != 0) return 0;
  const at = findAccount(account);
  set(IS_FIRST, group == 0 ? 1 : 0);
  if (group == 0) {
    group = addGroup(node, key);
    if (key >> CLASS_BITS != 0) change(at + ACCOUNT_QUEUE_GROUPS, 1);
  }
  change(at + ACCOUNT_ROWS, 1);
  change(ROWS, 1);
  return addRow(group, owner, tag, weight);
}

/** Returns the owner's row in the group `key` of the pattern [from, from + length), or 0 if there is none.
 *  The pattern must be the one parsed last. */
export function findEntry(account: u32, from: u32, length: u32, key: u32, owner: u32): u32 {
  const node = findNode(account, from, length);
  if (node == 0) return 0;
  const group = findGroup(node, key);
  return group == 0 ? 0 : findRow(group, owner);
}

/** Removes a row, and its group and node when they are empty. Reports whether the group was removed. */
export function removeEntry(row: u32): bool {
  const group = groupOf(row);
  const node = nodeOf(group);
  const at = findAccount(get(node + NODE_ACCOUNT) & ACCOUNT_MAX);
  const isQueued = get(group + GROUP_KEY) >> CLASS_BITS != 0;
  change(at + ACCOUNT_ROWS, -1);
  change(ROWS, -1);
  if (!removeRow(group, row)) return false;
  if (isQueued) change(at + ACCOUNT_QUEUE_GROUPS, -1);
  if (removeGroup(node, group)) closeNode(node);
  return true;
}
