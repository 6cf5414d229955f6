// The messages of one region that wait here for our own cluster. While there are too many, the region's
// connections are not read, just as a busy nats-server does not read its gateways. The backlog then waits in
// the sender's queue.

/** The output buffer of a connection. Sizes are in bytes. */
export interface Output {
  readonly pendingBytes: number;
  readonly pendingMax: number;
  readonly queue: { readonly isOverBound: boolean } | null;
}

/** An output with fewer pending bytes is not tracked, which keeps the set small with a thousand accounts. */
const COUNTED_BYTES_MIN = 64 * 1024;
/** The backlog is also full when one output holds this many times its `max_pending`, or its part of
 *  `max_backlog`, whatever the budget. */
const OUTPUT_LIMIT = 2;

export class ClusterBacklog {
  /** Maximum bytes in all outputs together. */
  max = 0;
  /** The outputs that hold messages of the region. All their pending bytes count, even other regions'. */
  readonly #outputs = new Set<Output>();

  /** @hot A message of the region was written to this output. */
  note(output: Output): void {
    if (output.pendingBytes >= COUNTED_BYTES_MIN) this.#outputs.add(output);
  }

  get isFull(): boolean {
    if (this.#outputs.size === 0) return false;
    let sum = 0;
    for (const output of this.#outputs) {
      const { pendingBytes, pendingMax, queue } = output;
      if (pendingBytes > pendingMax * OUTPUT_LIMIT || queue?.isOverBound === true) return true;
      if (pendingBytes < COUNTED_BYTES_MIN) this.#outputs.delete(output);
      else sum += pendingBytes;
    }
    return sum > this.max;
  }
}
