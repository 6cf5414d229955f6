// Compares, scans and copies byte strings in the interest memory, eight bytes at a time. These functions may
// read up to seven bytes past the end of a string, and a copy may write as far past its end.

const ONES: u64 = 0x0101010101010101;
const HIGHS: u64 = 0x8080808080808080;
const DOTS: u64 = 0x2e2e2e2e2e2e2e2e;
const FIRST_OF_WORDS: u64 = 0x21;

// @ts-ignore: decorator
@inline
export function isSame(one: u32, other: u32, length: u32): bool {
  while (length >= 8) {
    if (load<u64>(one) != load<u64>(other)) return false;
    one += 8;
    other += 8;
    length -= 8;
  }
  return length == 0 || (load<u64>(one) ^ load<u64>(other)) << (64 - (length << 3)) == 0;
}

/** Returns the number of bytes in `word` before its first dot, or 8 if it has no dot. */
// @ts-ignore: decorator
@inline
export function beforeDot(word: u64): u32 {
  const other = word ^ DOTS;
  return <u32>ctz((other - ONES) & ~other & HIGHS) >> 3;
}

/** Returns the position of the first space or control character at or after `from`. There must be one. */
// @ts-ignore: decorator
@inline
export function endOfWord(from: u32): u32 {
  let at = from;
  let ends: u64 = 0;
  do {
    const word = load<u64>(at);
    ends = (word - ONES * FIRST_OF_WORDS) & ~word & HIGHS;
    at += 8;
  } while (ends == 0);
  return at - 8 + (<u32>ctz(ends) >> 3);
}

/** Copies `length` bytes, and may overwrite up to seven more. Returns `to + length`. */
// @ts-ignore: decorator
@inline
export function copied(from: u32, length: u32, to: u32): u32 {
  const end = to + length;
  while (to < end) {
    store<u64>(to, load<u64>(from));
    from += 8;
    to += 8;
  }
  return end;
}
