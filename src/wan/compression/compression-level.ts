// Chooses the zstd level for one direction of a resumable link. The fast level is the default. A higher level
// is used while the link is congested or metered and CPU time is available, and compression stops while the
// CPU is the bottleneck.

import { type Millis, NEVER } from "../../lib/clock.ts";
import type { ResumableOptions } from "../options.ts";

export const FAST_LEVEL = 1;
/** Compared with FAST_LEVEL, chunks are a tenth smaller and take three to four times as long to compress. */
const HIGH_LEVEL = 9;

/** With `auto`, links with a shorter round trip are not compressed unless their traffic is billed by
 *  volume. */
const NEAR_MILLIS: Millis = 5;
/** A link is congested once it has accepted no more bytes for this long. Shorter waits are only bursts. */
const CONGESTED_MILLIS: Millis = 500;
/** How long a link still counts as congested after it has recovered, and how long the level stays low after a
 *  high CPU load. */
const HOLD_MILLIS: Millis = 60_000;

/** Thresholds of the thread's CPU load. A level higher than FAST_LEVEL may begin while the load is below
 *  RAISE_LOAD, and ends when the load exceeds LOWER_LOAD. Compression is suspended above SUSPEND_LOAD, and
 *  resumes below RESUME_LOAD. The two thresholds of each pair differ by the CPU load that the change itself
 *  causes, so the level does not oscillate. */
const RAISE_LOAD = 0.15;
const LOWER_LOAD = 0.5;
const SUSPEND_LOAD = 0.9;
const RESUME_LOAD = 0.4;

export interface LinkState extends Pick<ResumableOptions, "compression" | "isMetered"> {
  readonly rttMillis: Millis;
  /** True while the connection accepts no more bytes. */
  readonly isBlocked: boolean;
  /** The thread's CPU load, from 0 to 1. See thread-load.ts. */
  readonly load: number;
}

export class CompressionLevel {
  /** The current zstd level, or 0 while chunks are sent uncompressed. */
  value = 0;
  #blockedSince: Millis = NEVER;
  #congestedAt: Millis = Number.NEGATIVE_INFINITY;
  #busyAt: Millis = Number.NEGATIVE_INFINITY;
  #isSuspended = false;

  /** Must be called before the first chunk, and then several times per second. */
  update(link: LinkState, now: Millis): void {
    const { load } = link;
    this.#blockedSince = link.isBlocked ? Math.min(this.#blockedSince, now) : NEVER;
    if (now - this.#blockedSince >= CONGESTED_MILLIS) this.#congestedAt = now;
    const isScarce = link.isMetered || now - this.#congestedAt < HOLD_MILLIS;
    const isHigh = this.value > FAST_LEVEL;
    if (load > LOWER_LOAD) this.#busyAt = now;
    const mayBeHigh = (isHigh || load < RAISE_LOAD) && now - this.#busyAt >= HOLD_MILLIS;
    this.#isSuspended = !isScarce && load > (this.#isSuspended ? RESUME_LOAD : SUSPEND_LOAD);
    const wanted = wantedLevel(link, isScarce);
    this.value = this.#isSuspended ? 0 : mayBeHigh ? wanted : Math.min(wanted, FAST_LEVEL);
  }
}

function wantedLevel({ compression, isMetered, rttMillis }: LinkState, isScarce: boolean): number {
  if (compression !== "auto") return compression === "off" ? 0 : compression;
  if (rttMillis <= NEAR_MILLIS && !isMetered) return 0;
  return isScarce ? HIGH_LEVEL : FAST_LEVEL;
}
