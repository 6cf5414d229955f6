// S2 codec in WebAssembly with a memory of its own. Input is copied into the memory, and encoded output is
// copied out of it; decoded bytes are read in place. Not available on machines without WebAssembly SIMD.

import { assert } from "../../../lib/assert.ts";
import { copyBytes } from "../../../lib/bytes.ts";
import { S2_CODE } from "./s2-code.ts";

/** Positions and sizes of the areas in the memory: see s2-layout.as. */
type Layout = Readonly<
  Record<
    | "BLOCK"
    | "BLOCK_BYTES"
    | "DECODED"
    | "DECODED_BYTES"
    | "PLAIN"
    | "PLAIN_BYTES"
    | "CHUNK"
    | "CHUNK_HEAD_BYTES"
    | "MEMORY_BYTES",
    number
  >
>;

/** See s2.as. */
interface Code {
  checksum(at: number, size: number): number;
  decode(size: number, length: number): number;
  encode(size: number, level: number): number;
}

const PAGE_BYTES = 65_536;
/** Enough for MEMORY_BYTES. */
const PAGES = 208;
const LEVELS = ["s2_uncompressed", "s2_fast", "s2_better", "s2_best"] as const;
type Level = (typeof LEVELS)[number];

export class S2Kernel {
  readonly #code: Code;
  readonly #layout: Layout;
  readonly #bytes: Uint8Array<ArrayBuffer>;

  private constructor(module: WebAssembly.Module) {
    const memory = new WebAssembly.Memory({ initial: PAGES, maximum: PAGES });
    const { exports } = new WebAssembly.Instance(module, { env: { memory } });
    this.#code = exports as unknown as Code;
    this.#layout = layoutOf(exports);
    assert(this.#layout.MEMORY_BYTES <= PAGES * PAGE_BYTES, "the memory of S2 is too small");
    this.#bytes = new Uint8Array(memory.buffer as ArrayBuffer);
  }

  /** Returns null when the machine cannot run the code. */
  static load(): S2Kernel | null {
    const code = Uint8Array.fromBase64(S2_CODE);
    if (!WebAssembly.validate(code)) return null;
    try {
      return new S2Kernel(new WebAssembly.Module(code));
    } catch {
      return null;
    }
  }

  /** @hot Returns the masked checksum of buf[from, to). */
  checksum(buf: Uint8Array, from: number, to: number): number {
    const { BLOCK, BLOCK_BYTES } = this.#layout;
    assert(to - from <= BLOCK_BYTES, "a block too large for the memory of S2");
    if (buf.buffer === this.#bytes.buffer) return this.#code.checksum(buf.byteOffset + from, to - from) >>> 0;
    copyBytes(buf, from, to, this.#bytes, BLOCK);
    return this.#code.checksum(BLOCK, to - from) >>> 0;
  }

  /** Decodes block[from, to), which begins with the decoded length `length`. The returned bytes are
   *  valid until the next call. Returns null when the block is invalid. */
  decode(block: Uint8Array, from: number, to: number, length: number): Uint8Array | null {
    const { BLOCK, BLOCK_BYTES, DECODED, DECODED_BYTES } = this.#layout;
    assert(to - from <= BLOCK_BYTES && length <= DECODED_BYTES, "a block too large for the memory of S2");
    copyBytes(block, from, to, this.#bytes, BLOCK);
    return this.#code.decode(to - from, length) === 1
      ? this.#bytes.subarray(DECODED, DECODED + length)
      : null;
  }

  /** @hot Writes buf[from, to), at most 1 MiB, as a chunk at `at` of target and returns its end. */
  encode(level: Level, buf: Uint8Array, from: number, to: number, target: Uint8Array, at: number): number {
    const { PLAIN, PLAIN_BYTES, CHUNK, CHUNK_HEAD_BYTES } = this.#layout;
    assert(to - from <= PLAIN_BYTES, "a block too large for the memory of S2");
    copyBytes(buf, from, to, this.#bytes, PLAIN);
    const size = this.#code.encode(to - from, LEVELS.indexOf(level));
    const end = copyBytes(this.#bytes, CHUNK, CHUNK + size, target, at);
    return size === CHUNK_HEAD_BYTES ? copyBytes(buf, from, to, target, end) : end;
  }
}

/** Exported constants are WebAssembly globals. */
function layoutOf(exports: WebAssembly.Instance["exports"]): Layout {
  const numbers = Object.entries(exports).flatMap(([name, value]) =>
    value instanceof WebAssembly.Global ? [[name, Number(value.value)]] : [],
  );
  return Object.fromEntries(numbers) as Layout;
}
