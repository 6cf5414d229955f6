// Named constants for the ASCII bytes that the protocols use.

export const TAB = 0x09;
export const LF = 0x0a;
export const CR = 0x0d;
export const SP = 0x20;
export const QUOTE = 0x22;
export const ZERO = 0x30;
export const NINE = 0x39;
export const PLUS = 0x2b;
export const DOT = 0x2e;
export const STAR = 0x2a;
export const GREATER = 0x3e;
export const BACKSLASH = 0x5c;
export const UNDERSCORE = 0x5f;
export const PIPE = 0x7c;
export const DEL = 0x7f;
/** Set in a lower-case letter, and clear in an upper-case one. */
export const CASE_BIT = 0x20;

/** @hot Reports whether the byte separates the words of a line. Other control characters do not. */
export function isBlank(byte: number | undefined): boolean {
  return byte === SP || byte === TAB;
}
