// Compresses the chunks of a resumable link, unless they do not become shorter.

import { type ChunkFrame, Frame } from "./frame.ts";
import { ZstdEncoder } from "./zstd.ts";

/** Shorter chunks, such as a PING, do not become shorter. */
const LEAST_BYTES = 32;

/** A chunk that keeps more than this part of its size was not worth it: it holds compressed or random
 *  data. */
const USEFUL_RATIO = 0.9;
/** After two of them the same data probably follows, so that many chunks are sent as they are before the next
 *  attempt. The first chunk of a link is often useless alone. */
const SKIPPED_CHUNKS = 32;

export class Compression {
  #encoder: ZstdEncoder | null = null;
  #skipped = SKIPPED_CHUNKS;
  #wasUseless = false;

  /** Returns the chunk as it is sent, and its kind of frame. Valid until the next call. At `level` 0 it is
   *  sent as it is. */
  encode(chunk: Uint8Array, level: number): readonly [ChunkFrame, Uint8Array] {
    if (level === 0 || chunk.length < LEAST_BYTES || this.#skipped < SKIPPED_CHUNKS) {
      this.#skipped++;
      return [Frame.Plain, chunk];
    }
    const isAnew = this.#encoder?.level !== level;
    if (isAnew) this.close();
    this.#encoder ??= new ZstdEncoder(level);
    const encoded = this.#encoder.encode(chunk);
    const isUseless = encoded.length > chunk.length * USEFUL_RATIO;
    if (isUseless && this.#wasUseless) this.#skipped = 0;
    this.#wasUseless = isUseless;
    return [isAnew ? Frame.CompressedAnew : Frame.Compressed, encoded];
  }

  get heldBytes(): number {
    return this.#encoder?.heldBytes ?? 0;
  }

  close(): void {
    this.#encoder?.close();
    this.#encoder = null;
  }
}
