// Works out when a plain gateway would have closed a connection whose peer has failed. Until then the tunnel
// must not fail over: a silent peer may only be paused, and would deliver its old messages after newer ones.

import { type Millis, NEVER } from "../../lib/clock.ts";
import { blockedMillisMax } from "../common/options.ts";
import type { DialedSession } from "../sockets/dialed-session.ts";

/** The most that a sender's and a receiver's socket hold together with the default `tcp_wmem` and `tcp_rmem`
 *  of Linux. */
const SOCKET_BYTES_MAX = (4 + 6) * 1024 * 1024;

/** A nats-server closes a gateway connection when its socket fails, when a write blocks for longer than
 *  `write_deadline`, or when its PINGs stay unanswered. It still does the last itself behind a tunnel, so
 *  only the first two are modeled here. Source: handleWriteTimeout in client.go of nats-server. */
export class PlainGateway {
  /** When it closes the connection, or has closed it; NEVER if nothing points to that yet. */
  closesAt: Millis = NEVER;

  constructor(private readonly session: DialedSession) {}

  /** Call it when the socket of the peer, or of its server, was closed or reset. */
  disconnected(now: Millis): void {
    this.closesAt = Math.min(this.closesAt, now);
  }

  /** Call it regularly while the peer is silent. A write would block once the waiting messages no longer fit
   *  into the sockets. If the remote host acknowledges nothing, only our own send buffer can take them. */
  silent(now: Millis): void {
    const { progress, egress, tunnel } = this.session;
    const roomBytes = progress.tcp?.isStuck ? progress.tcp.sendBufferBytes : SOCKET_BYTES_MAX;
    if (egress.pendingBytes > roomBytes) this.disconnected(now + blockedMillisMax(tunnel.options));
  }

  /** Call it when messages pass again. */
  connected(): void {
    this.closesAt = NEVER;
  }
}
