// Decides what happens to an awaited message (see lanes/inboxes.ts) for a link at its limit: the
// connection that it came from is not read until the link has taken more. Only where that would hold up
// others is the message dropped. The reasons are in docs/develop/decisions/0052-backpressure.md.

import type { Backlog } from "./lanes/backlog.ts";
import type { LaneQueue } from "./lanes/lane-queue.ts";
import type { MessageSource, Receiver } from "./source.ts";

/** Messages of a source that cannot be paused have a limit of this many times `max_pending`. */
const UNPAUSED_LIMIT = 3;

export interface LinkReceiver extends Receiver {
  readonly egress: Receiver["egress"] & {
    readonly full: boolean;
    readonly lanes: LaneQueue | null;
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

  #limit({ egress, isUntrusted }: LinkReceiver, lanes: LaneQueue): void {
    const pausable = !isUntrusted && this.source?.isPausable === true ? this.source : null;
    const limit = egress.pendingMax * (pausable === null && !isUntrusted ? UNPAUSED_LIMIT : 1);
    const backlog = egress.sortAwaitedOver(limit);
    if (backlog === null || !lanes.isOverLimit(backlog.account.id, limit)) return;
    if (pausable === null || lanes.isStalled) lanes.refuseNewest(backlog, limit);
    else pausable.pauseFor(egress, backlog.account.id);
  }
}
