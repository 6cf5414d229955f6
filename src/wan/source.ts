// A connection as the source of messages: the full links for which it is not read at the moment.

import type { ClusterBacklog, Output } from "../border/budgets/cluster-backlog.ts";
import type { LaneQueue } from "./lanes/lane-queue.ts";

interface LinkOutput extends Output {
  readonly lanes: LaneQueue | null;
}

/** A connection that gets messages. */
export interface Receiver {
  readonly egress: LinkOutput;
  /** False for a client, and for a server of our own cluster. */
  readonly isLongDistance: boolean;
}

export class MessageSource {
  /** Whether the transport can stop reading. Set by the driver. */
  canPause = (): boolean => false;
  /** True for a gateway or route, where a pause for one account would hold up all others. */
  isShared = false;
  /** True for a tunnel's socket. A pause holds up all accounts here too, but there is no other way to slow
   *  down the one that has the backlog. So it is paused, after a larger buffer. */
  hasAllAccounts = false;
  /** True for a gateway of a region under an allow list. */
  isUntrustedRegion = false;
  /** For a gateway: what its region has sent, and our cluster has not read yet. */
  clusterBacklog: ClusterBacklog | null = null;
  /** The outputs in which an account is over the limit since a message of this source. */
  readonly #pauses: { readonly output: LinkOutput; readonly account: number; readonly limit: number }[] = [];

  get isPausable(): boolean {
    return !this.isShared && this.canPause();
  }

  /** @hot Whether a message has paused it, and `isPaused` has not seen the end of the pause yet. */
  get wasPaused(): boolean {
    return this.#pauses.length > 0;
  }

  /** Whether no more input should be read for now. */
  get isPaused(): boolean {
    const pauses = this.#pauses;
    while (pauses.length > 0) {
      const { output, account, limit } = pauses.at(-1)!;
      if (output.lanes!.pauses(account, limit)) return true;
      pauses.pop();
    }
    return this.clusterBacklog?.isFull === true;
  }

  /** The pause lasts as long as the lanes of this output ask for it, at this limit in bytes. */
  pauseFor(output: LinkOutput, account: number, limit: number): void {
    if (!this.#pauses.some((pause) => pause.output === output && pause.account === account))
      this.#pauses.push({ output, account, limit });
  }

  /** @hot */
  deliveredTo(receiver: Receiver): void {
    if (this.clusterBacklog === null || receiver.egress.lanes === null || receiver.isLongDistance) return;
    this.clusterBacklog.note(receiver.egress);
  }
}
