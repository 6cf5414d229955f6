// Decides what a router does with a message for a link whose backlog is at its limit. Normally it stops
// reading from the message's source until the backlog has shrunk. It drops the message only if a pause would
// delay other traffic or would not help. The reasons are in docs/develop/decisions/0052-backpressure.md.
//
// A tunnel does not use this file. Each of its sockets feeds a single link, whose queue pauses that socket or
// sheds load.

import { SURPLUS } from "./constants.ts";
import type { Flow } from "./flow.ts";
import type { FlowQueue } from "./flow-queue.ts";
import { isOverLimit, pauses } from "./link-limit.ts";
import type { MessageSource, Receiver } from "./source.ts";

export interface LinkReceiver extends Receiver {
  readonly egress: Receiver["egress"] & {
    readonly full: boolean;
    sort(queue: FlowQueue): void;
  };
  /** True if the peer is under an allow list. Such a peer is not trusted, so its backlog never pauses a
   *  source. */
  readonly isUntrusted: boolean;
}

export class Backpressure {
  /** The connection whose message is being delivered, or null for a message that this server has created. */
  source: MessageSource | null = null;

  /** @hot Must be called after each message that the slow path writes for another server. The fast path never
   *  writes to a full output. */
  written(receiver: LinkReceiver): void {
    this.source?.deliveredTo(receiver);
    const { egress } = receiver;
    if (!egress.full || egress.queue === null) return;
    egress.queue.lastFlow = null;
    egress.sort(egress.queue);
    this.#limit(receiver, egress.queue);
  }

  #limit({ egress, isUntrusted, isLongDistance }: LinkReceiver, queue: FlowQueue): void {
    const { source } = this;
    const flow = queue.lastFlow;
    if (flow === null || flow.count === 0) return;
    const { account } = flow.backlog;
    if (!isOverLimit(queue, account.name, egress.pendingMax)) return;
    // Drop an untrusted region's message instead of pausing that region. Otherwise it could keep the link
    // over its limit, which would keep the other sources paused too.
    if (source?.isUntrustedRegion === true && isLongDistance)
      return refuseOver(queue, flow, egress.pendingMax, 0);
    if (queue.heldBytes > account.refusesAbove) return queue.drop(flow, "newest", "max_pending");
    const isPausable = source?.isPausable === true;
    if (isUntrusted || (isPausable && queue.isStalled)) return refuseOver(queue, flow, egress.pendingMax);
    // `pendingMax` must not pause the source of a service call. That source is the exporting account's
    // connection, which did not cause the caller's backlog.
    const pendingMax = queue.isLastImported ? Number.POSITIVE_INFINITY : egress.pendingMax;
    const isPaused = isPausable && pauses(queue, account.name, pendingMax);
    if (isPaused) source.pauseFor(queue, account.name, pendingMax);
    if (!isPausable) queue.unpausedBytes += flow.newestBytes;
    // A region whose messages wait for our own cluster counts as held back, because ClusterBacklog pauses it.
    const isHeldBack = isPaused || (!isLongDistance && source?.clusterBacklog != null);
    // Pausing alone does not bound memory: thousands of sources may each add a message before they pause.
    const { usedBytes, bytesMax } = queue.host.backlogBound;
    if (!isHeldBack || usedBytes > bytesMax * (1 + SURPLUS))
      refuseOver(queue, flow, Number.POSITIVE_INFINITY);
  }
}

/** Drops the flow's newest message if the link exceeds its limit by the fraction `surplus`. The limit is
 *  `pendingMax` or the link's share of `max_backlog`, whichever is lower. If `surplus` is above 0, the
 *  account's later messages are dropped too, until the link is back within the limit. The receiver then sees
 *  one gap instead of many, and a small message cannot slip through after larger ones were dropped. */
function refuseOver(queue: FlowQueue, flow: Flow, pendingMax: number, surplus = SURPLUS): void {
  const { account } = flow.backlog;
  const { backlogBound } = queue.host;
  if (queue.isOverBound) backlogBound.makeRoomFor(queue, queue.host.now());
  const limit = Math.min(pendingMax, backlogBound.linkBytesMax());
  if (queue.heldBytes <= limit * (1 + surplus) || !isOverLimit(queue, account.name, limit)) return;
  if (surplus > 0) account.refusesAbove = limit;
  queue.drop(flow, "newest", "max_pending");
}
