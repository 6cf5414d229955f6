// Decompresses the chunks that a resumable link receives.

import { SMALL_DECODER_BYTES } from "../../lib/limits.ts";
import { type ChunkFrame, FrameType } from "../frame.ts";
import { LARGE_DECODER_BYTES, PLAIN_BYTES_MAX, ZstdDecoder } from "./zstd.ts";

export class Decompression {
  /** Keyed by context number. */
  readonly #decoders = new Map<number, ZstdDecoder>();
  /** The output buffer. It is one byte larger than allowed, so that an oversized chunk can be detected. */
  #out: Uint8Array | null = null;
  heldBytes = 0;

  constructor(private readonly contextsMax: number) {}

  /** Returns the decompressed chunk, which is valid until the next call. Returns null if the chunk is damaged
   *  or its context number exceeds our limit. */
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
    this.#out = null;
    this.heldBytes = 0;
  }
}
