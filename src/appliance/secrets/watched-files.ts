// Detects by polling that files, such as certificates and passwords, have been written or replaced.

import { statSync } from "node:fs";
import { Lasting } from "../../lib/lasting.ts";

/** Interval between checks. Changed files are read only when they are unchanged at the next check, so that a
 *  certificate and its key are not read between two writes. */
export const CHECK_MILLIS = 2_000;

export class WatchedFiles {
  /** State of each file when it was last read. */
  #read: readonly string[];
  readonly #states = new Lasting<null>();

  /**
   * `before`: the state of each file just before the caller read it, so that a change since then is noticed.
   * The default is the current state.
   */
  constructor(
    readonly files: readonly string[],
    before?: ReadonlyMap<string, string>,
  ) {
    this.#read = files.map((file) => before?.get(file) ?? stateOf(file));
    this.#isSettled(this.#read);
  }

  /** Marks all files as changed, so that `check` returns them as soon as they are stable. */
  readAgain(): void {
    this.#read = [];
  }

  /**
   * Returns the files that have changed, and reports each change only once. Returns nothing until all files
   * have stayed the same since the previous check.
   */
  check(): readonly string[] {
    const states = this.files.map(stateOf);
    if (!this.#isSettled(states)) return [];
    const changed = this.files.filter((_, i) => states[i] !== this.#read[i]);
    this.#read = states;
    return changed;
  }

  #isSettled(states: readonly string[]): boolean {
    this.#states.check([[states.join(" "), null]], 0);
    return this.#states.all.length > 0;
  }
}

/** Returns a fingerprint that changes when the file is written or replaced. */
export function stateOf(file: string): string {
  try {
    const { ino, size, mtimeMs, ctimeMs } = statSync(file);
    return [ino, size, mtimeMs, ctimeMs].join();
  } catch {
    return "absent";
  }
}

/** Whether the path exists and is not a regular file. Such a path must not be read, because opening a pipe
 *  would block the process. */
export function isSpecial(file: string): boolean {
  try {
    return !statSync(file).isFile();
  } catch {
    // The read that follows reports the reason.
    return false;
  }
}
