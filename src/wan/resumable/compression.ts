// Compresses the chunks of a resumable link, unless they do not become shorter.

import { type ChunkFrame, Frame } from "./frame.ts";
import { ZstdEncoder } from "./zstd.ts";

/** Chunks below this size, such as a PING, are not compressed, because they would not shrink. */
const LEAST_BYTES = 32;

/** Compression was useless if a chunk keeps more than this fraction of its size: it holds compressed or
 *  random data. */
const USEFUL_RATIO = 0.9;
/** After two incompressible chunks in a row, this many are sent uncompressed before the next attempt. A
 *  single incompressible chunk is not enough evidence, because the first chunk of a link often compresses
 *  badly. */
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
