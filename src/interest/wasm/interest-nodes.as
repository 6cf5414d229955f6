// Stores the nodes, which are the patterns of all accounts. It finds a node by its exact pattern, and finds
// all the nodes that match a subject.

import { ACCOUNT_SHAPES, appendNode, findAccount, openAccount, unlinkNode } from "./interest-accounts";
import { firstNode, insertNode, nextNode, removeNode } from "./interest-buckets";
import { isSame } from "./interest-bytes";
import { firstGroup, openGroups } from "./interest-groups";
import {
  broken,
  hash,
  literalHash,
  read,
  readPattern,
  shapeHash,
  starred,
  tail,
  tokens,
} from "./interest-hash";
import {
  ACCOUNT_MAX,
  FOUND,
  GROUP_NEXT,
  NODE_ACCOUNT,
  NODE_BYTES,
  NODE_LENGTH,
  NODES,
} from "./interest-layout";
import { change, free, get, LITERALS, set, take, WILDS } from "./interest-pages";
import {
  addShape,
  FAMILY_NEXT,
  FAMILY_SHAPES,
  firstFamily,
  hasBit,
  matches,
  removeShape,
  SHAPE_NEXT,
  SHAPE_STARS,
  SHAPE_TOKENS,
  tailLists,
  wantedBit,
} from "./interest-shapes";

/** Called when FOUND is full: the host must read `count` groups from it before the match continues. */
@external("host", "found")
declare function overflowed(count: u32): void;

const FOUND_COUNT: u32 = 256;
/** This bit is set in a node's NODE_ACCOUNT word if its pattern has wildcards. */
const WILD: u32 = ACCOUNT_MAX + 1;

let found: u32 = 0;

/** Returns the node of the pattern [from, from + length), or 0 if there is none. The pattern must be the one
 *  parsed last. */
export function findNode(account: u32, from: u32, length: u32): u32 {
  return lookup(account, tail || starred, hash, from, length);
}

/** Like findNode, but adds a node without groups if there is none. */
export function openNode(account: u32, from: u32, length: u32): u32 {
  const wild = tail || starred;
  const known = lookup(account, wild, hash, from, length);
  return known != 0 ? known : addNode(account, wild, from, length);
}

/** Parses the pattern of a node, and returns its account. */
export function readNode(node: u32): u32 {
  const account = get(node + NODE_ACCOUNT) & ACCOUNT_MAX;
  const from = (node + NODE_BYTES) << 2;
  readPattern(account, from, from + get(node + NODE_LENGTH));
  return account;
}

/** Removes a node without groups. */
export function closeNode(node: u32): void {
  const account = readNode(node);
  const wild = tail || starred;
  removeNode(wild ? WILDS : LITERALS, hash, node);
  const at = findAccount(account);
  if (wild) set(at + ACCOUNT_SHAPES, removeShape(get(at + ACCOUNT_SHAPES)));
  unlinkNode(at, node);
  free(node);
  change(NODES, -1);
}

/** Finds all groups whose pattern matches the literal subject [from, from + length), each once and in no
 *  particular order. Returns how many are left at FOUND after any calls to overflowed(). A subject with an
 *  empty token matches nothing. */
export function matchNodes(account: u32, from: u32, length: u32): u32 {
  found = 0;
  const at = findAccount(account);
  if (at == 0) return 0;
  read(from, from + length);
  if (broken) return 0;
  const literal = lookup(account, false, literalHash(account), from, length);
  if (literal != 0) collect(literal);
  const table = get(at + ACCOUNT_SHAPES);
  if (table == 0) return found;
  probeList(account, firstFamily(table, tokens, false), false);
  const lists = tailLists(table, tokens);
  for (let list: u32 = 0; list < lists; list++) {
    probeList(account, firstFamily(table, list, true), true);
  }
  return found;
}

/** Finds the patterns in one list of shapes that match the last parsed subject. */
function probeList(account: u32, first: u32, tailed: bool): void {
  for (let family = first; family != 0; family = get(family + FAMILY_NEXT)) {
    const bit = wantedBit(family);
    if (bit == 0) continue;
    for (let shape = get(family + FAMILY_SHAPES); shape != 0; shape = get(shape + SHAPE_NEXT)) {
      if (!hasBit(shape, bit)) continue;
      const count = get(shape + SHAPE_TOKENS);
      if (tailed ? count < tokens : count == tokens) probe(account, shape, tailed);
    }
  }
}

function lookup(account: u32, wild: bool, sum: u32, from: u32, length: u32): u32 {
  const table = wild ? WILDS : LITERALS;
  const head = <u64>(wild ? account | WILD : account) | (<u64>length << 32);
  let node = firstNode(table, sum);
  while (node != 0 && !isNode(node, head, from, length)) node = nextNode(sum);
  return node;
}

/** Reports whether the node has this pattern. `head` holds the expected first two words of the node: its
 *  account and its length. */
// @ts-ignore: decorator
@inline
function isNode(node: u32, head: u64, from: u32, length: u32): bool {
  return load<u64>(node << 2) == head && isSame((node + NODE_BYTES) << 2, from, length);
}

/** Looks up the pattern of this shape that would match the last parsed subject, and collects its groups. */
function probe(account: u32, shape: u32, tailed: bool): void {
  const sum = shapeHash(account, get(shape + SHAPE_TOKENS), tailed, (shape + SHAPE_STARS) << 2);
  for (let node = firstNode(WILDS, sum); node != 0; node = nextNode(sum)) {
    if (get(node + NODE_ACCOUNT) != (account | WILD)) continue;
    const length = get(node + NODE_LENGTH);
    if (matches(shape, tailed, (node + NODE_BYTES) << 2, length)) collect(node);
  }
}

function collect(node: u32): void {
  for (let group = firstGroup(node); group != 0; group = get(group + GROUP_NEXT)) {
    if (found == FOUND_COUNT) {
      overflowed(found);
      found = 0;
    }
    set(FOUND + found++, group);
  }
}

/** Adds a node without groups for the last parsed pattern. */
function addNode(account: u32, wild: bool, from: u32, length: u32): u32 {
  const at = openAccount(account);
  const words = (length + 3) >> 2;
  const node = take(NODE_BYTES + words);
  set(node + NODE_ACCOUNT, wild ? account | WILD : account);
  set(node + NODE_LENGTH, length);
  openGroups(node);
  for (let i: u32 = 0; i < words; i++) set(node + NODE_BYTES + i, load<u32>(from + (i << 2)));
  appendNode(at, node);
  if (wild) set(at + ACCOUNT_SHAPES, addShape(get(at + ACCOUNT_SHAPES)));
  insertNode(wild ? WILDS : LITERALS, hash, node);
  change(NODES, 1);
  return node;
}
