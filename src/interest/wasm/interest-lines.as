// Reads and writes batches of gateway interest lines: `RS+ account subject` and `RS- account subject`.

import { firstNode } from "./interest-accounts";
import { touch } from "./interest-buckets";
import { copied, endOfWord, isSame } from "./interest-bytes";
import { addCost, removeCost } from "./interest-cost";
import { addEntry, findEntry, removeEntry } from "./interest-entries";
import { firstGroup } from "./interest-groups";
import { broken, hash, misplaced, readPattern, recallLiteral, starred, tail, tokens } from "./interest-hash";
import {
  BATCH_COST,
  CLASS_MASK,
  COST_OF_BYTE,
  COST_OF_ROW,
  COST_OF_TOKEN,
  CURSOR_AT,
  GROUP_KEY,
  GROUP_NEXT,
  HEAD,
  LINES,
  NAME,
  NODE_BYTES,
  NODE_LENGTH,
  NODE_NEXT,
  USUAL_BYTES_MAX,
  USUAL_TOKENS_MAX,
} from "./interest-layout";
import { BATCH, get, LITERALS, set } from "./interest-pages";

/** The four bytes of `RS+ ` and of `RS- `, as little-endian 32-bit words. */
const ADDED: u32 = 0x202b5352;
const REMOVED: u32 = 0x202d5352;
const VERB_BYTES: u32 = 4;
const CRLF: u32 = 0x0a0d;
/** Byte offsets in a parsed line's record at BATCH. It holds the end of the subject (at offset 0), the hash,
 *  a flag for wildcards, and the memory cost. */
const LINE_HASH: u32 = 4;
const LINE_WILD: u32 = 8;
const LINE_COST: u32 = 12;
const LINE_BYTES: u32 = 16;
const BATCH_LINES: u32 = 16;
/** The first four bytes of a routed reply, as little-endian words: `_GR_`, and `$GR.` in the old format. */
const ROUTING_PREFIX: u32 = 0x5f52475f;
const OLD_ROUTING_PREFIX: u32 = 0x2e524724;
const DOT: u32 = 0x2e;
/** The maximum number of groups that one call examines. Examining them takes less than a millisecond, even
 *  when they are far apart in memory. */
const GROUPS_AT_A_TIME: i32 = 8192;
const TOO_MANY: u32 = -1;
/** The maximum combined length of the account name and the subject. Servers reject lines longer than 64
 *  KiB. */
const NAMES_BYTES_MAX: u32 = 65536 - 16;

let rest: u32 = 0;

/** Applies the interest lines of one account and owner, beginning at `from`, and returns where it stopped.
 *  NAME holds the account name and a space, `head` bytes in all.
 *
 *  It stops at the first line that is not exactly `RS+ account subject` or `RS- account subject`, that has a
 *  long subject, or whose row would raise BATCH_COST above `room`. It skips a wildcard pattern if the owner's
 *  budget for matching work has no room for it. */
export function applyLines(
  account: u32,
  head: u32,
  from: u32,
  end: u32,
  key: u32,
  owner: u32,
  room: i32,
): u32 {
  let at: u32 = from;
  let count: u32 = 0;
  let cost: i32 = 0;
  do {
    count = readLines(account, at, end, head);
    for (let line: u32 = BATCH; line < BATCH + count * LINE_BYTES; line += LINE_BYTES) {
      const from = at + VERB_BYTES + head;
      const to = load<u32>(line);
      const isWild = load<u32>(line, LINE_WILD) != 0;
      if (isWild) readPattern(account, from, to);
      else recallLiteral(load<u32>(line, LINE_HASH));
      if (load<u32>(at) == ADDED) {
        const more = cost + load<i32>(line, LINE_COST);
        if (more > room) {
          count = 0;
          break;
        }
        const row = addEntry(account, from, to - from, key, owner, 0, 1, true);
        if (row != 0) {
          if (!isWild || addCost(account, owner, to - from, 0, 0)) cost = more;
          else removeEntry(row);
        }
      } else {
        const row = findEntry(account, from, to - from, key, owner);
        if (row != 0) {
          if (isWild) removeCost(account, owner, to - from, 0, 0);
          removeEntry(row);
          cost -= load<i32>(line, LINE_COST);
        }
      }
      at = to + 2;
    }
  } while (count == BATCH_LINES);
  set(BATCH_COST, cost);
  return at;
}

/** Parses up to BATCH_LINES lines of one account, and returns how many it parsed. It then prefetches the hash
 *  buckets of all these lines together, so that their cache misses overlap. Taken one at a time, the misses
 *  would cost more than all the other work. */
function readLines(account: u32, from: u32, end: u32, head: u32): u32 {
  let at = from;
  let line: u32 = BATCH;
  for (; line < BATCH + BATCH_LINES * LINE_BYTES; line += LINE_BYTES) {
    const verb = load<u32>(at);
    if ((verb != ADDED && verb != REMOVED) || !isSame(at + VERB_BYTES, NAME, head)) break;
    const to = endOfWord(at + VERB_BYTES + head);
    if (to + 2 > end || load<u16>(to) != CRLF) break;
    readPattern(account, at + VERB_BYTES + head, to);
    const length = to - (at + VERB_BYTES + head);
    const count = tokens + (tail ? 1 : 0);
    if (broken || misplaced || count > <u32>USUAL_TOKENS_MAX || length > <u32>USUAL_BYTES_MAX) break;
    store<u32>(line, COST_OF_ROW + count * COST_OF_TOKEN + length * COST_OF_BYTE, LINE_COST);
    store<u32>(line, to);
    store<u32>(line, hash, LINE_HASH);
    store<u32>(line, tail || starred ? 1 : 0, LINE_WILD);
    at = to + 2;
  }
  let touched: u32 = 0;
  for (let read: u32 = BATCH; read < line; read += LINE_BYTES) {
    touched |= touch(LITERALS, load<u32>(read, LINE_HASH));
  }
  store<u32>(BATCH + BATCH_LINES * LINE_BYTES, touched);
  return (line - BATCH) / LINE_BYTES;
}

/** Writes interest lines at LINES, starting with the cursor's next node, until there are at least `room`
 *  bytes, and returns their length. HEAD holds the account name and a space, `head` bytes in all.
 *
 *  A pattern is written only if it has a plain subscription of one of the `classes`. Routed replies are
 *  omitted, because gateways route them without interest. To limit its time, a call also stops after
 *  GROUPS_AT_A_TIME groups, so a result of 0 does not mean that the cursor is done. */
export function writeLines(cursor: u32, head: u32, classes: u32, room: u32): u32 {
  const size = write(get(cursor + CURSOR_AT), head, classes, room);
  set(cursor + CURSOR_AT, rest);
  return size;
}

/** Like writeLines(), but for a whole account. Returns TOO_MANY if one call is not enough. */
export function writeAllLines(account: u32, head: u32, classes: u32, room: u32): u32 {
  const size = write(firstNode(account), head, classes, room);
  return rest == 0 ? size : TOO_MANY;
}

/** Writes lines from `node` on, and stores in `rest` the node at which to continue. */
function write(node: u32, head: u32, classes: u32, room: u32): u32 {
  const end: u32 = LINES + room;
  let at: u32 = LINES;
  for (let left = GROUPS_AT_A_TIME; node != 0 && at < end && left > 0; left--) {
    let group = firstGroup(node);
    for (; group != 0 && !isWanted(group, classes); left--) group = get(group + GROUP_NEXT);
    const subject = (node + NODE_BYTES) << 2;
    const length = get(node + NODE_LENGTH);
    if (group != 0 && head + length <= NAMES_BYTES_MAX && !isMapped(subject, length)) {
      store<u32>(at, ADDED);
      at = copied(HEAD, head, at + VERB_BYTES);
      at = copied(subject, length, at);
      store<u16>(at, <u16>CRLF);
      at += 2;
    }
    node = get(node + NODE_NEXT);
  }
  rest = node;
  return at - LINES;
}

// @ts-ignore: decorator
@inline
function isWanted(group: u32, classes: u32): bool {
  const key = get(group + GROUP_KEY);
  return key <= <u32>CLASS_MASK && (classes & (1 << key)) != 0;
}

/** Reports whether the subject is a routed reply. It must agree with hasRoutingPrefix() in
 *  src/protocol/subject/reserved.ts. */
// @ts-ignore: decorator
@inline
function isMapped(subject: u32, length: u32): bool {
  if (length <= 4) return false;
  const first = load<u32>(subject);
  return first == OLD_ROUTING_PREFIX || (first == ROUTING_PREFIX && load<u8>(subject, 4) == DOT);
}
