// Limits how much a session reads at a time. The link grants a number of lines before it passes input to the
// session, and afterwards collects the input that the session had to leave unread.
//
// There is no limit outside a grant. A session also reads on its own, for example when a login check
// finishes, and nobody would then collect the rest.

const UNLIMITED = Number.POSITIVE_INFINITY;

/** The fast path does not watch the time, and a large read can take it ten milliseconds. A smaller read than
 *  this is never late, because keeping its rest for another turn would cost more than forwarding it. */
const LATE_READ_BYTES = 64 * 1024;

interface TimeLimit {
  isOver(): boolean;
  readonly isSpent: boolean;
}

export class ReadAllowance {
  #lines = UNLIMITED;
  #time: TimeLimit | null = null;
  #unread: Uint8Array | null = null;
  /** The input of the current grant, after decompression. */
  #plainBytes = 0;

  // ---- for the link ----

  /** Lets the session read this many lines, or fewer if the time runs out first. */
  grant(lines: number, time: TimeLimit | null): void {
    this.#lines = lines;
    this.#time = time;
    this.#plainBytes = 0;
  }

  /** Ends the grant, and returns the number of unused lines, which is 0 or less if all were used. */
  end(): number {
    const lines = this.#lines;
    this.#lines = UNLIMITED;
    return lines;
  }

  /** Removes and returns the decoded input that the session left unread. It must be passed to the session's
   *  read() before any newer input. */
  takeUnread(): Uint8Array | null {
    const unread = this.#unread;
    this.#unread = null;
    return unread;
  }

  // ---- for the session ----

  get isLimited(): boolean {
    return this.#lines !== UNLIMITED;
  }

  get hasLines(): boolean {
    return this.#lines > 0;
  }

  /** Whether the connection has used up its time in this turn. */
  get isOutOfTime(): boolean {
    return this.#time?.isOver() === true;
  }

  /** Counts further input of this grant. Returns whether the read is now late, which means that it is large
   *  and that all connections together have used up the time of this turn. */
  isLateAfter(plainBytes: number): boolean {
    this.#plainBytes += plainBytes;
    return this.#plainBytes > LATE_READ_BYTES && this.#time?.isSpent === true;
  }

  /** @hot Uses one line. Returns false if none was left. */
  takeLine(): boolean {
    return this.#lines-- > 0;
  }

  /** @hot Accounts for work that is worth this many lines. Returns whether any lines are left. */
  spend(lines: number): boolean {
    this.#lines -= lines;
    return this.#lines > 0;
  }

  /** Gives up the rest of the grant. Call it only while `isLimited` is true. */
  stop(): void {
    this.#lines = 0;
  }

  /** Hands back the decoded input for which no lines were left. */
  leave(unread: Uint8Array): void {
    if (unread.length > 0) this.#unread = unread;
  }
}
