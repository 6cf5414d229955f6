// Maintains the set of subjects for which a gateway has sent "no interest" (RS-) in optimistic mode. Both
// inbound and outbound connections use it. Source: gateway.md §3.3, §3.4.

import type { Charge } from "../../access/budgets/allowance.ts";
import { bytesOf } from "../../lib/bytes.ts";
import { NO_INTEREST_BYTES_MAX } from "../../lib/limits.ts";
import { covers } from "../../protocol/subject/match.ts";

/** The empty set, shared by all accounts that have no such subjects, which is nearly all of them. */
export const NO_SUBJECTS: ReadonlySet<string> = Object.freeze(new Set<string>());

/** Charges the budget for a name that is stored in a set. Returns false if the name is too long, or the
 *  budget has no room. No wanted message is lost if a name is not stored. It only means that unwanted
 *  messages keep crossing, and the receiver drops them. */
export function chargeName(tables: Charge, name: string): boolean {
  return name.length <= NO_INTEREST_BYTES_MAX && tables.take(bytesOfName(name));
}

/** Estimates the memory in bytes of the string and its entry in the set. */
function bytesOfName(name: string): number {
  return 128 + 2 * name.length;
}

interface NoInterestSet {
  noInterest: ReadonlySet<string>;
}

/** @cold Adds a subject. Returns false if the subject is too long or the budget has no room for it. */
export function addNoInterest(state: NoInterestSet, tables: Charge, subject: string): boolean {
  if (state.noInterest.has(subject)) return true;
  if (!chargeName(tables, subject)) return false;
  if (state.noInterest === NO_SUBJECTS) state.noInterest = new Set();
  (state.noInterest as Set<string>).add(subject);
  return true;
}

/** @cold */
export function clearNoInterest(state: NoInterestSet, tables: Charge): void {
  for (const name of state.noInterest) tables.add(-bytesOfName(name));
  state.noInterest = NO_SUBJECTS;
}

/** @cold Removes the subjects that new interest in buf[from, to) covers. Returns whether there were any. */
export function removeNoInterest(
  state: NoInterestSet,
  tables: Charge,
  buf: Uint8Array,
  from: number,
  to: number,
): boolean {
  let any = false;
  for (const name of state.noInterest) {
    const bytes = bytesOf(name);
    if (!covers(buf, from, to, bytes, 0, bytes.length)) continue;
    (state.noInterest as Set<string>).delete(name);
    tables.add(-bytesOfName(name));
    any = true;
  }
  return any;
}
