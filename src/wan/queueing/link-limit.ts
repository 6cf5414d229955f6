// Decides when a router's link has too large a backlog, and whether pausing a source is the right response.

import type { Millis } from "../../lib/clock.ts";
import { CROWDED_MULTIPLE, FREE_MULTIPLE, SMALL_BYTES, SMALL_FRACTION } from "./constants.ts";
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
  if (heldBytes <= Math.min(bytesMax, core.backlogBound.linkBytesMax(queue))) return false;
  const limit = Math.min(bytesMax, sparingBytesMax(queue));
  const small = limit * SMALL_FRACTION;
  const ownBytes = accounts.get(account)?.bytes ?? 0;
  return ownBytes > (heldBytes > limit * CROWDED_MULTIPLE ? Math.min(small, SMALL_BYTES) : small);
}

/** Returns the limit by which small accounts and flows are judged. It is the share that the link would have
 *  if other links had not grown since its backlog was admitted. Their growth can put the link far over its
 *  real share, and a large backlog that is paused or idle then takes minutes to shrink. */
export function sparingBytesMax(queue: FlowQueue): number {
  const { heldBytes, admittedBytes, core } = queue;
  const bytesMax = core.backlogBound.linkBytesMax(queue);
  if (core.backlogBound.isExhausted) return bytesMax;
  return Math.max(bytesMax, admittedBytes - FREE_MULTIPLE * (heldBytes - admittedBytes));
}

/** Whether the pause should begin or go on. `otherReceiverAt` is the source's present value, because the
 *  message that began the pause may have gone to further receivers afterwards. */
export function isDue({ queue, account }: Pause, otherReceiverAt: Millis): boolean {
  return isOverLimit(queue, account) && queue.pausePolicy.allows(otherReceiverAt);
}
