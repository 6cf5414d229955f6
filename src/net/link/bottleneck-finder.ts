// Finds out from the kernel's counts which limit of TCP keeps messages waiting for one connection.

import type { Millis } from "../../lib/clock.ts";
import type { Bottleneck } from "../../wan/link-progress.ts";
import type { TcpInfo } from "../linux/socket-options.ts";

/** Counts are compared over periods of this length. A cause begins and ends with two periods that agree. */
const PERIOD_MILLIS: Millis = 5_000;
/** A limit counts if it kept the connection from sending for this part of a period. */
const LIMITED_SHARE = 0.1;
/** Below this many bytes a round trip, a closed window means a receiver that reads slowly. */
const WINDOW_BYTES_MIN = 32 * 1024;
/** CUBIC and Reno lose fewer packets than this by probing for bandwidth on a full link. */
const RETRANSMITTED_SHARE = 0.005;

export class BottleneckFinder {
  #found: Bottleneck | null = null;
  #lastCause: Bottleneck["cause"] | null = null;
  /** Samples of this period in which messages waited, less those in which none did. */
  #backlogs = 0;

  /** `usesBbr`: packet loss does not slow the connection. */
  constructor(
    private readonly usesBbr: boolean,
    private start: TcpInfo,
    private startedAt: Millis,
  ) {}

  /** Call it about once a second. */
  sample(info: TcpInfo, hasBacklog: boolean, now: Millis): Bottleneck | null {
    this.#backlogs += hasBacklog ? 1 : -1;
    if (now - this.startedAt < PERIOD_MILLIS) return this.#found;
    const latest = this.#backlogs > 0 ? this.#ofPeriod(info, now) : null;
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

  #ofPeriod(info: TcpInfo, now: Millis): Bottleneck | null {
    const grown = (count: keyof TcpInfo): number => info[count] - this.start[count];
    const millis = now - this.startedAt;
    const { rttMillis } = info;
    const bytesPerSecond = (grown("acknowledgedBytes") / millis) * 1_000;
    const retransmitted = grown("retransmittedBytes") / Math.max(1, grown("sentBytes"));
    const figures = { since: now, bytesPerSecond, rttMillis, retransmitted };
    const roundTripBytes = (bytesPerSecond * rttMillis) / 1_000;
    // The kernel also counts the limit on unsent bytes as a full buffer, so the buffer must really be in use.
    if (grown("bufferLimitedMillis") >= millis * LIMITED_SHARE && roundTripBytes >= info.bufferBytes / 2)
      return { cause: "send buffer", ...figures };
    if (grown("windowLimitedMillis") >= millis * LIMITED_SHARE && roundTripBytes >= WINDOW_BYTES_MIN)
      return { cause: "receive window", ...figures };
    const isLossy = !this.usesBbr && bytesPerSecond > 0 && retransmitted >= RETRANSMITTED_SHARE;
    return isLossy ? { cause: "packet loss", ...figures } : null;
  }
}
