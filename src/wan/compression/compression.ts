// Compresses the chunks of a resumable link. Each owner of lines, usually an account, has its own compression
// context (see line-owners.ts). A context is emptied when it passes to another owner, so a shortage of
// contexts worsens the compression but reveals nothing.

import { type ChunkFrame, FrameType } from "../frame.ts";
import { type LineOwners, NOBODY } from "./line-owners.ts";
import { ZstdEncoder } from "./zstd.ts";

/** Chunks below this size, such as a PING, are not compressed, because they would not shrink. */
const COMPRESSED_BYTES_MIN = 32;
/** A chunk below this size shrinks only in a context that has seen earlier data, so it is not worth taking a
 *  context from an active owner. The system account's small chunks, such as Raft heartbeats, are never
 *  assigned a context. */
const SMALL_BYTES = 256;
/** The number of most recent chunks in which an owner must have written to count as active. */
const ACTIVE_CHUNKS = 4_096;

/** A chunk counts as incompressible if it keeps more than this fraction of its size. */
const USEFUL_RATIO = 0.9;
/** After two incompressible chunks in a row, this many are sent uncompressed before the next attempt. A
 *  single incompressible chunk is not enough evidence, because the first chunk of a context often compresses
 *  badly. */
const SKIPPED_CHUNKS = 32;

/** Context 0 has a much larger window than the others. After each period of this many bytes, it passes to the
 *  owner that wrote more than half of them, if there is one. */
const PERIOD_BYTES = 1024 * 1024;

/** Counts how many more small encoders the process's links may create. Each takes less than 100 KiB. */
export class EncoderPool {
  free = 512;
}

class Context {
  owner = NOBODY;
  /** The sequence number of the owner's latest chunk. */
  usedAt = 0;
  /** The bytes that the owner has written in the current period. */
  bytes = 0;
  encoder: ZstdEncoder | null = null;
  #isNew = true;
  #skipsLeft = 0;
  #wasIncompressible = false;

  constructor(readonly number: number) {}

  giveTo(owner: string): void {
    this.owner = owner;
    this.#isNew = true;
    this.#wasIncompressible = false;
    this.#skipsLeft = this.bytes = 0;
  }

  /** Returns null if the chunk should be sent uncompressed. */
  encode(chunk: Uint8Array, level: number): Uint8Array | null {
    if (this.owner === NOBODY) this.#isNew = true;
    else if (this.#skipsLeft > 0) {
      this.#skipsLeft--;
      return null;
    }
    this.encoder ??= new ZstdEncoder(level, this.number);
    const encoded = this.encoder.encode(chunk, level, this.#isNew);
    const isIncompressible = encoded.length > chunk.length * USEFUL_RATIO;
    if (isIncompressible && this.#wasIncompressible) this.#skipsLeft = SKIPPED_CHUNKS;
    this.#wasIncompressible = isIncompressible;
    this.#isNew = false;
    this.bytes += chunk.length;
    return encoded;
  }
}

export class Compression {
  /** The number of contexts for which the peer is willing to hold decoders. */
  contextsMax = 1;
  /** The frame type for the latest result of encode(). */
  frame: ChunkFrame = FrameType.Compressed;
  /** Indexed by context number. */
  readonly #contexts: Context[] = [];
  readonly #byOwner = new Map<string, Context>();
  #chunks = 0;
  #periodBytes = 0;

  constructor(private readonly pool: EncoderPool) {}

  /** Compresses a chunk at a `level` from 1 to 19. The result is valid until any link compresses its next
   *  chunk. Returns null if the chunk should be sent uncompressed. */
  encode(chunk: Uint8Array, level: number, of: Pick<LineOwners, "owner" | "isSystem">): Uint8Array | null {
    const { owner, isSystem } = of;
    const isSmall = chunk.length < SMALL_BYTES;
    if (chunk.length < COMPRESSED_BYTES_MIN || (isSmall && owner === NOBODY)) return null;
    if (this.#periodBytes >= PERIOD_BYTES) this.#endPeriod();
    this.#chunks++;
    const context = this.#byOwner.get(owner) ?? (isSmall && isSystem ? null : this.#take(owner, isSmall));
    if (context === null) return null;
    context.usedAt = this.#chunks;
    this.frame = FrameType.Compressed + context.number;
    const encoded = context.encode(chunk, level);
    if (encoded !== null) this.#periodBytes += chunk.length;
    return encoded;
  }

  /** Assigns a context to an owner that has none. It prefers an idle context, then a new one, and then the
   *  least recently used. Returns null rather than evict an active owner for a small chunk. */
  #take(owner: string, isSmall: boolean): Context | null {
    const contexts = this.#contexts;
    let context = contexts[0];
    for (const other of contexts) if (other.usedAt < context!.usedAt) context = other;
    const isIdle = context !== undefined && this.#chunks - context.usedAt > ACTIVE_CHUNKS;
    // A link may take only as many encoders as remain in the shared EncoderPool. Otherwise the first links
    // could take them all.
    const mayGrow = contexts.length < this.contextsMax && contexts.length <= this.pool.free;
    if (context === undefined || (mayGrow && !isIdle)) {
      if (context !== undefined) this.pool.free--;
      context = new Context(contexts.length);
      contexts.push(context);
    } else if (isSmall && !isIdle && context.owner !== NOBODY) return null;
    else this.#byOwner.delete(context.owner);
    this.#give(context, owner);
    return context;
  }

  #give(context: Context, owner: string): void {
    context.giveTo(owner);
    this.#byOwner.set(owner, context);
  }

  #endPeriod(): void {
    const large = this.#contexts[0]!;
    const busiest = this.#contexts.find(({ bytes }) => bytes > this.#periodBytes / 2) ?? large;
    for (const context of this.#contexts) context.bytes = 0;
    this.#periodBytes = 0;
    if (busiest === large) return;
    const { owner } = large;
    this.#give(large, busiest.owner);
    this.#give(busiest, owner);
    [large.usedAt, busiest.usedAt] = [busiest.usedAt, large.usedAt];
  }

  /** The memory of context 0's encoder. The other, small encoders are not counted: the shared EncoderPool
   *  already limits them, and no peer should be disconnected because of them. */
  get heldBytes(): number {
    return this.#contexts[0]?.encoder?.heldBytes ?? 0;
  }

  close(): void {
    this.pool.free += Math.max(0, this.#contexts.length - 1);
    for (const { encoder } of this.#contexts.splice(0)) encoder?.close();
    this.#byOwner.clear();
  }
}
