// Writes the lines by which servers add and remove interest. Gateways, leaf nodes and routes share one shape:
//
//   RS+ | RS- | LS+ | LS-  [origin] [account] subject [queue [weight]]
//
// Sources: gateway.md §3, leafnode.md §3, route.md §3.

import { CR, LF, SP } from "../lib/ascii.ts";
import { copyBytes } from "../lib/bytes.ts";
import { DIGITS_MAX, writeDecimal } from "../lib/decimal.ts";

/** Everything in an interest line except its subject. Fields that are null or empty are left out. */
export interface InterestLine {
  verb: "RS" | "LS";
  /** On a route: the cluster of the leaf nodes that have the interest. */
  origin: Uint8Array | null;
  account: Uint8Array | null;
  queue: Uint8Array | null;
  /** The number of members in the queue group, or 1 without a group. A weight of 0 removes the interest. */
  weight: number;
}

const L = 0x4c;
const R = 0x52;
const S = 0x53;
const PLUS = 0x2b;
const MINUS = 0x2d;
/** The verb, its sign, a space and CRLF. */
const FIXED_BYTES = 6;
/** nats-server cannot parse a larger number and would count one member instead. */
const WEIGHT_MAX = 10 ** DIGITS_MAX - 1;

/** Returns the maximum length of the line in bytes, whatever its weight. */
export function interestLineBytes({ origin, account, queue }: InterestLine, subjectBytes: number): number {
  const weightBytes = queue === null ? 0 : 1 + DIGITS_MAX;
  return FIXED_BYTES + partBytes(origin) + partBytes(account) + subjectBytes + partBytes(queue) + weightBytes;
}

/** Writes the line for subject[from, to) to `target` at `at`, where there must be room for
 *  interestLineBytes(). Returns the new end. */
export function writeInterest(
  { verb, origin, account, queue, weight }: InterestLine,
  subject: Uint8Array,
  from: number,
  to: number,
  target: Uint8Array,
  at: number,
): number {
  let i = at;
  target[i++] = verb === "RS" ? R : L;
  target[i++] = S;
  target[i++] = weight > 0 ? PLUS : MINUS;
  if (origin !== null) i = writePart(origin, target, i);
  if (account !== null) i = writePart(account, target, i);
  target[i++] = SP;
  i = copyBytes(subject, from, to, target, i);
  if (queue !== null) i = writePart(queue, target, i);
  if (queue !== null && weight > 0) {
    target[i++] = SP;
    i = writeDecimal(Math.min(weight, WEIGHT_MAX), target, i);
  }
  target[i++] = CR;
  target[i++] = LF;
  return i;
}

function partBytes(part: Uint8Array | null): number {
  return part === null ? 0 : 1 + part.length;
}

function writePart(part: Uint8Array, target: Uint8Array, at: number): number {
  if (part.length === 0) return at;
  target[at] = SP;
  return copyBytes(part, 0, part.length, target, at + 1);
}
