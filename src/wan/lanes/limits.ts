// How the bytes that may wait for one link are divided between events, awaited messages and accounts.

/** Messages are dropped only above the limit and this part of it. Between the two, queue groups choose other
 *  members and sources are paused. */
export const SURPLUS = 0.25;

/** When a message is too old, some will be lost whatever is sent. So new messages are sent instead of old
 *  ones: until nothing waits, those of the same account and lane may only wait for this part of the maximum
 *  age. */
export const OVERLOADED = 0.1;

/** An account with less than this part of the limit has not caused the backlog. */
const SMALL_PART = 1 / 16;
/** Many such accounts can add up. Above this many times the limit, only an account with less than SMALL_BYTES
 *  is left alone. */
const CROWDED = 1.5;
const SMALL_BYTES = 64 * 1024;

/** Returns how many bytes of events may wait beside `otherBytes`. They always have the surplus, or one
 *  account's upload would cost all other accounts their events. */
export function eventBytesMax(pendingMax: number, otherBytes: number): number {
  return Math.max(0, pendingMax - otherBytes) + pendingMax * SURPLUS;
}

/** Whether an account with `ownBytes` of the link's `allBytes` of awaited messages must add no more. */
export function isAccountOver(ownBytes: number, allBytes: number, limit: number): boolean {
  const small = limit * SMALL_PART;
  return allBytes > limit && ownBytes > (allBytes > limit * CROWDED ? Math.min(small, SMALL_BYTES) : small);
}
