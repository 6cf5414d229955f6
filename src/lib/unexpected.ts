// Counts unexpected exceptions, such as the failure of a system call that has never failed before, and builds
// their log lines. The same error is logged at most once per minute.

import type { Millis } from "./clock.ts";

/** Time for which the same error is not logged again. */
const SILENT_MILLIS: Millis = 60_000;

/** Maximum number of different errors stored. Beyond it all are forgotten and may be logged again. */
const ERRORS_MAX = 64;

/** Maximum number of stack frames in a log line. */
const FRAMES_MAX = 4;

export class UnexpectedErrors {
  /** Number of exceptions since the start. */
  count = 0;
  readonly #logged = new Map<string, { at: Millis; repeats: number }>();

  /** Counts the error. Returns the text to log, or null when it was logged in the last minute. */
  caught(where: string, error: unknown, now: Millis): string | null {
    this.count++;
    const text = errorText(error);
    const known = this.#logged.get(text);
    if (known !== undefined && now - known.at < SILENT_MILLIS) {
      known.repeats++;
      return null;
    }
    if (this.#logged.size >= ERRORS_MAX) this.#logged.clear();
    this.#logged.set(text, { at: now, repeats: 0 });
    const repeats = known?.repeats ?? 0;
    return `${where}: unexpected error: ${text}${repeats === 0 ? "" : ` (${repeats} more since the last line)`}`;
  }
}

/** Throws every error instead of counting it; for tests and the simulator. */
export class NoErrors extends UnexpectedErrors {
  override caught(_where: string, error: unknown): never {
    throw error;
  }
}

/** Returns the message and the first stack frames on one line. */
export function errorText(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const places = (error.stack ?? "").match(/(?<=\n\s*at ).+/g) ?? [];
  return [error.message, ...places.slice(0, FRAMES_MAX)].join(" < ");
}
