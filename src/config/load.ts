// Loads configuration files; the only file in this folder that accesses the disk.

import { createHash } from "node:crypto";
import {
  closeSync,
  existsSync,
  fstatSync,
  lstatSync,
  mkdirSync,
  openSync,
  readSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { dirname } from "node:path";
import { textOf } from "../lib/bytes.ts";
import { causeOf } from "../lib/system-error.ts";
import { ClusterFile } from "./nats-conf/cluster-file.ts";
import { type Imported, importNatsConf } from "./nats-conf/import.ts";
import { readAdditions, readTunnel, type TunnelFiles } from "./nats-conf/tunnel.ts";
import { hasRules, isAdditions, mentionsRules } from "./nats-conf/tunnel-additions.ts";
import { readNatsConf } from "./nats-conf/written.ts";
import type { Overrides } from "./read/overrides.ts";
import { type ConfigurationSource, type Loaded, readConfiguration } from "./read/read.ts";
import { ConfigurationError } from "./schema/diagnostic.ts";
import type { EnvironmentVariables, FileText } from "./schema/written.ts";

/** Maximum size of a configuration file, enough for about ten thousand accounts with users. Unit: bytes. */
export const FILE_BYTES_MAX = 16 * 1024 * 1024;

/**
 * Name used in diagnostics when no file is given; the server then runs with defaults and flags, like
 * nats-server.
 */
const NO_FILE = "defaults";

/** Name used in diagnostics for a text that was sent to the admin socket. */
export const REQUEST_FILE = "request";

export interface LoadOptions {
  readonly environment: EnvironmentVariables;
  readonly overrides?: Overrides;
  /**
   * The `texts` of an earlier load. A file that is in this map is not read again. The map has no files with
   * secrets, so those files are always read from disk.
   */
  readonly texts?: ReadonlyMap<string, string> | undefined;
  /** For `isthmus tunnel run`. The loaded file then only adds to the file `natsConf`, or to `started` alone
   *  if that is null. */
  readonly tunnel?: Pick<TunnelFiles, "started" | "loopbackPort"> & { readonly natsConf: string | null };
}

/** Loads `file`, or the defaults if it is null. Throws only ConfigurationError, with all diagnostics. */
export function loadConfiguration(file: string | null, { texts, ...options }: LoadOptions): Loaded {
  const name = file ?? NO_FILE;
  const text = file === null ? "" : (texts?.get(file) ?? readText(file));
  const loaded =
    isNatsConf(name) && options.tunnel === undefined
      ? withFiles(texts, (disk) => readNatsConf(text, { file: name, ...disk, ...options }))
      : loadText(text, name, { texts, ...options });
  return { ...loaded, texts: new Map([...loaded.texts, [name, text]]) };
}

/**
 * For commands that start no server: loads a configuration, or the file that a tunnel adds to its nats.conf.
 * Throws only ConfigurationError.
 */
export function loadAnyFile(
  file: string,
  environment: EnvironmentVariables,
): Loaded & { isAdditions: boolean } {
  const text = readText(file);
  if (isNatsConf(file) || !isAdditions(text))
    return {
      ...loadConfiguration(file, { environment, texts: new Map([[file, text]]) }),
      isAdditions: false,
    };
  const loaded = withFiles(undefined, (disk) => readAdditions(text, { file, environment, ...disk }));
  return { ...loaded, isAdditions: true };
}

/** The file of `isthmus tunnel run -c`, as far as it can be judged without nats.conf. */
export interface Additions {
  /** The text that was judged, by its path. The load must use it, because the file may change meanwhile. */
  readonly texts: ReadonlyMap<string, string>;
  /** Why the load must fail: the file cannot be read, or the marker cannot be removed. */
  readonly error: ConfigurationError | null;
  /** Whether the tunnel goes into bypass by default if it cannot start. */
  readonly mayBypass: boolean;
  /** The admin socket as written; null if the file has none, or is invalid. */
  readonly adminSocket: string | null;
}

/**
 * Reads a tunnel's own file, and updates the empty file `marker`, which records that the tunnel has no rules.
 * The marker is created if `file` is null, or valid and without rules. It is removed if the file has rules,
 * even if the file is invalid. Otherwise it stays as it is, so that losing a file with rules never permits a
 * bypass. Never throws.
 */
export function readAndMark(
  file: string | null,
  marker: string,
  environment: EnvironmentVariables,
): Additions {
  const texts = new Map<string, string>();
  const read = file === null ? new Uint8Array() : readBounded(file, FILE_BYTES_MAX);
  const name = file ?? NO_FILE;
  let error: ConfigurationError | null = null;
  let valid: Loaded["configuration"] | null = null;
  try {
    const text = decoded(name, read);
    texts.set(name, text);
    valid = withFiles(undefined, (disk) =>
      readAdditions(text, { file: name, environment, ...disk }),
    ).configuration;
  } catch (thrown) {
    // The load reports the mistakes in a text, together with those in nats.conf.
    if (texts.size === 0) error = thrown as ConfigurationError;
  }
  const adminSocket = valid?.admin ?? null;
  const lossyText = typeof read === "string" ? "" : new TextDecoder().decode(read);
  if (valid === null ? mentionsRules(lossyText) : hasRules(valid.gateway!))
    return { texts, error: removeMarker(marker) ?? error, mayBypass: false, adminSocket };
  // If this fails, the tunnel only loses its permission to bypass.
  if (valid !== null) writeNewFile(marker, "", 0o700);
  return { texts, error, mayBypass: file === null || existsSync(marker), adminSocket };
}

function removeMarker(marker: string): ConfigurationError | null {
  try {
    // On a read-only file system, even the removal of a missing file fails.
    if (lstatSync(marker, { throwIfNoEntry: false }) !== undefined) rmSync(marker);
    return null;
  } catch (error) {
    const why = "would permit a bypass in spite of the rules, and cannot be removed";
    return unusable(marker, `${why}: ${causeOf(error as Error)}`);
  }
}

/** Loads a configuration from text; diagnostics use `name` as the file name. Throws ConfigurationError. */
export function loadText(text: string, name: string, { texts, tunnel, ...options }: LoadOptions): Loaded {
  return withFiles(texts, (disk) => {
    const source = { file: name, ...disk, ...options };
    if (tunnel === undefined) return readConfiguration(text, source);
    const { natsConf, ...more } = tunnel;
    const current = natsConf === null ? null : loadClusterFile(natsConf, options.environment);
    return readTunnel({ ...more, current, additions: text }, source);
  });
}

/**
 * Runs `read`, and records a digest of each file that it accesses. All access goes through `unreadable` and
 * `readFile`, so the list of files is complete.
 */
function withFiles(
  earlier: LoadOptions["texts"],
  read: (disk: Required<Pick<ConfigurationSource, "unreadable" | "readFile">>) => Loaded,
): Loaded {
  const files = new Map<string, string>();
  const texts = new Map<string, string>();
  const loaded = read({
    unreadable(file) {
      if (!files.has(file)) files.set(file, digestOf(file));
      return unreadable(file);
    },
    readFile(file) {
      const text = earlier?.get(file);
      const content = text === undefined ? readFile(file) : { text };
      if ("text" in content) texts.set(file, content.text);
      files.set(file, "text" in content ? sha256(content.text) : "");
      return content;
    },
  });
  for (const file of loaded.secretFiles) texts.delete(file);
  return { ...loaded, files, texts };
}

/**
 * Returns the SHA-256 of a file; "" if the file is unreadable or not a regular file. A pipe is not hashed,
 * because it can be read only once.
 */
function digestOf(file: string): string {
  try {
    if (!statSync(file).isFile()) return "";
  } catch {
    // The error is reported where the file is used.
    return "";
  }
  const outcome = readBounded(file, FILE_BYTES_MAX);
  return typeof outcome === "string" ? "" : sha256(outcome);
}

function sha256(content: string | Uint8Array): string {
  return createHash("sha256").update(content).digest("hex");
}

/**
 * Reads `file` and its includes in nats-server's syntax, whatever its extension. Throws ConfigurationError if
 * it cannot be read.
 */
export function importConfiguration(file: string, environment: EnvironmentVariables): Imported {
  return importNatsConf(readText(file), { file, environment, readFile });
}

/** Reads the configuration of a nats-server that gets sidecars or a tunnel. Throws ConfigurationError. */
export function loadClusterFile(file: string, environment: EnvironmentVariables): ClusterFile {
  // nats-server accepts any bytes. Those that are not UTF-8 become U+FFFD, which is refused only in a value
  // that Isthmus uses.
  const read = (path: string): string => textOf(readBytes(path));
  return new ClusterFile(read(file), { file, environment, readFile: (path) => readFile(path, read) });
}

/**
 * Creates a file readable only by its owner, and its folder if there is none. Returns the reason if that
 * fails, for example because the file exists; else null.
 */
export function writeNewFile(file: string, text: string, folderMode = 0o777): string | null {
  try {
    mkdirSync(dirname(file), { recursive: true, mode: folderMode });
    writeFileSync(file, text, { flag: "wx", mode: 0o600 });
    return null;
  } catch (error) {
    return reason(error, "written");
  }
}

/**
 * nats-server ignores file extensions. Here .yaml, .yml and .json files, and files without an extension, are
 * YAML; all others use nats-server's syntax.
 */
export function isNatsConf(file: string): boolean {
  const end = /[^./\\](\.[^./\\]+)$/.exec(file)?.[1] ?? "";
  return !["", ".yaml", ".yml", ".json"].includes(end.toLowerCase());
}

/** Returns the text of a file, or why it cannot be read. */
export function readFile(file: string, read = readText): FileText {
  try {
    return { text: read(file) };
  } catch (error) {
    if (!(error instanceof ConfigurationError)) throw error;
    return { problem: error.diagnostics[0]!.message };
  }
}

/** Throws ConfigurationError if the file cannot be read, is too large, or is not UTF-8. */
export function readText(file: string): string {
  return decoded(file, readBounded(file, FILE_BYTES_MAX));
}

function decoded(file: string, outcome: Uint8Array | string): string {
  if (typeof outcome === "string") throw unusable(file, outcome);
  try {
    return new TextDecoder("utf-8", { fatal: true }).decode(outcome);
  } catch {
    throw unusable(file, "is not UTF-8 text");
  }
}

function readBytes(file: string): Uint8Array {
  const outcome = readBounded(file, FILE_BYTES_MAX);
  if (typeof outcome === "string") throw unusable(file, outcome);
  return outcome;
}

function unusable(file: string, message: string): ConfigurationError {
  return new ConfigurationError([{ file, line: 0, column: 0, path: "", message, severity: "error" }]);
}

/**
 * Returns the content of a file, or why it cannot be read. Never reads more than `bytesMax`, whatever size
 * the file reports.
 */
function readBounded(file: string, bytesMax: number): Uint8Array | string {
  let handle: number;
  try {
    handle = openSync(file, "r");
  } catch (error) {
    return reason(error);
  }
  try {
    const status = fstatSync(handle);
    if (status.isDirectory()) return "is a directory, not a file";
    if (status.size > bytesMax) return `is larger than ${bytesMax} bytes`;
    return readAll(handle, bytesMax);
  } catch (error) {
    return reason(error);
  } finally {
    closeSync(handle);
  }
}

/** A pipe or device reports no size, so the limit applies to the bytes read. */
function readAll(handle: number, bytesMax: number): Uint8Array | string {
  const chunks: Uint8Array[] = [];
  let total = 0;
  for (;;) {
    const chunk = new Uint8Array(64 * 1024);
    const count = readSync(handle, chunk, 0, chunk.length, null);
    if (count === 0) break;
    total += count;
    if (total > bytesMax) return `is larger than ${bytesMax} bytes`;
    chunks.push(chunk.subarray(0, count));
  }
  return Buffer.concat(chunks);
}

/**
 * Returns why the file cannot be read; null if it can. A folder is accepted only if its name ends with a
 * slash.
 */
function unreadable(file: string): string | null {
  try {
    const handle = openSync(file, "r");
    const isDirectory = fstatSync(handle).isDirectory();
    closeSync(handle);
    if (!isDirectory || file.endsWith("/")) return null;
    return `${file} is a directory, not a file; only credentials can be a folder, written with a / at its end`;
  } catch (error) {
    return `${file}: ${reason(error)}`;
  }
}

const REASONS: Readonly<Record<string, string>> = {
  ENOENT: "no such file",
  EEXIST: "already exists",
  EACCES: "permission denied",
  EISDIR: "is a directory, not a file",
  ENOTDIR: "no such file",
  ELOOP: "too many symbolic links",
  ENAMETOOLONG: "the file name is too long",
};

function reason(error: unknown, what: "read" | "written" = "read"): string {
  const code = error instanceof Error && "code" in error ? String(error.code) : "";
  return REASONS[code] ?? `cannot be ${what} (${code === "" ? "unknown reason" : code})`;
}
