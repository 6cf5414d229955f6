// Backoff for the fast path: decides whether trying it is worthwhile. The fast path is skipped for very short
// input, and is tried less often while its attempts forward no messages.

/** Less input than this is read as quickly by the slow path. */
const WORTH_BYTES = 16;
/** Maximum number of messages between two attempts. All messages in between take the slow path. */
const PAUSE_MAX = 7;

export class FastPathBackoff {
  #pause = 0;
  #left = 0;

  /** @hot Reports whether to try the fast path on this many bytes of input. */
  shouldTry(bytes: number): boolean {
    if (bytes < WORTH_BYTES) return false;
    if (this.#left === 0) return true;
    this.#left--;
    return false;
  }

  /** Records how many messages the fast path took. */
  record(messages: number): void {
    this.#pause = messages > 0 ? 0 : Math.min(PAUSE_MAX, this.#pause * 2 + 1);
    this.#left = this.#pause;
  }
}
