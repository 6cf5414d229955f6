// Tracks the outage of a gateway, hub or route that this server dials: how long it has lasted, and how many
// attempts have failed. A failed attempt is logged only if it is the first, has a new reason, or is a
// multiple of ATTEMPTS_PER_LOG_LINE.

import type { Millis } from "../../lib/clock.ts";
import type { DownReason } from "../session/close.ts";

/** The number of attempts between two log lines, while a remote keeps failing for the same reason. */
const ATTEMPTS_PER_LOG_LINE = 60;

/** The pause between dials doubles after this many failed rounds of all URLs, up to the maximum factor. */
const ROUNDS_PER_DOUBLING = 10;
const PAUSE_FACTOR_MAX = 8;

export class Outage {
  /** When the last connection stopped working, or the first dial began; null while connected. */
  since: Millis | null = null;
  /** The number of failed attempts during this outage. */
  attempts = 0;
  /** For each `host:port` with several addresses, the address that was dialed last. The map is kept when the
   *  outage ends. */
  readonly lastAddresses = new Map<string, string>();
  #reported: DownReason | null = null;

  /** Records that the remote is down. An outage that has already begun keeps its start time. */
  begin(now: Millis): void {
    this.since ??= now;
  }

  /** Records that the connection closed. For a stale connection the outage begins at the peer's last
   *  activity, which is long before the silence was noticed. */
  closed(reason: string, lastActivity: Millis, now: Millis): void {
    this.begin(reason === "Stale Connection" ? lastActivity : now);
  }

  /** Records a failed attempt. Returns its description for the log, or null if it should not be logged. */
  failed(reason: DownReason, now: Millis): string | null {
    this.begin(now);
    this.attempts++;
    const { attempts } = this;
    if (attempts !== 1 && attempts % ATTEMPTS_PER_LOG_LINE !== 0 && reason === this.#reported) return null;
    this.#reported = reason;
    return attempts === 1 ? "attempt 1" : `attempt ${attempts}, down for ${this.#seconds(now)} s`;
  }

  /** Ends the outage. Returns a description of its length for the log, or null if no attempt failed. */
  end(now: Millis): string | null {
    const { attempts } = this;
    const took = `after ${this.#seconds(now)} s and ${attempts} failed ${attempts === 1 ? "attempt" : "attempts"}`;
    this.since = null;
    this.attempts = 0;
    this.#reported = null;
    return attempts === 0 ? null : took;
  }

  #seconds(now: Millis): number {
    return Math.round(Math.max(0, now - (this.since ?? now)) / 1_000);
  }
}

/** Returns the factor for the pause between dials after this many failed rounds. */
export function pauseFactor(rounds: number): number {
  return Math.min(2 ** Math.floor(rounds / ROUNDS_PER_DOUBLING), PAUSE_FACTOR_MAX);
}
