// Notices when a file with a password or token has changed.

import { CHECK_MILLIS, stateOf, WatchedFiles } from "./watched-files.ts";

export class SecretWatch {
  #timer: Timer | null = null;
  #files: readonly string[] = [];

  constructor(private readonly changed: (files: readonly string[]) => void) {}

  /** Returns the current state of each file. Call it before a load and pass the result to watch(), so that a
   *  change between the load and watch() is noticed. */
  states(): ReadonlyMap<string, string> {
    return new Map(this.#files.map((file) => [file, stateOf(file)]));
  }

  /** Watches these files instead of earlier ones. */
  watch(files: readonly string[], before?: ReadonlyMap<string, string>): void {
    this.stop();
    this.#files = files;
    if (files.length === 0) return;
    const watched = new WatchedFiles(files, before);
    this.#timer = setInterval(() => {
      const changed = watched.check();
      if (changed.length > 0) this.changed(changed);
    }, CHECK_MILLIS);
    this.#timer.unref();
  }

  stop(): void {
    if (this.#timer !== null) clearInterval(this.#timer);
    this.#timer = null;
  }
}
