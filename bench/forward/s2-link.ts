// S2 on a raw connection. During a measured round the sink must be cheap, so it reads only the decoded length
// of each chunk; before and after, everything is decoded and checked. Source: leafnode.md §9.3.

import { decodedLength } from "../../src/protocol/s2/s2-block.ts";
import { S2Decoder } from "../../src/protocol/s2/s2-decoder.ts";
import {
  CHECKSUM_BYTES,
  CHUNK_COMPRESSED,
  CHUNK_HEAD_BYTES,
  CHUNK_UNCOMPRESSED,
} from "../../src/protocol/s2/s2-frame.ts";
import type { Encode } from "./batch.ts";

const BLOCK_BYTES_MAX = 4 << 20;
/** Of the length at the start of a compressed block. */
const VARINT_BYTES_MAX = 5;

export class S2Link {
  /** Decoded size of the received data; only while counting. */
  plainBytes = 0;

  readonly #encode: Encode;
  readonly #onPlain: (bytes: Uint8Array) => void;
  readonly #decoder = new S2Decoder(BLOCK_BYTES_MAX);
  #counting = false;
  /** While counting: the first bytes of a chunk, the number of its missing bytes, and its decoded size. */
  readonly #head = new Uint8Array(CHUNK_HEAD_BYTES + CHECKSUM_BYTES + VARINT_BYTES_MAX);
  #headBytes = 0;
  #owed = 0;
  #owedPlain = 0;

  constructor(encode: Encode, onPlain: (bytes: Uint8Array) => void) {
    this.#encode = encode;
    this.#onPlain = onPlain;
  }

  encoded(plain: Uint8Array): Uint8Array {
    return this.#encode(plain);
  }

  get counting(): boolean {
    return this.#counting;
  }

  /** Change this only between two chunks, which is the case when everything sent has arrived. */
  set counting(on: boolean) {
    if (this.#decoder.heldBytes + this.#headBytes + this.#owed > 0) throw new Error("a chunk is under way");
    this.#counting = on;
    this.begin();
  }

  begin(): void {
    this.plainBytes = 0;
  }

  receive(bytes: Uint8Array): void {
    if (this.#counting) {
      this.#count(bytes);
      return;
    }
    const reason = this.#decoder.feed(bytes, (plain) => this.#onPlain(plain.slice()));
    if (reason !== null) throw new Error(`S2 that does not decode: ${reason}`);
  }

  #count(bytes: Uint8Array): void {
    let at = 0;
    while (at < bytes.length) {
      if (this.#owed === 0) {
        this.#head[this.#headBytes++] = bytes[at++]!;
        if (this.#headBytes < CHUNK_HEAD_BYTES || this.#headBytes < this.#wantedOfHead()) continue;
        this.#owed = CHUNK_HEAD_BYTES + this.#bodyBytes() - this.#headBytes;
        this.#owedPlain = this.#plainBytes();
        this.#headBytes = 0;
      }
      const came = Math.min(this.#owed, bytes.length - at);
      at += came;
      this.#owed -= came;
      if (this.#owed > 0) continue;
      this.plainBytes += this.#owedPlain;
      this.#owedPlain = 0;
    }
  }

  /** A compressed block has its length after the checksum. */
  #wantedOfHead(): number {
    if (this.#head[0] !== CHUNK_COMPRESSED) return CHUNK_HEAD_BYTES;
    return Math.min(CHUNK_HEAD_BYTES + this.#bodyBytes(), this.#head.length);
  }

  #bodyBytes(): number {
    return this.#head[1]! | (this.#head[2]! << 8) | (this.#head[3]! << 16);
  }

  /** Decoded size of the chunk with this head; 0 for one without data. */
  #plainBytes(): number {
    if (this.#head[0] === CHUNK_UNCOMPRESSED) return this.#bodyBytes() - CHECKSUM_BYTES;
    if (this.#head[0] !== CHUNK_COMPRESSED) return 0;
    return Math.max(0, decodedLength(this.#head, CHUNK_HEAD_BYTES + CHECKSUM_BYTES, this.#headBytes));
  }
}
