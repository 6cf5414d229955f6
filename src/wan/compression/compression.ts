// Compresses the chunks of a resumable link, each in the context of its owner (see line-owners.ts). A context
// that changes hands starts empty, so too few contexts cost bytes, but reveal nothing.

import { type ChunkFrame, FrameType } from "../frame.ts";
import { type LineOwners, NOBODY } from "./line-owners.ts";
import { ZstdEncoder } from "./zstd.ts";

/** Chunks below this size, such as a PING, are not compressed, because they would not shrink. */
const LEAST_BYTES = 32;
/** Chunks below this size shrink only with a history, so they take no context from an active owner. Those of
 *  the system account, such as the heartbeats of Raft, take none at all. */
const SMALL_BYTES = 256;
/** An owner is active if one of this many last chunks was its own. */
const ACTIVE_CHUNKS = 4_096;

/** Compression was useless if a chunk keeps more than this fraction of its size: it holds compressed or
 *  random data. */
const USEFUL_RATIO = 0.9;
/** After two incompressible chunks in a row, this many are sent uncompressed before the next attempt. A
 *  single incompressible chunk is not enough evidence, because the first chunk of a context often compresses
 *  badly. */
const SKIPPED_CHUNKS = 32;

/** Context 0 is the large one. It goes to an owner that has written more than half of this many bytes. */
const PERIOD_BYTES = 1024 * 1024;

/** The small encoders that all links of a process may still create, of less than 100 KiB each. */
export class EncoderPool {
  free = 512;
}

class Context {
  owner = NOBODY;
  /** The number of the owner's last chunk. */
  usedAt = 0;
  /** The owner's bytes in this period. */
  bytes = 0;
  encoder: ZstdEncoder | null = null;
  #isNew = true;
  #skipsLeft = 0;
  #wasUseless = false;

  constructor(readonly number: number) {}

  giveTo(owner: string): void {
    this.owner = owner;
    this.#isNew = true;
    this.#wasUseless = false;
    this.#skipsLeft = this.bytes = 0;
  }

  /** Returns null if the chunk should be sent as it is. */
  encode(chunk: Uint8Array, level: number): Uint8Array | null {
    if (this.owner === NOBODY) this.#isNew = true;
    else if (this.#skipsLeft > 0) {
      this.#skipsLeft--;
      return null;
    }
    this.encoder ??= new ZstdEncoder(level, this.number);
    const encoded = this.encoder.encode(chunk, level, this.#isNew);
    const isUseless = encoded.length > chunk.length * USEFUL_RATIO;
    if (isUseless && this.#wasUseless) this.#skipsLeft = SKIPPED_CHUNKS;
    this.#wasUseless = isUseless;
    this.#isNew = false;
    this.bytes += chunk.length;
    return encoded;
  }
}

export class Compression {
  /** How many contexts the peer holds. */
  contextsMax = 1;
  /** The kind of frame for the last result of encode(). */
  frame: ChunkFrame = FrameType.Compressed;
  /** By number. */
  readonly #contexts: Context[] = [];
  readonly #byOwner = new Map<string, Context>();
  #chunks = 0;
  #periodBytes = 0;

  constructor(private readonly pool: EncoderPool) {}

  /** Returns the compressed chunk, valid until any link compresses the next; null if it should be sent as it
   *  is. `level`: 1 to 19. */
  encode(chunk: Uint8Array, level: number, of: Pick<LineOwners, "owner" | "isSystem">): Uint8Array | null {
    const { owner, isSystem } = of;
    const isSmall = chunk.length < SMALL_BYTES;
    if (chunk.length < LEAST_BYTES || (isSmall && owner === NOBODY)) return null;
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

  /** Finds a context for an owner that has none: an idle one, a new one, or the least recently used. */
  #take(owner: string, isSmall: boolean): Context | null {
    const contexts = this.#contexts;
    let context = contexts[0];
    for (const other of contexts) if (other.usedAt < context!.usedAt) context = other;
    const isIdle = context !== undefined && this.#chunks - context.usedAt > ACTIVE_CHUNKS;
    // A link takes no more than it leaves in the pool, so that the first links do not take everything.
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

  /** The small encoders do not count: the pool bounds them, and no peer should be closed for them. */
  get heldBytes(): number {
    return this.#contexts[0]?.encoder?.heldBytes ?? 0;
  }

  close(): void {
    this.pool.free += Math.max(0, this.#contexts.length - 1);
    for (const { encoder } of this.#contexts.splice(0)) encoder?.close();
    this.#byOwner.clear();
  }
}
