// Decides when a router's link has too large a backlog, and which accounts must stop adding to it.

import { CROWDED_MULTIPLE, SMALL_BYTES, SMALL_FRACTION, SURPLUS } from "./constants.ts";
import type { FlowQueue } from "./flow-queue.ts";

/** Whether the link exceeds `pendingMax` or its share of `max_backlog`, and the account contributes
 *  substantially to that. */
export function isOverLimit(queue: FlowQueue, account: string, pendingMax: number): boolean {
  const { heldBytes, accounts, host } = queue;
  const limit = Math.min(pendingMax, host.backlogBound.linkBytesMax());
  const small = limit * SMALL_FRACTION;
  const ownBytes = accounts.get(account)?.bytes ?? 0;
  return (
    heldBytes > limit &&
    ownBytes > (heldBytes > limit * CROWDED_MULTIPLE ? Math.min(small, SMALL_BYTES) : small)
  );
}

/** Whether to pause the account's sources. They are not paused if the pause would never end. That is the case
 *  if the link is stalled, or if other sources that cannot be paused keep it over its limit. */
export function pauses(queue: FlowQueue, account: string, pendingMax: number): boolean {
  return (
    isOverLimit(queue, account, pendingMax) && queue.unpausedBytes <= pendingMax * SURPLUS && !queue.isStalled
  );
}
