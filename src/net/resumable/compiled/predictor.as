// Compresses short chunks: predicts each byte from what came before, and codes whether that was right. Both
// ends learn the same from the same bytes. Compiled by `bun run compile`; predictor.ts copies the bytes in
// and out. Specification: docs/develop/protocol/resumable-link.md §6.

import { CODED, PLAIN_BYTES } from "./predictor-layout";

/** How far back a prediction may refer. */
const HISTORY_BYTES: u32 = 1 << 16;
const MASK: u32 = HISTORY_BYTES - 1;
const LATEST_LOG: u32 = 14;

/** A new place is looked for while fewer bytes than this were right one after the other. */
const SURE_RUN: u32 = 6;
/** Longer runs count as this one. */
const RUN_MAX: u32 = 15;
/** Stands for the expected byte if nothing is known. */
const UNKNOWN: u32 = 256;
/** A counter is the average of about this many bits. */
const BITS_MAX: i32 = 30;

/** A chunk becomes at most so many times larger. Each plain byte takes time, and a few bytes must not keep
 *  the receiver busy. */
const EXPANSION_MAX: u32 = 32;

// The parts of a model, as offsets from its address. A new model contains only zeros.
/** `next` - 1, `expectedAt`, `run` and `lastFour` between two chunks. */
const SAVED: u32 = PLAIN_BYTES;
/** The last bytes. For each, WRONG has a bit for its prediction, and for those of the bytes that it was
 *  predicted from: 1 if it was wrong. */
const HISTORY: u32 = SAVED + 1024;
const WRONG: u32 = HISTORY + HISTORY_BYTES;
/** Where the last occurrence of four bytes ends, by their hash. */
const LATEST: u32 = WRONG + HISTORY_BYTES;
/** Counters of right predictions, by the predictions before, and by the expected and the last byte. */
const RIGHT_BY_PLACE: u32 = LATEST + (4 << LATEST_LOG);
const RIGHT_BY_BYTES: u32 = RIGHT_BY_PLACE + (4 << 12);
/** Counters of the bits of other bytes, by the expected byte, and by the last byte. */
const BIT_BY_EXPECTED: u32 = RIGHT_BY_BYTES + (4 << 16);
const BIT_BY_LAST: u32 = BIT_BY_EXPECTED + (4 << 8) * (UNKNOWN + 1);
const MODEL_END: u32 = BIT_BY_LAST + (4 << 16);

/** The address of the model in use. */
let model: u32 = 0;
/** Position of the next byte, and of the one that predicts it; 0: none does. */
let next: u32 = 1;
let expectedAt: u32 = 0;
/** How many predictions in a row were right. */
let run: u32 = 0;
let lastFour: u32 = 0;

/** The code is a number between these two. Their equal upper bytes are written. */
let low: u32 = 0;
let high: u32 = 0;
let isDecoding: bool = false;
/** Decoding: the code at the same place, and the end of the input. */
let code: u32 = 0;
let inputEnd: u32 = 0;
/** Where the next byte of the code is. */
let at: u32 = 0;

/** Codes the `size` plain bytes of the model at `address` to CODED, and returns how many they became. */
export function encode(address: u32, size: u32): u32 {
  isDecoding = false;
  begin(address);
  byte(size >> 8);
  byte(size & 0xff);
  for (let i: u32 = 0; i < size; i++) byte(load<u8>(model + i));
  end();
  save();
  while ((at - CODED) * EXPANSION_MAX < size) store<u8>(at++, 0);
  return at - CODED;
}

/** Decodes the `size` bytes at CODED into the model at `address`, and returns how many they became; 0: none,
 *  or more than ours do. */
export function decode(address: u32, size: u32): u32 {
  isDecoding = true;
  begin(address);
  inputEnd = CODED + size;
  for (let i = 0; i < 4; i++) readByte();
  const length = (byte(0) << 8) | byte(0);
  if (length > min(u32(PLAIN_BYTES), size * EXPANSION_MAX)) return 0;
  for (let i: u32 = 0; i < length; i++) store<u8>(model + i, <u8>byte(0));
  save();
  return length;
}

/** Makes the model at `address` a new one. Skips zeros, so that unused parts still take no memory. */
export function clear(address: u32): void {
  for (let word = address; word < address + MODEL_END; word += 8) {
    if (load<u64>(word) != 0) store<u64>(word, 0);
  }
}

/** Codes the byte, or decodes one and returns it. */
function byte(plain: u32): u32 {
  findExpected();
  let wrong: u32 = 1;
  let value: u32;
  if (expectedAt == 0) value = unexpected(plain, UNKNOWN);
  else {
    const expected: u32 = load<u8>(model + HISTORY + (expectedAt & MASK));
    wrong = load<u8>(model + WRONG + (expectedAt & MASK));
    const byPlace = model + RIGHT_BY_PLACE + (((wrong << 4) | min(run, RUN_MAX)) << 2);
    const byBytes = model + RIGHT_BY_BYTES + (((expected << 8) | (lastFour & 0xff)) << 2);
    const isRight = bit(u32(plain == expected), byPlace, byBytes);
    wrong = (wrong << 1) | (1 - isRight);
    run = isRight ? run + 1 : run >> 2;
    expectedAt++;
    value = isRight ? expected : unexpected(plain, expected);
  }
  store<u8>(model + WRONG + (next & MASK), <u8>wrong);
  store<u8>(model + HISTORY + (next & MASK), <u8>value);
  next++;
  lastFour = (lastFour << 8) | value;
  return value;
}

/** What followed the last four bytes before probably follows again. After a wrong byte, the ones behind it
 *  are often right, as with numbers of equal length. */
function findExpected(): void {
  const place = model + LATEST + ((lastFour * 0x9e3779b1) >> (32 - LATEST_LOG)) * 4;
  const found = load<u32>(place);
  store<u32>(place, next);
  if (run < SURE_RUN && found != 0 && found != expectedAt) {
    expectedAt = found;
    run = SURE_RUN - 1;
  }
  if (next - expectedAt >= HISTORY_BYTES) expectedAt = 0;
}

/** Codes a byte that was not predicted, from the highest bit to the lowest. */
function unexpected(plain: u32, expected: u32): u32 {
  const byExpected = model + BIT_BY_EXPECTED + (expected << 10);
  const byLast = model + BIT_BY_LAST + ((lastFour & 0xff) << 10);
  let bits: u32 = 1;
  for (let i = 7; i >= 0; i--) {
    bits = (bits << 1) | bit((plain >> i) & 1, byExpected + (bits << 2), byLast + (bits << 2));
  }
  return bits & 0xff;
}

/** Codes one bit, or decodes and returns it. Both counters say how likely a 1 is. */
function bit(plain: u32, one: u32, other: u32): u32 {
  const middle = low + ((high - low) >> 12) * chance(load<i32>(one) >> 20, load<i32>(other) >> 20);
  const value = isDecoding ? u32(code <= middle) : plain;
  if (value) high = middle;
  else low = middle + 1;
  while ((low ^ high) >> 24 == 0) {
    if (isDecoding) readByte();
    else store<u8>(at++, <u8>(low >> 24));
    low <<= 8;
    high = (high << 8) | 0xff;
  }
  learn(one, value);
  learn(other, value);
  return value;
}

/** Returns a chance of 1 to 4,095 in 4,096 from two of -2,048 to 2,047. The surer one counts three times. */
function chance(one: i32, other: i32): u32 {
  const sum = abs(one) > abs(other) ? one * 3 + other : other * 3 + one;
  return max((sum >> 2) + 2048, 1);
}

/** A counter has the chance of a 1 in its upper 26 bits, 0 for one half, and below how many bits it saw. */
function learn(counter: u32, value: u32): void {
  const before = load<i32>(counter);
  const seen = before & 63;
  const towards: i32 = value ? (1 << 25) - 1 : -(1 << 25);
  const after = (before >> 6) + ((towards - (before >> 6)) * 2) / (seen * 2 + 3);
  store<i32>(counter, (after << 6) | min(seen + 1, BITS_MAX));
}

function begin(address: u32): void {
  model = address;
  next = load<u32>(model + SAVED) + 1;
  expectedAt = load<u32>(model + SAVED, 4);
  run = load<u32>(model + SAVED, 8);
  lastFour = load<u32>(model + SAVED, 12);
  low = 0;
  high = 0xffffffff;
  at = CODED;
}

function save(): void {
  store<u32>(model + SAVED, next - 1);
  store<u32>(model + SAVED, expectedAt, 4);
  store<u32>(model + SAVED, run, 8);
  store<u32>(model + SAVED, lastFour, 12);
}

/** Behind the end, the code has zeros. */
function readByte(): void {
  code = (code << 8) | (at < inputEnd ? load<u8>(at) : 0);
  at++;
}

/** The upper bytes of the limits differ, so that one byte and the zeros behind it are between them. */
function end(): void {
  if (low > 0) store<u8>(at++, <u8>((low >> 24) + 1));
}
