// The allocator for the interest memory. It divides the memory into pages of 128 KiB, and each page into
// *slots* of one size. The memory grows as needed and never moves its contents, so millions of entries can be
// added and removed without a pause. An empty page can be reused for any slot size.

import { PAGE_BYTES, TEMPLATE_BYTES, TEMPLATES, TEXT_BYTES, USED_PAGES, USED_WORDS } from "./interest-layout";

/** Notifies the host that the memory grew by this many WebAssembly pages of 64 KiB. A negative number means
 *  that it cannot grow. */
@external("host", "grew")
declare function grew(pages: i32): void;

const PAGE_LOG: u32 = 15;
const PAGE_WORDS: u32 = 1 << PAGE_LOG;
const PAGE_MASK: u32 = PAGE_WORDS - 1;
const MEMORY_PAGE_LOG: u32 = 16;
/** The memory doubles when it grows, but by at most this many WebAssembly pages (64 MiB). */
const GROWTH_MAX: u32 = 1024;

/** The number of bytes past the end of a string that may safely be read. */
export const SLACK_BYTES: u32 = 64;

/** The following constants are byte positions of fixed areas. OPEN holds, for each size class, the first page
 *  that has a free slot. */
const OPEN: u32 = 512;
/** The records of received lines that are parsed but not yet applied. */
export const BATCH: u32 = 2048;
/** A bitmap of the tokens that are `*` in the last parsed subject. */
export const STARS: u32 = 4096;
/** For each token of the last parsed subject: its part of the hash, and the sum of the parts before it. */
export const PARTS: u32 = TEMPLATES + 2 * TEMPLATE_BYTES + SLACK_BYTES;
export const PART_BYTES: u32 = 16;
const TOKENS_MAX: u32 = TEXT_BYTES / 2 + 2;
/** For each token of the last parsed subject: the position of its first byte. */
export const STARTS: u32 = PARTS + TOKENS_MAX * PART_BYTES;
/** The first level of the account table, followed by four hash tables: for literal patterns, wildcard
 *  patterns, groups, and match cost counters. */
export const ACCOUNTS: u32 = STARTS + TOKENS_MAX * 4;
export const LITERALS: u32 = ACCOUNTS + 65536;
export const WILDS: u32 = LITERALS + 65600;
export const GROUPS: u32 = WILDS + 65600;
export const COUNTERS: u32 = GROUPS + 65600;
/** The descriptors of all pages, 16 bytes each. */
const INFOS: u32 = COUNTERS + 65600;
const INFO_LOG: u32 = 4;
const PAGE_COUNT_MAX: u32 = 32767;
const FIRST_PAGE: u32 = (INFOS + (PAGE_COUNT_MAX << INFO_LOG)) / PAGE_BYTES + 1;

/** Byte offsets in a page's descriptor: the slot size in words, the number of slots in use, the head of the
 *  free list, and the start of the area that has never been used. Links in the free list are word offsets
 *  plus one, so that 0 ends the list. */
const SLOT_WORDS: u32 = 0;
const LIVE: u32 = 2;
const FREED: u32 = 4;
const FRESH: u32 = 6;
/** The pages of one size class that have free slots form a doubly linked list. Slots are taken from its first
 *  page. */
const NEXT: u32 = 8;
const PREVIOUS: u32 = 10;
/** The value of PREVIOUS in a page that has no free slot. */
const FULL: u32 = 0xffff;

/** Up to this number of words, each slot size has pages of its own. Larger sizes are rounded up to size
 *  classes, with eight classes between consecutive powers of two. */
const EXACT_WORDS: u32 = 32;
const EXACT_LOG: u32 = 5;
const STEPS_LOG: u32 = 3;

/** The head of the list of empty pages, and the first page that has never been used. */
let unused: u32 = 0;
let end: u32 = FIRST_PAGE;

// @ts-ignore: decorator
@inline
export function get(address: u32): u32 {
  return load<u32>(address << 2);
}

// @ts-ignore: decorator
@inline
export function set(address: u32, value: u32): void {
  store<u32>(address << 2, value);
}

// @ts-ignore: decorator
@inline
export function change(address: u32, by: u32): u32 {
  const value = get(address) + by;
  set(address, value);
  return value;
}

/** Returns the size in words of the slot that contains an address. */
export function slotWords(address: u32): u32 {
  return load<u16>(infoOf(address >> PAGE_LOG), SLOT_WORDS);
}

/** Allocates a slot of at least `words` words, and returns its address. Its contents are undefined. 1 ≤ words
 *  ≤ 32,768. */
export function take(words: u32): u32 {
  const size = classOf(words);
  let page = load<u32>(OPEN + (size << 2));
  if (page == 0) page = addPage(size);
  const info = infoOf(page);
  const slot: u32 = load<u16>(info, SLOT_WORDS);
  const freed: u32 = load<u16>(info, FREED);
  let at: u32 = freed - 1;
  let next: u32 = 0;
  let fresh: u32 = load<u16>(info, FRESH);
  if (freed != 0) {
    next = get((page << PAGE_LOG) | at);
    store<u16>(info, <u16>next, FREED);
  } else {
    at = fresh;
    fresh += slot;
    store<u16>(info, <u16>fresh, FRESH);
  }
  store<u16>(info, load<u16>(info, LIVE) + 1, LIVE);
  change(USED_WORDS, slot);
  if (next == 0 && fresh + slot > PAGE_WORDS) {
    unlink(page, size);
    store<u16>(info, <u16>FULL, PREVIOUS);
  }
  return (page << PAGE_LOG) | at;
}

export function free(address: u32): void {
  const page = address >> PAGE_LOG;
  const info = infoOf(page);
  const slot: u32 = load<u16>(info, SLOT_WORDS);
  set(address, load<u16>(info, FREED));
  store<u16>(info, <u16>((address & PAGE_MASK) + 1), FREED);
  change(USED_WORDS, 0 - slot);
  if (load<u16>(info, PREVIOUS) == FULL) link(page, classOf(slot));
  const live: u32 = load<u16>(info, LIVE) - 1;
  store<u16>(info, <u16>live, LIVE);
  if (live == 0) emptied(page, classOf(slot));
}

/** Releases an empty page, unless no other page of its slot size has a free slot. Otherwise a single entry
 *  that is added and removed repeatedly would allocate and release a page each time. */
function emptied(page: u32, size: u32): void {
  const info = infoOf(page);
  if (load<u32>(OPEN + (size << 2)) == page && load<u16>(info, NEXT) == 0) {
    store<u32>(info, 0, FREED);
    return;
  }
  unlink(page, size);
  store<u16>(info, <u16>unused, NEXT);
  unused = page;
  change(USED_PAGES, -1);
}

function addPage(size: u32): u32 {
  let page = unused;
  if (page != 0) unused = load<u16>(infoOf(page), NEXT);
  else {
    page = end++;
    makeRoom(end);
  }
  const info = infoOf(page);
  store<u16>(info, <u16>wordsOf(size), SLOT_WORDS);
  store<u16>(info, 0, LIVE);
  store<u32>(info, 0, FREED);
  change(USED_PAGES, 1);
  link(page, size);
  return page;
}

/** Grows the memory to hold this many of the allocator's pages, and to allow reads slightly past their
 *  end. */
function makeRoom(pages: u32): void {
  const needed = (pages << (PAGE_LOG + 2 - MEMORY_PAGE_LOG)) + 1;
  const size: u32 = memory.size();
  if (needed <= size) return;
  const wanted = max(needed - size, min(size, GROWTH_MAX));
  if (memory.grow(wanted) >= 0) return grew(wanted);
  grew(pages > PAGE_COUNT_MAX || memory.grow(needed - size) < 0 ? -1 : needed - size);
}

function link(page: u32, size: u32): void {
  const first = load<u32>(OPEN + (size << 2));
  store<u16>(infoOf(page), <u16>first, NEXT);
  store<u16>(infoOf(page), 0, PREVIOUS);
  if (first != 0) store<u16>(infoOf(first), <u16>page, PREVIOUS);
  store<u32>(OPEN + (size << 2), page);
}

function unlink(page: u32, size: u32): void {
  const next: u32 = load<u16>(infoOf(page), NEXT);
  const previous: u32 = load<u16>(infoOf(page), PREVIOUS);
  if (previous == 0) store<u32>(OPEN + (size << 2), next);
  else store<u16>(infoOf(previous), <u16>next, NEXT);
  if (next != 0) store<u16>(infoOf(next), <u16>previous, PREVIOUS);
}

// @ts-ignore: decorator
@inline
function infoOf(page: u32): u32 {
  return INFOS + (page << INFO_LOG);
}

// @ts-ignore: decorator
@inline
function classOf(words: u32): u32 {
  return words <= EXACT_WORDS ? words : steppedClassOf(words - 1);
}

function steppedClassOf(below: u32): u32 {
  const log = 31 - clz(below);
  const step = (below - (1 << log)) >> (log - STEPS_LOG);
  return EXACT_WORDS + ((log - EXACT_LOG) << STEPS_LOG) + step + 1;
}

function wordsOf(size: u32): u32 {
  if (size <= EXACT_WORDS) return size;
  const above = size - EXACT_WORDS - 1;
  const log = EXACT_LOG + (above >> STEPS_LOG);
  return (1 << log) + (((above & ((1 << STEPS_LOG) - 1)) + 1) << (log - STEPS_LOG));
}
