// Reserves file descriptors for the server's own use: links to other regions, logs, certificates and
// monitoring. Incoming connections that would take one of them are refused.

import { closeSync, openSync, readFileSync } from "node:fs";
import type { Millis } from "../../lib/clock.ts";
import type { Log } from "../../lib/log.ts";

/** The number of reserved descriptors, unless that is more than an eighth of the limit. */
const RESERVED_MAX = 64;

/** Minimum time between two log lines about refused connections. */
const LOG_MILLIS: Millis = 60_000;

export class Descriptors {
  /** Number of descriptors that incoming connections may not use. */
  readonly reserved: number;
  #loggedAt: Millis = Number.NEGATIVE_INFINITY;

  /** `max` is the system's limit for this process. */
  constructor(private readonly max = limitOfProcess()) {
    this.reserved = Math.min(RESERVED_MAX, max >> 3);
  }

  /** Whether this descriptor is one of the reserved ones, which have the highest numbers. The system always
   *  assigns the lowest free number, so a high number means that all lower ones are in use. */
  isReserved(fd: number): boolean {
    return fd >= this.max - this.reserved;
  }

  /** Returns an upper bound for the number of free descriptors. */
  free(): number {
    try {
      const fd = openSync("/dev/null", "r");
      closeSync(fd);
      return this.max - fd;
    } catch {
      return 0;
    }
  }

  /** Logs that connections are refused, at most once a minute. */
  logRefusal(now: Millis, log: Log): void {
    if (now - this.#loggedAt < LOG_MILLIS) return;
    this.#loggedAt = now;
    log.error(
      `Rejecting new connections: nearly all of the ${this.max} file descriptors of this process ` +
        "are in use. Raise the limit (ulimit -n, or LimitNOFILE of systemd)",
    );
  }
}

/** Returns the limit on open files of this process; Infinity if the system does not report it. */
function limitOfProcess(): number {
  try {
    const line = /^Max open files\s+(\d+)/m.exec(readFileSync("/proc/self/limits", "utf8"));
    return line === null ? Number.POSITIVE_INFINITY : Number(line[1]);
  } catch {
    return Number.POSITIVE_INFINITY;
  }
}
