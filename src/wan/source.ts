// A connection in its role as a source of messages. Tracks the full links for which its input is paused.

import type { ClusterBacklog, Output } from "../border/budgets/cluster-backlog.ts";
import type { FlowQueue } from "./flows/flow-queue.ts";

interface LinkOutput extends Output {
  readonly queue: FlowQueue | null;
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
  /** True for a tunnel's socket. As with a gateway, a pause holds up all accounts. But a tunnel has no other
   *  way to slow down the account that has the backlog. So its socket is paused anyway, at a higher limit. */
  hasAllAccounts = false;
  /** True for a gateway of a region under an allow list. */
  isUntrustedRegion = false;
  /** For a gateway: the messages from its region that our cluster has not read yet. */
  clusterBacklog: ClusterBacklog | null = null;
  /** The reasons for the pause: each is an output, and an account of this source whose backlog there exceeded
   *  `limit`. */
  readonly #pauses: { readonly output: LinkOutput; readonly account: number; readonly limit: number }[] = [];

  get isPausable(): boolean {
    return !this.isShared && this.canPause();
  }

  /** @hot Whether a message has paused this source, and `isPaused` has not yet seen the pause end. */
  get wasPaused(): boolean {
    return this.#pauses.length > 0;
  }

  /** Whether no more input should be read for now. */
  get isPaused(): boolean {
    const pauses = this.#pauses;
    while (pauses.length > 0) {
      const { output, account, limit } = pauses.at(-1)!;
      if (output.queue!.pauses(account, limit)) return true;
      pauses.pop();
    }
    return this.clusterBacklog?.isFull === true;
  }

  /** Pauses this source for as long as the account is over `limit` bytes in the lanes of `output`. */
  pauseFor(output: LinkOutput, account: number, limit: number): void {
    if (!this.#pauses.some((pause) => pause.output === output && pause.account === account))
      this.#pauses.push({ output, account, limit });
  }

  /** @hot */
  deliveredTo(receiver: Receiver): void {
    if (this.clusterBacklog === null || receiver.egress.queue === null || receiver.isLongDistance) return;
    this.clusterBacklog.note(receiver.egress);
  }
}
