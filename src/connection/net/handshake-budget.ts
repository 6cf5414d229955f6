// Limits the time that a turn spends on TLS handshakes, for all listeners and dialers together. Bun advances
// a handshake whenever its socket is readable, and one such *step* can take tens of milliseconds, because the
// peer chooses the certificates that we verify. A step cannot be interrupted. So each one is timed, and once
// the turn's time is spent, all handshakes are paused until later turns have made up for the excess. An idle
// server runs those turns at once, and a busy one spends them on its established connections. Meanwhile, new
// connections wait for their INFO, because an overloaded server would otherwise spend all its time on
// greeting peers whose handshakes then time out.

import { type Clock, cpuMillisOf, type Millis } from "../../lib/clock.ts";
import { networkOf } from "../session/source-limits.ts";

/** The CPU time for handshakes in one turn. It equals the time for the input of established connections. */
const HANDSHAKE_MILLIS: Millis = 5;

/** The most time that later turns make up for. */
const EXCESS_MILLIS_MAX: Millis = 100;

/** Maximum number of handshakes that resume in one turn. Most only wait for their peer, and cost nothing. */
const RESUMED_MAX = 32;

/** Bun runs at most this many steps in a turn, and queues the others where we cannot see them. Source:
 *  MAX_LOW_PRIO_SOCKETS_PER_LOOP_ITERATION in loop.c of uSockets. */
const BUN_STEPS_MAX = 5;

/** After such a full turn, only this many waiting connections are greeted. A handshake has two steps, so
 *  Bun's queue then shrinks. */
const FULL_TURN_GREETINGS_MAX = 2;

/** How long an address is suspect after a failed handshake, and how many such addresses are remembered. */
const SUSPECT_MILLIS: Millis = 10_000;
const SUSPECTS_MAX = 4_096;

/** How far a handshake has come. A waiting connection has not even been greeted. Once a handshake has had a
 *  step, work would be lost if it timed out. */
export const HandshakeStage = { UnderWay: 0, Begun: 1, Waiting: 2 } as const;
export type HandshakeStage = (typeof HandshakeStage)[keyof typeof HandshakeStage];
const STAGE_COUNT = Object.keys(HandshakeStage).length;

/** A handshake, as the budget sees it. */
export interface PausableHandshake {
  /** The peer's address. */
  readonly ip: string;
  readonly stage: HandshakeStage;
  pause(): void;
  /** Starts or continues to read the socket. A waiting connection is greeted instead, and then forgotten. */
  resume(): void;
}

export class HandshakeBudget {
  #leftMillis = HANDSHAKE_MILLIS;
  #greetingsLeft = RESUMED_MAX;
  #stepCount = 0;
  /** The thread's CPU time when the running step began; null between steps. */
  #stepAt: Millis | null = null;
  readonly #reading = new Set<PausableHandshake>();
  /** The paused handshakes, in a stack for each rank; see #rankOf(). The newest resumes first, because under
   *  overload the oldest is about to time out. */
  readonly #paused: readonly PausableHandshake[][] = Array.from({ length: 2 * STAGE_COUNT }, () => []);
  /** Until when each address is suspect. The oldest entry comes first. */
  readonly #suspects = new Map<string, Millis>();

  constructor(private readonly clock: Clock) {}

  /** Whether no handshake waits for a turn. */
  get isIdle(): boolean {
    return this.#paused.every((stack) => stack.length === 0);
  }

  /** Resumes a new handshake at once if there is time and none waits ahead of it, and otherwise pauses it. */
  add(handshake: PausableHandshake): void {
    this.endStep();
    const rank = this.#rankOf(handshake);
    const isFirst = this.#paused.every((stack, other) => other > rank || stack.length === 0);
    if (isFirst && this.#mayResume(handshake)) this.#resume(handshake);
    else this.#pause(handshake);
  }

  /** Forgets a handshake that has ended. If it has wasted our time, its address becomes suspect. */
  remove(handshake: PausableHandshake, hasFailed: boolean): void {
    if (hasFailed && handshake.stage === HandshakeStage.UnderWay) this.#suspect(handshake.ip);
    if (!this.#reading.delete(handshake))
      for (const stack of this.#paused) {
        const at = stack.indexOf(handshake);
        if (at >= 0) stack.splice(at, 1);
      }
    this.endStep();
  }

  /** Call it when Bun is about to run a step. Returns false if the handshake is paused, in which case the
   *  caller must prevent the step. Bun reads a paused socket only if the peer has reset the connection. */
  beginStep(handshake: PausableHandshake): boolean {
    if (!this.#reading.has(handshake)) return false;
    this.endStep();
    this.#stepAt = cpuMillisOf(this.clock);
    this.#stepCount++;
    return true;
  }

  /** Bun does not report the end of a step, so call this whenever other work begins. */
  endStep(): void {
    if (this.#stepAt === null) return;
    const millis = cpuMillisOf(this.clock) - this.#stepAt;
    this.#leftMillis = Math.max(-EXCESS_MILLIS_MAX, this.#leftMillis - millis);
    this.#stepAt = null;
    if (this.#leftMillis > 0) return;
    // In reverse, so that they resume in the same order again.
    for (const handshake of [...this.#reading].reverse()) this.#pause(handshake);
    this.#reading.clear();
  }

  /** Adds the time of the next turn, and resumes handshakes if that leaves any time. */
  renew(): void {
    this.endStep();
    this.#leftMillis = Math.min(HANDSHAKE_MILLIS, this.#leftMillis + HANDSHAKE_MILLIS);
    this.#greetingsLeft = this.#stepCount < BUN_STEPS_MAX ? RESUMED_MAX : FULL_TURN_GREETINGS_MAX;
    this.#stepCount = 0;
    for (let count = 0; count < RESUMED_MAX; count++) {
      const next = this.#takeNext();
      if (next === undefined) return;
      this.#resume(next);
      this.endStep();
    }
  }

  #takeNext(): PausableHandshake | undefined {
    for (const [rank, stack] of this.#paused.entries())
      for (let next = stack.at(-1); next !== undefined && this.#mayResume(next); next = stack.at(-1)) {
        stack.pop();
        // Its address may have become suspect while it waited.
        const current = this.#rankOf(next);
        if (current <= rank) return next;
        this.#paused[current]!.push(next);
      }
    return undefined;
  }

  #mayResume({ stage }: PausableHandshake): boolean {
    return this.#leftMillis > 0 && (stage !== HandshakeStage.Waiting || this.#greetingsLeft > 0);
  }

  /** Suspect addresses come last. Apart from that, the handshake that has come furthest is first. */
  #rankOf({ ip, stage }: PausableHandshake): number {
    const isSuspect = this.clock.now() < (this.#suspects.get(networkOf(ip)) ?? Number.NEGATIVE_INFINITY);
    return (isSuspect ? STAGE_COUNT : 0) + stage;
  }

  #pause(handshake: PausableHandshake): void {
    this.#paused[this.#rankOf(handshake)]!.push(handshake);
    handshake.pause();
  }

  #resume(handshake: PausableHandshake): void {
    if (handshake.stage === HandshakeStage.Waiting) this.#greetingsLeft--;
    else this.#reading.add(handshake);
    handshake.resume();
  }

  #suspect(ip: string): void {
    const network = networkOf(ip);
    this.#suspects.delete(network);
    this.#suspects.set(network, this.clock.now() + SUSPECT_MILLIS);
    if (this.#suspects.size > SUSPECTS_MAX) this.#suspects.delete(this.#suspects.keys().next().value!);
  }
}
