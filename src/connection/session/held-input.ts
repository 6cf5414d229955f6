// Input that a session does not read yet, because it waits for a decision such as the login, or for a change
// of its transport. A peer need not wait for either, so it is never refused for what it sends meanwhile.
// Instead, the link stops reading the socket once enough input is held.

import type { Millis } from "../../lib/clock.ts";
import { HELD_BYTES_MAX, S2_BLOCK_BYTES_MAX } from "../../lib/limits.ts";
import { DeferredInput } from "../link/deferred-input.ts";

export type Decide = (now: Millis) => void;

/** A link passes on at most one more read or decoded block once the held input is full. So this limit is
 *  reached only if the link can no longer pause, because its transport has closed. */
const UNPAUSED_BYTES_MAX = 2 * S2_BLOCK_BYTES_MAX + HELD_BYTES_MAX;

/** Every verb that carries a message ends in one of these words. */
const MESSAGE_VERB = /PUB|MSG/i;

export class HeldInput {
  readonly #input = new DeferredInput();
  #decide: Decide | null;
  #isResumed = false;
  #mayHaveMessages = false;
  /** The last two characters of the input, because a verb may span two chunks. */
  #tail = "";

  /** `first` is the input that was unread when the wait began. `decide` makes the decision when the session
   *  is resumed, and is null if the session waits for a change of its transport. */
  constructor(first: Uint8Array, decide: Decide | null) {
    this.#decide = decide;
    this.add(first);
  }

  /** Keeps a copy of the chunk. Returns false if the input has grown far beyond `isFull`. */
  add(chunk: Uint8Array): boolean {
    this.#input.push(chunk);
    if (!this.#mayHaveMessages) this.#searchForMessages(chunk);
    return this.#input.length <= UNPAUSED_BYTES_MAX;
  }

  #searchForMessages(chunk: Uint8Array): void {
    const text = this.#tail + Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length).toString("latin1");
    this.#mayHaveMessages = MESSAGE_VERB.test(text);
    this.#tail = text.slice(-2);
  }

  /** The decision that the session waits for; null if there is none, or the session has been resumed. */
  get decide(): Decide | null {
    return this.#decide;
  }

  /** Called when the wait is over, and the input only needs its time in a turn. */
  resumed(): void {
    this.#decide = null;
    this.#isResumed = true;
  }

  /** Whether the link must stop reading. Below this limit it keeps reading, because it would not notice that
   *  a paused socket has closed. */
  get isFull(): boolean {
    return !this.#isResumed && this.#input.length >= HELD_BYTES_MAX;
  }

  /** False if the input certainly has no message. Only messages still matter once a connection has
   *  closed. */
  get mayHaveMessages(): boolean {
    return this.#mayHaveMessages;
  }

  /** The memory that the input occupies, in bytes. */
  get heldBytes(): number {
    return this.#input.heldBytes;
  }

  /** Removes and returns all input. */
  take(): Uint8Array {
    return this.#input.take(this.#input.length);
  }
}
