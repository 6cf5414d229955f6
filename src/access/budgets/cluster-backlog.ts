// Tracks one region's messages that are waiting to be written to the local cluster. While there are too many,
// the region's connections are not read, just as a busy nats-server does not read its gateways. Further
// messages then wait in the sender's queue.

/** The output buffer of a connection. Sizes are in bytes. */
export interface Output {
  readonly pendingBytes: number;
  /** The memory of the pending bytes, including their bookkeeping. */
  readonly heldBytes: number;
  readonly pendingMax: number;
  readonly queue: { readonly isOverBound: boolean } | null;
}

/** An output with fewer pending bytes is not tracked, which keeps the set small with a thousand accounts. */
const COUNTED_BYTES_MIN = 64 * 1024;
/** The backlog counts as full if a single output holds more than this multiple of its `max_pending`, even if
 *  the region's budget has room. */
const PENDING_MAX_MULTIPLE = 2;

export class ClusterBacklog {
  /** The maximum memory in bytes of all outputs together. */
  max = 0;
  /** The outputs that hold the region's messages. All their pending bytes count, even those from other
   *  regions. */
  readonly #outputs = new Set<Output>();

  /** @hot Records that one of the region's messages was written to this output. */
  note(output: Output): void {
    if (output.pendingBytes >= COUNTED_BYTES_MIN) this.#outputs.add(output);
  }

  get isFull(): boolean {
    if (this.#outputs.size === 0) return false;
    let sum = 0;
    for (const output of this.#outputs) {
      const { pendingBytes, pendingMax, queue } = output;
      if (pendingBytes > pendingMax * PENDING_MAX_MULTIPLE || queue?.isOverBound === true) return true;
      if (pendingBytes < COUNTED_BYTES_MIN) this.#outputs.delete(output);
      else sum += output.heldBytes;
    }
    return sum > this.max;
  }
}
