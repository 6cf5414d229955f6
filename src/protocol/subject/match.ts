// Compares subjects and patterns: whether one matches, covers or overlaps another. All arguments must be
// valid subjects.

import { DOT, GREATER, STAR } from "../../lib/ascii.ts";

/** The rest of a longer token is searched natively, which allocates a view but is many times as fast. A token
 *  may be 64 KiB long, and be compared with thousands of patterns. */
const SHORT_TOKEN_BYTES = 256;

/** Reports whether the pattern p[pFrom, pTo) matches the literal subject s[sFrom, sTo). */
export function matches(
  p: Uint8Array,
  pFrom: number,
  pTo: number,
  s: Uint8Array,
  sFrom: number,
  sTo: number,
): boolean {
  let i = pFrom;
  let j = sFrom;
  for (;;) {
    const pEnd = tokenEnd(p, i, pTo);
    const sEnd = tokenEnd(s, j, sTo);
    if (pEnd - i !== 1 || p[i] !== STAR) {
      if (pEnd === pTo && pEnd - i === 1 && p[i] === GREATER) return true;
      if (!sameToken(p, i, pEnd, s, j, sEnd)) return false;
    }
    if (pEnd === pTo || sEnd === sTo) return pEnd === pTo && sEnd === sTo;
    i = pEnd + 1;
    j = sEnd + 1;
  }
}

/** Reports whether pattern a matches every literal subject that pattern b matches. */
export function covers(
  a: Uint8Array,
  aFrom: number,
  aTo: number,
  b: Uint8Array,
  bFrom: number,
  bTo: number,
): boolean {
  let i = aFrom;
  let j = bFrom;
  for (;;) {
    const aEnd = tokenEnd(a, i, aTo);
    const bEnd = tokenEnd(b, j, bTo);
    if (isTail(a, i, aEnd, aTo)) return true;
    if (isTail(b, j, bEnd, bTo)) return false;
    if (!(aEnd - i === 1 && a[i] === STAR) && !sameToken(a, i, aEnd, b, j, bEnd)) return false;
    if (aEnd === aTo || bEnd === bTo) return aEnd === aTo && bEnd === bTo;
    i = aEnd + 1;
    j = bEnd + 1;
  }
}

/** Returns a pattern for the subjects that both patterns match, or null if there are none. */
export function intersection(a: string, b: string): string | null {
  const [ofA, ofB] = [a.split("."), b.split(".")];
  const common: string[] = [];
  for (let i = 0; i < ofA.length && i < ofB.length; i++) {
    const [one, other] = [ofA[i]!, ofB[i]!];
    if (one === ">" || other === ">") return [...common, ...(one === ">" ? ofB : ofA).slice(i)].join(".");
    if (one !== "*" && other !== "*" && one !== other) return null;
    common.push(one === "*" ? other : one);
  }
  return ofA.length === ofB.length ? common.join(".") : null;
}

/** Reports whether some literal subject matches both patterns. */
export function collides(
  a: Uint8Array,
  aFrom: number,
  aTo: number,
  b: Uint8Array,
  bFrom: number,
  bTo: number,
): boolean {
  let i = aFrom;
  let j = bFrom;
  for (;;) {
    const aEnd = tokenEnd(a, i, aTo);
    const isStar = aEnd - i === 1 && a[i] === STAR;
    // Stop scanning b's token once it is longer than a's, when the two can no longer be equal.
    const bEnd = tokenEnd(b, j, isStar ? bTo : Math.min(bTo, j + (aEnd - i) + 1));
    if (isTail(a, i, aEnd, aTo) || isTail(b, j, bEnd, bTo)) return true;
    const either = isStar || (bEnd - j === 1 && b[j] === STAR);
    if (!either && !sameToken(a, i, aEnd, b, j, bEnd)) return false;
    if (aEnd === aTo || bEnd === bTo) return aEnd === aTo && bEnd === bTo;
    i = aEnd + 1;
    j = bEnd + 1;
  }
}

function tokenEnd(buf: Uint8Array, from: number, to: number): number {
  const shortEnd = Math.min(to, from + SHORT_TOKEN_BYTES);
  for (let i = from; i < shortEnd; i++) if (buf[i] === DOT) return i;
  if (shortEnd === to) return to;
  // Allocates only for a long token.
  const dot = buf.subarray(shortEnd, to).indexOf(DOT);
  return dot === -1 ? to : shortEnd + dot;
}

function isTail(buf: Uint8Array, from: number, end: number, to: number): boolean {
  return end === to && end - from === 1 && buf[from] === GREATER;
}

function sameToken(
  a: Uint8Array,
  aFrom: number,
  aEnd: number,
  b: Uint8Array,
  bFrom: number,
  bEnd: number,
): boolean {
  if (aEnd - aFrom !== bEnd - bFrom) return false;
  for (let i = aFrom, j = bFrom; i < aEnd; i++, j++) if (a[i] !== b[j]) return false;
  return true;
}
