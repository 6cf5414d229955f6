// Runs streaming zstd synchronously on this thread. Compressing a message takes a few microseconds, and
// passing it to another thread and back would take ten times as long.

import { constants, createZstdCompress, createZstdDecompress } from "node:zlib";
import { assert } from "../../lib/assert.ts";
import type { ZlibCodec } from "../../lib/zlib-codec.ts";
import { CHUNK_BYTES_MAX } from "../frame.ts";

/** Maximum size of a chunk before compression. It leaves room for zstd's overhead, so that even an
 *  incompressible chunk fits in a frame. */
export const PLAIN_BYTES_MAX = 60 * 1024;

/** The window of context 0, a link's only large compression context, as a power of two: 1 MiB. The receiver
 *  reserves the same amount of memory. */
const WINDOW_LOG = 20;
/** The window for levels below TABLE_LEVEL: 128 KiB stays in the processor's cache, and those levels find few
 *  matches further back. */
const FAST_WINDOW_LOG = 17;
/** Size of the encoder's tables from TABLE_LEVEL on, as a power of two. By default they would take 10 MB for
 *  each connection at level 9 and 70 MB at level 19, and compress no better. Lower levels keep their default
 *  tables, which are smaller. */
const TABLE_LOG = 18;
const TABLE_LEVEL = 5;

/** The window and table sizes of every context except context 0: 8 KiB and 2,048 entries. A link may have a
 *  hundred such contexts, and their chunks come out about a tenth larger. */
const SMALL_WINDOW_LOG = 13;
const SMALL_TABLE_LOG = 11;

/** Estimates of the memory of context 0, in bytes: its window, its tables and its buffers. */
export const LARGE_DECODER_BYTES = 1_536 * 1024;
const ENCODER_BYTES = 4_096 * 1024;
const FAST_ENCODER_BYTES = 768 * 1024;

/** Makes the stream's own buffer as small as possible, because writeSync() does not use it. */
const UNUSED_BUFFER = { chunkSize: constants.Z_MIN_CHUNK };

/** The output buffer that all encoders share. */
const OUT = new Uint8Array(CHUNK_BYTES_MAX);

/** Compresses the chunks of one context. */
export class ZstdEncoder {
  #codec: ZlibCodec;
  #hasHistory = false;

  /** `level` is from 1 to 19. */
  constructor(
    public level: number,
    private readonly context = 0,
  ) {
    this.#codec = encoderOf(level, context);
  }

  /** An estimate of the encoder's memory, which is valid only for context 0. */
  get heldBytes(): number {
    return this.level >= TABLE_LEVEL ? ENCODER_BYTES : FAST_ENCODER_BYTES;
  }

  /** Returns the compressed chunk, which the decoder can read without waiting for the next chunk. The result
   *  is valid until the next call to any encoder. If `isNew` is set or the level changes, the zstd frame is
   *  ended first, so that both sides forget all earlier chunks. */
  encode(chunk: Uint8Array, level = this.level, isNew = false): Uint8Array {
    const ends = this.#hasHistory && (isNew || level !== this.level);
    const at = ends ? this.#write(constants.ZSTD_e_end, chunk, 0, 0) : 0;
    if (level !== this.level) {
      this.#codec.close();
      this.#codec = encoderOf(level, this.context);
      this.level = level;
    }
    this.#hasHistory = true;
    return OUT.subarray(0, this.#write(constants.ZSTD_e_flush, chunk, chunk.length, at));
  }

  /** Compresses the first `length` bytes of the chunk to OUT[at…), and returns the new end. */
  #write(flush: number, chunk: Uint8Array, length: number, at: number): number {
    const { _handle: handle, _writeState: state } = this.#codec;
    handle.writeSync(flush, chunk, 0, length, OUT, at, OUT.length - at);
    assert(state[0]! > 0 && state[1] === 0, "a compressed chunk fits in its frame");
    return OUT.length - state[0]!;
  }

  close(): void {
    this.#codec.close();
  }
}

function encoderOf(level: number, context: number): ZlibCodec {
  const { ZSTD_c_compressionLevel, ZSTD_c_windowLog, ZSTD_c_hashLog, ZSTD_c_chainLog } = constants;
  const large = level >= TABLE_LEVEL ? [WINDOW_LOG, TABLE_LOG] : [FAST_WINDOW_LOG];
  const [windowLog, tableLog] = context === 0 ? large : [SMALL_WINDOW_LOG, SMALL_TABLE_LOG];
  const tables = tableLog === undefined ? {} : { [ZSTD_c_hashLog]: tableLog, [ZSTD_c_chainLog]: tableLog };
  const params = { [ZSTD_c_compressionLevel]: level, [ZSTD_c_windowLog]: windowLog!, ...tables };
  return createZstdCompress({ params, ...UNUSED_BUFFER }) as unknown as ZlibCodec;
}

/** Decompresses the chunks of one context. */
export class ZstdDecoder {
  readonly #codec: ZlibCodec;
  #isBroken = false;

  constructor(context: number) {
    const params = { [constants.ZSTD_d_windowLogMax]: context === 0 ? WINDOW_LOG : SMALL_WINDOW_LOG };
    this.#codec = createZstdDecompress({ params, ...UNUSED_BUFFER }) as unknown as ZlibCodec;
    this.#codec._handle.onerror = () => {
      this.#isBroken = true;
    };
  }

  /** Decompresses a chunk into `out` and returns the used range. Returns null if the chunk is damaged or
   *  would fill `out` completely. */
  decode(chunk: Uint8Array, out: Uint8Array): Uint8Array | null {
    const { _handle: handle, _writeState: state } = this.#codec;
    handle.writeSync(constants.ZSTD_e_continue, chunk, 0, chunk.length, out, 0, out.length);
    const isWhole = state[0]! > 0 && state[1] === 0;
    return this.#isBroken || !isWhole ? null : out.subarray(0, out.length - state[0]!);
  }

  close(): void {
    this.#codec.close();
  }
}
