// Prefetches what the next messages need into the CPU cache. With many subjects, each message would stall on
// a cache miss for its slot, then for its entry, then for its plan. Prefetching lets the misses of several
// messages overlap. It affects only speed.

import { slotOf, slotsOf } from "./cache-table";
import {
  ENTRY_KEY,
  ENTRY_LENGTH,
  ENTRY_PLAN,
  ENTRY_SUBJECT_COUNTER,
  HEAP_USED,
  LINE_BYTES,
  LINE_ENTRY,
  LINE_HASH,
  LINES,
  SLOT_ENTRY,
  TOUCHED,
} from "./layout";

const CACHE_LINE: u32 = 64;
/** A heap up to this size stays in the processor's cache. */
const SMALL_BYTES: u32 = 1 << 16;

/** Prefetches the slots, entries and plans for the records from LINES to `last`. Each loop must be short, so
 *  that the processor can start the next load while the previous load is waiting. */
export function lookAhead(last: u32): void {
  if (load<u32>(HEAP_USED) <= SMALL_BYTES) return;
  let any: u32 = 0;
  for (let line = LINES; line < last; line += LINE_BYTES) {
    any |= load<u32>(slotsOf(load<u64>(line, LINE_HASH)));
  }
  for (let line = LINES; line < last; line += LINE_BYTES) {
    const slot = slotOf(load<u64>(line, LINE_HASH));
    store<u32>(line, slot == 0 ? 0 : load<u32>(slot, SLOT_ENTRY), LINE_ENTRY);
  }
  for (let line = LINES; line < last; line += LINE_BYTES) {
    const entry = load<u32>(line, LINE_ENTRY);
    if (entry == 0) continue;
    const plan = load<u32>(entry, ENTRY_PLAN);
    const keyEnd = entry + ENTRY_KEY + load<u32>(entry, ENTRY_LENGTH);
    any |= load<u32>(plan) | load<u32>(plan + CACHE_LINE) | <u32>load<u8>(keyEnd - 1);
    any |= load<u32>(load<u32>(entry, ENTRY_SUBJECT_COUNTER));
  }
  store<u32>(TOUCHED, any);
}
