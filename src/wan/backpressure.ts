// Decides what happens to an awaited message (see lanes/inboxes.ts) for a link at its limit: the connection
// that it came from is not read until the link has taken more. Only where that would hold up others, or would
// not help, is the message dropped. The reasons are in docs/develop/decisions/0052-backpressure.md.

import type { Backlog } from "./lanes/backlog.ts";
import type { LaneQueue } from "./lanes/lane-queue.ts";
import { SURPLUS } from "./lanes/limits.ts";
import type { MessageSource, Receiver } from "./source.ts";

/** Where a pause would hold up other accounts, the limit is this many times `max_pending`. */
export const SHARED_LIMIT = 3;

export interface LinkReceiver extends Receiver {
  readonly egress: Receiver["egress"] & {
    readonly full: boolean;
    sortAwaitedOver(limit: number): Backlog | null;
  };
  /** The peer is under an allow list, and must hold up nobody. */
  readonly isUntrusted: boolean;
}

export class Backpressure {
  /** The connection whose message is being delivered; null for a message that this server has made. */
  source: MessageSource | null = null;

  /** @hot Call it after each message that the slow path has written for another server. The fast path writes
   *  nothing to a full output. */
  written(receiver: LinkReceiver): void {
    this.source?.deliveredTo(receiver);
    const { full, lanes } = receiver.egress;
    if (full && lanes !== null) this.#limit(receiver, lanes);
  }

  #limit({ egress, isUntrusted, isLongDistance }: LinkReceiver, lanes: LaneQueue): void {
    const pendingMax = egress.pendingMax * (this.source?.hasAllAccounts === true ? SHARED_LIMIT : 1);
    const backlog = egress.sortAwaitedOver(pendingMax);
    if (backlog === null || backlog.awaited.count === 0) return;
    if (!lanes.isOverLimit(backlog.account.id, pendingMax)) return;
    // An untrusted region could otherwise keep the link over its limit, and so keep other sources paused.
    if (this.source?.isUntrustedRegion === true && isLongDistance) return lanes.dropNewest(backlog);
    const pausable = this.source?.isPausable === true ? this.source : null;
    const isTight = isUntrusted || (pausable !== null && lanes.isStalled);
    const limit = isTight ? pendingMax : egress.pendingMax * SHARED_LIMIT;
    // A tunnel's pause begins at that limit, and the last read may add a large message to it.
    const isBounded = pausable?.hasAllAccounts === true && !isTight;
    const mayDrop = !isBounded && backlog.lane.options.isLossless !== true;
    if (mayDrop && isRefused(lanes, backlog, limit)) lanes.dropNewest(backlog);
    else if (pausable === null) lanes.unpausedBytes += backlog.awaited.newestBytes;
    else if (!isUntrusted && lanes.pauses(backlog.account.id, pendingMax))
      pausable.pauseFor(egress, backlog.account.id, pendingMax);
  }
}

/** A backlog refuses messages when the surplus is used up, and then until the link is within the limit again.
 *  So the receiver sees one gap, and a small message does not pass where the large ones before it did not. */
function isRefused(lanes: LaneQueue, backlog: Backlog, limit: number): boolean {
  if (lanes.awaitedBytes > limit * (1 + SURPLUS) && lanes.isOverLimit(backlog.account.id, limit))
    backlog.refusesAbove = Math.min(backlog.refusesAbove, limit);
  return lanes.awaitedBytes > backlog.refusesAbove;
}
