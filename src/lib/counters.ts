// The counters of a connection, in one typed array, so that counting a message allocates nothing.

export const Count = {
  InMessages: 0,
  OutMessages: 1,
  InBytes: 2,
  OutBytes: 3,
  /** Messages not written because too many bytes were pending, or because they exceed the peer's maximum
   *  size. Includes messages whose line had no room for the names of all queue groups. */
  Dropped: 4,
  /** Those of them that were too large. */
  TooLarge: 5,
  /** Messages that the peer was not allowed to publish, or that name a subject that it may not get. */
  Refused: 6,
} as const;

const COUNT_LENGTH = 7;

export function makeCounters(): Float64Array {
  return new Float64Array(COUNT_LENGTH);
}

export function addCounters(to: Float64Array, more: Float64Array): void {
  for (let i = 0; i < to.length; i++) to[i]! += more[i]!;
}
