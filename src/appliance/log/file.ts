// The destinations of log lines: standard error, or a file that is rotated by size and can be reopened. All
// calls are synchronous, so that an exit or crash loses no line. No rotation library is used, because
// rotating-file-stream 4 drops queued lines at the exit, and pino-roll writes only to numbered files. Source:
// nats-server 2.15, logger/log.go.

import {
  closeSync,
  existsSync,
  fstatSync,
  openSync,
  readdirSync,
  renameSync,
  rmSync,
  writeSync,
} from "node:fs";
import { basename, dirname, join } from "node:path";
import type { Millis } from "../../lib/clock.ts";

/** File mode of nats-server's log files: not readable by other users. */
const FILE_MODE = 0o640;

export interface LogFileOptions {
  /** Size in bytes after which the file is rotated; null: never. */
  readonly sizeLimit: number | null;
  /** Number of files kept, including the open one; null: all. */
  readonly filesMax: number | null;
}

export interface LogTarget {
  write(text: string): void;
  /** False if there is no file. Throws the system's error if the file cannot be opened. */
  reopen(): boolean;
  close(): void;
}

export const STANDARD_ERROR: LogTarget = {
  write: (text) => void process.stderr.write(text),
  reopen: () => false,
  close: () => {},
};

export class LogFile implements LogTarget {
  #handle: number;
  #bytes: number;
  /** The time in the name of the last rotated file. */
  #rotatedAt: Millis = 0;

  /** `report` logs messages about the file itself. Throws the system's error. */
  constructor(
    private readonly path: string,
    private readonly options: LogFileOptions,
    private readonly report: (message: string) => void,
  ) {
    this.#handle = openSync(path, "a", FILE_MODE);
    this.#bytes = fstatSync(this.#handle).size;
  }

  /** Lines that cannot be written, for example to a full disk, go to standard error. */
  write(text: string): void {
    try {
      this.#bytes += writeSync(this.#handle, text);
    } catch (error) {
      process.stderr.write(`${this.path}: ${(error as Error).message}: ${text}`);
    }
    const { sizeLimit } = this.options;
    if (sizeLimit !== null && this.#bytes > sizeLimit) this.#rotate();
  }

  /** Creates a new file if the old one was moved. If that fails, the old file stays in use. */
  reopen(): boolean {
    const handle = openSync(this.path, "a", FILE_MODE);
    closeSync(this.#handle);
    this.#handle = handle;
    this.#bytes = fstatSync(handle).size;
    return true;
  }

  /** Reports errors on standard error instead of throwing: the caller could not handle them. */
  close(): void {
    try {
      closeSync(this.#handle);
    } catch (error) {
      process.stderr.write(`${this.path}: ${(error as Error).message}\n`);
    }
  }

  #rotate(): void {
    // Each rotation gets a later time than the previous one, so that file names sort in order even if there
    // are several rotations within a millisecond.
    this.#rotatedAt = Math.max(Date.now(), this.#rotatedAt + 0.001);
    const backup = `${this.path}.${stamp(this.#rotatedAt)}`;
    let isBackup = false;
    try {
      renameSync(this.path, backup);
      isBackup = true;
      this.reopen();
      this.report(`Rotated log, backup saved as ${JSON.stringify(backup)}`);
      this.#purge();
    } catch (error) {
      // If the new file could not be opened, for example for lack of descriptors, rename the old one back.
      if (isBackup && !existsSync(this.path)) renameSync(backup, this.path);
      this.#bytes = 0; // Retries after another sizeLimit bytes.
      this.report(`Unable to rotate the log file: ${(error as Error).message}`);
    }
  }

  #purge(): void {
    const { filesMax } = this.options;
    if (filesMax === null) return;
    const folder = dirname(this.path);
    const start = `${basename(this.path)}.`;
    const isBackup = (name: string): boolean =>
      name.startsWith(start) && STAMP.test(name.slice(start.length));
    const backups = readdirSync(folder).filter(isBackup).sort();
    for (const name of backups.slice(0, Math.max(0, backups.length - (filesMax - 1)))) {
      rmSync(join(folder, name), { force: true });
      this.report(`Purged log file ${JSON.stringify(name)}`);
    }
  }
}

const STAMP = /^\d{4}(?:\.\d\d){5}\.\d{9}$/;

/**
 * Formats a time for a file name, in UTC like the log lines: `2026.11.25.17.12.55.375903085`. It is more
 * precise than a millisecond, because a file may be rotated twice within one millisecond.
 */
function stamp(at: Millis): string {
  const seconds = new Date(at).toISOString().slice(0, 19).replace(/[-T:]/g, ".");
  return `${seconds}.${String(Math.floor((at % 1_000) * 1_000_000)).padStart(9, "0")}`;
}
