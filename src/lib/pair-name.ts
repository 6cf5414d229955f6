// Names the pairs of sidecars that divide a cluster's accounts among them. Pair `a` uses the names in the
// configuration, and each further pair adds its letter: `east/1` and `east@b/1` run on the same host.

import { regionOf } from "./region-name.ts";

export const PAIR_NAMES: readonly string[] = [..."abcdefghijklmnop"];
export const FIRST_PAIR = "a";

/** Returns a pair's version of a gateway or server name: `east@b` for `east`, and `east@b/1` for `east/1`. */
export function nameInPair(name: string, pair: string): string {
  return pair === FIRST_PAIR ? name : name.replace(/\/|$/, `@${pair}$&`);
}

/** Returns a pair's version of a path, such as `admin@b.sock` for `admin.sock`. */
export function fileInPair(path: string, pair: string): string {
  return pair === FIRST_PAIR ? path : path.replace(/(?<=[^/])\.[^./]+$|$/, `@${pair}$&`);
}

/** Returns a gateway's region without the letter of its pair: `east` for both `east/1` and `east@b/1`. */
export function wholeRegionOf(gateway: string): string {
  return regionOf(gateway).replace(/@[a-z]$/, "");
}

/** Whether two gateway names belong to different pairs of one region. */
export function areInOtherPairs(one: string, other: string): boolean {
  return regionOf(one) !== regionOf(other) && wholeRegionOf(one) === wholeRegionOf(other);
}
