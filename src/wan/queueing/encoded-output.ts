// Holds a compressed connection's encoded output until the transport has taken it.

import type { Arena, ArenaBlock } from "../../lib/arena.ts";
import type { Encoder } from "../../lib/encoder.ts";

const NOTHING = new Uint8Array(0);

export class EncodedOutput {
  /** The initial `blocks` are those that were pending when encoding began, and they are sent unchanged.
   *  `plainBytes` is the size that the current blocks had before encoding. */
  constructor(
    private readonly arena: Arena,
    private readonly encoder: Encoder,
    readonly blocks: ArenaBlock[],
    public plainBytes: number,
  ) {}

  /** Encodes one chunk from the front of `block`, and advances its `from`. `blocks` must be empty. */
  encode(block: ArenaBlock): ArenaBlock {
    const { encoder } = this;
    const out: ArenaBlock = { buf: NOTHING, base: -1, from: 0, to: 0, limit: 0 };
    this.plainBytes = Math.min(block.to - block.from, encoder.chunkBytes);
    const most = encoder.maxBytes(this.plainBytes);
    this.arena.acquire(out, most, most);
    out.to = encoder.encode(block.buf, block.from, block.from + this.plainBytes, out.buf, out.from);
    block.from += this.plainBytes;
    this.blocks.push(out);
    return out;
  }

  /** Records that the transport took `count` bytes of the first block. Returns the blocks' size before
   *  encoding once all of them are sent, and 0 until then. */
  consumed(count: number): number {
    const block = this.blocks[0]!;
    block.from += count;
    if (block.from === block.to) this.arena.release(this.blocks.shift()!);
    return this.blocks.length > 0 ? 0 : this.clear();
  }

  /** Releases all blocks, and returns the size that they had before encoding. */
  clear(): number {
    const { plainBytes } = this;
    for (let block = this.blocks.pop(); block !== undefined; block = this.blocks.pop())
      this.arena.release(block);
    this.plainBytes = 0;
    return plainBytes;
  }
}
