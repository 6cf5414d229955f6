// Logger with levels and a replaceable sink. A disabled level costs one comparison and builds no text.

import { BrokenInvariant } from "./assert.ts";
import { type Clock, dateOf, type Millis } from "./clock.ts";
import { LOG_TEXT_MAX } from "./limits.ts";
import { UnexpectedErrors } from "./unexpected.ts";

export type Level = "error" | "warn" | "info" | "debug" | "trace";

const RANK: Record<Level, number> = { error: 0, warn: 1, info: 2, debug: 3, trace: 4 };

/** Structured fields of a log line, for formats that separate them from the text. */
export interface LogFields {
  /** The remote address as `ip:port`, or the name of a gateway or leaf node. */
  readonly peer?: string;
  readonly kind?: "client" | "gateway" | "leaf" | "route";
  readonly id?: number;
  readonly account?: string;
  /** One of the reasons in docs/how-to/troubleshooting.md. */
  readonly reason?: string;
}

export interface LogSink {
  write(level: Level, at: Millis, message: string, fields?: LogFields): void;
  /** Writes buffered lines. The sink is not used afterwards. */
  close?(): void;
}

/** Callers of `debug` and `trace` must check `debugs` or `traces` before they build a message. */
export class Log {
  debugs = false;
  traces = false;
  /** The errors reported to `unexpected`. */
  readonly errors: UnexpectedErrors;
  #level: Level = "info";

  constructor(
    private sink: LogSink,
    readonly clock: Clock,
    level: Level = "info",
    errors = new UnexpectedErrors(),
  ) {
    this.errors = errors;
    this.setLevel(level);
  }

  get level(): Level {
    return this.#level;
  }

  setLevel(level: Level): void {
    this.#level = level;
    this.debugs = RANK[level] >= RANK.debug;
    this.traces = RANK[level] >= RANK.trace;
  }

  /** Closes the current sink and writes all further lines to `sink`. */
  setSink(sink: LogSink): void {
    this.sink.close?.();
    this.sink = sink;
  }

  /** Logs an unexpected exception that the caller caught to continue with other work. Rethrows failed
   *  assertions, which end the process. */
  unexpected(where: string, error: unknown, fields?: LogFields): void {
    if (error instanceof BrokenInvariant) throw error;
    const line = this.errors.caught(where, error, this.clock.now());
    if (line !== null) this.error(line, fields);
  }

  error(message: string, fields?: LogFields): void {
    this.#write("error", message, fields);
  }

  warn(message: string, fields?: LogFields): void {
    this.#write("warn", message, fields);
  }

  info(message: string, fields?: LogFields): void {
    this.#write("info", message, fields);
  }

  debug(message: string, fields?: LogFields): void {
    if (this.debugs) this.#write("debug", message, fields);
  }

  trace(message: string): void {
    if (this.traces) this.#write("trace", message);
  }

  #write(level: Level, message: string, fields?: LogFields): void {
    this.sink.write(level, dateOf(this.clock), shortened(message), fields && shortenedFields(fields));
  }
}

/** Messages may quote input from peers of any length. */
function shortened(text: string): string {
  return text.length > LOG_TEXT_MAX ? `${text.slice(0, LOG_TEXT_MAX)}…` : text;
}

function shortenedFields(fields: LogFields): LogFields {
  const { peer = "", account = "", reason = "" } = fields;
  if (Math.max(peer.length, account.length, reason.length) <= LOG_TEXT_MAX) return fields;
  const entries = Object.entries(fields);
  return Object.fromEntries(entries.map(([k, v]) => [k, typeof v === "string" ? shortened(v) : v]));
}

/** Discards every line; for tests and the simulator. */
export const SILENT: LogSink = { write: () => {} };
