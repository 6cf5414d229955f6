// Streaming zstd in this thread. Compressing a message takes a few microseconds. Passing it to another thread
// and back would take ten times as long.

import { constants, createZstdCompress, createZstdDecompress } from "node:zlib";
import { assert } from "../../lib/assert.ts";
import type { ZlibCodec } from "../../lib/zlib-codec.ts";
import { CHUNK_BYTES_MAX } from "./frame.ts";

/** Maximum size of a chunk before compression. It leaves room for zstd's overhead, so that even an
 *  incompressible chunk fits in a frame. */
export const PLAIN_BYTES_MAX = 60 * 1024;

/** How far a chunk may refer back, as a power of two: 1 MiB. The receiver reserves as much. */
const WINDOW_LOG = 20;
/** The window for levels below TABLE_LEVEL: 128 KiB stays in the processor's cache, and those levels find few
 *  matches further back. */
const FAST_WINDOW_LOG = 17;
/** Size of the encoder's tables from TABLE_LEVEL on, as a power of two. By default they would take 10 MB for
 *  each connection at level 9 and 70 MB at level 19, and compress no better. Lower levels keep their default
 *  tables, which are smaller. */
const TABLE_LOG = 18;
const TABLE_LEVEL = 5;

/** Estimates of the memory of a context, in bytes: its window, its tables and its buffers. */
export const DECODER_BYTES = 1_536 * 1024;
const ENCODER_BYTES = 4_096 * 1024;
const FAST_ENCODER_BYTES = 768 * 1024;

/** Compresses the chunks of one context. */
export class ZstdEncoder {
  readonly #codec: ZlibCodec;
  readonly #out = new Uint8Array(CHUNK_BYTES_MAX);

  /** `level`: 1 to 19. */
  constructor(readonly level: number) {
    const { ZSTD_c_compressionLevel, ZSTD_c_windowLog, ZSTD_c_hashLog, ZSTD_c_chainLog } = constants;
    const tables = { [ZSTD_c_hashLog]: TABLE_LOG, [ZSTD_c_chainLog]: TABLE_LOG };
    const params = {
      [ZSTD_c_compressionLevel]: level,
      [ZSTD_c_windowLog]: level >= TABLE_LEVEL ? WINDOW_LOG : FAST_WINDOW_LOG,
      ...(level >= TABLE_LEVEL ? tables : {}),
    };
    this.#codec = createZstdCompress({ params }) as unknown as ZlibCodec;
  }

  get heldBytes(): number {
    return this.level >= TABLE_LEVEL ? ENCODER_BYTES : FAST_ENCODER_BYTES;
  }

  /** Returns the compressed chunk, which the decoder can read without the next one. Valid until the next
   *  call. */
  encode(chunk: Uint8Array): Uint8Array {
    const { _handle: handle, _writeState: state } = this.#codec;
    const out = this.#out;
    handle.writeSync(constants.ZSTD_e_flush, chunk, 0, chunk.length, out, 0, out.length);
    assert(state[0]! > 0 && state[1] === 0, "a compressed chunk fits in its frame");
    return out.subarray(0, out.length - state[0]!);
  }

  close(): void {
    this.#codec.close();
  }
}

/** Reads the chunks of one context. */
export class ZstdDecoder {
  readonly #codec: ZlibCodec;
  /** One byte larger than allowed, to detect an oversized chunk. */
  readonly #out = new Uint8Array(PLAIN_BYTES_MAX + 1);
  #isBroken = false;

  constructor() {
    const params = { [constants.ZSTD_d_windowLogMax]: WINDOW_LOG };
    this.#codec = createZstdDecompress({ params }) as unknown as ZlibCodec;
    this.#codec._handle.onerror = () => {
      this.#isBroken = true;
    };
  }

  /** Returns the plain chunk; null if it is damaged or too large. Valid until the next call. */
  decode(chunk: Uint8Array): Uint8Array | null {
    const { _handle: handle, _writeState: state } = this.#codec;
    const out = this.#out;
    handle.writeSync(constants.ZSTD_e_continue, chunk, 0, chunk.length, out, 0, out.length);
    const isWhole = state[0]! > 0 && state[1] === 0;
    return this.#isBroken || !isWhole ? null : out.subarray(0, out.length - state[0]!);
  }

  close(): void {
    this.#codec.close();
  }
}
