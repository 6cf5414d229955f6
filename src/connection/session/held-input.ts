// Input that a session does not read yet, because it waits for a decision such as the login.

import type { Millis } from "../../lib/clock.ts";

export class HeldInput {
  readonly #chunks: Uint8Array[];
  #bytes: number;

  constructor(
    /** What was unread when the wait began. It is not copied. */
    readonly first: Uint8Array,
    private readonly bytesMax: number,
    /** Makes the decision when the session is resumed; null if the session ends the wait itself. */
    readonly decide: ((now: Millis) => void) | null,
  ) {
    this.#chunks = [first];
    this.#bytes = first.length;
  }

  /** Keeps a copy of the chunk. Returns false if the peer has sent more than `bytesMax`. */
  add(chunk: Uint8Array): boolean {
    this.#bytes += chunk.length;
    if (this.#bytes > this.bytesMax) return false;
    this.#chunks.push(chunk.slice());
    return true;
  }

  all(): Uint8Array {
    return Buffer.concat(this.#chunks);
  }
}
