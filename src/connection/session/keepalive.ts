// Keeps track of one connection's PINGs and PONGs. It schedules the next PING, detects a stale peer, and
// measures the round-trip time.

import { type Millis, NEVER } from "../../lib/clock.ts";
import type { SessionLink } from "./session-link.ts";

export type KeepaliveAction = "none" | "ping" | "pong" | "stale";

/** Number of round trips that are kept. `distanceMillis` is the shortest of them. */
const SAMPLES_MAX = 4;

interface Input {
  readonly lastActivity: Millis;
  readonly link: SessionLink;
  readonly awaitsRoom: boolean;
}

/** Returns when the peer last showed that it is alive; any received byte counts. Time during which we do not
 *  read the connection is not counted as silence of the peer. */
export function aliveAt({ lastActivity, link, awaitsRoom }: Input, now: Millis): Millis {
  return awaitsRoom ? now : Math.min(now, Math.max(lastActivity, link.deferredAt));
}

interface Output {
  readonly egress: Readonly<Record<"sentBytes" | "pendingBytes" | "bytesBeforeLines", number>>;
  readonly link: SessionLink;
}

/** Returns the output position at which all control lines written so far will have been sent. */
export function endOfLines({ egress }: Output): number {
  return egress.sentBytes + egress.bytesBeforeLines;
}

/** Whether the output before `position` is still waiting for our own process to flush it, rather than for the
 *  peer to read it. Such a wait must not be counted as silence of the peer. */
export function awaitsFlush({ egress, link }: Output, position: number): boolean {
  return link.blockedSince === NEVER && egress.sentBytes < position && egress.pendingBytes > 0;
}

export class Keepalive {
  /** When the next PING is due. */
  #pingAt: Millis = NEVER;
  /** When to answer the peer's PING; NEVER if there is nothing to answer. */
  #pongAt: Millis = NEVER;
  #unanswered = 0;
  /** The sequence number of the last PING that due() asked for. */
  #ownPing = 0;
  /** When the transport took the last PING. The round trip is measured from then, so it excludes the time
   *  that the PING waited behind other output. */
  #pingSentAt: Millis = NEVER;
  readonly #samples: Millis[] = [];
  /** The shortest round trip of this connection in milliseconds; 0 before the first. */
  shortestMillis: Millis = 0;
  /** The number of PINGs sent on this connection, and the number of PONGs received. */
  pings = 0;
  pongs = 0;
  /** The sequence number of the last PING whose PONG must confirm that the peer has read all earlier output;
   *  see asked(). */
  #syncPing = 0;
  /** The sequence number of the PING whose delay is being measured for monitoring; 0 for none. One PING is
   *  timed at a time. Its PONG is recognized by counting, so it may arrive after further PINGs were sent. */
  #timedPing = 0;
  #timedSentAt: Millis = NEVER;
  /** The delays of the last two timed PINGs. */
  #lastDelay: Millis = 0;
  #earlierDelay: Millis = 0;

  constructor(
    private intervalMillis: Millis,
    private unansweredMax: number,
  ) {}

  /** Changes the interval and limit. The next PING is due earlier if the new interval requires it. */
  changeInterval(intervalMillis: Millis, unansweredMax: number, now: Millis): void {
    this.intervalMillis = intervalMillis;
    this.unansweredMax = unansweredMax;
    if (this.#pingAt !== NEVER) this.#pingAt = Math.min(this.#pingAt, now + intervalMillis);
  }

  get deadline(): Millis {
    return Math.min(this.#pingAt, this.#pongAt);
  }

  /** Schedules the first PING after `delayMillis`. */
  start(now: Millis, delayMillis: Millis): void {
    this.#pingAt = now + delayMillis;
  }

  /** Schedules the PONG for the peer's PING. */
  answerAt(at: Millis): void {
    this.#pongAt = at;
  }

  /** Whether an answer is scheduled. */
  get owesPong(): boolean {
    return this.#pongAt !== NEVER;
  }

  stop(): void {
    this.#pingAt = this.#pongAt = NEVER;
  }

  /** Returns what to do at or after the deadline. After "ping", the caller sends PING and calls `sent`. A
   *  peer that sent anything within the interval is not stale: its PONG is queued behind other data. */
  due(now: Millis, lastActivity: Millis = Number.NEGATIVE_INFINITY): KeepaliveAction {
    if (now >= this.#pongAt) {
      this.#pongAt = NEVER;
      return "pong";
    }
    if (now < this.#pingAt) return "none";
    if (this.#unanswered >= this.unansweredMax && now - lastActivity >= this.intervalMillis) {
      this.stop();
      return "stale";
    }
    this.#pingAt = now + this.intervalMillis;
    return "ping";
  }

  /** Whether the peer has left so many PINGs unanswered that only its other input keeps it from being
   *  stale. */
  get isOverdue(): boolean {
    return this.#unanswered > this.unansweredMax;
  }

  /** Counts a PING that was written, for any reason. Pass `syncs` to learn when the peer has read all earlier
   *  output: `isSynced` is then false until the peer answers this PING. */
  asked(syncs = false): void {
    this.pings++;
    if (syncs) this.#syncPing = this.pings;
  }

  /** Whether the peer has answered the last PING that was sent with `syncs`. */
  get isSynced(): boolean {
    return this.pongs >= this.#syncPing;
  }

  /** Records that the keepalive PING which due() asked for was written. */
  sent(): void {
    this.#unanswered++;
    this.#ownPing = this.pings;
    this.#timedPing ||= this.pings;
    this.#pingSentAt = NEVER;
  }

  /** Records that the transport has taken all control lines, including the PING. */
  flushed(now: Millis): void {
    if (this.#pingSentAt === NEVER && this.#unanswered > 0) this.#pingSentAt = now;
    if (this.#timedPing !== 0) this.#timedSentAt = Math.min(this.#timedSentAt, now);
  }

  /** Handles a PONG. Returns true if it gave a round-trip measurement. There is none if several PINGs were
   *  unanswered, because the PONG may belong to an earlier one. */
  pong(now: Millis): boolean {
    this.pongs++;
    if (this.#timedPing !== 0 && this.pongs >= this.#timedPing) {
      this.#earlierDelay = this.#lastDelay;
      this.#lastDelay = Math.max(0, now - this.#timedSentAt);
      this.stopTiming();
    }
    const measured = this.#unanswered === 1 && this.#pingSentAt !== NEVER && this.pongs >= this.#ownPing;
    if (measured) {
      const millis = Math.max(0, now - this.#pingSentAt);
      this.shortestMillis = this.#samples.length === 0 ? millis : Math.min(this.shortestMillis, millis);
      this.#samples.push(millis);
      if (this.#samples.length > SAMPLES_MAX) this.#samples.shift();
    }
    this.#unanswered = 0;
    this.#pingSentAt = NEVER;
    return measured;
  }

  /** Stops measuring the delay of the timed PING. The next PING is timed instead. */
  stopTiming(): void {
    this.#timedPing = 0;
    this.#timedSentAt = NEVER;
  }

  /** Returns the smaller delay of two consecutive timed PINGs. If the later PING is still unanswered, its
   *  delay is the time that it has waited so far. A short stall or a silent peer affects only one timed PING,
   *  and so does not raise the result. */
  steadyDelayMillis(now: Millis): Millis {
    return Math.min(this.#lastDelay, Math.max(this.#earlierDelay, now - this.#timedSentAt));
  }

  /** The last round trip in milliseconds; 0 before the first. */
  get rttMillis(): Millis {
    return this.#samples.at(-1) ?? 0;
  }

  /** The shortest of the last few round trips in milliseconds. The minimum is used so that a peer that is
   *  briefly busy does not appear more distant. */
  get distanceMillis(): Millis {
    return this.#samples.length === 0 ? 0 : Math.min(...this.#samples);
  }
}
