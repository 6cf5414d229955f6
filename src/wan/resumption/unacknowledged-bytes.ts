// Buffers the bytes that a resumable link has sent and may have to send again.

import { assert } from "../../lib/assert.ts";
import { copyBytes, freeBytes } from "../../lib/bytes.ts";

/** Memory is allocated and released in blocks of this size. */
const BLOCK_BYTES = 65_536;
/** Released blocks are used again, because allocating one takes longer than filling it. trim() keeps this
 *  many spare blocks. */
const SPARE_BLOCKS = 4;

/** Positions are byte offsets from the start of the link. */
export class UnacknowledgedBytes {
  readonly #blocks: Uint8Array[] = [];
  readonly #spare: Uint8Array[] = [];
  /** The position of the first block's first byte. */
  #base = 0;
  /** The position of the first unacknowledged byte. */
  from = 0;
  /** The position after the last unacknowledged byte. */
  to = 0;

  get length(): number {
    return this.to - this.from;
  }

  push(bytes: Uint8Array): void {
    for (let done = 0; done < bytes.length;) {
      const at = (this.to - this.#base) % BLOCK_BYTES;
      const index = Math.floor((this.to - this.#base) / BLOCK_BYTES);
      if (index === this.#blocks.length) this.#blocks.push(this.#spare.pop() ?? new Uint8Array(BLOCK_BYTES));
      const length = Math.min(bytes.length - done, BLOCK_BYTES - at);
      const block = this.#blocks[index]!;
      assert(at + length <= block.length, "a block in use has not been freed");
      copyBytes(bytes, done, done + length, block, at);
      done += length;
      this.to += length;
    }
  }

  /** Copies `length` unacknowledged bytes from `position` to `target` at `at`. */
  copy(position: number, target: Uint8Array, at: number, length: number): void {
    const end = position + length;
    assert(this.from <= position && end <= this.to, "only unacknowledged bytes are read");
    assert(at + length <= target.length, "unacknowledged bytes fit in their target");
    for (let next = position; next < end;) {
      const offset = (next - this.#base) % BLOCK_BYTES;
      const block = this.#blocks[Math.floor((next - this.#base) / BLOCK_BYTES)]!;
      const count = Math.min(end - next, BLOCK_BYTES - offset);
      assert(offset + count <= block.length, "a block that is read has not been freed");
      copyBytes(block, offset, offset + count, target, at + next - position);
      next += count;
    }
  }

  /** Forgets everything before the position. */
  release(position: number): void {
    assert(this.from <= position && position <= this.to, "only unacknowledged bytes are released");
    this.from = position;
    // Release every block once all bytes are acknowledged, so that an idle link uses none.
    const isEmpty = this.length === 0;
    const count = isEmpty ? this.#blocks.length : Math.floor((position - this.#base) / BLOCK_BYTES);
    const released = this.#blocks.splice(0, count);
    this.#base = isEmpty ? position : this.#base + count * BLOCK_BYTES;
    for (const block of released) this.#spare.push(block);
  }

  /** Frees all blocks. The positions stay as they are, so that the bytes can be counted as lost. */
  discard(): void {
    for (const block of [...this.#blocks.splice(0), ...this.#spare.splice(0)]) freeBytes(block);
  }

  /** Frees all spare blocks beyond SPARE_BLOCKS, which are left over after a burst. */
  trim(): void {
    while (this.#spare.length > SPARE_BLOCKS) freeBytes(this.#spare.pop()!);
  }
}
