// When the backlog of a link is too large, and which accounts must add no more to it.

import type { FlowQueue } from "./flows/flow-queue.ts";

/** Messages are dropped only when the backlog exceeds the limit by this fraction. Between the limit and that
 *  point, queue groups choose other members and sources are paused. */
export const SURPLUS = 0.25;

/** An account whose backlog is below this fraction of the limit may keep sending while the link is over the
 *  limit. */
const SMALL_PART = 1 / 16;
/** Many small backlogs can add up. When the total exceeds this multiple of the limit, an account may keep
 *  sending only if its backlog is also below SMALL_BYTES. */
const CROWDED = 1.5;
const SMALL_BYTES = 64 * 1024;

/** Whether the link holds more than `pendingMax` bytes, or than its part of `max_backlog`, and the account is
 *  one of the causes. */
export function isOverLimit(queue: FlowQueue, account: string, pendingMax: number): boolean {
  const { heldBytes, accounts, host } = queue;
  const limit = Math.min(pendingMax, host.backlogBound.linkBytesMax());
  const small = limit * SMALL_PART;
  const ownBytes = accounts.get(account)?.bytes ?? 0;
  return heldBytes > limit && ownBytes > (heldBytes > limit * CROWDED ? Math.min(small, SMALL_BYTES) : small);
}

/** Whether to pause the account's sources. Never if the pause would not end: because the link is stalled, or
 *  because sources that cannot be paused keep it over its limit. */
export function pauses(queue: FlowQueue, account: string, pendingMax: number): boolean {
  return (
    isOverLimit(queue, account, pendingMax) && queue.unpausedBytes <= pendingMax * SURPLUS && !queue.isStalled
  );
}
