// The large messages of a link that cross in parts now. The peer holds each one until it is complete, so
// their sizes together must stay within the limit that the peer has announced.

import { freeBytes } from "../../lib/bytes.ts";
import { ACCOUNT_PART, WHOLE_BYTES_MAX } from "./constants.ts";
import type { BegunMessage, Flow } from "./flow.ts";
import { CHANNELS_MAX } from "./part.ts";

export class BegunMessages {
  /** The oldest first. */
  readonly all = new Set<BegunMessage>();
  /** The peer's limit in bytes; 0: it takes no parts. Set by the driver. */
  bytesMax = 0;
  /** See Egress.promptBytes. */
  promptBytes = 0;
  #bytes = 0;
  /** Channels that were used before. All higher ones are free too. */
  readonly #freeChannels: number[] = [];

  /** @hot Whether a message of this size crosses in parts. */
  isLarge(size: number): boolean {
    return size > WHOLE_BYTES_MAX && size > this.promptBytes && size <= this.bytesMax;
  }

  /** Returns the message that must be finished before the flow can begin its next one; null if it can. */
  obstacleFor({ backlog: { account }, nextBytes }: Flow): BegunMessage | null {
    const own = this.all.values().find(({ flow }) => flow.backlog.account === account);
    if (own !== undefined && account.begunBytes + nextBytes > this.bytesMax * ACCOUNT_PART) return own;
    const hasRoom = this.all.size < CHANNELS_MAX && this.#bytes + nextBytes <= this.bytesMax;
    return hasRoom ? null : (own ?? this.all.values().next().value!);
  }

  /** Takes the flow's oldest message, and gives it a channel. */
  begin(flow: Flow): BegunMessage {
    const { nextNumber: number, nextSince: since } = flow;
    const message = new Uint8Array(flow.nextBytes);
    flow.take(message, 0);
    const channel = this.#freeChannels.pop() ?? this.all.size;
    flow.begun = { flow, channel, message, number, since, sentBytes: 0 };
    this.all.add(flow.begun);
    this.#count(flow, message.length);
    return flow.begun;
  }

  /** Call it after the last part, or when the connection has closed. */
  end(begun: BegunMessage): void {
    const { flow, channel, message } = begun;
    this.all.delete(begun);
    this.#freeChannels.push(channel);
    this.#count(flow, -message.length);
    flow.begun = null;
    freeBytes(message);
  }

  #count({ backlog }: Flow, bytes: number): void {
    backlog.account.begunBytes += bytes;
    this.#bytes += bytes;
  }
}
