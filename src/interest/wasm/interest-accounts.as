// The record that the store keeps for each account: its list of nodes, its counts, its table of wildcard
// shapes, and its open cursors.

import { ACCOUNT_MAX, ACCOUNT_NODES, CURSOR_AT, CURSORS, NODE_ACCOUNT, NODE_NEXT } from "./interest-layout";
import { ACCOUNTS, change, free, get, set, take } from "./interest-pages";

/** Word offsets in an account's record. The record begins with its counts, whose offsets are in
 *  interest-layout.ts because TypeScript reads them too. */
const FIRST_NODE: u32 = 3;
const LAST_NODE: u32 = 4;
/** The address of the account's table of shapes, or 0 if it has no wildcard patterns. */
export const ACCOUNT_SHAPES: u32 = 5;
const FIRST_CURSOR: u32 = 6;
const ACCOUNT_WORDS: u32 = 7;
/** The word offset, in a node, of the link to the account's previous node. */
const NODE_PREVIOUS: u32 = 3;

/** Word offsets in a cursor. They follow CURSOR_AT, the node that the cursor returns next. */
const CURSOR_NEXT: u32 = 1;
const CURSOR_ACCOUNT: u32 = 2;
const CURSOR_WORDS: u32 = 3;

/** Accounts are found through a two-level table. Each second-level block holds the addresses of
 *  BLOCK_ACCOUNTS accounts, followed by the number in use. A block is freed with its last account. */
const BLOCK_LOG: u32 = 10;
const BLOCK_ACCOUNTS: u32 = 1 << BLOCK_LOG;
const BLOCK_MASK: u32 = BLOCK_ACCOUNTS - 1;

/** Returns the address of the account's record, or 0 if the account has neither nodes nor cursors. */
// @ts-ignore: decorator
@inline
export function findAccount(account: u32): u32 {
  const block = load<u32>(ACCOUNTS + ((account >> BLOCK_LOG) << 2));
  return block == 0 ? 0 : get(block + (account & BLOCK_MASK));
}

/** Returns the oldest node of an account, or 0. */
export function firstNode(account: u32): u32 {
  const at = findAccount(account);
  return at == 0 ? 0 : get(at + FIRST_NODE);
}

/** Returns the address of the account's record, creating it if necessary. 0 ≤ account ≤ ACCOUNT_MAX. */
export function openAccount(account: u32): u32 {
  const found = findAccount(account);
  if (found != 0) return found;
  const place = ACCOUNTS + ((account >> BLOCK_LOG) << 2);
  let block = load<u32>(place);
  if (block == 0) {
    block = cleared(BLOCK_ACCOUNTS + 1);
    store<u32>(place, block);
  }
  const opened = cleared(ACCOUNT_WORDS);
  set(block + (account & BLOCK_MASK), opened);
  change(block + BLOCK_ACCOUNTS, 1);
  return opened;
}

/** Frees the account's record if it has neither nodes nor cursors. */
function closeIdle(account: u32, at: u32): void {
  if (get(at + ACCOUNT_NODES) != 0 || get(at + FIRST_CURSOR) != 0) return;
  free(at);
  const place = ACCOUNTS + ((account >> BLOCK_LOG) << 2);
  const block = load<u32>(place);
  set(block + (account & BLOCK_MASK), 0);
  if (change(block + BLOCK_ACCOUNTS, -1) > 0) return;
  free(block);
  store<u32>(place, 0);
}

/** Appends a node to the list of the account at `at`. Cursors that had reached the end continue with it. */
export function appendNode(at: u32, node: u32): void {
  const before = get(at + LAST_NODE);
  set(node + NODE_PREVIOUS, before);
  set(node + NODE_NEXT, 0);
  set(before == 0 ? at + FIRST_NODE : before + NODE_NEXT, node);
  set(at + LAST_NODE, node);
  change(at + ACCOUNT_NODES, 1);
  for (let cursor = get(at + FIRST_CURSOR); cursor != 0; cursor = get(cursor + CURSOR_NEXT)) {
    if (get(cursor + CURSOR_AT) == 0) set(cursor + CURSOR_AT, node);
  }
}

/** Removes a node from the list of the account at `at`, and advances the cursors that point to it. */
export function unlinkNode(at: u32, node: u32): void {
  const previous = get(node + NODE_PREVIOUS);
  const next = get(node + NODE_NEXT);
  set(previous == 0 ? at + FIRST_NODE : previous + NODE_NEXT, next);
  set(next == 0 ? at + LAST_NODE : next + NODE_PREVIOUS, previous);
  change(at + ACCOUNT_NODES, -1);
  for (let cursor = get(at + FIRST_CURSOR); cursor != 0; cursor = get(cursor + CURSOR_NEXT)) {
    if (get(cursor + CURSOR_AT) == node) set(cursor + CURSOR_AT, next);
  }
  closeIdle(get(node + NODE_ACCOUNT) & ACCOUNT_MAX, at);
}

/** Opens a cursor over the nodes of an account, from the oldest to the newest. */
export function openCursor(account: u32): u32 {
  const at = openAccount(account);
  const cursor = take(CURSOR_WORDS);
  set(cursor + CURSOR_AT, get(at + FIRST_NODE));
  set(cursor + CURSOR_NEXT, get(at + FIRST_CURSOR));
  set(cursor + CURSOR_ACCOUNT, account);
  set(at + FIRST_CURSOR, cursor);
  change(CURSORS, 1);
  return cursor;
}

export function closeCursor(cursor: u32): void {
  const account = get(cursor + CURSOR_ACCOUNT);
  const at = findAccount(account);
  let pointer = at + FIRST_CURSOR;
  while (get(pointer) != cursor) pointer = get(pointer) + CURSOR_NEXT;
  set(pointer, get(cursor + CURSOR_NEXT));
  free(cursor);
  change(CURSORS, -1);
  closeIdle(account, at);
}

function cleared(words: u32): u32 {
  const at = take(words);
  memory.fill(at << 2, 0, words << 2);
  return at;
}
