// Extreme lengths, counts, numbers and texts. They come from the product's own limits, so a new limit is
// tried without a change here.

import * as OF_JWTS from "../../../src/access/jwt/limits.ts";
import * as FIXED from "../../../src/lib/limits.ts";
import type { Draw } from "../../lab/draw.ts";
import { LIMITS } from "./settings.ts";

/** The sizes at which an integer no longer fits its type. */
const WORD_LIMITS = [2 ** 7, 2 ** 8, 2 ** 15, 2 ** 16, 2 ** 31, 2 ** 32, 2 ** 53];
const ALL_LIMITS = [
  ...new Set([
    ...Object.entries({ ...FIXED, ...OF_JWTS, ...LIMITS })
      .filter(([name]) => !name.includes("MILLIS"))
      .flatMap(([, value]) => value)
      .filter((value) => typeof value === "number"),
    ...WORD_LIMITS,
  ]),
].sort((a, b) => a - b);

/** Each is repeated to fill a text. The groups are equally frequent. */
const FILLERS = [
  ["a", "a", "7", "a.", "*.", "ab.*."],
  // Not UTF-8: invalid bytes, a lone continuation, an unfinished character, a surrogate, an overlong dot.
  ["\xff", "\xff", "\x80", "\xe2\x82", "\xed\xa0\x80", "\xc0\xae"],
  [
    // UTF-8: a letter, a space, an emoji, and a letter that grows in lower case.
    ...["\xc3\xa9", "\xc2\xa0", "\xf0\x9f\x98\x80", "\xc4\xb0"],
    // These have a meaning in JSON, templates, headers or terminals.
    ...['"', "\\", "\0", "\x1b", "$1", "{{", "%", "@", ":", "<"],
  ],
];

const LARGEST_COUNT = 4;
export const SHORT_BYTES = 256;

export class Extremes {
  /** No length is above `lengthMax` unless a caller names another maximum. */
  constructor(
    readonly draw: Draw,
    private readonly lengthMax: number,
  ) {}

  /** Returns a number from 1 to `max` that is at a limit, near it or below it. Half of the numbers belong to
   *  the largest limits, because the small limits are many. */
  length(max = this.lengthMax): number {
    const { draw } = this;
    const limits = [...ALL_LIMITS.filter((limit) => limit < max), max];
    const limit = draw.of(draw.chance(50) ? limits.slice(-LARGEST_COUNT) : limits);
    // The other words of a line count towards its limit too.
    const distances = [-1, 0, 1, draw.below(64), draw.below(1 + (limit >> 3)), draw.below(limit)];
    return Math.max(1, Math.min(max, limit - draw.of(distances)));
  }

  /** Whether lines should rather be short, which allows more of them. */
  get isShort(): boolean {
    return this.lengthMax <= SHORT_BYTES;
  }

  number(): number {
    return this.draw.of([0, -1, 1, this.draw.of(ALL_LIMITS), this.draw.of(WORD_LIMITS)]) - this.draw.below(2);
  }

  /** Returns a text without white space, which is also valid as the end of a subject. */
  text(max = this.lengthMax): string {
    const length = this.draw.chance(15) ? Math.min(max, 1 + this.draw.below(8)) : this.length(max);
    const filler = this.draw.of(this.draw.of(FILLERS));
    const text = filler.repeat(Math.ceil(length / filler.length)).slice(0, length);
    return text.endsWith(".") ? `${text.slice(0, -1)}a` : text;
  }

  /** Returns a value of any type of JSON. */
  json(): unknown {
    const text = this.text();
    return this.draw.of([text, this.number(), 0.5, true, null, [], [[]], [null], [text], {}, { [text]: {} }]);
  }

  /** Returns a list of `one`, whose entries together take about `max` bytes at most. */
  many(one: (index: number) => string, max = this.lengthMax): string[] {
    const count = this.length(Math.max(1, Math.floor(max / (one(0).length + 4))));
    return Array.from({ length: count }, (_, i) => one(i));
  }
}
