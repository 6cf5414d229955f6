// Compresses the chunks of a resumable link where that is worth its processor time.

import type { Clock, Millis } from "../../lib/clock.ts";
import type { LinkCompression } from "../../sessions/common/resumable.ts";
import { type ChunkFrame, Frame } from "./frame.ts";
import { ZstdEncoder } from "./zstd.ts";

/** Shorter chunks, such as a PING, do not become shorter. */
const LEAST_BYTES = 32;

/** A chunk that keeps more than this part of its size was not worth it: it holds compressed or random
 *  data. */
const USEFUL_RATIO = 0.9;
/** After two of them the same data probably follows, so that many chunks are sent as they are before the next
 *  attempt. The first chunk of a link is often useless alone. */
const SKIPPED_CHUNKS = 32;

/** With `auto`, links with a shorter round trip are not compressed: their bytes cost less than our time,
 *  unless they have a price. */
const NEAR_MILLIS: Millis = 5;
/** The level of `auto`: chunks become a tenth smaller than with level 1, for 30 µs more. */
const AUTO_LEVEL = 9;
const FAST_LEVEL = 1;

/** How often the level follows the link and its configuration. */
const CHOICE_MILLIS: Millis = 1_000;
/** Maximum part of this thread's time for one direction of a link. Above it, the level is lowered. */
const BUSY_SHARE = 0.1;
/** So much time may be used at once, for example for the interest that a new connection sends first. */
const BUSY_MILLIS_MAX: Millis = 1_000;
/** A lowered level stays for this long. */
const LOWERED_MILLIS: Millis = 60_000;

/** What the decision depends on. */
export interface LinkState {
  readonly setting: LinkCompression;
  readonly rttMillis: Millis;
  /** Its bytes have a price. */
  readonly isMetered: boolean;
}

export class Compression {
  #encoder: ZstdEncoder | null = null;
  #level = 0;
  /** Not above this, since a higher level took too much time. */
  #levelMax = Number.POSITIVE_INFINITY;
  #loweredAt = 0;
  #chosenAt = Number.NEGATIVE_INFINITY;
  /** Time used beyond the share. */
  #busyMillis = 0;
  #skipped = SKIPPED_CHUNKS;
  #wasUseless = false;

  constructor(private readonly clock: Clock) {}

  /** The current level; 0: chunks are sent as they are. */
  get level(): number {
    return this.#level;
  }

  /** Returns the chunk as it is sent, and its kind of frame. Valid until the next call. */
  encode(chunk: Uint8Array, link: LinkState): readonly [ChunkFrame, Uint8Array] {
    const before = this.clock.now();
    if (this.#busyMillis > BUSY_MILLIS_MAX || before - this.#chosenAt >= CHOICE_MILLIS)
      this.#choose(link, before);
    if (this.#level === 0 || chunk.length < LEAST_BYTES || this.#skipped < SKIPPED_CHUNKS) {
      this.#skipped++;
      return [Frame.Plain, chunk];
    }
    const encoded = this.#compress(chunk);
    this.#busyMillis += this.clock.now() - before;
    const isUseless = encoded[1].length > chunk.length * USEFUL_RATIO;
    if (isUseless && this.#wasUseless) this.#skipped = 0;
    this.#wasUseless = isUseless;
    return encoded;
  }

  close(): void {
    this.#encoder?.close();
    this.#encoder = null;
  }

  #choose({ setting, rttMillis, isMetered }: LinkState, now: Millis): void {
    if (this.#busyMillis > BUSY_MILLIS_MAX) {
      this.#levelMax = lower(this.#level);
      this.#loweredAt = now;
      this.#busyMillis = 0;
    } else if (now - this.#loweredAt >= LOWERED_MILLIS) this.#levelMax = Number.POSITIVE_INFINITY;
    this.#busyMillis = Math.max(0, this.#busyMillis - (now - this.#chosenAt) * BUSY_SHARE);
    this.#chosenAt = now;
    const auto = rttMillis > NEAR_MILLIS || isMetered ? AUTO_LEVEL : 0;
    const wanted = setting === "auto" ? auto : setting === "off" ? 0 : setting;
    this.#level = Math.min(wanted, this.#levelMax);
  }

  #compress(chunk: Uint8Array): readonly [ChunkFrame, Uint8Array] {
    if (this.#encoder?.level === this.#level) return [Frame.Compressed, this.#encoder.encode(chunk)];
    this.#encoder?.close();
    this.#encoder = new ZstdEncoder(this.#level);
    return [Frame.CompressedAnew, this.#encoder.encode(chunk)];
  }
}

/** The next level that takes much less time. */
function lower(level: number): number {
  return level > AUTO_LEVEL ? AUTO_LEVEL : level > FAST_LEVEL ? FAST_LEVEL : 0;
}
