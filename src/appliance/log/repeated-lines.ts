// Limits repeated log lines. Within a second a line is written once, then once more with the number of
// repetitions. Held-back lines are written before any new line, so the last line is always the most recent
// event.

import { type Millis, NEVER } from "../../lib/clock.ts";
import type { Level, LogFields, LogSink } from "../../lib/log.ts";

/** How long a line counts as repeated after it was first written, in milliseconds. */
const WINDOW_MILLIS = 1_000;

/** Maximum number of different lines tracked; further lines are written without a limit. */
const LINES_MAX = 256;

interface Line {
  readonly level: Level;
  readonly message: string;
  readonly fields: LogFields | undefined;
  readonly until: Millis;
  repeats: number;
  lastAt: Millis;
}

export class RepeatedLinesSink implements LogSink {
  /** The tracked lines, keyed by content and ordered by their last occurrence. */
  readonly #lines = new Map<string, Line>();
  /** When the first tracked line expires. */
  #forgetAt: Millis = NEVER;
  #isDue = false;

  constructor(
    private readonly to: LogSink,
    private readonly later: (act: () => void, millis: Millis) => void,
  ) {}

  /** debug and trace lines are never limited. */
  write(level: Level, at: Millis, message: string, fields?: LogFields): void {
    if (level === "debug" || level === "trace") return this.to.write(level, at, message, fields);
    this.#forget(at);
    const key = `${level} ${message} ${fields === undefined ? "" : Object.values(fields).join(" ")}`;
    const line = this.#lines.get(key);
    if (line !== undefined) {
      line.repeats++;
      line.lastAt = at;
      this.#lines.delete(key);
      this.#lines.set(key, line);
      return this.#schedule();
    }
    this.flush();
    this.to.write(level, at, message, fields);
    if (this.#lines.size >= LINES_MAX) return;
    const until = at + WINDOW_MILLIS;
    this.#lines.set(key, { level, message, fields, until, repeats: 0, lastAt: at });
    this.#forgetAt = Math.min(this.#forgetAt, until);
  }

  /** Writes the lines held back. */
  flush(): void {
    for (const line of this.#lines.values()) this.#writeRepeats(line);
  }

  #schedule(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    this.later(() => {
      this.#isDue = false;
      this.flush();
    }, WINDOW_MILLIS);
  }

  /** Removes expired lines, which then count as new. */
  #forget(now: Millis): void {
    // The second condition detects that the wall clock was set back. Without it, no line would expire until
    // the clock had caught up.
    if (now < this.#forgetAt && now >= this.#forgetAt - WINDOW_MILLIS) return;
    this.#forgetAt = NEVER;
    for (const [key, line] of this.#lines) {
      if (line.until > now && line.until <= now + WINDOW_MILLIS) {
        this.#forgetAt = Math.min(this.#forgetAt, line.until);
        continue;
      }
      this.#writeRepeats(line);
      this.#lines.delete(key);
    }
  }

  #writeRepeats(line: Line): void {
    const { level, message, fields, repeats, lastAt } = line;
    if (repeats === 0) return;
    line.repeats = 0;
    const times = repeats === 1 ? "1 time" : `${repeats} times`;
    this.to.write(level, lastAt, `${message} (repeated ${times})`, fields);
  }
}
