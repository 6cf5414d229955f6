// Median and spread of several measurements, so that one odd round on a shared machine has little effect.

/** Median, minimum and maximum of several rounds, in the unit of the input. */
export interface Spread {
  readonly median: number;
  readonly min: number;
  readonly max: number;
}

/** Median, minimum and maximum of at least one value. For an even count, the median is the mean of the middle
 *  two. */
export function spread(values: readonly number[]): Spread {
  if (values.length === 0) throw new Error("no rounds to take a median of");
  const sorted = [...values].sort((a, b) => a - b);
  const half = sorted.length >> 1;
  const median = sorted.length % 2 === 1 ? sorted[half]! : (sorted[half - 1]! + sorted[half]!) / 2;
  return { median, min: sorted[0]!, max: sorted.at(-1)! };
}

/** Divides round by round, so that both figures of each ratio come from the same few seconds. */
export function pairedRatio(dividends: readonly number[], divisors: readonly number[]): Spread {
  return spread(dividends.map((value, round) => value / divisors[round]!));
}
