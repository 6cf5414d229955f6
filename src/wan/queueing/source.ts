// Represents a connection as a source of messages, and tracks the congested links for which its input is
// paused.

import type { ClusterBacklog, Output } from "../../access/budgets/cluster-backlog.ts";
import type { Millis } from "../../lib/clock.ts";
import type { FlowQueue } from "./flow-queue.ts";
import { isDue, type Pause } from "./link-limit.ts";
import type { FlowSender } from "./sender.ts";

interface LinkOutput extends Output {
  readonly queue: FlowQueue | null;
}

/** A connection to which messages are delivered. */
export interface Receiver {
  readonly id: number;
  readonly egress: LinkOutput;
  /** False for a client, and for a server of our own cluster. */
  readonly isLongDistance: boolean;
}

/** The link from which a source reads. */
export interface SourceInput {
  /** Whether the transport can stop reading. */
  readonly canPause: boolean;
  /** Leaves the socket unread for this time, and then calls `done`. It does nothing if the socket is already
   *  paused. */
  rest(millis: Millis, done: () => void): void;
}

export class MessageSource {
  #input: SourceInput | null = null;
  /** True if the connection carries several accounts, as a gateway or route does. Pausing it for one account
   *  would hold up all the others. */
  isShared = false;
  /** Identifies a tenant's client or edge server in the fair queues. It is null for any other connection. */
  sender: FlowSender | null = null;
  /** True for a tunnel's socket, which backpressure.ts does not pause. */
  isTunneled = false;
  /** True for a gateway from a region that we do not trust, and therefore restrict with an allow list. */
  isUntrustedRegion = false;
  /** For a gateway: the messages from its region that our cluster has not read yet. */
  clusterBacklog: ClusterBacklog | null = null;
  /** When the source last delivered a message to another receiver than its latest one. */
  otherReceiverAt: Millis = Number.NEGATIVE_INFINITY;
  #latestReceiver = 0;
  #latestAt: Millis = Number.NEGATIVE_INFINITY;
  readonly #pauses: Pause[] = [];

  attached(input: SourceInput): void {
    this.#input = input;
  }

  /** See SourceInput.rest(). */
  rest(millis: Millis, done: () => void): void {
    this.#input?.rest(millis, done);
  }

  get isPausable(): boolean {
    return !this.isShared && this.#input?.canPause === true;
  }

  /** @hot Whether a pause is recorded. It may already be over, because only `isPaused` removes ended
   *  pauses. */
  get wasPaused(): boolean {
    return this.#pauses.length > 0;
  }

  /** Whether no more input should be read for now. */
  get isPaused(): boolean {
    while (this.#pauses.length > 0) {
      const pause = this.#pauses.at(-1)!;
      if (isDue(pause, this.otherReceiverAt)) {
        pause.queue.pausePolicy.notePaused();
        return true;
      }
      this.#pauses.pop();
    }
    return this.clusterBacklog?.isFull === true;
  }

  /** Pauses this source for as long as the pause is due. */
  pause(pause: Pause): void {
    if (this.sender !== null) this.sender.pausedDelivery = this.sender.queuedDelivery;
    if (!this.#pauses.some(({ queue, account }) => queue === pause.queue && account === pause.account))
      this.#pauses.push(pause);
  }

  /** @hot */
  deliveredTo(receiver: Receiver, now: Millis): void {
    if (receiver.id !== this.#latestReceiver) this.otherReceiverAt = this.#latestAt;
    this.#latestReceiver = receiver.id;
    this.#latestAt = now;
    if (this.clusterBacklog === null || receiver.egress.queue === null || receiver.isLongDistance) return;
    this.clusterBacklog.note(receiver.egress);
  }
}
