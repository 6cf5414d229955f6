// A compiled list of subject patterns, indexed by the bytes before the first wildcard. Matching is nearly as
// fast with ten thousand entries as with ten.

import { DOT, GREATER, STAR } from "../../lib/ascii.ts";
import { bytesOf, textOf } from "../../lib/bytes.ts";
import { HASH_PRIME, hashBytes } from "../../lib/hash.ts";
import { collides, covers, matches } from "../../protocol/subject/match.ts";

/** Up to this many patterns are compared one by one, which is faster than hashing the subject. */
const SHORT_COUNT = 4;

/** Initial hash value. It need not be random: colliding patterns only slow down the user who wrote them. */
const HASH_START = 0x811c9dc5 | 0;

const NONE = -1;

/** A relation between an entry and a subject or pattern. */
type Relation = typeof matches;

interface Entry {
  readonly bytes: Uint8Array;
  /** The entry's *stem*, which is the bytes before its first wildcard token, or all bytes of a literal. */
  readonly stem: Uint8Array;
}

/** Entries are sorted by stem, so entries with the same stem are adjacent. The stem of a wildcard pattern is
 *  empty or ends with a dot, and the stem of a literal is the whole subject. So a pattern and a literal never
 *  have the same stem. */
export class SubjectList {
  /** The number of distinct entries. */
  readonly size: number;
  /** The bytes of all entries, concatenated. Entry i is #bytes[#starts[i], #starts[i + 1]). */
  readonly #bytes: Uint8Array;
  readonly #starts: Uint32Array;
  /** For each stem: the index of its first entry, and the stem's length. The stem itself is not stored,
   *  because that entry begins with it. */
  readonly #stemEntries: Uint32Array;
  readonly #stemLengths: Uint32Array;
  /** For each entry: 1 if it has no wildcard. */
  readonly #literal: Uint8Array;
  readonly #hasWildcards: boolean;
  /** A hash table with open addressing. Each slot holds a stem's index, or NONE. */
  readonly #table: Int32Array;

  /** `patterns` must be valid subjects. */
  constructor(patterns: readonly string[]) {
    const entries = entriesOf(patterns);
    this.size = entries.length;
    this.#starts = new Uint32Array(entries.length + 1);
    this.#bytes = new Uint8Array(entries.reduce((sum, { bytes }) => sum + bytes.length, 0));
    const firsts: number[] = [];
    let at = 0;
    for (const [i, { bytes, stem }] of entries.entries()) {
      this.#starts[i] = at;
      this.#bytes.set(bytes, at);
      at += bytes.length;
      if (i === 0 || compare(stem, entries[i - 1]!.stem) !== 0) firsts.push(i);
    }
    this.#starts[entries.length] = at;
    this.#literal = Uint8Array.from(entries, ({ bytes, stem }) => (bytes.length === stem.length ? 1 : 0));
    this.#hasWildcards = this.#literal.includes(0);
    this.#stemEntries = Uint32Array.from([...firsts, entries.length]);
    this.#stemLengths = Uint32Array.from(firsts, (i) => entries[i]!.stem.length);
    this.#table = this.#tableOf(firsts.length);
  }

  /**
   * @hot Reports whether an entry matches the literal subject. Nothing matches an empty subject, which a
   * mapping produces for a dropped message.
   */
  has(buf: Uint8Array, from: number, to: number): boolean {
    return to > from && this.#find(buf, from, to, matches);
  }

  /** Reports whether one entry covers everything that this pattern matches. */
  covers(buf: Uint8Array, from: number, to: number): boolean {
    return this.#find(buf, from, to, covers);
  }

  /** Returns all entries that cover this pattern. */
  covering(pattern: Uint8Array): string[] {
    const found: string[] = [];
    const collect: Relation = (bytes, start, end) => {
      if (covers(bytes, start, end, pattern, 0, pattern.length)) found.push(textOf(bytes, start, end));
      return false;
    };
    const isLiteralEntry = this.#findLong(pattern, 0, pattern.length, collect);
    return isLiteralEntry ? [...found, textOf(pattern)] : found;
  }

  /** Reports whether an entry and this pattern, which has wildcards, have a subject in common. */
  overlaps(buf: Uint8Array, from: number, to: number): boolean {
    if (this.#findLong(buf, from, to, collides)) return true;
    // #findLong has tried the entries whose stem is a prefix of the pattern. An entry with a longer stem can
    // also overlap the pattern, if its stem begins with the pattern's stem.
    const stemTo = from + stemLength(buf, from, to);
    for (let stem = this.#firstFrom(buf, from, stemTo); stem < this.#stemLengths.length; stem++) {
      if (!this.#stemBegins(stem, buf, from, stemTo)) return false;
      if (this.#relates(stem, buf, from, to, collides)) return true;
    }
    return false;
  }

  /** @hot */
  #find(buf: Uint8Array, from: number, to: number, relation: Relation): boolean {
    if (this.size > SHORT_COUNT) return this.#findLong(buf, from, to, relation);
    return this.#findShort(buf, from, to, relation);
  }

  /** @hot Reports whether `relation` holds between an entry and the subject. It tries only the entries whose
   *  stem (the bytes before the first wildcard) is a prefix of the subject. */
  #findLong(buf: Uint8Array, from: number, to: number, relation: Relation): boolean {
    if (!this.#hasWildcards) return this.#hasLiteral(buf, from, to);
    let hash = HASH_START;
    let stem = this.#stemOf(hash, buf, from, from);
    if (stem !== NONE && this.#relates(stem, buf, from, to, relation)) return true;
    for (let i = from; i < to; i++) {
      hash = Math.imul(hash ^ buf[i]!, HASH_PRIME);
      if (buf[i] !== DOT) continue;
      stem = this.#stemOf(hash, buf, from, i + 1);
      if (stem !== NONE && this.#relates(stem, buf, from, to, relation)) return true;
    }
    // A stem that equals the whole subject belongs to a literal entry. That entry matches, covers and
    // overlaps the subject, so `relation` need not be called.
    return to > from && buf[to - 1] !== DOT && this.#stemOf(hash, buf, from, to) !== NONE;
  }

  /** @hot */
  #hasLiteral(buf: Uint8Array, from: number, to: number): boolean {
    return this.#stemOf(hashBytes(HASH_START, buf, from, to), buf, from, to) !== NONE;
  }

  /** @hot Tries the entries one by one. A literal entry is only tested for equality, so `relation` must be
   *  `matches` or `covers`. */
  #findShort(buf: Uint8Array, from: number, to: number, relation: Relation): boolean {
    const bytes = this.#bytes;
    for (let i = 0; i < this.size; i++) {
      const start = this.#starts[i]!;
      const end = this.#starts[i + 1]!;
      if (this.#literal[i] === 1) {
        if (end - start === to - from && sameBytes(bytes, start, buf, from, to)) return true;
        continue;
      }
      const first = bytes[start];
      if (first !== buf[from] && first !== STAR && first !== GREATER) continue;
      if (relation(bytes, start, end, buf, from, to)) return true;
    }
    return false;
  }

  /** @hot Returns the index of the stem with exactly these bytes, or NONE. */
  #stemOf(hash: number, buf: Uint8Array, from: number, to: number): number {
    const table = this.#table;
    const mask = table.length - 1;
    for (let slot = spread(hash) & mask; ; slot = (slot + 1) & mask) {
      const stem = table[slot]!;
      if (stem === NONE) return NONE;
      if (this.#stemLengths[stem] === to - from && this.#stemBegins(stem, buf, from, to)) return stem;
    }
  }

  /** @hot Reports whether the stem starts with these bytes. */
  #stemBegins(stem: number, buf: Uint8Array, from: number, to: number): boolean {
    if (this.#stemLengths[stem]! < to - from) return false;
    return sameBytes(this.#bytes, this.#starts[this.#stemEntries[stem]!]!, buf, from, to);
  }

  /** @hot Reports whether an entry with this stem has this relation to the subject. */
  #relates(stem: number, buf: Uint8Array, from: number, to: number, relation: Relation): boolean {
    const end = this.#stemEntries[stem + 1]!;
    for (let i = this.#stemEntries[stem]!; i < end; i++) {
      if (relation(this.#bytes, this.#starts[i]!, this.#starts[i + 1]!, buf, from, to)) return true;
    }
    return false;
  }

  /** Returns the first stem that is not less than these bytes. */
  #firstFrom(buf: Uint8Array, from: number, to: number): number {
    let low = 0;
    let high = this.#stemLengths.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#stemPrecedes(middle, buf, from, to)) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Reports whether the stem sorts before these bytes, in the order of compare(). */
  #stemPrecedes(stem: number, buf: Uint8Array, from: number, to: number): boolean {
    const start = this.#starts[this.#stemEntries[stem]!]!;
    const length = this.#stemLengths[stem]!;
    for (let i = 0; i < Math.min(length, to - from); i++) {
      const difference = this.#bytes[start + i]! - buf[from + i]!;
      if (difference !== 0) return difference < 0;
    }
    return length < to - from;
  }

  #stem(stem: number): Uint8Array {
    const start = this.#starts[this.#stemEntries[stem]!]!;
    return this.#bytes.subarray(start, start + this.#stemLengths[stem]!);
  }

  #tableOf(stemCount: number): Int32Array {
    let slots = 4;
    while (slots < 2 * stemCount) slots *= 2;
    const table = new Int32Array(slots).fill(NONE);
    for (let stem = 0; stem < stemCount; stem++) {
      const bytes = this.#stem(stem);
      let slot = spread(hashBytes(HASH_START, bytes, 0, bytes.length)) & (slots - 1);
      while (table[slot] !== NONE) slot = (slot + 1) & (slots - 1);
      table[slot] = stem;
    }
    return table;
  }
}

/** @hot Reports whether `bytes` at `start` equals buf[from, to). */
function sameBytes(bytes: Uint8Array, start: number, buf: Uint8Array, from: number, to: number): boolean {
  for (let i = from, j = start; i < to; i++, j++) if (bytes[j] !== buf[i]) return false;
  return true;
}

/** Mixes the upper bits into the lower ones, which select the slot. */
function spread(hash: number): number {
  return hash ^ (hash >>> 15);
}

/** Returns the distinct patterns, sorted by stem. */
function entriesOf(patterns: readonly string[]): Entry[] {
  return [...new Set(patterns)]
    .map((pattern) => {
      const bytes = bytesOf(pattern);
      return { bytes, stem: bytes.subarray(0, stemLength(bytes, 0, bytes.length)) };
    })
    .sort((a, b) => compare(a.stem, b.stem));
}

/** Returns the number of bytes before the first wildcard token. */
function stemLength(buf: Uint8Array, from: number, to: number): number {
  let start = from;
  for (let i = from; i <= to; i++) {
    if (i < to && buf[i] !== DOT) continue;
    if (i - start === 1 && (buf[start] === STAR || buf[start] === GREATER)) return start - from;
    start = i + 1;
  }
  return to - from;
}

/** Compares bytes lexicographically; a prefix sorts first. */
function compare(a: Uint8Array, b: Uint8Array): number {
  const shared = Math.min(a.length, b.length);
  for (let i = 0; i < shared; i++) if (a[i] !== b[i]) return a[i]! - b[i]!;
  return a.length - b.length;
}
