// The PINGs that go to one socket of a connection, and who waits for each PONG: the nats-server behind the
// other socket, or this tunnel. The tunnel never answers in a peer's place, so the ping settings of a
// nats-server detect an outage just as they do with plain gateways.

import { type Millis, NEVER } from "../../lib/clock.ts";
import { RoundTrips } from "../common/round-trips.ts";
import type { TunnelSession } from "../sockets/session.ts";

/** The tunnel sends no further heartbeat while this many are unanswered. */
const OWN_PINGS_MAX = 64;

export class Pings {
  /** Since when a PONG is owed, and none has come; NEVER if none is owed. */
  unansweredSince: Millis = NEVER;
  roundTrips = new RoundTrips();
  /** When we last sent a PING of our own. */
  heartbeatSentAt: Millis = Number.NEGATIVE_INFINITY;
  #sent = 0;
  #received = 0;
  /** Our own unanswered PINGs, each with its value of `#sent`. */
  #own: { readonly number: number; readonly answered: () => void }[] = [];
  /** How many PONGs the asker still expects. */
  #expected = 0;

  constructor(
    private readonly sender: TunnelSession,
    private readonly receiver: TunnelSession,
  ) {}

  /** Passes a PING of the asker. */
  passPing(now: Millis): void {
    this.#expected++;
    this.#send(now);
  }

  /** Sends a PING of our own. `answered` is called at its PONG, unless restart() comes first. */
  sendHeartbeat(answered: () => void, now: Millis): void {
    this.heartbeatSentAt = now;
    if (this.#own.length < OWN_PINGS_MAX && this.#send(now)) this.#own.push({ number: this.#sent, answered });
  }

  #send(now: Millis): boolean {
    const { receiver } = this;
    if (!receiver.takesLines) return false;
    receiver.ping();
    receiver.keepalive.sent();
    this.roundTrips.sent(++this.#sent, now);
    this.unansweredSince = Math.min(this.unansweredSince, now);
    return true;
  }

  /** Handles a PONG of the answerer. */
  passPong(now: Millis): void {
    this.receiver.keepalive.pong(now);
    if (this.#received < this.#sent) this.roundTrips.answered(++this.#received, now);
    this.unansweredSince = this.#received < this.#sent ? now : NEVER;
    if (this.#own[0]?.number === this.#received) return this.#own.shift()!.answered();
    if (this.sender.takesLines) this.sender.egress.text("PONG\r\n");
    this.#expected = Math.max(0, this.#expected - 1);
  }

  /** The answerer has a new peer, which is sent the PINGs that the asker still waits for. */
  restart(now: Millis): void {
    const { keepalive } = this.receiver;
    keepalive.pongs = keepalive.pings;
    this.#sent = this.#received = 0;
    this.#own = [];
    this.roundTrips = new RoundTrips();
    this.unansweredSince = NEVER;
    for (let i = 0; i < this.#expected; i++) this.#send(now);
  }
}
