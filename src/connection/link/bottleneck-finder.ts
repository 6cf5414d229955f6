// Uses the kernel's TCP statistics to find out what limits a connection that has a backlog: the send buffer,
// the peer's receive window, or packet loss.

import type { Millis } from "../../lib/clock.ts";
import type { Bottleneck } from "../../wan/link-progress.ts";
import { NEAR_MILLIS } from "../../wan/queueing/constants.ts";
import type { TcpInfo } from "../linux/socket-options.ts";

/** Counts are compared over periods of this length. The reported cause changes only when two successive
 *  periods agree. */
const PERIOD_MILLIS: Millis = 5_000;
/** The send buffer or the receive window is a bottleneck if it kept the connection from sending for this
 *  fraction of a period. */
const LIMITED_SHARE = 0.1;
/** If fewer bytes than this are sent per round trip, a closed receive window means that the receiver reads
 *  slowly, not that its window is too small. */
const WINDOW_BYTES_MIN = 32 * 1024;
/** Packet loss is the cause if at least this fraction of the bytes is retransmitted. The losses that CUBIC
 *  and Reno cause themselves, by probing for bandwidth on a congested link, stay below this fraction. */
const RETRANSMITTED_SHARE = 0.005;

export class BottleneckFinder {
  #found: Bottleneck | null = null;
  #lastCause: Bottleneck["cause"] | null = null;
  /** Number of samples in this period with a backlog, minus the number without one. */
  #backlogs = 0;

  constructor(
    private start: TcpInfo,
    private startedAt: Millis,
  ) {}

  /** Records a sample, and returns the current bottleneck or null. Call it about once a second. With
   *  `usesBbr`, packet loss is never reported as the cause, because it does not slow BBR down. */
  sample(info: TcpInfo, hasBacklog: boolean, usesBbr: boolean, now: Millis): Bottleneck | null {
    this.#backlogs += hasBacklog ? 1 : -1;
    if (now - this.startedAt < PERIOD_MILLIS) return this.#found;
    const latest = this.#backlogs > 0 ? this.#ofPeriod(info, usesBbr, now) : null;
    const cause = latest?.cause ?? null;
    if (latest !== null && cause === this.#found?.cause)
      this.#found = { ...latest, since: this.#found.since };
    else if (cause === this.#lastCause) this.#found = latest;
    this.#lastCause = cause;
    this.#backlogs = 0;
    this.start = info;
    this.startedAt = now;
    return this.#found;
  }

  #ofPeriod(info: TcpInfo, usesBbr: boolean, now: Millis): Bottleneck | null {
    const grown = (count: keyof TcpInfo): number => info[count] - this.start[count];
    const millis = now - this.startedAt;
    const { rttMillis } = info;
    const bytesPerSecond = (grown("acknowledgedBytes") / millis) * 1_000;
    const retransmitted = grown("retransmittedBytes") / Math.max(1, grown("sentBytes"));
    const figures = { since: now, bytesPerSecond, rttMillis, retransmitted };
    const roundTripBytes = (bytesPerSecond * rttMillis) / 1_000;
    // The kernel also reports a full buffer when our own limit on unsent bytes is reached. So blame the
    // buffer only if the bytes in flight fill at least half of it.
    if (grown("bufferLimitedMillis") >= millis * LIMITED_SHARE && roundTripBytes >= info.bufferBytes / 2)
      return { cause: "send buffer", ...figures };
    // With a short round trip, the peer reads slowly or has a fixed buffer, so no sysctl would help.
    const needsWindow = roundTripBytes >= WINDOW_BYTES_MIN && rttMillis > NEAR_MILLIS;
    if (needsWindow && grown("windowLimitedMillis") >= millis * LIMITED_SHARE)
      return { cause: "receive window", ...figures };
    const isLossy = !usesBbr && bytesPerSecond > 0 && retransmitted >= RETRANSMITTED_SHARE;
    return isLossy ? { cause: "packet loss", ...figures } : null;
  }
}
