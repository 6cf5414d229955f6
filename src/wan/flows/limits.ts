// How the bytes that may wait for one link are divided between events, awaited messages and accounts.

/** Messages are dropped only when the backlog exceeds the limit by this fraction. Between the limit and that
 *  point, queue groups choose other members and sources are paused. */
export const SURPLUS = 0.25;

/** Once a message has expired, the link is overloaded and some loss is certain, so new messages are preferred
 *  to old ones. Until the backlog of that account and lane is empty, its messages may wait only for this
 *  fraction of the maximum age. */
export const OVERLOADED = 0.1;

/** An account whose backlog is below this fraction of the limit may keep sending while the link is over the
 *  limit. */
const SMALL_PART = 1 / 16;
/** Many small backlogs can add up. When the total exceeds this multiple of the limit, an account may keep
 *  sending only if its backlog is also below SMALL_BYTES. */
const CROWDED = 1.5;
const SMALL_BYTES = 64 * 1024;

/** Returns how many bytes of events may wait beside `otherBytes`. Events always get at least the SURPLUS
 *  share of `pendingMax`, even if `otherBytes` fill the link. Otherwise one account's upload would cause the
 *  events of all other accounts to be dropped. */
export function eventBytesMax(pendingMax: number, otherBytes: number): number {
  return Math.max(0, pendingMax - otherBytes) + pendingMax * SURPLUS;
}

/** Whether an account must add no more awaited messages. `ownBytes`: the account's awaited bytes. `allBytes`:
 *  the awaited bytes of all accounts on the link. */
export function isAccountOver(ownBytes: number, allBytes: number, limit: number): boolean {
  const small = limit * SMALL_PART;
  return allBytes > limit && ownBytes > (allBytes > limit * CROWDED ? Math.min(small, SMALL_BYTES) : small);
}
