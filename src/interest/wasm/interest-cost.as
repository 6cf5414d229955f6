// Tracks the *match cost* of interest, which is an upper bound on the work that the interest causes for one
// message. The cost is counted per account and *payer*. A payer is whoever is held to a budget for the
// interest, such as a region (src/access/budgets/match-budget.ts). See
// docs/develop/decisions/0051-match-cost.md.
//
// A subject matches at most one pattern of each shape (see interest-shapes.as). A shape's cost is therefore
// the sum of two maxima over its patterns: the highest cost for a pattern's length, and the highest cost for
// a pattern's queue groups. These maxima must also fall when a pattern is removed. To track them, a pattern
// that costs n holds a reference to the first n *units* of its shape, and the payer is charged for every unit
// that has at least one reference.

import { firstNode, insertNode, nextNode, removeNode } from "./interest-buckets";
import { hashOfShape, pairHash, starred, tail } from "./interest-hash";
import { MATCH_UNIT_BYTES } from "./interest-layout";
import { change, COUNTERS, free, get, set, take } from "./interest-pages";

/** Asks the host (the TypeScript side) to charge the payer, and returns false if it refuses. A negative
 *  number of units is a refund. */
@external("host", "charge")
declare function charge(account: u32, payer: u32, units: i32): bool;

/** Word offsets in a counter, which consists of a four-word key and a count. It is freed when the count
 *  reaches 0. */
const KEY_SCOPE: u32 = 0;
const KEY_PAYER: u32 = 1;
const KEY_SHAPE: u32 = 2;
const KEY_UNIT: u32 = 3;
const COUNT: u32 = 4;
const COUNTER_WORDS: u32 = 5;

/** Each unit of cost has a number, which is part of its counter's key. The units for a pattern's length are
 *  numbered from 0, and those for its queue groups from this value. In these counters, KEY_SCOPE is the
 *  account. */
const QUEUE_UNITS: u32 = 1 << 30;
/** A reserved unit number, for the counter that sums the cost of one pattern's queue groups. In that counter,
 *  KEY_SCOPE is the pattern's node. */
const OF_NODE: u32 = -1;

/** Adds the cost of one subscription to the last parsed pattern, which has `length` bytes. `queueCost` is the
 *  cost of its queue group, or 0 for a plain subscription, in which case `node` is not used. Returns false,
 *  and changes nothing, if the host refuses. */
export function addCost(account: u32, payer: u32, length: u32, node: u32, queueCost: u32): bool {
  const units = changeUnits(account, payer, length, node, queueCost, 1);
  if (units == 0 || charge(account, payer, units)) return true;
  changeUnits(account, payer, length, node, queueCost, -1);
  return false;
}

/** Reverts one successful `addCost` of the last parsed pattern. */
export function removeCost(account: u32, payer: u32, length: u32, node: u32, queueCost: u32): void {
  const units = changeUnits(account, payer, length, node, queueCost, -1);
  if (units != 0) charge(account, payer, -units);
}

/** Adds (`by` is 1) or removes (-1) a reference to each unit of cost that the last parsed pattern needs.
 *  Returns how many units came into use or fell out of use, which is the amount to charge or refund. */
function changeUnits(account: u32, payer: u32, length: u32, node: u32, queueCost: u32, by: i32): i32 {
  const shape = hashOfShape();
  const lengthCost: u32 = tail || starred ? 1 + length / <u32>MATCH_UNIT_BYTES : 0;
  const units = changeRange(account, payer, shape, 0, lengthCost, by);
  if (queueCost == 0) return units;
  const sum = count(node, payer, 0, OF_NODE, by * queueCost);
  const first = QUEUE_UNITS + (by > 0 ? sum - queueCost : sum);
  return units + changeRange(account, payer, shape, first, queueCost, by);
}

function changeRange(account: u32, payer: u32, shape: u32, first: u32, length: u32, by: i32): i32 {
  const edge: u32 = by > 0 ? 1 : 0;
  let units = 0;
  for (let unit = first; unit < first + length; unit++) {
    if (count(account, payer, shape, unit, by) == edge) units++;
  }
  return units;
}

/** Changes a counter, and returns its new value. */
function count(scope: u32, payer: u32, shape: u32, unit: u32, by: i32): u32 {
  const sum = pairHash(pairHash(scope, payer) ^ shape, unit);
  let at = firstNode(COUNTERS, sum);
  while (at != 0 && !hasKey(at, scope, payer, shape, unit)) at = nextNode(sum);
  if (at == 0) {
    at = take(COUNTER_WORDS);
    set(at + KEY_SCOPE, scope);
    set(at + KEY_PAYER, payer);
    set(at + KEY_SHAPE, shape);
    set(at + KEY_UNIT, unit);
    set(at + COUNT, 0);
    insertNode(COUNTERS, sum, at);
  }
  const value = change(at + COUNT, by);
  if (value != 0) return value;
  removeNode(COUNTERS, sum, at);
  free(at);
  return 0;
}

// @ts-ignore: decorator
@inline
function hasKey(at: u32, scope: u32, payer: u32, shape: u32, unit: u32): bool {
  return (
    get(at + KEY_SCOPE) == scope &&
    get(at + KEY_PAYER) == payer &&
    get(at + KEY_SHAPE) == shape &&
    get(at + KEY_UNIT) == unit
  );
}
