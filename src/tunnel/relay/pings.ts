// The PINGs that go to one socket of a connection, and who waits for each PONG: the nats-server behind the
// other socket, or this tunnel.

import { type Millis, NEVER } from "../../lib/clock.ts";
import { RoundTrips } from "../delays/round-trips.ts";
import type { TunnelSession } from "../sockets/session.ts";

/** A nats-server closes a connection whose PINGs stay unanswered, even if its link is about to be resumed. So
 *  the tunnel answers a PING of its own cluster after this part of the interval between the last two. */
const EARLY_PART = 0.75;
const EARLY_MILLIS_MIN: Millis = 100;

/** It does so while the link is away, and for as long as it takes to notice that. */
const NOTICED_MILLIS: Millis = 4_000;

/** The tunnel sends no further heartbeat while this many are unanswered. */
const OWN_PINGS_MAX = 64;

export class Pings {
  /** Since when a PONG is owed, and none has come; NEVER if none is owed. */
  owedSince: Millis = NEVER;
  roundTrips = new RoundTrips();
  /** When we last sent a PING of our own. */
  ownAskedAt: Millis = Number.NEGATIVE_INFINITY;
  #sent = 0;
  #received = 0;
  /** Our own unanswered PINGs, each with its value of `#sent`. */
  #own: { readonly number: number; readonly answered: () => void }[] = [];
  /** How many PONGs the asker still expects, and since when. */
  #expected = 0;
  #expectedSince: Millis = NEVER;
  /** How many PONGs it has got from us. The real ones are left out. */
  #early = 0;
  /** Since when it would have waited without those. */
  #lateSince: Millis = NEVER;
  #askedAt: Millis = Number.NEGATIVE_INFINITY;
  #intervalMillis: Millis = NEVER;

  constructor(
    private readonly asker: TunnelSession,
    private readonly answerer: TunnelSession,
  ) {}

  /** Passes a PING of the asker. */
  passPing(now: Millis): void {
    this.#intervalMillis = now - this.#askedAt;
    this.#askedAt = now;
    this.#expected++;
    this.#expectedSince = Math.min(this.#expectedSince, now);
    this.#lateSince = Math.min(this.#lateSince, now);
    this.#send(now);
  }

  /** Sends a PING of our own. `answered` is called at its PONG, unless restart() comes first. */
  ask(answered: () => void, now: Millis): void {
    this.ownAskedAt = now;
    if (this.#own.length < OWN_PINGS_MAX && this.#send(now)) this.#own.push({ number: this.#sent, answered });
  }

  #send(now: Millis): boolean {
    const { answerer } = this;
    if (!answerer.takesLines) return false;
    answerer.ping();
    answerer.keepalive.sent();
    this.roundTrips.sent(++this.#sent, now);
    this.owedSince = Math.min(this.owedSince, now);
    return true;
  }

  /** Handles a PONG of the answerer. */
  passPong(now: Millis): void {
    this.answerer.keepalive.pong(now);
    if (this.#received < this.#sent) this.roundTrips.answered(++this.#received, now);
    this.owedSince = this.#received < this.#sent ? now : NEVER;
    if (this.#own[0]?.number === this.#received) return this.#own.shift()!.answered();
    if (this.#early > 0) this.#early--;
    else this.#answer();
    this.#lateSince = this.#expected + this.#early > 0 ? this.#askedAt : NEVER;
  }

  #answer(): void {
    if (this.asker.takesLines) this.asker.egress.text("PONG\r\n");
    this.#expected = Math.max(0, this.#expected - 1);
    this.#expectedSince = this.#expected > 0 ? this.#askedAt : NEVER;
  }

  /** The answerer has a new peer, which is sent the PINGs that the asker still waits for. */
  restart(now: Millis): void {
    const { keepalive } = this.answerer;
    keepalive.pongs = keepalive.pings;
    this.#sent = this.#received = this.#early = 0;
    this.#own = [];
    this.roundTrips = new RoundTrips();
    this.owedSince = NEVER;
    this.#lateSince = this.#expectedSince;
    for (let i = 0; i < this.#expected; i++) this.#send(now);
  }

  /** Returns when the next early PONG is due. `isAway`: the link is known to be interrupted. */
  earlyAt(isAway: boolean): Millis {
    const at = this.#expectedSince + Math.max(EARLY_MILLIS_MIN, this.#intervalMillis * EARLY_PART);
    return isAway || at - this.#lateSince < NOTICED_MILLIS ? at : NEVER;
  }

  answerEarly(): void {
    this.#early++;
    this.#answer();
  }
}
