// What became of numbered messages: lost, duplicated, reordered, their age, and the longest gap.

/** One message. Times are those of `performance.now()`. */
export interface Fate {
  /** When its subscription was made, if it has one of its own; else `sentAt`. */
  readonly since: number;
  readonly sentAt: number;
  /** The ID of the publisher's server, if order is expected only among the messages through one server. */
  readonly server?: string | undefined;
  /** Of its first copy. Infinity: it has not arrived. */
  arrivedAt: number;
  copies: number;
}

export interface Delivery {
  readonly sent: number;
  readonly lost: number;
  readonly duplicated: number;
  /** Messages that arrived behind a later one, and the longest time by which one did. */
  readonly reordered: number;
  readonly reorderedByMillis: number;
  /** The longest time between two arrivals. */
  readonly longestGapMillis: number;
}

/** `fates` are in the order of sending, here and below. */
export function deliveryOf(fates: readonly Fate[]): Delivery {
  const arrivals = fates.flatMap(({ copies, arrivedAt }) => (copies > 0 ? [arrivedAt] : []));
  const gaps = arrivals.sort((a, b) => a - b).map((at, i) => at - (arrivals[i - 1] ?? at));
  const byServer = [...Map.groupBy(fates, ({ server }) => server).values()];
  const lags = byServer.flatMap(lagsOf).filter((millis) => millis > 0);
  return {
    sent: fates.length,
    lost: fates.length - arrivals.length,
    duplicated: sum(fates.map(({ copies }) => copies)) - arrivals.length,
    reordered: lags.length,
    reorderedByMillis: Math.ceil(longest(lags)),
    longestGapMillis: Math.round(longest(gaps)),
  };
}

/** For each message, when it or a later one first arrived. Infinity if none has. */
export function reachedTimes(fates: readonly Fate[]): number[] {
  const times = fates.map(({ arrivedAt }) => arrivedAt);
  for (let i = times.length - 2; i >= 0; i--) times[i] = Math.min(times[i]!, times[i + 1]!);
  return times;
}

/** For each message, how long after a later one it arrived; 0 if it was in order or is lost. */
export function lagsOf(fates: readonly Fate[]): number[] {
  return reachedTimes(fates).map((at, i) => (fates[i]!.copies > 0 ? fates[i]!.arrivedAt - at : 0));
}

/** The age at arrival of this part of the messages; null if none arrived. */
export function ageMillis(fates: readonly Fate[], percentile: number): number | null {
  const ages = fates.flatMap(({ copies, arrivedAt, sentAt }) => (copies > 0 ? [arrivedAt - sentAt] : []));
  return ages.sort((a, b) => a - b)[Math.floor((ages.length - 1) * (percentile / 100))] ?? null;
}

/** The sums of the counts, and the longest of the times. */
export function totalOf(deliveries: readonly Delivery[]): Delivery {
  const all = (key: keyof Delivery): number[] => deliveries.map((each) => each[key]);
  return {
    sent: sum(all("sent")),
    lost: sum(all("lost")),
    duplicated: sum(all("duplicated")),
    reordered: sum(all("reordered")),
    reorderedByMillis: longest(all("reorderedByMillis")),
    longestGapMillis: longest(all("longestGapMillis")),
  };
}

export function sum(values: readonly number[]): number {
  return values.reduce((a, b) => a + b, 0);
}

export function longest(millis: readonly number[]): number {
  return millis.reduce((a, b) => Math.max(a, b), 0);
}
