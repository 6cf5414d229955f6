// Indexes the *shapes* of an account's wildcard patterns. A shape consists of the number of tokens, the
// positions of `*`, and whether the pattern ends in `>`. For example, `a.*.c` and `x.*.z` have the same
// shape.
//
// A match does not walk a tree of tokens. Instead it does one hash lookup per shape, and skips the shapes
// that cannot match. Those are the shapes of the wrong length, and the shapes whose filter rejects the
// subject. The filter is a 32-bit Bloom filter of the first literal token of each of the shape's patterns.

import { isSame } from "./interest-bytes";
import { starred, startOf, tail, tokens } from "./interest-hash";
import { change, free, get, PART_BYTES, PARTS, set, STARS, take } from "./interest-pages";

/** Word offsets in an account's table of shapes: its width, its number of shapes, and the heads of its lists.
 *  Each list holds the shapes with one token count. The first `width` lists are for shapes without `>`, and
 *  the next `width` for shapes that end in `>`, which does not count as a token. */
const TABLE_WIDTH: u32 = 0;
const TABLE_SHAPES: u32 = 1;
const TABLE_LISTS: u32 = 2;
const WIDTH_MIN: u32 = 4;
/** Shapes with this many tokens or more share a list. */
const LIST_MAX: u32 = 63;

/** A *family* consists of the shapes in a list whose first literal token is at the same index. An account may
 *  have thousands of shapes, and families let a match skip most of them in bulk. A family's fields are the
 *  next family, the position of that token's entry in PARTS (0 for shapes without literal tokens), the
 *  combined filter of its shapes, and its first shape. */
export const FAMILY_NEXT: u32 = 0;
const FAMILY_LITERAL: u32 = 1;
const FAMILY_SIEVE: u32 = 2;
export const FAMILY_SHAPES: u32 = 3;
const FAMILY_WORDS: u32 = 4;

/** Word offsets in a shape: the next shape in its family, its number of tokens without `>`, the number of its
 *  patterns, its filter, and the bitmap of its `*` tokens. */
export const SHAPE_NEXT: u32 = 0;
export const SHAPE_TOKENS: u32 = 1;
const SHAPE_PATTERNS: u32 = 2;
const SHAPE_SIEVE: u32 = 3;
export const SHAPE_STARS: u32 = 4;

const DOT: u32 = 0x2e;
const STAR: u32 = 0x2a;
const GREATER: u32 = 0x3e;

/** Adds a reference to the last parsed pattern's shape, and returns the table, which may have moved. `table`
 *  is 0 if the account has no table yet. */
export function addShape(table: u32): u32 {
  const list = min(tokens, LIST_MAX);
  let at = table == 0 ? makeTable(widthFor(list)) : table;
  if (list >= get(at + TABLE_WIDTH)) at = widen(at, widthFor(list));
  const head = headOf(at, list, tail);
  let family = get(familyPointer(head));
  if (family == 0) family = addFamily(head);
  const bit = literalBit(family);
  set(family + FAMILY_SIEVE, get(family + FAMILY_SIEVE) | bit);
  const known = get(shapePointer(family));
  if (known != 0) {
    change(known + SHAPE_PATTERNS, 1);
    set(known + SHAPE_SIEVE, get(known + SHAPE_SIEVE) | bit);
    return at;
  }
  const words = starWords();
  const shape = take(SHAPE_STARS + words);
  set(shape + SHAPE_NEXT, get(family + FAMILY_SHAPES));
  set(shape + SHAPE_TOKENS, tokens);
  set(shape + SHAPE_PATTERNS, 1);
  set(shape + SHAPE_SIEVE, bit);
  for (let i: u32 = 0; i < words; i++) set(shape + SHAPE_STARS + i, starsAt(i));
  set(family + FAMILY_SHAPES, shape);
  change(at + TABLE_SHAPES, 1);
  return at;
}

/** Reverts one addShape() of the last parsed pattern. Returns the table, or 0 if it became empty and was
 *  freed. */
export function removeShape(table: u32): u32 {
  const ofFamily = familyPointer(headOf(table, min(tokens, LIST_MAX), tail));
  const family = get(ofFamily);
  const pointer = shapePointer(family);
  const shape = get(pointer);
  if (change(shape + SHAPE_PATTERNS, -1) > 0) return table;
  set(pointer, get(shape + SHAPE_NEXT));
  free(shape);
  if (get(family + FAMILY_SHAPES) == 0) {
    set(ofFamily, get(family + FAMILY_NEXT));
    free(family);
  }
  if (change(table + TABLE_SHAPES, -1) > 0) return table;
  free(table);
  return 0;
}

/** Returns the first family of the patterns that have `count` tokens. With `tailed`, these are the patterns
 *  that end in `>` after `count` tokens. Patterns with LIST_MAX tokens or more share a list. */
export function firstFamily(table: u32, count: u32, tailed: bool): u32 {
  const list = min(count, LIST_MAX);
  return list < get(table + TABLE_WIDTH) ? get(headOf(table, list, tailed)) : 0;
}

/** Returns the Bloom filter bit that a shape must have to match the last parsed subject, or 0 if no shape in
 *  this family has it. Removing a pattern does not clear its bit, so a set bit does not guarantee a match. */
// @ts-ignore: decorator
@inline
export function wantedBit(family: u32): u32 {
  return get(family + FAMILY_SIEVE) & literalBit(family);
}

// @ts-ignore: decorator
@inline
export function hasBit(shape: u32, bit: u32): bool {
  return (get(shape + SHAPE_SIEVE) & bit) != 0;
}

/** Returns the Bloom filter bit for one token of the last parsed subject: the token at the index where this
 *  family's patterns have their first literal token. */
// @ts-ignore: decorator
@inline
function literalBit(family: u32): u32 {
  const part = get(family + FAMILY_LITERAL);
  return part == 0 ? 1 : 1 << (load<u32>(part) & 31);
}

/** Returns the position in PARTS of the last parsed pattern's first literal token, or 0 if it has no literal
 *  token. */
function firstLiteral(): u32 {
  for (let place: u32 = 0; place < tokens; place++) {
    if ((starsAt(place >> 5) & (1 << (place & 31))) == 0) return PARTS + place * PART_BYTES;
  }
  return 0;
}

/** Returns the address of the link that points to the last parsed pattern's family. If there is no such
 *  family, it is the link that ends the list. */
function familyPointer(head: u32): u32 {
  const literal = firstLiteral();
  let pointer = head;
  for (let at = get(pointer); at != 0 && get(at + FAMILY_LITERAL) != literal; at = get(pointer)) {
    pointer = at + FAMILY_NEXT;
  }
  return pointer;
}

function addFamily(head: u32): u32 {
  const family = take(FAMILY_WORDS);
  set(family + FAMILY_NEXT, get(head));
  set(family + FAMILY_LITERAL, firstLiteral());
  set(family + FAMILY_SIEVE, 0);
  set(family + FAMILY_SHAPES, 0);
  set(head, family);
  return family;
}

/** Like familyPointer(), but for the last parsed pattern's shape within its family. */
function shapePointer(family: u32): u32 {
  let pointer = family + FAMILY_SHAPES;
  for (let at = get(pointer); at != 0 && !isShapeOf(at); at = get(pointer)) pointer = at + SHAPE_NEXT;
  return pointer;
}

/** Returns how many lists of shapes that end in `>` must be searched for a subject with `count` tokens. */
export function tailLists(table: u32, count: u32): u32 {
  return min(count, get(table + TABLE_WIDTH));
}

/** Reports whether the pattern of `length` bytes at `pattern` has exactly this shape and matches the last
 *  parsed subject, which must have enough tokens. The literal tokens between two wildcards are compared as
 *  one range, and the tokens that a wildcard matches are not read. The time therefore depends only on the
 *  pattern's length. */
export function matches(shape: u32, tailed: bool, pattern: u32, length: u32): bool {
  const count = get(shape + SHAPE_TOKENS);
  const end = pattern + length;
  let at = pattern;
  let token: u32 = 0;
  for (let base: u32 = 0; base < count; base += 32) {
    let bits = get(shape + SHAPE_STARS + (base >> 5));
    // Reject a literal `*` in the subject where this shape has no wildcard. It would compare equal to the
    // wildcard in a pattern of another shape, and that node would be found twice.
    const inShape: u32 = count - base < 32 ? (1 << (count - base)) - 1 : -1;
    if ((starsAt(base >> 5) & inShape & ~bits) != 0) return false;
    for (; bits != 0; bits &= bits - 1) {
      const star = base + ctz(bits);
      at = behindTokens(at, end, token, star);
      if (at >= end || load<u8>(at) != STAR || (at + 1 < end && load<u8>(at, 1) != DOT)) return false;
      at += 2;
      token = star + 1;
    }
  }
  if (tailed) return behindTokens(at, end, token, count) == end - 1 && load<u8>(end - 1) == GREATER;
  if (token == count) return at == end + 1;
  // Likewise, reject a literal `>` at the end of the subject: it would compare equal to the wildcard `>`.
  const rest = startOf(count) - 1 - startOf(token);
  return !tail && at + rest == end && isSame(at, startOf(token), rest);
}

/** Compares the pattern at `at` with the tokens [first, last) of the last subject, each with its dot. Returns
 *  the position after them, or `end` if they differ. */
// @ts-ignore: decorator
@inline
function behindTokens(at: u32, end: u32, first: u32, last: u32): u32 {
  const bytes = startOf(last) - startOf(first);
  return at + bytes < end && isSame(at, startOf(first), bytes) ? at + bytes : end;
}

function isShapeOf(shape: u32): bool {
  if (get(shape + SHAPE_TOKENS) != tokens) return false;
  const words = starWords();
  for (let i: u32 = 0; i < words; i++) if (get(shape + SHAPE_STARS + i) != starsAt(i)) return false;
  return true;
}

// @ts-ignore: decorator
@inline
function starsAt(word: u32): u32 {
  return starred ? load<u32>(STARS + (word << 2)) : 0;
}

// @ts-ignore: decorator
@inline
function starWords(): u32 {
  return (tokens + 31) >> 5;
}

function widthFor(list: u32): u32 {
  let width = WIDTH_MIN;
  while (width <= list) width *= 2;
  return width;
}

// @ts-ignore: decorator
@inline
function headOf(table: u32, list: u32, tailed: bool): u32 {
  return table + TABLE_LISTS + (tailed ? get(table + TABLE_WIDTH) : 0) + list;
}

function makeTable(width: u32): u32 {
  const table = take(TABLE_LISTS + width * 2);
  set(table + TABLE_WIDTH, width);
  set(table + TABLE_SHAPES, 0);
  memory.fill((table + TABLE_LISTS) << 2, 0, width << 3);
  return table;
}

function widen(table: u32, width: u32): u32 {
  const wide = makeTable(width);
  const narrow = get(table + TABLE_WIDTH);
  set(wide + TABLE_SHAPES, get(table + TABLE_SHAPES));
  for (let i: u32 = 0; i < narrow; i++) {
    set(headOf(wide, i, false), get(headOf(table, i, false)));
    set(headOf(wide, i, true), get(headOf(table, i, true)));
  }
  free(table);
  return wide;
}
