// Tunes the sockets of connections to other servers, and checks their progress once a second.

import { type Clock, type Millis, NEVER } from "../../lib/clock.ts";
import { NEAR_BUFFER_BYTES, NEAR_MILLIS, UNSENT_BYTES_MAX } from "../../wan/queueing/constants.ts";
import { UnsentLimit } from "../../wan/queueing/unsent-limit.ts";
import type { Link } from "../link/link.ts";
import type { Sockets } from "../link/sockets.ts";
import { BBR, TcpConnection, type TcpOptions } from "../link/tcp-connection.ts";
import { fdOf } from "../link/transport.ts";
import { Kind } from "../session/kind.ts";
import type { Session } from "../session/session.ts";
import { ResumableTransport } from "./resumable-transport.ts";

const CHECK_MILLIS: Millis = 1_000;

export class ServerLinks {
  /** Access to socket options, opened for the first link; null if the system does not offer them. */
  #options: TcpOptions | null | undefined;
  /** When each link is checked next. The earliest is first, because all have the same interval. */
  readonly #dueTimes = new Map<Link, Millis>();
  /** The links with a `max_rate`. A tunnel changes its share of that rate at each tick. */
  readonly #limited = new Set<Link>();
  #hasLoggedAlgorithm = false;

  constructor(
    private readonly sockets: Sockets,
    private readonly clock: Clock,
    private readonly driver: { drained(link: Link): void },
  ) {}

  /** Tunes the socket of a new link. Some transports have no socket to tune: a resumable link, or a WebSocket
   *  that Bun dialed. */
  add(link: Link, session: Session): void {
    if (session.kind === Kind.Client) return;
    const now = this.clock.now();
    this.#dueTimes.set(link, now + CHECK_MILLIS);
    if (session.egress.queue?.rateMax) this.#limited.add(link);
    const fd = fdOf(link.transport);
    if (fd < 0) return;
    if (this.#options === undefined) this.#options = this.sockets.openOptions();
    if (this.#options === null) return;
    const isNearRoute = session.kind === Kind.Route && isNear(this.#options.tcpInfo(fd).rttMillis);
    if (isNearRoute) this.#options.limitReceived(fd, NEAR_BUFFER_BYTES);
    const unsentMax = isNearRoute ? NEAR_BUFFER_BYTES : UNSENT_BYTES_MAX;
    const retry = (): void => {
      if (!link.isClosed) this.driver.drained(link);
    };
    if (session.egress.queue !== null)
      link.unsentLimit = new UnsentLimit(this.#options, fd, this.clock, retry, unsentMax);
    link.tcp = new TcpConnection(this.#options, fd, session, now);
  }

  #logAlgorithm({ progress: { congestionControl }, log }: Session): void {
    if (this.#hasLoggedAlgorithm || [BBR, ""].includes(congestionControl)) return;
    this.#hasLoggedAlgorithm = true;
    log.info(
      `Links between regions use ${congestionControl}, which is slow if packets are lost: this system does not ` +
        "allow BBR. Load the module tcp_bbr, and add bbr to net.ipv4.tcp_allowed_congestion_control",
    );
  }

  /** Applies the `max_rate` of a new configuration. */
  limitRates(): void {
    for (const link of this.#dueTimes.keys())
      if (!link.isClosed && link.session !== null) tcpOf(link)?.limitRate(link.session);
  }

  tick(now: Millis): void {
    for (const link of this.#limited) {
      if (link.isClosed || link.session === null) this.#limited.delete(link);
      else tcpOf(link)?.limitRate(link.session);
    }
    for (const [link, dueAt] of this.#dueTimes) {
      if (now < dueAt) return;
      this.#dueTimes.delete(link);
      if (link.isClosed || link.session === null) continue;
      this.#dueTimes.set(link, now + CHECK_MILLIS);
      if (link.session.egress.queue?.rateMax) this.#limited.add(link);
      if (!link.isUnauthenticated) check(link, link.session, now);
      if (tcpOf(link)?.wantsBbr) this.#logAlgorithm(link.session);
    }
  }
}

/** A round trip of 0 means that the system does not report it. */
function isNear(rttMillis: Millis): boolean {
  return rttMillis > 0 && rttMillis <= NEAR_MILLIS;
}

/** Returns the TCP connection that currently carries the link, or null if there is none. */
function tcpOf(link: Link): TcpConnection | null {
  const connection = link.transport instanceof ResumableTransport ? link.transport.connection : link;
  return connection !== null && fdOf(connection.transport) >= 0 ? connection.tcp : null;
}

function check(link: Link, session: Session, now: Millis): void {
  const resumable = link.transport instanceof ResumableTransport ? link.transport : null;
  const isStuck = tcpOf(link)?.check(session, now) ?? false;
  if (session.disconnectedAt !== NEVER) return;
  // Ask the resumable link too. If it reconnects again and again, TCP sees each new handshake as progress,
  // even though no data of the link is acknowledged.
  session.progress.check(isStuck || (resumable?.isStuck ?? false), session.keepalive.pongs > 0, now);
}
