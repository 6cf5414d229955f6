// PING and PONG of one connection: the next PING, stale peers, and the round trip time.

import { type Millis, NEVER } from "../../lib/clock.ts";

export type KeepaliveAction = "none" | "ping" | "pong" | "stale";

/** The distance is the shortest of this many round trips. */
const SAMPLES = 4;

interface Input {
  readonly lastActivity: Millis;
  readonly deferredAt: Millis;
  readonly awaitsRoom: boolean;
}

/** When a session's peer last gave a sign of life, which is any byte. Time in which we do not read its
 *  connection is no silence of the peer. */
export function aliveAt({ lastActivity, deferredAt, awaitsRoom }: Input, now: Millis): Millis {
  return awaitsRoom ? now : Math.min(now, Math.max(lastActivity, deferredAt));
}

interface Output {
  readonly egress: Readonly<Record<"sentBytes" | "pendingBytes" | "bytesBeforeLines", number>>;
  readonly blockedSince: Millis;
}

/** The position in the output at which the protocol lines end that are written so far. */
export function endOfLines({ egress }: Output): number {
  return egress.sentBytes + egress.bytesBeforeLines;
}

/** Whether the output before this position waits for our own process, and not for the peer. That time is no
 *  silence of the peer either. */
export function awaitsFlush({ egress, blockedSince }: Output, position: number): boolean {
  return blockedSince === NEVER && egress.sentBytes < position && egress.pendingBytes > 0;
}

export class Keepalive {
  /** When the next PING is due. */
  #pingAt: Millis = NEVER;
  /** When to answer the peer's PING; NEVER: there is nothing to answer. */
  #pongAt: Millis = NEVER;
  #unanswered = 0;
  /** When the transport had taken the last PING: the bytes queued before it do not count as a part of the
   *  round trip. */
  #pingSentAt: Millis = NEVER;
  readonly #samples: Millis[] = [];
  /** The number of PINGs ever sent, and of their answers. */
  pings = 0;
  pongs = 0;
  /** The PING whose answer says that the peer has read everything before it. */
  #syncPing = 0;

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

  /** Schedules the answer to a PING of the peer. */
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

  /** A PING was written, which may not be that of the keepalive. `syncs`: everything that was written before
   *  it is to be read by the peer. */
  asked(syncs = false): void {
    this.pings++;
    if (syncs) this.#syncPing = this.pings;
  }

  /** Whether the last PING that syncs was answered. */
  get isSynced(): boolean {
    return this.pongs >= this.#syncPing;
  }

  /** A PING was written. */
  sent(): void {
    this.#unanswered++;
    this.#pingSentAt = NEVER;
  }

  /** The transport has taken all protocol lines, PING included. */
  flushed(now: Millis): void {
    if (this.#pingSentAt === NEVER && this.#unanswered > 0) this.#pingSentAt = now;
  }

  /** Handles a PONG. Returns true if it measured a round trip; it does not if it may belong to an earlier
   *  PING. */
  pong(now: Millis): boolean {
    this.pongs++;
    const measured = this.#unanswered === 1 && this.#pingSentAt !== NEVER;
    if (measured) {
      this.#samples.push(Math.max(0, now - this.#pingSentAt));
      if (this.#samples.length > SAMPLES) this.#samples.shift();
    }
    this.#unanswered = 0;
    this.#pingSentAt = NEVER;
    return measured;
  }

  /** The last round trip in milliseconds; 0 before the first. */
  get rttMillis(): Millis {
    return this.#samples.at(-1) ?? 0;
  }

  /** The shortest of the last few round trips in milliseconds, which excludes delays of a busy peer. */
  get distanceMillis(): Millis {
    return this.#samples.length === 0 ? 0 : Math.min(...this.#samples);
  }
}
