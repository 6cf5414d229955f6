// Splits a subject into the tokens by which it is counted, and hashes them, in one pass over its bytes.

import { DOT, ZERO } from "../../../lib/ascii.ts";
import { HASH_PRIME } from "../../../lib/hash.ts";
import { afterPrefixes, inboxPrefixBytes } from "../../../protocol/subject/reserved.ts";

/** A subject is read only up to these limits. The pattern of a longer subject ends with `>`. */
const TOKENS_MAX = 12;
const SUBJECT_BYTES_MAX = 128;
/** A token with a digit and at least this many bytes is an identifier, such as a NUID, UUID or digest. */
const IDENTIFIER_BYTES = 20;
/** The hash value given to numbers and identifiers, which a pattern shows as `*`. */
export const WILDCARD = 0;
const DOLLAR = 0x24;

/** The tokens of one subject at a time. */
export class Tokens {
  /** buf[from, to) is the portion of the subject that was read, without its routing prefixes. */
  from = 0;
  to = 0;
  count = 0;
  /**
   * True if the subject continues after the last token that was read. The unique part of an inbox is never
   * read.
   */
  isTruncated = false;
  /** The hash of all tokens. */
  hash = 0;
  /** The hash of the subject's pattern. It is equal for subjects that differ only in numbers and
   *  identifiers. */
  patternHash = 0;
  /** Each token's end offset and hash. Numbers and identifiers have the hash WILDCARD. */
  readonly ends = new Int32Array(TOKENS_MAX);
  readonly hashes = new Int32Array(TOKENS_MAX);

  constructor(private readonly seed: number) {}

  /** @hot */
  read(buf: Uint8Array, subjectFrom: number, subjectTo: number): void {
    const from = afterPrefixes(buf, subjectFrom, subjectTo);
    const inboxBytes = inboxPrefixBytes(buf, from, subjectTo);
    const limit = Math.min(subjectTo, from + (inboxBytes > 0 ? inboxBytes : SUBJECT_BYTES_MAX));
    // Do not treat long tokens of `$` subjects as identifiers: names of streams and buckets often contain
    // digits.
    const identifierBytes = buf[from] === DOLLAR ? SUBJECT_BYTES_MAX : IDENTIFIER_BYTES;
    let count = 0;
    let all = 0;
    let pattern = 0;
    let end = from - 1;
    while (end + 1 < limit && count < TOKENS_MAX) {
      const start = end + 1;
      let at = start;
      let hash = this.seed;
      let digits = 0;
      for (let byte = buf[at]!; at < limit && byte !== DOT; byte = buf[++at]!) {
        hash = Math.imul(hash ^ byte, HASH_PRIME);
        if ((byte - ZERO) >>> 0 < 10) digits++;
      }
      if (at === limit && limit < subjectTo) break;
      const varies = digits === at - start || (digits > 0 && at - start >= identifierBytes);
      all = Math.imul(all ^ hash, HASH_PRIME);
      const shown = varies ? WILDCARD : hash | 1;
      pattern = Math.imul(pattern ^ shown, HASH_PRIME);
      this.hashes[count] = shown;
      this.ends[count++] = end = at;
    }
    this.from = from;
    this.to = Math.max(from, end);
    this.count = count;
    this.isTruncated = end < subjectTo;
    this.hash = all;
    this.patternHash = pattern;
  }
}
