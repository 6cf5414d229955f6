// Estimates when a plain gateway would have closed a connection whose peer has failed. The tunnel must not
// fail over before that time: a silent peer may only be paused, and would then deliver its old messages after
// newer ones. That estimate must err on the late side. A second, more likely one decides when JetStream
// consumers are paused, because they use up their delivery attempts while the tunnel waits.

import { type Millis, NEVER } from "../../lib/clock.ts";
import { blockedMillisMax } from "../base/options.ts";
import type { DialedSession } from "../sockets/dialed-session.ts";

/** The most that the sending and the receiving socket can buffer together, with the Linux defaults for
 *  `tcp_wmem` and `tcp_rmem`. */
const SOCKET_BYTES_MAX = (4 + 6) * 1024 * 1024;
/** The initial size of a receive buffer in Linux. It grows with the traffic, much as the send buffer does. */
const RECEIVE_BYTES_MIN = 128 * 1024;

/** A nats-server closes a gateway connection when its socket fails, when a write blocks for longer than
 *  `write_deadline`, or when its PINGs go unanswered. The PINGs still work through a tunnel, so this class
 *  models only the first two cases. Source: handleWriteTimeout in client.go of nats-server. */
export class PlainGateway {
  /** When a plain gateway would close the connection. It may be in the past, and is NEVER while there is no
   *  reason to close. */
  closesAt: Millis = NEVER;
  /** When a plain gateway would probably give up a remote server that has stopped reading, or NEVER. */
  probablyClosesAt: Millis = NEVER;
  /** Since when a gateway's write would have been blocked by a stuck socket. The value is out of date if it
   *  precedes the TCP sample's `stuckSince`. */
  #blockedSince: Millis = Number.NEGATIVE_INFINITY;

  constructor(private readonly session: DialedSession) {}

  /** Call it when the socket to the peer, or the peer's socket to its server, has been closed or reset. */
  disconnected(now: Millis): void {
    this.closesAt = Math.min(this.closesAt, now);
  }

  /** Call it regularly while the peer is silent. A gateway's write would block once the backlog no longer
   *  fits into the socket buffers. If the remote host acknowledges nothing, only our own send buffer
   *  counts. */
  silent(now: Millis): void {
    const { progress, egress, tunnel } = this.session;
    const roomBytes = progress.tcp?.isStuck ? progress.tcp.sendBufferBytes : SOCKET_BYTES_MAX;
    if (egress.pendingBytes > roomBytes) this.disconnected(now + blockedMillisMax(tunnel.options));
  }

  /** Call it regularly in every state. A socket can stay stuck although the peer answers on new ones. */
  watchSocket(now: Millis): void {
    const { progress, egress } = this.session;
    if (!progress.tcp?.isStuck || egress.pendingBytes <= progress.tcp.sendBufferBytes) return;
    if (!this.#isStillBlocked) this.#blockedSince = now;
  }

  /** Whether the socket is still stuck, and a plain gateway would have closed it for that reason. */
  hasClosedStuckSocket(now: Millis): boolean {
    return this.#isStillBlocked && now >= this.#blockedSince + blockedMillisMax(this.session.tunnel.options);
  }

  get #isStillBlocked(): boolean {
    return this.#blockedSince >= (this.session.progress.tcp?.stuckSince ?? NEVER);
  }

  /** Call it regularly while the remote server seems not to read. `unreadBytes` is everything that has been
   *  sent or queued for that server, and that it has not confirmed. */
  unread(unreadBytes: number, now: Millis): void {
    const { progress, tunnel } = this.session;
    const sendBytes = progress.tcp?.sendBufferBytes ?? 0;
    if (unreadBytes <= sendBytes + Math.max(sendBytes, RECEIVE_BYTES_MIN)) return;
    this.probablyClosesAt = Math.min(this.probablyClosesAt, now + blockedMillisMax(tunnel.options));
  }

  /** Call it when the remote server has answered a heartbeat, or no longer seems to be stuck. */
  reads(): void {
    this.probablyClosesAt = NEVER;
  }

  /** Call it when messages are being delivered again. */
  connected(): void {
    this.closesAt = this.probablyClosesAt = NEVER;
  }
}
