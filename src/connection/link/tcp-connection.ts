// Manages the TCP connection to another server. It chooses the congestion control algorithm, limits
// the rate, and passes the kernel's statistics to the session.

import { type Millis, NEVER } from "../../lib/clock.ts";
import type { TcpSample } from "../../wan/link-progress.ts";
import type { SocketOptions, TcpInfo } from "../linux/socket-options.ts";
import type { Session } from "../session/session.ts";
import { BottleneckFinder } from "./bottleneck-finder.ts";

/** Unlike CUBIC, BBR does not treat a lost packet as congestion, and does not fill the buffers on the path.
 *  But about every 10 s, it nearly stops for 200 ms to measure the round trip. So a connection uses it only
 *  once it is congested, and otherwise has the system's algorithm, as in nats-server. */
export const BBR = "bbr";

/** BBR takes over after this many seconds in a row with a backlog, or if packet loss is the bottleneck. */
const CONGESTED_SECONDS = 3;
/** The system's algorithm returns after this many seconds without a backlog or a retransmission. */
const HEALTHY_SECONDS = 60;

/** The weight of the latest sample in a TcpSample's moving averages. */
const SAMPLE_WEIGHT = 0.3;

export type TcpOptions = Pick<SocketOptions, keyof SocketOptions>;

/** Do not use it after the socket has closed, because the descriptor may have been reused for another
 *  socket. */
export class TcpConnection {
  /** Whether BBR has been requested. The system may have refused it. */
  wantsBbr = false;
  readonly #systemAlgorithm: string;
  #algorithm: string;
  #congestedSeconds = 0;
  #healthySeconds = 0;
  readonly #finder: BottleneckFinder;
  #last: TcpInfo;
  /** The session's `sentBytes` at the last check(). */
  #sentBytes = -1;
  #stuckSince: Millis = NEVER;
  #rateMax = 0;
  readonly #perSecond = { acknowledgedBytes: 0, sentBytes: 0, retransmittedBytes: 0 };

  constructor(
    private readonly options: TcpOptions,
    private readonly fd: number,
    session: Session,
    now: Millis,
  ) {
    this.#algorithm = this.#systemAlgorithm = options.congestionControl(fd);
    session.progress.congestionControl = this.#algorithm;
    this.limitRate(session);
    this.#last = options.tcpInfo(fd);
    this.#finder = new BottleneckFinder(this.#last, now);
  }

  get isReset(): boolean {
    return this.options.isReset(this.fd);
  }

  /** Call it each second. Applies the rate limit, which a reload may have changed, and updates the session's
   *  bottleneck. Returns true if the connection is stuck: segments have been in flight since the last call,
   *  and none was acknowledged. A peer that merely stops reading does not count as stuck, because it closes
   *  its window, and then no segments are in flight. */
  check(session: Session, now: Millis): boolean {
    this.limitRate(session);
    const before = this.#last;
    const { sentBytes, pendingBytes } = session.egress;
    // Skip the system call for an idle connection to the cluster: a sidecar has one for each account.
    const isIdle = sentBytes === this.#sentBytes && pendingBytes === 0 && before.unacknowledgedSegments === 0;
    const info = isIdle && !session.isLongDistance ? before : this.options.tcpInfo(this.fd);
    this.#last = info;
    this.#sentBytes = sentBytes;
    const hasBacklog = (session.egress.queue?.bytes ?? 0) > 0;
    if (session.prefersBbr)
      this.#chooseAlgorithm(session, hasBacklog, info.retransmittedBytes > before.retransmittedBytes);
    // A resumed session still has the algorithm of its previous connection.
    session.progress.congestionControl = this.#algorithm;
    session.progress.bottleneck = this.#finder.sample(info, hasBacklog, this.#algorithm === BBR, now);
    if (session.isLongDistance) session.progress.tcp = this.#sample(before, info, now);
    return before.unacknowledgedSegments > 0 && info.acknowledgedBytes === before.acknowledgedBytes;
  }

  #chooseAlgorithm(session: Session, hasBacklog: boolean, hasRetransmitted: boolean): void {
    this.#congestedSeconds = hasBacklog ? this.#congestedSeconds + 1 : 0;
    this.#healthySeconds = hasBacklog || hasRetransmitted ? 0 : this.#healthySeconds + 1;
    const isDue = this.wantsBbr
      ? this.#healthySeconds >= HEALTHY_SECONDS
      : this.#congestedSeconds >= CONGESTED_SECONDS || session.progress.bottleneck?.cause === "packet loss";
    if (!isDue) return;
    this.wantsBbr = !this.wantsBbr;
    this.options.setCongestionControl(this.fd, this.wantsBbr ? BBR : this.#systemAlgorithm);
    this.#algorithm = this.options.congestionControl(this.fd);
    // Linux stops pacing when the algorithm changes, so the rate limit must be set again.
    this.#rateMax = 0;
    this.limitRate(session);
  }

  #sample(before: TcpInfo, info: TcpInfo, now: Millis): TcpSample {
    // Bytes that this host's own firewall or routing table drops never count as in flight. They stay unsent
    // although the peer's window is open.
    const isDroppedLocally =
      before.unsentBytes > 0 && info.windowLimitedMillis === before.windowLimitedMillis;
    const expectsAck = before.unacknowledgedSegments > 0 || isDroppedLocally;
    const isStuck = expectsAck && info.acknowledgedBytes === before.acknowledgedBytes;
    this.#stuckSince = isStuck ? Math.min(this.#stuckSince, now) : NEVER;
    const rates = this.#perSecond;
    for (const count of ["acknowledgedBytes", "sentBytes", "retransmittedBytes"] as const)
      rates[count] += SAMPLE_WEIGHT * (info[count] - before[count] - rates[count]);
    return {
      isStuck,
      stuckSince: this.#stuckSince,
      sendBufferBytes: info.bufferBytes,
      rttMillis: info.smoothedRttMillis,
      shortestRttMillis: info.rttMillis,
      bytesPerSecond: rates.acknowledgedBytes,
      retransmitted: rates.retransmittedBytes / Math.max(1, rates.sentBytes),
    };
  }

  /** Applies the rate limit of the session's queue. Connections between a sidecar and its cluster are exempt,
   *  because the election's probes would wait behind the paced messages. */
  limitRate({ isLongDistance, egress, log, name, fields }: Session): void {
    const rateMax = isLongDistance ? (egress.queue?.rateMax ?? 0) : 0;
    if (rateMax === this.#rateMax) return;
    this.#rateMax = rateMax;
    if (!this.options.limitRate(this.fd, rateMax))
      log.error(`${name} - link.max_rate has no effect: the system refuses SO_MAX_PACING_RATE`, fields);
  }
}
