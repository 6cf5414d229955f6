// One direction of a simulated connection. Accepts bytes up to its window and delivers them later, in order
// but split differently.

import type { Millis } from "../../src/lib/clock.ts";
import { below, type Random } from "../../src/lib/random.ts";
import type { VirtualClock } from "./clock.ts";

export interface StreamPath {
  readonly delayMillis: Millis;
  readonly jitterMillis: Millis;
  readonly rate: number;
  readonly window: number;
  readonly stalledUntil: Millis;
  /** Takes all that fits, and reports room only when half of the window is free. Otherwise the writes to a
   *  full window become ever smaller, and megabytes take minutes. */
  readonly isForBulk?: boolean;
}

interface Chunk {
  readonly bytes: Uint8Array;
  readonly due: Millis;
}

/** One in this many writes is accepted only in part although the window has room. */
const PARTIAL_ONE_IN = 12;
/** About half the maximum number of chunks per write. */
const WRITE_CHUNKS = 16;

export class Stream {
  #queue: Chunk[] = [];
  #queuedBytes = 0;
  #lastDue: Millis = 0;
  #pumping = false;
  #wantsDrain = false;
  #finished: (() => void) | null = null;
  /** The receiver does not read. */
  #paused = false;

  constructor(
    private readonly clock: VirtualClock,
    private readonly random: Random,
    private readonly path: StreamPath,
    /** Maximum chunk size in bytes; larger if a large write would otherwise be split into too many chunks. */
    private readonly chunkMax: number,
    private readonly ears: { arrived(chunk: Uint8Array): void; drained(): void },
  ) {}

  take(buf: Uint8Array, from: number, length: number): number {
    if (this.#finished !== null) return -1;
    let taken = Math.min(length, Math.max(0, this.path.window - this.#queuedBytes));
    if (taken > 1 && !this.path.isForBulk && below(this.random, PARTIAL_ONE_IN) === 0)
      taken = 1 + below(this.random, taken);
    if (taken < length) this.#wantsDrain = true;
    const chunkMax = Math.max(this.chunkMax, taken / WRITE_CHUNKS);
    for (let at = 0; at < taken;) {
      const size = Math.min(taken - at, 1 + below(this.random, chunkMax));
      this.#push(buf.slice(from + at, from + at + size));
      at += size;
    }
    if (taken < length && taken > 0 && this.#queuedBytes < this.path.window) this.#drainSoon();
    return taken;
  }

  /** Calls `done` when all accepted bytes are delivered. */
  finish(done: () => void): void {
    this.#finished = done;
    if (this.#queue.length === 0) done();
  }

  pause(): void {
    this.#paused = true;
  }

  resume(): void {
    this.#paused = false;
    this.#pump();
  }

  get isEmpty(): boolean {
    return this.#queue.length === 0;
  }

  drop(): void {
    this.#queue = [];
    this.#queuedBytes = 0;
    this.#finished = null;
  }

  #push(bytes: Uint8Array): void {
    const { delayMillis, jitterMillis, rate } = this.path;
    const jitter = jitterMillis * (below(this.random, 1000) / 1000);
    const earliest = this.clock.now() + delayMillis + jitter;
    this.#lastDue = Math.max(this.#lastDue, earliest) + bytes.length / rate;
    this.#queue.push({ bytes, due: this.#lastDue });
    this.#queuedBytes += bytes.length;
    this.#pump();
  }

  #pump(): void {
    const head = this.#queue[0];
    if (this.#pumping || this.#paused || head === undefined) return;
    this.#pumping = true;
    this.clock.at(Math.max(head.due, this.path.stalledUntil), () => {
      this.#pumping = false;
      this.#arrive();
      this.#pump();
    });
  }

  #arrive(): void {
    const head = this.#queue[0];
    const now = this.clock.now();
    if (head === undefined || head.due > now || this.#paused || this.path.stalledUntil > now) return;
    this.#queue.shift();
    this.#queuedBytes -= head.bytes.length;
    this.ears.arrived(head.bytes);
    this.#hasRoom();
  }

  #hasRoom(): void {
    if (this.#queue.length === 0 && this.#finished !== null) return this.#finished();
    this.#drainSoon();
  }

  #drainSoon(): void {
    if (!this.#wantsDrain || (this.path.isForBulk && this.#queuedBytes > this.path.window / 2)) return;
    this.#wantsDrain = false;
    this.clock.after(0, () => this.ears.drained());
  }
}
