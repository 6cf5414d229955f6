// Parses and hashes subjects. A subject is read only once, and the hash of any wildcard pattern that could
// match it is then derived without reading it again. The results stay in this module's variables, and other
// files refer to them as the "last parsed" subject or pattern.
//
// A subject's hash is the sum of one *part* per token. A literal token's part depends on its bytes and its
// position, and a wildcard's part only on its position. Among all patterns with the same shape (token count
// and wildcard positions), only one can match a given subject. Its hash is computed by replacing the parts at
// the wildcard positions.
//
// All keys are random, so that an attacker cannot choose subjects that fall into one bucket. Each word is
// multiplied by two keys, and its upper half is XORed into its lower half in between. A single multiplication
// would not be enough, because it never spreads a difference in the highest bits to the lower bits.

import { beforeDot } from "./interest-bytes";
import { KEYS } from "./interest-layout";
import { PART_BYTES, PARTS, STARS, STARTS } from "./interest-pages";

const STAR: u64 = 0x2a;
const GREATER: u64 = 0x3e;

/** The positions of the random keys. */
const START: u32 = KEYS;
const PLACE: u32 = KEYS + 8;
const WORD: u32 = KEYS + 16;
const FOLDED: u32 = KEYS + 24;
const STARRED: u32 = KEYS + 32;
const TAILED: u32 = KEYS + 40;
const WILDCARD: u32 = KEYS + 48;
const ACCOUNT: u32 = KEYS + 56;
const END: u32 = KEYS + 64;

/** The number of tokens in the last parsed subject. In a pattern, a final `>` does not count. */
export let tokens: u32 = 0;
/** Whether the last token is `>`, and whether any token is `*`. */
export let tail: bool = false;
export let starred: bool = false;
/** Whether the subject has an empty token. Parsing stops at that token. */
export let broken: bool = false;
/** Whether a token other than the last is `>`. */
export let misplaced: bool = false;
/** The hash of the last parsed pattern. */
export let hash: u32 = 0;

/** Returns the hash of two numbers. It uses the same random keys as the subject hash. */
export function pairHash(one: u32, other: u32): u32 {
  return <u32>((<u64>one * load<u64>(WORD) + <u64>other * load<u64>(FOLDED)) >> 32);
}

/** Parses the subject [from, to), and fills PARTS, STARTS and STARS. Wildcards are recorded, but their parts
 *  are computed as if they were literal tokens. */
export function read(from: u32, to: u32): void {
  tail = starred = broken = misplaced = false;
  const key = load<u64>(WORD);
  const folded = load<u64>(FOLDED);
  let start = load<u64>(START);
  let sum: u64 = 0;
  let part = PARTS;
  let at = from;
  for (;;) {
    const first = at;
    let state = start;
    let word = load<u64>(at);
    let length = min(beforeDot(word), to - at);
    while (length == 8) {
      state = mixed(state ^ word, key, folded);
      at += 8;
      word = load<u64>(at);
      length = min(beforeDot(word), to - at);
    }
    word = length == 0 ? 0 : word & ((<u64>-1) >> (64 - (length << 3)));
    // The token's last word is padded with zeros. Its top byte holds the number of bytes in use, so that
    // different tokens never produce the same words.
    state = mixed(state ^ word ^ (<u64>length << 56), key, folded);
    at += length;
    length = at - first;
    if (length <= 1) {
      if (tail) misplaced = true;
      if (length == 0) broken = true;
      else if (word == STAR) noteStar((part - PARTS) / PART_BYTES, to - from);
      tail = word == GREATER;
    } else if (tail) {
      misplaced = true;
      tail = false;
    }
    store<u32>((part - PARTS) >> 2, first, STARTS);
    store<u64>(part, state);
    store<u64>(part, sum, 8);
    sum += state;
    part += PART_BYTES;
    if (at == to || broken) break;
    at++;
    start += load<u64>(PLACE);
  }
  store<u32>((part - PARTS) >> 2, to + 1, STARTS);
  store<u64>(part, sum, 8);
  tokens = (part - PARTS) / PART_BYTES;
}

/** Returns the position of a token of the last subject. For the index after the last token, it returns the
 *  subject's end plus one. */
// @ts-ignore: decorator
@inline
export function startOf(token: u32): u32 {
  return load<u32>(token << 2, STARTS);
}

/** Returns a hash of the last pattern's shape, which is 0 for all literal patterns. */
export function hashOfShape(): u32 {
  if (!tail && !starred) return 0;
  let sum = wildPart(tokens, tail ? TAILED : STARRED);
  for (let base: u32 = 0; starred && base < tokens; base += 32) {
    sum = mixed(sum ^ load<u32>(STARS + (base >> 3)), load<u64>(WORD), load<u64>(FOLDED));
  }
  return <u32>sum;
}

/** Parses a pattern of an account. `tokens` does not include a final `>`. */
export function readPattern(account: u32, from: u32, to: u32): void {
  read(from, to);
  if (tail) tokens--;
  hash = patternHash(account);
}

/** Restores the variables of a literal pattern that was parsed earlier, given its hash. That is enough to
 *  find, add or remove the pattern's node. `tokens` and PARTS are not restored. */
// @ts-ignore: decorator
@inline
export function recallLiteral(known: u32): void {
  hash = known;
  tail = starred = false;
}

/** Returns the hash of the last parsed subject, treating all its tokens as literal. */
// @ts-ignore: decorator
@inline
export function literalHash(account: u32): u32 {
  return finished(account, load<u64>(PARTS + tokens * PART_BYTES, 8));
}

function patternHash(account: u32): u32 {
  if (starred) return shapeHash(account, tokens, tail, STARS);
  return finished(account, load<u64>(PARTS + tokens * PART_BYTES, 8) + (tail ? wildPart(tokens, TAILED) : 0));
}

/** Returns the hash of a wildcard pattern that matches the last parsed subject. The pattern consists of the
 *  subject's first `count` tokens, followed by `>` if `tailed`. The bitmap at `stars` says which of these
 *  tokens are replaced by `*`. The subject must have at least `count` tokens. */
export function shapeHash(account: u32, count: u32, tailed: bool, stars: u32): u32 {
  let sum = load<u64>(PARTS + count * PART_BYTES, 8);
  for (let base: u32 = 0; base < count; base += 32) {
    for (let bits = load<u32>(stars + (base >> 3)); bits != 0; bits &= bits - 1) {
      const place = base + ctz(bits);
      sum += wildPart(place, STARRED) - load<u64>(PARTS + place * PART_BYTES);
    }
  }
  if (tailed) sum += wildPart(count, TAILED);
  return finished(account, sum);
}

// @ts-ignore: decorator
@inline
function mixed(state: u64, key: u64, folded: u64): u64 {
  const product = state * key;
  const again = (product ^ (product >> 32)) * folded;
  return again ^ (again >> 32);
}

function wildPart(place: u32, which: u32): u64 {
  return mixed((<u64>place + 1) * load<u64>(which), load<u64>(WILDCARD), load<u64>(FOLDED));
}

// @ts-ignore: decorator
@inline
function finished(account: u32, sum: u64): u32 {
  const all = sum + <u64>account * load<u64>(ACCOUNT);
  return <u32>(((all ^ (all >> 32)) * load<u64>(END)) >> 32);
}

/** Records a `*` token. `length` is the length of the subject, which limits the number of tokens. */
function noteStar(token: u32, length: u32): void {
  if (!starred) {
    starred = true;
    // A token and its dot take at least two bytes. A bit for each byte would reach into TEXT.
    memory.fill(STARS, 0, ((length >> 6) + 2) << 2);
  }
  const at = STARS + ((token >> 5) << 2);
  store<u32>(at, load<u32>(at) | (1 << (token & 31)));
}
