// Decompresses the chunks that a resumable link receives.

import { SMALL_DECODER_BYTES } from "../../lib/limits.ts";
import { type ChunkFrame, FrameType } from "../frame.ts";
import { LARGE_DECODER_BYTES, PLAIN_BYTES_MAX, ZstdDecoder } from "./zstd.ts";

export class Decompression {
  /** By the number of their context. */
  readonly #decoders = new Map<number, ZstdDecoder>();
  /** One byte larger than allowed, to detect an oversized chunk. */
  #out: Uint8Array | null = null;
  heldBytes = 0;

  constructor(private readonly contextsMax: number) {}

  /** Returns the plain chunk, valid until the next call; null if it is damaged, or its context is beyond
   *  those that we hold. */
  decode(frame: ChunkFrame, chunk: Uint8Array): Uint8Array | null {
    if (frame === FrameType.Plain) return chunk;
    const context = frame - FrameType.Compressed;
    if (context >= this.contextsMax) return null;
    let decoder = this.#decoders.get(context);
    if (decoder === undefined) {
      decoder = new ZstdDecoder(context);
      this.#decoders.set(context, decoder);
      this.heldBytes += context === 0 ? LARGE_DECODER_BYTES : SMALL_DECODER_BYTES;
    }
    this.#out ??= new Uint8Array(PLAIN_BYTES_MAX + 1);
    return decoder.decode(chunk, this.#out);
  }

  close(): void {
    for (const decoder of this.#decoders.values()) decoder.close();
    this.#decoders.clear();
    this.heldBytes = 0;
  }
}
