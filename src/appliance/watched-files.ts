// Notices that files were written or replaced, such as certificates and passwords.

import { statSync } from "node:fs";

/** Interval between checks. Changed files are read only when they are unchanged at the next check, so that a
 *  certificate and its key are not read between two writes. */
export const CHECK_MILLIS = 2_000;

export class WatchedFiles {
  /** State of each file when it was last read. */
  #read: readonly string[];
  /** State of each file at the last check. */
  #last: readonly string[];

  /** `before`: the states of files from before they were read, if that was some time ago. */
  constructor(
    readonly files: readonly string[],
    before?: ReadonlyMap<string, string>,
  ) {
    this.#read = this.#last = files.map((file) => before?.get(file) ?? stateOf(file));
  }

  /** The next check that finds the files settled returns all of them. */
  readAgain(): void {
    this.#read = [];
  }

  /** Returns the changed files once, when all files are the same as at the previous check. */
  check(): readonly string[] {
    const states = this.files.map(stateOf);
    const isSettled = states.every((state, i) => state === this.#last[i]);
    this.#last = states;
    if (!isSettled) return [];
    const changed = this.files.filter((_, i) => states[i] !== this.#read[i]);
    this.#read = states;
    return changed;
  }
}

/** A text that changes when the file is replaced or written. */
export function stateOf(file: string): string {
  try {
    const { ino, size, mtimeMs, ctimeMs } = statSync(file);
    return [ino, size, mtimeMs, ctimeMs].join();
  } catch {
    return "absent";
  }
}
