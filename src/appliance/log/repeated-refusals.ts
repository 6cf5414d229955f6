// Limits the log lines of refused peers. Such a peer retries, often for hours, and each attempt logs the same
// lines with a different port and id. The first line is written; after that, one is written at growing
// intervals with the number of repeats. An attacker can also vary the address and the error, so there is
// a limit on all errors about the sockets of each kind together.

import type { Millis } from "../../lib/clock.ts";
import type { Level, LogFields, LogSink } from "../../lib/log.ts";

/**
 * The first and the longest pause during which similar lines are held back, in milliseconds. The pause
 * doubles each time.
 */
const PAUSE_MILLIS = 60_000;
const PAUSE_MILLIS_MAX = 3_600_000;

/** Similar lines within this many milliseconds of a written line are all written. They are about different
 *  connections that closed together, not about retries. */
const SAME_CLOSE_MILLIS = 500;

/** Maximum number of stored lines. Above it, lines are written immediately. */
const LINES_MAX = 256;

/** The prefix of a line about a connection: its address, port and id. */
const CONNECTION = /^(\S+):\d+ - [a-z]id:\d+ - /;

/** Maximum number of errors about the sockets of one kind that are written in a window. */
const ERRORS_MAX = 100;
const ERRORS_WINDOW_MILLIS = 10_000;

/** Matches the field `peer` in a line about a socket. In a line about a region, that field is a name. */
const SOCKET_ADDRESS = /:\d+$/;

interface Line {
  readonly ip: string;
  /** When a line of this kind was last written. Repeats are held back until `pause` has passed. */
  writtenAt: Millis;
  pause: Millis;
  heldBack: number;
}

export class RepeatedRefusalsSink implements LogSink {
  readonly #lines = new Map<string, Line>();
  /** When the current window started, and the number of errors about each kind of socket since then. */
  #windowAt: Millis = Number.NEGATIVE_INFINITY;
  readonly #errors = new Map<string, number>();

  constructor(private readonly to: LogSink) {}

  /** Only lines about gateways and leaf nodes are held back, because these peers redial automatically. */
  write(level: Level, at: Millis, message: string, fields?: LogFields): void {
    const isServer = fields?.kind === "gateway" || fields?.kind === "leaf";
    const connection = isServer && level !== "debug" && level !== "trace" ? CONNECTION.exec(message) : null;
    if (connection === null) return this.#writeWithinLimit(level, at, message, fields);
    const [start, ip] = connection as unknown as [string, string];
    if (level === "info" && fields?.reason === undefined) {
      // The peer was accepted, so log its next refusal or close at once.
      this.#forget((line) => line.ip === ip);
      return this.to.write(level, at, message, fields);
    }
    const held = this.#heldBack(`${level} ${ip} ${message.slice(start.length)}`, ip, at);
    if (held === null) return;
    const more = held === 0 ? "" : ` (repeated ${held === 1 ? "1 time" : `${held} times`})`;
    this.#writeWithinLimit(level, at, message + more, fields);
  }

  /** Writes the line, unless it is an error about a socket and this time window already has ERRORS_MAX
   *  of its kind. The first call after the window logs how many errors were omitted. */
  #writeWithinLimit(level: Level, at: Millis, message: string, fields?: LogFields): void {
    if (Math.abs(at - this.#windowAt) >= ERRORS_WINDOW_MILLIS) {
      for (const [kind, count] of this.#errors)
        if (count > ERRORS_MAX)
          this.to.write("warn", at, `Omitted ${count - ERRORS_MAX} more errors of ${kind} connections`);
      this.#windowAt = at;
      this.#errors.clear();
    }
    if (level === "error" && fields?.kind !== undefined && SOCKET_ADDRESS.test(fields.peer ?? "")) {
      const count = (this.#errors.get(fields.kind) ?? 0) + 1;
      this.#errors.set(fields.kind, count);
      if (count > ERRORS_MAX) return;
    }
    this.to.write(level, at, message, fields);
  }

  /**
   * Returns null if this line must be held back; otherwise the number of lines held back since the last
   * written one.
   */
  #heldBack(key: string, ip: string, at: Millis): number | null {
    const line = this.#lines.get(key);
    if (line === undefined || isExpired(line, at)) {
      if (this.#lines.size >= LINES_MAX) this.#forget((old) => isExpired(old, at));
      if (this.#lines.size < LINES_MAX) {
        this.#lines.set(key, { ip, writtenAt: at, pause: PAUSE_MILLIS, heldBack: 0 });
      }
      return 0;
    }
    if (at < line.writtenAt + SAME_CLOSE_MILLIS) return 0;
    if (at < line.writtenAt + line.pause) {
      line.heldBack++;
      return null;
    }
    const { heldBack } = line;
    const pause = Math.min(2 * line.pause, PAUSE_MILLIS_MAX);
    Object.assign(line, { writtenAt: at, pause, heldBack: 0 });
    return heldBack;
  }

  #forget(isForgotten: (line: Line) => boolean): void {
    for (const [key, line] of this.#lines) if (isForgotten(line)) this.#lines.delete(key);
  }
}

/** Whether to forget a tracked line: it was last written long ago, or the wall clock was set back. */
function isExpired({ writtenAt, pause }: Line, at: Millis): boolean {
  return at < writtenAt || at > writtenAt + 2 * pause;
}
