// Decompresses the chunks that a resumable link receives.

import type { Clock, Millis } from "../../lib/clock.ts";
import { type ChunkFrame, Frame } from "./frame.ts";
import { DECODER_BYTES, ZstdDecoder } from "./zstd.ts";

/** Maximum number of zstd contexts that the peer may begin within CONTEXTS_MILLIS. Creating a context costs
 *  as much as a hundred messages, and a well-behaved peer needs a new one only when it changes its
 *  compression level. */
const CONTEXTS_MAX = 20;
const CONTEXTS_MILLIS: Millis = 1_000;

export class Decompression {
  #decoder: ZstdDecoder | null = null;
  /** Contexts that the peer began in the current period, and when that period began. */
  #begun = 0;
  #begunSince = Number.NEGATIVE_INFINITY;

  constructor(private readonly clock: Clock) {}

  /** Returns the plain chunk, valid until the next call; null if it is damaged, or there is no memory to
   *  decode it. */
  decode(frame: ChunkFrame, chunk: Uint8Array): Uint8Array | null {
    if (frame === Frame.Plain) return chunk;
    if (frame === Frame.CompressedAnew) {
      if (!this.#mayBeginContext()) return null;
      this.#decoder?.close();
      this.#decoder = new ZstdDecoder();
    }
    return this.#decoder?.decode(chunk) ?? null;
  }

  get heldBytes(): number {
    return this.#decoder === null ? 0 : DECODER_BYTES;
  }

  close(): void {
    this.#decoder?.close();
    this.#decoder = null;
  }

  #mayBeginContext(): boolean {
    const now = this.clock.now();
    if (now - this.#begunSince >= CONTEXTS_MILLIS) {
      this.#begunSince = now;
      this.#begun = 0;
    }
    return ++this.#begun <= CONTEXTS_MAX;
  }
}
