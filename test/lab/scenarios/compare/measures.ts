// What a comparison measures, and over which periods.

export const COUNTS = ["lost", "duplicated", "reordered", "timeouts"] as const;

/** In milliseconds. */
export const TIMES = ["mean delay", "p99 delay", "recovery"] as const;

export type Measure = (typeof COUNTS | typeof TIMES)[number];

/** All times are those of `performance.now()`. */
export interface Period {
  readonly from: number;
  readonly to: number;
}
