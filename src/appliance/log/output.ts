// Writes the server's log to standard error or a file, in nats-server's text format or as JSON. A reload can
// replace the output without losing lines.

import type { LogConfiguration } from "../../config/blocks/logging.ts";
import type { Clock, Millis } from "../../lib/clock.ts";
import { jsonOf } from "../../lib/json.ts";
import { LOG_KEPT_CHARACTERS_MAX, LOG_KEPT_MAX } from "../../lib/limits.ts";
import { type Level, Log, type LogFields, type LogSink } from "../../lib/log.ts";
import { printable } from "../../lib/printable.ts";
import { Ring } from "../../lib/ring.ts";
import type { Staged } from "../../lib/staged.ts";
import { LogFile, type LogFileOptions, STANDARD_ERROR } from "./file.ts";
import { journalLine, writesToJournal } from "./journal.ts";
import { RepeatedLinesSink } from "./repeated-lines.ts";
import { RepeatedRefusalsSink } from "./repeated-refusals.ts";

export class ServerLog {
  readonly log: Log;
  #output: LogOutput;

  /** Throws the system's error if the log file cannot be opened. */
  constructor(options: LogConfiguration, clock: Clock) {
    this.#output = openLogOutput(options, process.pid);
    this.log = new Log(this.#output, clock, levelOf(options));
  }

  /** The old output stays in use until `use` is called. Throws the system's error for the new file. */
  stage(before: LogConfiguration, next: LogConfiguration): Staged {
    const { log } = this;
    const output = isSameOutput(before, next) ? null : openLogOutput(next, process.pid, this.#output.recent);
    const use = (): void => {
      if (output !== null) {
        log.setSink(output);
        this.#output = output;
      }
      log.setLevel(levelOf(next));
    };
    return { use, drop: () => output?.close() };
  }

  /** Reopens the file; false if there is none. Throws the system's error. */
  reopen(): boolean {
    return this.#output.reopen();
  }

  /** The most recent lines, oldest first, including those from before a reload replaced the output. */
  recent(): string[] {
    return this.#output.recent.toArray();
  }
}

function isSameOutput(one: LogOptions, other: LogOptions): boolean {
  const keys = ["file", "format", "logtime", "sizeLimit", "filesMax"] as const;
  return keys.every((key) => one[key] === other[key]);
}

function levelOf({ trace, debug }: LogConfiguration): Level {
  if (trace) return "trace";
  return debug ? "debug" : "info";
}

const TAGS: Record<Level, string> = { error: "ERR", warn: "WRN", info: "INF", debug: "DBG", trace: "TRC" };

export interface LogOptions extends Partial<LogFileOptions> {
  /** null: standard error. */
  readonly file: string | null;
  /** Whether lines start with the time. */
  readonly logtime: boolean;
  readonly format: "text" | "json";
}

export interface LogOutput extends LogSink {
  /** Reopens the file; false if there is none. Throws the system's error. */
  reopen(): boolean;
  /** The last lines as written, without trace lines. */
  readonly recent: LogTail;
  close(): void;
}

/** Opens an output. Repeated lines are held back for a second and counted, and are flushed when the process
 *  exits. `recent` has the last lines of the output that is being replaced. Throws the system's error if the
 *  file cannot be opened. */
export function openLogOutput(options: LogOptions, pid: number, recent = new LogTail()): LogOutput {
  const { file, logtime, format, sizeLimit = null, filesMax = null } = options;
  const timeOf = timeFormatter();
  const line = (level: Level, at: Millis, message: string, fields?: LogFields): string => {
    if (format === "json") return jsonLine(level, at, message, logtime, fields);
    return `[${pid}]${logtime ? ` ${timeOf(at)}` : ""} [${TAGS[level]}] ${printable(message)}\n`;
  };
  const target =
    file === null
      ? STANDARD_ERROR
      : new LogFile(file, { sizeLimit, filesMax }, (message) =>
          target.write(line("info", Date.now(), message)),
        );
  const isJournal = file === null && writesToJournal();
  const sink: LogSink = {
    write(level, at, message, fields) {
      const text = line(level, at, message, fields);
      if (level !== "trace") recent.push(text);
      target.write(isJournal ? journalLine(level, text) : text);
    },
  };
  const limited = new RepeatedLinesSink(sink, later);
  const flush = (): void => limited.flush();
  process.on("exit", flush);
  const close = (): void => {
    flush();
    process.off("exit", flush);
    target.close();
  };
  const reopen = (): boolean => target.reopen();
  return Object.assign(new RepeatedRefusalsSink(limited), { recent, reopen, close });
}

/** A timer that does not keep the process alive. */
function later(act: () => void, millis: Millis): void {
  setTimeout(act, millis).unref();
}

function jsonLine(level: Level, at: Millis, message: string, logtime: boolean, fields?: object): string {
  const time = logtime ? { time: new Date(at).toISOString() } : {};
  return `${printable(jsonOf({ ...time, level, message, ...fields }))}\n`;
}

/** Returns a function that formats a time like `2026/11/25 05:31:18.066513`. It caches the text up to the
 *  seconds, which consecutive lines often share. */
function timeFormatter(): (at: Millis) => string {
  let second = -1;
  let words = "";
  return (at) => {
    const now = Math.floor(at / 1000);
    if (now !== second) {
      const date = new Date(at).toISOString();
      words = `${date.slice(0, 10).replaceAll("-", "/")} ${date.slice(11, 19)}`;
      second = now;
    }
    return `${words}.${String(Math.floor((at % 1000) * 1000)).padStart(6, "0")}`;
  };
}

/** The last lines of the log, kept in memory for the admin API. Removes the oldest lines when there are too
 *  many or their total length is too large. */
class LogTail {
  readonly #lines = new Ring<string>(LOG_KEPT_MAX);
  /** Total length of the lines. */
  #characters = 0;

  push(line: string): void {
    this.#characters += line.length;
    while (this.#lines.isFull || this.#characters > LOG_KEPT_CHARACTERS_MAX) {
      const oldest = this.#lines.shift();
      if (oldest === undefined) break;
      this.#characters -= oldest.length;
    }
    this.#lines.push(line);
  }

  /** Oldest first. */
  toArray(): string[] {
    return this.#lines.toArray();
  }
}
