// Recognizes the gateway commands that start and complete an account's switch to interest-only mode, without
// parsing JSON. A thousand accounts cause two thousand such INFO lines, which differ only in the account
// name. The first command of each kind is parsed as JSON and becomes a template, and later commands are
// compared with it byte by byte. Source: gateway.md §1.3, §3.5.

import { copied, endOfWord, isSame } from "./interest-bytes";
import {
  COMMAND,
  IS_OTHER,
  NAME,
  NAME_BYTES,
  NAME_LENGTH,
  TEMPLATE_BYTES,
  TEMPLATES,
} from "./interest-layout";
import { get, set } from "./interest-pages";

const LINES_FOLLOW: u32 = 1;
const START: u32 = 2;
const COMPLETE: u32 = 3;
/** The four bytes of `RS+ ` or `RS- ` as a 32-bit word, with the byte of the + or - masked out by NO_SIGN. */
const INTEREST: u32 = 0x20005352;
const NO_SIGN: u32 = 0xff00ffff;
const VERB_BYTES: u32 = 4;
const SP: u32 = 0x20;
const EQUALS: u32 = 0x3d;
const TEXTS: u32 = 8;
const NO_SEXTET: u32 = 64;

/** The position and length of the last command's account name, which is still encoded in base64. */
let payloadAt: u32 = 0;
let payloadLength: u32 = 0;

/**
 * Compares the line at `from` with the templates at TEMPLATES. If it is a start or complete command, stores
 * its account name and a space at NAME, and returns the end of the line. If it is an interest line for
 * another account, stores that name in the same way, and returns `from`: the line is not consumed. Returns 0
 * for any other line, which must be parsed normally.
 */
export function command(from: u32, end: u32): u32 {
  if ((load<u32>(from) & NO_SIGN) == INTEREST) return names(from + VERB_BYTES, end) ? from : 0;
  const to = follows(TEMPLATES, from, end);
  if (to != 0) {
    set(COMMAND, START);
    return to;
  }
  set(COMMAND, COMPLETE);
  return follows(TEMPLATES + TEMPLATE_BYTES, from, end);
}

/** Returns the end of the line at `from` if it is the "complete" command that belongs to the last "start"
 *  command, or else 0. That "start" command must still be in BATCH_TEXT. */
export function complete(from: u32, end: u32): u32 {
  const template: u32 = TEMPLATES + TEMPLATE_BYTES;
  const before = load<u32>(template);
  const after = load<u32>(template, 4);
  const payload = from + before;
  const rest = payload + payloadLength;
  if (before == 0 || rest + after > end || !isSame(from, template + TEXTS, before)) return 0;
  if (!isSame(payload, payloadAt, rest - payload)) return 0;
  return isSame(rest, template + TEXTS + before, after) ? rest + after : 0;
}

/** Reports whether the token at `from` differs from the account name at NAME. If it does, it replaces that
 *  name. */
function names(from: u32, end: u32): bool {
  const to = endOfWord(from);
  const length = to - from;
  if (length == 0 || length > <u32>NAME_BYTES || to >= end || load<u8>(to) != SP) return false;
  if (length == get(NAME_LENGTH) && isSame(from, NAME, length)) return false;
  copied(from, length + 1, NAME);
  set(COMMAND, LINES_FOLLOW);
  set(IS_OTHER, 1);
  set(NAME_LENGTH, length);
  return true;
}

function follows(template: u32, from: u32, end: u32): u32 {
  const before = load<u32>(template);
  const after = load<u32>(template, 4);
  const payload = from + before;
  if (before == 0 || payload + after > end || !isSame(from, template + TEXTS, before)) return 0;
  let to = payload;
  while (sextetOf(load<u8>(to)) != NO_SEXTET) to++;
  let rest = to;
  while (rest - to < 2 && load<u8>(rest) == EQUALS) rest++;
  const length = rest - payload;
  if (length == 0 || (length & 3) != 0 || length > <u32>NAME_BYTES || rest + after > end) return 0;
  if (!isSame(rest, template + TEXTS + before, after)) return 0;
  payloadAt = payload;
  payloadLength = length;
  decode(payload, to);
  return rest + after;
}

function decode(from: u32, to: u32): void {
  let bits: u32 = 0;
  let held: u32 = 0;
  let others: u32 = 0;
  let at: u32 = NAME;
  for (; from < to; from++) {
    bits = (bits << 6) | sextetOf(load<u8>(from));
    held += 6;
    if (held < 8) continue;
    held -= 8;
    const byte = (bits >> held) & 0xff;
    others |= load<u8>(at) ^ byte;
    store<u8>(at++, <u8>byte);
  }
  store<u8>(at, <u8>SP);
  const length = at - NAME;
  set(IS_OTHER, others != 0 || length != get(NAME_LENGTH) ? 1 : 0);
  set(NAME_LENGTH, length);
}

/** Returns the value of a base64 character, or NO_SEXTET for any other byte. */
function sextetOf(letter: u32): u32 {
  if (letter - 0x41 < 26) return letter - 0x41;
  if (letter - 0x61 < 26) return letter - 0x61 + 26;
  if (letter - 0x30 < 10) return letter - 0x30 + 52;
  if (letter == 0x2b) return 62;
  return letter == 0x2f ? 63 : NO_SEXTET;
}
