// Compresses the S2 blocks of all connections of a server. A message that goes to many leaf nodes gives each
// of them the same output, and S2 blocks do not depend on each other, so such a block is compressed once.

import { maskedCrc32c } from "./crc32c.ts";
import { snappy } from "./snappy.ts";

/** Shorter blocks are not compressed: compressing them rarely saves anything. */
const COMPRESSED_BYTES_MIN = 32;

/** How many blocks are remembered. A connection's output can span several blocks, which are all compressed
 *  before those of the next connection. */
const REMEMBERED_COUNT = 4;

export interface S2Block {
  /** Null if the block is to be sent uncompressed. */
  readonly compressed: Uint8Array | null;
  /** The masked checksum of the plain bytes. */
  readonly checksum: number;
}

class RememberedBlock implements S2Block {
  compressed: Uint8Array | null = null;
  checksum = 0;
  #plain = Buffer.alloc(0);
  #length = -1;

  /** Compares the bytes and not a hash, because the two connections may belong to different accounts. */
  equals(plain: Uint8Array): boolean {
    const { length } = plain;
    return length === this.#length && this.#plain.compare(plain, 0, length, 0, length) === 0;
  }

  set(plain: Uint8Array, compressed: Uint8Array | null): void {
    if (this.#plain.length < plain.length) this.#plain = Buffer.alloc(plain.length);
    this.#plain.set(plain);
    this.#length = plain.length;
    this.compressed = compressed;
    this.checksum = maskedCrc32c(plain, 0, plain.length);
  }
}

export class S2Compressor {
  readonly #remembered = Array.from({ length: REMEMBERED_COUNT }, () => new RememberedBlock());
  #oldest = 0;
  #compress: ReturnType<typeof snappy> | undefined;

  /** Returns the block for these bytes, which is valid until the next call. */
  blockOf(plain: Uint8Array): S2Block {
    for (const block of this.#remembered) if (block.equals(plain)) return block;
    const block = this.#remembered[this.#oldest]!;
    this.#oldest = (this.#oldest + 1) % REMEMBERED_COUNT;
    block.set(plain, this.#compressed(plain));
    return block;
  }

  /** Returns null if there is no compressor, or if compression saves too little to be worth the receiver's
   *  time. The threshold is that of the reference S2 encoder. */
  #compressed(plain: Uint8Array): Uint8Array | null {
    this.#compress ??= snappy();
    if (plain.length < COMPRESSED_BYTES_MIN || this.#compress instanceof Error) return null;
    const block = this.#compress(plain);
    return block.length <= plain.length - (plain.length >>> 5) ? block : null;
  }
}
