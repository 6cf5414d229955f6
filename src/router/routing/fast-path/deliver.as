// Writes one message to the output buffers of all receivers in its plan.
// src/router/routing/delivery/delivery.ts does the same for the slow path, and explains who gets a message.

import {
  GROUP_BYTES,
  GROUP_CHOSEN,
  GROUP_TARGETS,
  OUTPUT_LIMIT,
  OUTPUT_MESSAGES,
  OUTPUT_PAYLOAD_BYTES,
  PLAN_BYTES,
  PLAN_GROUPS,
  PLAN_LINE_BYTES,
  PLAN_MESSAGES,
  PLAN_PAYLOAD_BYTES,
  PLAN_TARGETS,
  RANDOM_STATE,
  TARGET_FIRST,
  TARGET_LINES,
  TARGET_MESSAGES,
  TARGET_NAMES_BYTES,
  TARGET_OUTPUT,
  TARGET_PREFIX,
  TARGET_PREFIX_BYTES,
  TARGET_PREFIXES_BYTES,
  TARGET_SIZE,
  TARGET_SIZE_MAX,
  TARGET_SIZES_HEADERS,
} from "./layout";

/** Makes room for `size` bytes in an output buffer. Returns 0 when the peer must not receive more now. */
@external("host", "acquire")
declare function acquire(output: u32, size: u32): u32;

/** Markers that announce queue groups in a line: `| names`, or `+ reply names` if the message has a reply. */
export const PIPE: u32 = 0x207c;
export const PLUS: u32 = 0x202b;
export const MARK_BYTES: u32 = 2;
/** The text `0 `: the header size in the line of a message without headers. */
const ZERO: u32 = 0x2030;
const ZERO_BYTES: u32 = 2;
/** Above this many bytes, `memory.copy` is faster than a loop of SIMD loads and stores. */
const BULK_BYTES: u32 = 512;
/** Maximum number of bytes that a copy may write past its end. */
const SLACK_BYTES: u32 = 32;

// @ts-ignore: decorator
@inline
export function copy(to: u32, from: u32, length: u32): void {
  if (length > BULK_BYTES) {
    memory.copy(to, from, length);
    return;
  }
  const end = from + length;
  do {
    v128.store(to, v128.load(from));
    v128.store(to, v128.load(from, 16), 16);
    to += 32;
    from += 32;
  } while (from < end);
}

/** Delivers a message to all of a plan's targets, and to one target in each of its queue groups. Returns
 *  false, without having delivered anything, if any of them cannot receive it now.
 *
 *  Each line consists of the target's prefix, the subject and the reply (each with its space), the target's
 *  names (its sid or queue groups), and the bytes from `tail` to `end`. `except` is the output buffer of a
 *  session that must not get the message, or 0. */
export function deliver(
  plan: u32,
  subject: u32,
  subjectBytes: u32,
  reply: u32,
  replyBytes: u32,
  tail: u32,
  end: u32,
  size: u32,
  hasHeader: u32,
  except: u32,
): bool {
  const targets = <u32>load<u16>(plan, PLAN_TARGETS);
  const groups = <u32>load<u16>(plan, PLAN_GROUPS);
  const bytes = subjectBytes + replyBytes + end - tail;
  let at = plan + PLAN_BYTES;
  for (let i = targets; i > 0; i--, at += TARGET_SIZE) if (!hasRoom(at, bytes, size, except)) return false;
  if (groups != 0) {
    const random = chooseMembers(at, groups);
    let group = at;
    for (let i = groups; i > 0; i--, group = nextGroup(group)) {
      if (!hasRoom(load<u32>(group, GROUP_CHOSEN), bytes, size, except)) return false;
    }
    store<u32>(RANDOM_STATE, random);
  }
  countMessage(plan, size, bytes);
  at = plan + PLAN_BYTES;
  for (let i = targets; i > 0; i--, at += TARGET_SIZE) {
    writeParts(at, subject, subjectBytes, reply, replyBytes, tail, end, size, hasHeader);
  }
  for (let i = groups; i > 0; i--, at = nextGroup(at)) {
    const chosen = load<u32>(at, GROUP_CHOSEN);
    store<f64>(chosen, load<f64>(chosen, TARGET_MESSAGES) + 1, TARGET_MESSAGES);
    writeParts(chosen, subject, subjectBytes, reply, replyBytes, tail, end, size, hasHeader);
  }
  return true;
}

/** Like deliver(), for a plan without queue groups. Each line copies the bytes from the subject to `end`
 *  unchanged. */
export function deliverWhole(
  plan: u32,
  subject: u32,
  rest: u32,
  end: u32,
  size: u32,
  hasHeader: u32,
  except: u32,
): bool {
  const first = plan + PLAN_BYTES;
  const last = first + <u32>load<u16>(plan, PLAN_TARGETS) * TARGET_SIZE;
  const bytes = end - subject;
  for (let at = first; at < last; at += TARGET_SIZE) if (!hasRoom(at, bytes, size, except)) return false;
  countMessage(plan, size, bytes);
  for (let at = first; at < last; at += TARGET_SIZE) writeWhole(at, subject, rest, end, size, hasHeader);
  return true;
}

/** Like deliverWhole(), but for a plan with one target. This is the most common case, and it is 10% faster
 *  without the loops. */
// @ts-ignore: decorator
@inline
export function deliverToOne(
  plan: u32,
  subject: u32,
  rest: u32,
  end: u32,
  size: u32,
  hasHeader: u32,
  except: u32,
): bool {
  const target = plan + PLAN_BYTES;
  if (!hasRoom(target, end - subject, size, except)) return false;
  countMessage(plan, size, end - subject);
  writeWhole(target, subject, rest, end, size, hasHeader);
  return true;
}

/** Reports whether the target can receive a message of `size` bytes, and makes room in its output buffer for
 *  `bytes` bytes besides its prefix and names. */
// @ts-ignore: decorator
@inline
function hasRoom(target: u32, bytes: u32, size: u32, except: u32): bool {
  const output = load<u32>(target, TARGET_OUTPUT);
  if (output == except || size > load<u32>(target, TARGET_SIZE_MAX)) return false;
  const lines = <u32>load<u16>(target, TARGET_LINES);
  const need = load<u32>(target, TARGET_PREFIXES_BYTES) + bytes * lines + SLACK_BYTES;
  return load<u32>(output) + need <= load<u32>(output, OUTPUT_LIMIT) || acquire(output, need) != 0;
}

/** Writes one line for deliverWhole(). A client's sid goes between the subject and `rest`. */
// @ts-ignore: decorator
@inline
function writeWhole(target: u32, subject: u32, rest: u32, end: u32, size: u32, hasHeader: u32): void {
  let to = writePrefix(target, hasHeader);
  let from = subject;
  if (isClient(target)) {
    to = writeNames(target, append(to, subject, rest - subject));
    from = rest;
  }
  endLine(target, append(to, from, end - from), size);
}

/** Writes one line for deliver(). For a client, the sid goes before the reply. For a server, the queue groups
 *  go after the reply, and their marker (`|` or `+`) before it. */
// @ts-ignore: decorator
@inline
function writeParts(
  target: u32,
  subject: u32,
  subjectBytes: u32,
  reply: u32,
  replyBytes: u32,
  tail: u32,
  end: u32,
  size: u32,
  hasHeader: u32,
): void {
  let to = append(writePrefix(target, hasHeader), subject, subjectBytes);
  if (isClient(target)) to = append(writeNames(target, to), reply, replyBytes);
  else {
    if (load<u16>(target, TARGET_NAMES_BYTES) != 0) {
      store<u16>(to, <u16>(replyBytes == 0 ? PIPE : PLUS));
      to += MARK_BYTES;
    }
    to = writeNames(target, append(to, reply, replyBytes));
    if (hasHeader == 0 && load<u8>(target, TARGET_SIZES_HEADERS) != 0) {
      store<u16>(to, <u16>ZERO);
      to += ZERO_BYTES;
    }
  }
  endLine(target, append(to, tail, end - tail), size);
}

// @ts-ignore: decorator
@inline
function isClient(target: u32): bool {
  return load<u8>(target, TARGET_FIRST) == 0;
}

/** Begins a line in the target's output buffer. Returns the position after the prefix. */
// @ts-ignore: decorator
@inline
function writePrefix(target: u32, hasHeader: u32): u32 {
  const first = <u32>load<u8>(target, TARGET_FIRST);
  const skip: u32 = first == 0 ? 1 - hasHeader : 0;
  const length = <u32>load<u16>(target, TARGET_PREFIX_BYTES) - skip;
  const to = load<u32>(load<u32>(target, TARGET_OUTPUT));
  copy(to, load<u32>(target, TARGET_PREFIX) + skip, length);
  if (first != 0 && hasHeader == 0) store<u8>(to, <u8>first);
  return to + length;
}

// @ts-ignore: decorator
@inline
function writeNames(target: u32, to: u32): u32 {
  const names = load<u32>(target, TARGET_PREFIX) + <u32>load<u16>(target, TARGET_PREFIX_BYTES);
  return append(to, names, <u32>load<u16>(target, TARGET_NAMES_BYTES));
}

// @ts-ignore: decorator
@inline
function append(to: u32, from: u32, length: u32): u32 {
  copy(to, from, length);
  return to + length;
}

/** Ends the line at `to`, and counts it for the output buffer. */
// @ts-ignore: decorator
@inline
function endLine(target: u32, to: u32, size: u32): void {
  const output = load<u32>(target, TARGET_OUTPUT);
  store<u32>(output, to);
  store<u32>(output, load<u32>(output, OUTPUT_MESSAGES) + 1, OUTPUT_MESSAGES);
  store<u32>(output, load<u32>(output, OUTPUT_PAYLOAD_BYTES) + size, OUTPUT_PAYLOAD_BYTES);
}

/** Chooses one target of each group at random, with the generator of src/lib/random.ts. Returns the new state
 *  of the generator, which the caller stores once the message is delivered. */
function chooseMembers(first: u32, groups: u32): u32 {
  let random = load<u32>(RANDOM_STATE);
  let group = first;
  for (let i = groups; i > 0; i--) {
    const members = load<u32>(group, GROUP_TARGETS);
    let target = group + GROUP_BYTES;
    if (members > 1) {
      random += 0x6d2b79f5;
      let drawn = (random ^ (random >> 15)) * (random | 1);
      drawn ^= drawn + (drawn ^ (drawn >> 7)) * (drawn | 61);
      drawn ^= drawn >> 14;
      target += <u32>((<u64>drawn * members) >> 32) * TARGET_SIZE;
    }
    store<u32>(group, target, GROUP_CHOSEN);
    group = nextGroup(group);
  }
  return random;
}

/** Returns the position of the next group. */
// @ts-ignore: decorator
@inline
function nextGroup(group: u32): u32 {
  return group + GROUP_BYTES + load<u32>(group, GROUP_TARGETS) * TARGET_SIZE;
}

/** Adds a message to the counters of its plan. */
// @ts-ignore: decorator
@inline
function countMessage(plan: u32, size: u32, bytes: u32): void {
  store<f64>(plan, load<f64>(plan, PLAN_MESSAGES) + 1, PLAN_MESSAGES);
  store<f64>(plan, load<f64>(plan, PLAN_PAYLOAD_BYTES) + <f64>size, PLAN_PAYLOAD_BYTES);
  store<f64>(plan, load<f64>(plan, PLAN_LINE_BYTES) + <f64>bytes, PLAN_LINE_BYTES);
}
