// The output buffers to which the fast path writes. During a run, the fast path borrows the current block of
// each buffer that it writes to. It returns the blocks before any other code writes to those buffers.

import type { Session } from "../../../connection/session/session.ts";
import { assert } from "../../../lib/assert.ts";
import type { Millis } from "../../../lib/clock.ts";
import { Count } from "../../../lib/counters.ts";
import { LARGE_BLOCK_BYTES } from "../../../lib/limits.ts";
import type { MessageSource } from "../../../wan/queueing/source.ts";
import type { FastPathMemory } from "./memory.ts";

export class OutputBuffers {
  /** The sessions by record number. Record 0 is unused. */
  readonly #sessions: (Session | undefined)[] = [undefined];
  readonly #numbers = new Map<Session, number>();
  readonly #free: number[] = [];
  /** Record numbers of closed sessions. They cannot be reused yet, because plans may still refer to them. */
  readonly #retired: number[] = [];
  /** The record numbers of the output buffers whose block the fast path currently holds. */
  readonly #held: number[] = [];
  /** True if the fast path could not get an output block that WebAssembly can write to. Output should then be
   *  flushed, to free blocks. */
  outOfBlocks = false;

  constructor(private readonly memory: FastPathMemory) {
    memory.acquire = (output, size) => this.#acquire(output, size);
  }

  /** Returns the address of the session's output buffer record, and creates the record if needed. Returns 0
   *  if all records are in use. */
  addressOf(session: Session): number {
    const { OUTPUTS, OUTPUT_BYTES, OUTPUT_COUNT } = this.memory.layout;
    let number = this.#numbers.get(session);
    if (number === undefined) {
      number = this.#free.pop() ?? this.#sessions.length;
      if (number >= OUTPUT_COUNT) return 0;
      assert(this.#sessions[number] === undefined, "an output buffer record belongs to one session");
      this.#sessions[number] = session;
      this.#numbers.set(session, number);
    }
    return OUTPUTS + number * OUTPUT_BYTES;
  }

  /** Retires the record of a closed session, so that nothing more is written to its output buffer. */
  close(session: Session): void {
    const number = this.#numbers.get(session);
    if (number === undefined) return;
    this.#numbers.delete(session);
    this.#sessions[number] = undefined;
    this.#retired.push(number);
  }

  /** Whether enough sessions have closed to make it worth clearing the cache, so that their records can be
   *  reused. */
  get hasManyRetired(): boolean {
    return this.#retired.length > this.memory.layout.OUTPUT_COUNT / 4;
  }

  /** Makes the records of closed sessions reusable. Call it only when no plan refers to any record. */
  reuseClosed(): void {
    this.#free.push(...this.#retired.splice(0));
  }

  /** @hot Returns all held blocks and counts what was written. */
  release(source: MessageSource, now: Millis): void {
    const { words, layout } = this.memory;
    const held = this.#held;
    for (let i = 0; i < held.length; i++) {
      const number = held[i]!;
      const at = (layout.OUTPUTS + number * layout.OUTPUT_BYTES) >> 2;
      this.#sessions[number]!.egress.to = words[at]! - layout.ARENA;
      this.#count(number);
      source.deliveredTo(this.#sessions[number]!, now);
    }
    held.length = 0;
  }

  #acquire(output: number, size: number): boolean {
    const { words, layout } = this.memory;
    const number = (output - layout.OUTPUTS) / layout.OUTPUT_BYTES;
    const session = this.#sessions[number];
    if (session === undefined || session.egress.full) return false;
    // Leave output larger than a block to the slow path, which checks the peer's pending limit after each
    // line.
    if (size > LARGE_BLOCK_BYTES) {
      this.outOfBlocks = true;
      return false;
    }
    const { egress } = session;
    const at = output >> 2;
    const isHeld = words[at] !== 0;
    if (isHeld) egress.to = words[at]! - layout.ARENA;
    egress.reserve(size);
    // WebAssembly can write only to blocks in its own memory (the arena). The slow path fills other blocks.
    const isInArena = egress.base >= 0;
    if (!isInArena) this.outOfBlocks = true;
    if (isInArena || isHeld) {
      words[at] = isInArena ? egress.to + layout.ARENA : 0;
      words[at + (layout.OUTPUT_LIMIT >> 2)] = isInArena ? egress.limit + layout.ARENA : 0;
    }
    if (!isInArena && isHeld) {
      this.#count(number);
      this.#held.splice(this.#held.indexOf(number), 1);
    } else if (isInArena && !isHeld) this.#held.push(number);
    return isInArena;
  }

  /** @hot Counts what the fast path wrote, after it has returned the block. */
  #count(number: number): void {
    const { words, layout } = this.memory;
    const at = (layout.OUTPUTS + number * layout.OUTPUT_BYTES) >> 2;
    const { egress, counters } = this.#sessions[number]!;
    egress.mark();
    counters[Count.OutMessages]! += words[at + (layout.OUTPUT_MESSAGES >> 2)]!;
    counters[Count.OutBytes]! += words[at + (layout.OUTPUT_PAYLOAD_BYTES >> 2)]! >>> 0;
    words.fill(0, at, at + (layout.OUTPUT_BYTES >> 2));
  }
}
