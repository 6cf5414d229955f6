// Tracks the large messages that a link is currently sending in fragments. The peer buffers each message
// until it is complete, so their total size must stay within the limit that the peer has announced.

import { assert } from "../../lib/assert.ts";
import { freeBytes } from "../../lib/bytes.ts";
import type { Flow, InFlightMessage } from "./backlog.ts";
import { ACCOUNT_FRACTION, WHOLE_BYTES_MAX } from "./constants.ts";
import { CHANNELS_MAX } from "./fragment.ts";

export class InFlightMessages {
  /** The oldest first. */
  readonly all = new Set<InFlightMessage>();
  /** The peer's limit in bytes, or 0 if it accepts no fragments. The driver sets it. */
  bytesMax = 0;
  /** The bytes that the link has recently sent per UNSORTED_MILLIS. A message up to this size is sent
   *  whole. */
  promptBytes = 0;
  #bytes = 0;
  /** Channel numbers that can be reused. If there are none, channels 0 to `all.size - 1` are all in use. */
  readonly #freeChannels: number[] = [];

  /** @hot Whether a message of this size is sent in fragments. */
  isLarge(size: number): boolean {
    return size > WHOLE_BYTES_MAX && size > this.promptBytes && size <= this.bytesMax;
  }

  /** Returns the in-flight message that must finish to make room for the flow's next large message, or null
   *  if there is room already. */
  obstacleFor({ backlog: { account }, nextBytes }: Flow): InFlightMessage | null {
    const own = this.all.values().find(({ flow }) => flow.backlog.account === account);
    if (own !== undefined && account.inFlightBytes + nextBytes > this.bytesMax * ACCOUNT_FRACTION) return own;
    const hasRoom = this.all.size < CHANNELS_MAX && this.#bytes + nextBytes <= this.bytesMax;
    return hasRoom ? null : (own ?? this.all.values().next().value!);
  }

  /** Removes the flow's oldest message from its list and assigns it a channel. */
  begin(flow: Flow): InFlightMessage {
    assert(flow.inFlight === null, "a flow sends one fragmented message at a time");
    assert(this.#bytes + flow.nextBytes <= this.bytesMax, "the peer has room for a fragmented message");
    const { nextNumber: number, nextSince: since } = flow;
    const message = new Uint8Array(flow.nextBytes);
    flow.take(message, 0);
    const channel = this.#freeChannels.pop() ?? this.all.size;
    assert(channel < CHANNELS_MAX, "a fragmented message has a valid channel");
    flow.inFlight = { flow, channel, message, number, since, sentBytes: 0 };
    this.all.add(flow.inFlight);
    this.#count(flow, message.length);
    return flow.inFlight;
  }

  /** Must be called after the last fragment, or when the message is abandoned. */
  end(inFlight: InFlightMessage): void {
    const { flow, channel, message } = inFlight;
    this.all.delete(inFlight);
    this.#freeChannels.push(channel);
    this.#count(flow, -message.length);
    flow.inFlight = null;
    freeBytes(message);
  }

  #count({ backlog }: Flow, bytes: number): void {
    backlog.account.inFlightBytes += bytes;
    this.#bytes += bytes;
  }
}
