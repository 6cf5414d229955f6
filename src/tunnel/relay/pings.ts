// Tracks the PINGs that are sent on one socket of a connection. Some are forwarded from the nats-server on
// the other socket, and some are the tunnel's own heartbeats, so each PONG must be matched to its origin. The
// tunnel never answers a PING itself. A nats-server's ping settings therefore detect an outage just as they
// do with plain gateways.

import { type Millis, NEVER } from "../../lib/clock.ts";
import { RoundTrips } from "../base/round-trips.ts";
import type { TunnelSession } from "../sockets/session.ts";

/** The tunnel sends no more heartbeats while this many are unanswered. */
const OWN_PINGS_MAX = 64;

export class Pings {
  /** Since when a PONG has been outstanding, or NEVER if none is. Each PONG restarts the clock. */
  unansweredSince: Millis = NEVER;
  roundTrips = new RoundTrips();
  /** When the tunnel last tried to send a heartbeat. */
  heartbeatSentAt: Millis = Number.NEGATIVE_INFINITY;
  #sent = 0;
  #received = 0;
  /** The unanswered heartbeats, oldest first, with their sequence numbers. */
  #own: { readonly number: number; readonly answered: () => void }[] = [];
  /** The number of forwarded PINGs whose PONG the sending nats-server is still waiting for. */
  #expected = 0;

  constructor(
    private readonly sender: TunnelSession,
    private readonly receiver: TunnelSession,
  ) {}

  /** Forwards a PING from the sender to the receiver. */
  passPing(now: Millis): void {
    this.#expected++;
    this.#send(now);
  }

  /** Sends a PING of the tunnel's own. `answered` is called when its PONG arrives, unless restart() is called
   *  first. */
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

  /** Handles a PONG from the receiver. It is forwarded to the sender unless it answers a heartbeat. */
  passPong(now: Millis): void {
    this.receiver.keepalive.pong(now);
    if (this.#received < this.#sent) this.roundTrips.answered(++this.#received, now);
    this.unansweredSince = this.#received < this.#sent ? now : NEVER;
    if (this.#own[0]?.number === this.#received) return this.#own.shift()!.answered();
    if (this.sender.takesLines) this.sender.egress.text("PONG\r\n");
    this.#expected = Math.max(0, this.#expected - 1);
  }

  /** Called after a failover. It repeats the sender's unanswered PINGs for the new peer. */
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
