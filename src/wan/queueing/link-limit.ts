// Decides when a router's link has too large a backlog, and whether pausing a source is the right response.

import type { Millis } from "../../lib/clock.ts";
import { CROWDED_MULTIPLE, SMALL_BYTES, SMALL_FRACTION } from "./constants.ts";
import type { FlowQueue } from "./flow-queue.ts";

/** A reason not to read from a source: its account has pushed a link's queue over its limit. */
export interface Pause {
  readonly queue: FlowQueue;
  readonly account: string;
}

/** Whether the link exceeds `bytesMax` or its share of `max_backlog`, and the account contributes
 *  substantially to that. */
export function isOverLimit(queue: FlowQueue, account: string, bytesMax = Number.POSITIVE_INFINITY): boolean {
  const { heldBytes, accounts, core } = queue;
  const limit = Math.min(bytesMax, core.backlogBound.linkBytesMax(queue));
  const small = limit * SMALL_FRACTION;
  const ownBytes = accounts.get(account)?.bytes ?? 0;
  return (
    heldBytes > limit &&
    ownBytes > (heldBytes > limit * CROWDED_MULTIPLE ? Math.min(small, SMALL_BYTES) : small)
  );
}

/** Whether the pause should begin or go on. `otherReceiverAt` is the source's present value, because the
 *  message that began the pause may have gone to further receivers afterwards. */
export function isDue({ queue, account }: Pause, otherReceiverAt: Millis): boolean {
  return isOverLimit(queue, account) && queue.pausePolicy.allows(otherReceiverAt);
}
