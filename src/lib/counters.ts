// The counters of a connection, in one typed array, so that counting a message allocates nothing.

export const Count = {
  InMessages: 0,
  OutMessages: 1,
  InBytes: 2,
  OutBytes: 3,
  /** Messages not written because too many bytes were pending, or because they exceed the peer's maximum
   *  size. Includes messages whose control line had no room for the names of all queue groups. */
  Dropped: 4,
  /** The dropped messages whose payload or control line was too large. */
  TooLarge: 5,
  /** Messages that the peer was not allowed to publish, whose reply or headers name a subject that the peer
   *  may not receive, or that were withheld from the peer because their caller is ambiguous. */
  Refused: 6,
  /** The refused messages with an invalid subject, reply or queue group. */
  Invalid: 7,
  /** JetStream deliveries that did not cross a gateway connection, because two regions have their consumer's
   *  name. They are not included in Dropped. */
  NameClash: 8,
} as const;

const COUNT_LENGTH = 9;

export function makeCounters(): Float64Array {
  return new Float64Array(COUNT_LENGTH);
}

export function addCounters(to: Float64Array, more: Float64Array): void {
  for (let i = 0; i < to.length; i++) to[i]! += more[i]!;
}
