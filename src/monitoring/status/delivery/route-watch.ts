// Finds routes of a tunnel's nats-server that are open but stalled or too slow. The server itself needs a
// minute to notice that, so this file polls the kernel's statistics for the host's route sockets.

import type { ListedConnection } from "../../../connection/linux/socket-diag.ts";
import type { Clock, Millis } from "../../../lib/clock.ts";
import { LATE_MILLIS } from "../../../wan/queueing/overdue.ts";

/** The minimum interval between polls. A fault is detected by the second poll after it begins. */
const POLL_MILLIS: Millis = 3_900;

/** Polling takes at most this share of the time, so it is less frequent on a host with very many sockets. */
const TIME_SHARE = 0.002;

/** A route's throughput is meaningful only if the route was busy for this share of the time between two
 *  polls. */
const BUSY_SHARE = 0.8;

export interface RouteFault {
  readonly remoteIp: string;
  /** How long messages take; null if nothing is acknowledged. */
  readonly delayMillis: Millis | null;
  readonly waitingBytes: number;
}

export class RouteWatch {
  /** The faults found by the last poll, worst first. */
  faults: readonly RouteFault[] = [];
  #last = new Map<bigint, ListedConnection>();
  #polledAt: Millis = 0;
  #nextPollAt: Millis = 0;

  /** `pendingBytes` returns the largest number of bytes that the nats-server itself has pending for one
   *  route. */
  constructor(
    private readonly list: () => ListedConnection[],
    private readonly pendingBytes: () => number,
    private readonly clock: Clock,
  ) {}

  /** Call it every second or two. */
  check(): void {
    const { clock } = this;
    const now = clock.now();
    if (now < this.#nextPollAt) return;
    const cpuMillis = clock.cpuMillis?.() ?? 0;
    const all = this.list();
    this.#nextPollAt = now + Math.max(POLL_MILLIS, ((clock.cpuMillis?.() ?? 0) - cpuMillis) / TIME_SHARE);
    const rank = ({ delayMillis }: RouteFault): number => delayMillis ?? Number.MAX_VALUE;
    this.faults = all
      .flatMap((each) => this.#faultOf(each, now - this.#polledAt) ?? [])
      .sort((a, b) => rank(b) - rank(a));
    this.#last = new Map(all.map((each) => [each.id, each]));
    this.#polledAt = now;
  }

  #faultOf(route: ListedConnection, millis: Millis): RouteFault | null {
    const { id, remoteIp, queuedBytes, unsentBytes, rttMillis } = route;
    const before = this.#last.get(id);
    if (before === undefined || before.queuedBytes === 0 || queuedBytes === 0) return null;
    const bytes = route.acknowledgedBytes - before.acknowledgedBytes;
    if (bytes === 0) return { remoteIp, delayMillis: null, waitingBytes: queuedBytes };
    if (route.busyMillis - before.busyMillis < BUSY_SHARE * millis) return null;
    const isFull = before.unsentBytes > 0 && unsentBytes > 0;
    const waitingBytes = queuedBytes + (isFull ? this.pendingBytes() : 0);
    const delayMillis = Math.max(rttMillis, isFull ? (waitingBytes / bytes) * millis : 0);
    return delayMillis < LATE_MILLIS ? null : { remoteIp, delayMillis, waitingBytes };
  }
}
