// Represents a connection as a source of messages, and tracks the congested links for which its input is
// paused.

import type { ClusterBacklog, Output } from "../../access/budgets/cluster-backlog.ts";
import type { Millis } from "../../lib/clock.ts";
import type { FlowQueue } from "./flow-queue.ts";
import { pauses } from "./link-limit.ts";

interface LinkOutput extends Output {
  readonly queue: FlowQueue | null;
}

/** A connection to which messages are delivered. */
export interface Receiver {
  readonly egress: LinkOutput;
  /** False for a client, and for a server of our own cluster. */
  readonly isLongDistance: boolean;
}

export class MessageSource {
  /** Whether the transport can stop reading. Set by the driver. */
  canPause = (): boolean => false;
  /** Leaves the socket unread for this time, and then calls `done`. It does nothing if the socket is already
   *  paused. The driver sets it. */
  rest = (_millis: Millis, _done: () => void): void => {};
  /** True if the connection carries several accounts, as a gateway or route does. Pausing it for one account
   *  would hold up all the others. */
  isShared = false;
  /** True for a tunnel's socket, which backpressure.ts does not pause. */
  isTunneled = false;
  /** True for a gateway from a region that we do not trust, and therefore restrict with an allow list. */
  isUntrustedRegion = false;
  /** For a gateway: the messages from its region that our cluster has not read yet. */
  clusterBacklog: ClusterBacklog | null = null;
  /** The reasons for the pause. Each names a link's queue and the account that has pushed it over its
   *  limit. */
  readonly #pauses: { readonly queue: FlowQueue; readonly account: string; readonly pendingMax: number }[] =
    [];

  get isPausable(): boolean {
    return !this.isShared && this.canPause();
  }

  /** @hot Whether a pause is recorded. It may already be over, because only `isPaused` removes ended
   *  pauses. */
  get wasPaused(): boolean {
    return this.#pauses.length > 0;
  }

  /** Whether no more input should be read for now. */
  get isPaused(): boolean {
    while (this.#pauses.length > 0) {
      const { queue, account, pendingMax } = this.#pauses.at(-1)!;
      if (pauses(queue, account, pendingMax)) return true;
      this.#pauses.pop();
    }
    return this.clusterBacklog?.isFull === true;
  }

  /** Pauses this source for as long as the account keeps the queue over its limit. */
  pauseFor(queue: FlowQueue, account: string, pendingMax: number): void {
    if (!this.#pauses.some((pause) => pause.queue === queue && pause.account === account))
      this.#pauses.push({ queue, account, pendingMax });
  }

  /** @hot */
  deliveredTo(receiver: Receiver): void {
    if (this.clusterBacklog === null || receiver.egress.queue === null || receiver.isLongDistance) return;
    this.clusterBacklog.note(receiver.egress);
  }
}
