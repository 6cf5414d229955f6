// Checks the configuration on disk whenever its files change, and compares it with the configuration in use.
// Without this check, a mistake would show only at the next restart. Nothing is applied.

import { readFile } from "../config/load.ts";
import { type Change, planOf } from "../config/plan.ts";
import type { Loaded } from "../config/read/read.ts";
import type { Millis } from "../lib/clock.ts";
import { attempt, type Load, publicError } from "./control.ts";
import { isSpecial, WatchedFiles } from "./secrets/watched-files.ts";

/** Interval at which an unusable configuration is read again, even if it has not changed. It may name a file
 *  that has been created in the meantime. */
const RETRY_MILLIS: Millis = 60_000;

interface FileCheckResult {
  /** Why the configuration on disk cannot be used; null if it can. */
  readonly error: string | null;
  /** The keys in which the configuration on disk differs from the one in use. */
  readonly changes: readonly Change[];
}

const NOTHING_FOUND: FileCheckResult = { error: null, changes: [] };

export class FileCheck {
  #result = NOTHING_FOUND;
  #loaded: Loaded | null = null;
  #watched = new WatchedFiles([]);
  #readAt: Millis = 0;
  #isReading = false;
  /** The configuration file; null if there is none, or if it is not a regular file. */
  readonly #file: string | null;

  /** `load` reads `file`, which is null if the server has none. */
  constructor(
    private readonly load: Load,
    file: string | null,
  ) {
    this.#file = file !== null && !isSpecial(file) ? file : null;
  }

  /** Returns what the last check found, or nothing if a reload has replaced the configuration since then. */
  resultFor(inUse: Loaded): FileCheckResult {
    return inUse === this.#loaded ? this.#result : NOTHING_FOUND;
  }

  /** Call it every CHECK_MILLIS with the configuration in use. */
  async check(loaded: Loaded, now: Millis): Promise<void> {
    if (loaded !== this.#loaded) this.#watch(loaded);
    if (this.#isReading) return;
    if (this.#result.error !== null && now - this.#readAt >= RETRY_MILLIS) this.#watched.readAgain();
    if (this.#watched.check().length === 0) return;
    // The file may have been replaced by a pipe. Reading that would take its content away from a reload.
    if (this.#file !== null && isSpecial(this.#file)) return;
    this.#isReading = true;
    this.#readAt = now;
    const result = await attempt(async () => ({ changes: planOf(loaded, await this.load({})) }));
    this.#isReading = false;
    if (loaded !== this.#loaded) return;
    // Leave out changed files such as certificates and credentials, because they are applied without a
    // reload.
    this.#result =
      "changes" in result
        ? { error: null, changes: result.changes.filter(({ key }) => !loaded.files.has(key)) }
        : { error: publicError(result), changes: [] };
  }

  #watch(loaded: Loaded): void {
    const isReload = this.#loaded !== null;
    this.#loaded = loaded;
    this.#result = NOTHING_FOUND;
    // Watch nothing if any file has no digest. Such a file may be a pipe, which cannot be read a second time.
    const isUnreadable = this.#file === null || loaded.files.values().some((digest) => digest === "");
    // A changed password or token needs no check: SecretWatch reloads it, and reports a failure.
    const others = loaded.files.keys().filter((file) => !loaded.secretFiles.includes(file));
    this.#watched = new WatchedFiles(isUnreadable ? [] : [this.#file!, ...others]);
    // A tunnel may have started with an earlier version of the file.
    if (isReload || (!isUnreadable && differsOnDisk(loaded, this.#file!))) this.#watched.readAgain();
  }
}

function differsOnDisk({ texts }: Loaded, file: string): boolean {
  const read = readFile(file);
  return "problem" in read || read.text !== texts.get(file);
}
