// Interface of the expensive parts of S2: checksums, block decoding and chunk encoding. The implementation is
// WebAssembly where the machine supports it.

export type S2Level = "s2_uncompressed" | "s2_fast" | "s2_better" | "s2_best";

/** Blocks are independent of each other, so all connections share one codec. */
export interface S2Codec {
  /** Returns the checksum of buf[from, to) as a chunk stores it: masked, 0 … 2^32 - 1. */
  checksum(buf: Uint8Array, from: number, to: number): number;
  /**
   * Decodes block[from, to) to `length` bytes. `length` is the result of decodedLength, at most
   * S2_BLOCK_BYTES_MAX. The returned bytes are valid until the next call. Returns null when the block is
   * invalid: an element is incomplete, reaches before the start or past the length, or the total differs from
   * the length.
   */
  decode(block: Uint8Array, from: number, to: number, length: number): Uint8Array | null;
  /**
   * Writes buf[from, to), at most S2_BLOCK_BYTES, as one chunk at `at` of target and returns its end. The
   * chunk is never longer than an uncompressed one.
   */
  encode(level: S2Level, buf: Uint8Array, from: number, to: number, target: Uint8Array, at: number): number;
}
