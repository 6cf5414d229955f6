// The messages of one region that wait here for our own cluster. While they are too many, the region's
// connections are not read. A gateway of a busy nats-server is not read either, and the backlog then waits in
// the sender's lanes.

/** The output buffer of a connection. Sizes are in bytes. */
export interface Output {
  readonly pendingBytes: number;
  readonly pendingMax: number;
}

/** A smaller backlog is not counted, so that a region with a thousand accounts needs no long list. */
const COUNTED_BYTES_MIN = 64 * 1024;
/** One output may hold this many times its `max_pending`, whatever the budget. That is more than events can
 *  fill, and less than the size at which awaited messages are dropped. */
const OUTPUT_LIMIT = 2;

export class ClusterBacklog {
  /** Maximum bytes in all outputs together. */
  max = 0;
  /** An output counts with all its bytes, also those of other regions. */
  readonly #outputs = new Set<Output>();

  /** @hot A message of the region was written to this output. */
  note(output: Output): void {
    if (output.pendingBytes >= COUNTED_BYTES_MIN) this.#outputs.add(output);
  }

  get isFull(): boolean {
    if (this.#outputs.size === 0) return false;
    let sum = 0;
    for (const output of this.#outputs) {
      const { pendingBytes, pendingMax } = output;
      if (pendingBytes > pendingMax * OUTPUT_LIMIT) return true;
      if (pendingBytes < COUNTED_BYTES_MIN) this.#outputs.delete(output);
      else sum += pendingBytes;
    }
    return sum > this.max;
  }
}
