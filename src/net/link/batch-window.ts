// Batching by the round trip: a busy link to another region gathers messages for a short window, and sends
// them in one write. Each write wakes the far Isthmus and its nats-server, which costs more than the bytes.
// A token bucket tells busy from quiet, so a message on a quiet link does not wait. See decision 65.

import { after, type Clock, type Millis, NEVER } from "../../lib/clock.ts";
import type { Session } from "../../sessions/common/session.ts";
import type { LinkInput } from "./link-input.ts";

/** The window is this part of the link's shortest round trip, and at most WINDOW_MILLIS_MAX. */
const WINDOW_SHARE = 1 / 20;
export const WINDOW_MILLIS_MAX: Millis = 4;
/** The resolution of timers. A shorter wait is left out, so a round trip below 20 ms has no window. */
const WAIT_MILLIS_MIN: Millis = 1;
/** The size of the token bucket: a quiet link makes this many writes at once, and gains one in each window.
 *  So a request does not wait because another message has just left. */
export const BURST_WRITES = 8;
/** This many bytes are sent at once, because a larger write saves nothing more. */
export const BATCH_BYTES = 64 * 1024;
/** A source that has brought this many at once is not paused, because its socket might fill. */
const UNREAD_BYTES_MAX = 128 * 1024;

export class BatchWindow {
  /** When the token bucket is full again. */
  #refilledAt: Millis = 0;
  /** When the gathered messages are sent; NEVER while none are gathered. */
  #endsAt: Millis = NEVER;
  #cancel = (): void => {};
  /** The next messages have waited in the socket of their source. */
  #hasWaited = false;
  #isSourcePaused = false;

  constructor(
    private readonly clock: Clock,
    private readonly session: Session,
    private readonly driver: { planTurn(): void; linkOf(session: Session): LinkInput | undefined },
  ) {}

  /** Call it at the end of each turn in which the session has output. Returns true if that output waits for
   *  more; otherwise the caller must flush it. */
  gathers(now: Millis): boolean {
    const { session } = this;
    const windowMillis = windowMillisOf(session);
    if (windowMillis < WAIT_MILLIS_MIN || !hasOnlyMessages(session)) return this.#end();
    const mayWait = session.egress.pendingBytes < BATCH_BYTES && !this.#hasWaited;
    if (mayWait && this.#endsAt === NEVER) this.#begin(windowMillis, now);
    if (mayWait && this.#endsAt !== NEVER && now < this.#endsAt) return true;
    // The debt is bounded, so that a link is soon quiet again after a flood of full batches.
    const latest = now + (BURST_WRITES + 1) * windowMillis;
    this.#refilledAt = Math.min(Math.max(this.#refilledAt, now) + windowMillis, latest);
    this.#hasWaited = false;
    if (session.egress.pendingBytes < UNREAD_BYTES_MAX)
      this.#pauseSource(this.#waitMillis(windowMillis, now));
    return this.#end();
  }

  /** The time until the bucket has a token. */
  #waitMillis(windowMillis: Millis, now: Millis): Millis {
    const tokenAt = this.#refilledAt - (BURST_WRITES - 1) * windowMillis;
    return Math.floor(Math.min(tokenAt - now, windowMillis));
  }

  /** If all messages come from one socket, the next ones gather there, and this process sleeps meanwhile. */
  #pauseSource(millis: Millis): void {
    const { soleSource } = this.session;
    if (soleSource === null || millis < WAIT_MILLIS_MIN || this.#isSourcePaused) return;
    const source = this.driver.linkOf(soleSource);
    if (source === undefined || source.hasDeferredInput) return;
    source.transport.pause?.();
    this.#isSourcePaused = true;
    after(this.clock, millis, () => {
      this.#isSourcePaused = false;
      this.#hasWaited = true;
      if (!source.hasDeferredInput && !source.isClosed) source.transport.resume?.();
    });
  }

  /** Opens the window until the next token, unless the bucket has one. */
  #begin(windowMillis: Millis, now: Millis): void {
    const millis = this.#waitMillis(windowMillis, now);
    if (millis < WAIT_MILLIS_MIN) return;
    this.#endsAt = now + millis;
    this.#cancel = after(this.clock, millis, this.#expired);
  }

  readonly #expired = (): void => {
    // A timer may fire slightly early by our clock.
    this.#endsAt = Number.NEGATIVE_INFINITY;
    this.session.egress.mark();
    this.driver.planTurn();
  };

  #end(): false {
    if (this.#endsAt !== NEVER) this.#cancel();
    this.#endsAt = NEVER;
    return false;
  }
}

/** Returns 0 until a PING is answered. A backlog can delay even the first PING, and the kernel forgets its
 *  shortest round trip after minutes, so the smaller of the two counts. */
function windowMillisOf({ keepalive, progress }: Session): Millis {
  const rttMillis = Math.min(keepalive.shortestMillis, progress.tcp?.shortestRttMillis ?? NEVER);
  return Math.min(rttMillis * WINDOW_SHARE, WINDOW_MILLIS_MAX);
}

/** Protocol lines and a close never wait. Neither does a backlog, which has waited for the link already. */
function hasOnlyMessages({ egress, closing, blockedSince }: Session): boolean {
  const hasBacklog = blockedSince !== NEVER || (egress.queue?.bytes ?? 0) > 0;
  return egress.pendingBytes > 0 && egress.areLinesSent && closing === null && !hasBacklog;
}
