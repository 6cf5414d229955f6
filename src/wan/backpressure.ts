// Decides what happens when an awaited message (a request, a response or JetStream traffic; see
// flows/inboxes.ts) goes to a link whose backlog is at its limit. Normally we stop reading from the message's
// source until the backlog has shrunk. The message is dropped only if such a pause would delay other traffic,
// or would not help. The reasons are in docs/develop/decisions/0052-backpressure.md.

import type { Backlog } from "./flows/backlog.ts";
import type { FlowQueue } from "./flows/flow-queue.ts";
import { SURPLUS } from "./flows/limits.ts";
import type { MessageSource, Receiver } from "./source.ts";

/** The backlog may reach this multiple of `max_pending` if its source carries several accounts, because
 *  pausing that source would delay all of them. */
export const SHARED_LIMIT = 3;

export interface LinkReceiver extends Receiver {
  readonly egress: Receiver["egress"] & {
    readonly full: boolean;
    sortAwaitedOver(limit: number): Backlog | null;
  };
  /** True if the peer is under an allow list. Such a peer is not trusted, so its backlog never pauses a
   *  source. */
  readonly isUntrusted: boolean;
}

export class Backpressure {
  /** The connection whose message is being delivered; null for a message that this server has made. */
  source: MessageSource | null = null;

  /** @hot Call it after each message that the slow path has written for another server. The fast path writes
   *  nothing to a full output. */
  written(receiver: LinkReceiver): void {
    this.source?.deliveredTo(receiver);
    const { full, queue } = receiver.egress;
    if (full && queue !== null) this.#limit(receiver, queue);
  }

  #limit({ egress, isUntrusted, isLongDistance }: LinkReceiver, queue: FlowQueue): void {
    const pendingMax = egress.pendingMax * (this.source?.hasAllAccounts === true ? SHARED_LIMIT : 1);
    const backlog = egress.sortAwaitedOver(pendingMax);
    if (backlog === null || backlog.awaited.count === 0) return;
    if (!queue.isOverLimit(backlog.account.id, pendingMax)) return;
    // Drop instead of pausing: an untrusted region could otherwise keep the link over its limit, and so keep
    // other sources paused.
    if (this.source?.isUntrustedRegion === true && isLongDistance) return queue.dropNewest(backlog);
    const pausable = this.source?.isPausable === true ? this.source : null;
    const isTight = isUntrusted || (pausable !== null && queue.isStalled);
    const limit = isTight ? pendingMax : egress.pendingMax * SHARED_LIMIT;
    // Do not drop a tunnel's messages here. A tunnel is paused only when this limit is reached, so the input
    // that it has already read is expected to exceed the limit.
    const isBounded = pausable?.hasAllAccounts === true && !isTight;
    const mayDrop = !isBounded && backlog.lane.options.isLossless !== true;
    if (mayDrop && isRefused(queue, backlog, limit)) queue.dropNewest(backlog);
    else if (pausable === null) queue.unpausedBytes += backlog.awaited.newestBytes;
    else if (!isUntrusted && queue.pauses(backlog.account.id, pendingMax))
      pausable.pauseFor(egress, backlog.account.id, pendingMax);
  }
}

/** Whether to drop the newest message. Dropping begins when the link exceeds its limit by SURPLUS, and lasts
 *  until the link is within the limit again. So the receiver sees one gap instead of many, and a small
 *  message cannot slip through after larger ones before it were dropped. */
function isRefused(queue: FlowQueue, backlog: Backlog, limit: number): boolean {
  if (queue.awaitedBytes > limit * (1 + SURPLUS) && queue.isOverLimit(backlog.account.id, limit))
    backlog.refusesAbove = Math.min(backlog.refusesAbove, limit);
  return queue.awaitedBytes > backlog.refusesAbove;
}
