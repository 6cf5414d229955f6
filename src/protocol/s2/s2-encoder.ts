// Encoder that writes plain bytes as a continuous S2 stream, one chunk for each block. Source: leafnode.md
// §9.3, §9.5.

import { copyBytes } from "../../lib/bytes.ts";
import { S2_BLOCK_BYTES } from "../../lib/limits.ts";
import type { S2Codec, S2Level } from "./s2-codec.ts";
import {
  CHECKSUM_BYTES,
  CHUNK_HEAD_BYTES,
  CHUNK_IDENTIFIER,
  IDENTIFIER_BYTES,
  S2_IDENTIFIER,
  writeHead,
} from "./s2-frame.ts";

/** s2_best takes up to 0.1 µs a byte. In these chunks, JSON stays 3 % larger than in those of 512 KiB. */
const BEST_CHUNK_BYTES = 128 * 1024;

export class S2Encoder {
  /** Plain bytes received. */
  inBytes = 0;
  /** Encoded bytes written. */
  outBytes = 0;
  #identified = false;

  /** `level` may be changed between two calls. */
  constructor(
    public level: S2Level,
    private readonly codec: S2Codec,
  ) {}

  /** Bytes that take about ten milliseconds at most. */
  get chunkBytes(): number {
    return this.level === "s2_best" ? BEST_CHUNK_BYTES : S2_BLOCK_BYTES;
  }

  /** Returns the maximum encoded size of `length` bytes. */
  maxBytes(length: number): number {
    const blocks = Math.ceil(length / S2_BLOCK_BYTES);
    return CHUNK_HEAD_BYTES + IDENTIFIER_BYTES + blocks * (CHUNK_HEAD_BYTES + CHECKSUM_BYTES) + length;
  }

  /** @hot Writes buf[from, to) as chunks at `at` of target, which must have room for maxBytes. Returns the
   *  new end. The receiver can decode all of it at once. */
  encode(buf: Uint8Array, from: number, to: number, target: Uint8Array, at: number): number {
    let d = at;
    if (!this.#identified) {
      d = writeHead(target, d, CHUNK_IDENTIFIER, IDENTIFIER_BYTES);
      d = copyBytes(S2_IDENTIFIER, 0, IDENTIFIER_BYTES, target, d);
      this.#identified = true;
    }
    for (let s = from; s < to; ) {
      const end = Math.min(s + S2_BLOCK_BYTES, to);
      d = this.codec.encode(this.level, buf, s, end, target, d);
      s = end;
    }
    this.inBytes += to - from;
    this.outBytes += d - at;
    return d;
  }
}
