// Loads configuration files. All other files in this folder read from disk through the functions here.

import { createHash } from "node:crypto";
import { closeSync, fstatSync, mkdirSync, openSync, readSync, statSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { textOf } from "../lib/bytes.ts";
import { withResolvedPath } from "../lib/system-error.ts";
import { ClusterFile } from "./nats-conf/cluster-file.ts";
import { type Imported, importNatsConf } from "./nats-conf/import.ts";
import { readAdditions, readTunnel, type TunnelFiles } from "./nats-conf/tunnel.ts";
import { isAdditions } from "./nats-conf/tunnel-additions.ts";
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
  /** The `texts` from an earlier load. Files in this map are not read again. The map never contains files
   *  with secrets, so those are always read from disk. */
  readonly texts?: ReadonlyMap<string, string> | undefined;
  /** Set by `isthmus tunnel run`. The loaded file then only adds keys to the nats.conf at `natsConf`. If that
   *  path is null, it adds them to the running nats-server's settings in `started`. */
  readonly tunnel?: Pick<TunnelFiles, "started" | "loopbackPort"> & { readonly natsConf: string | null };
}

/** Loads `file`, or the defaults if it is null. Throws only ConfigurationError, with all diagnostics. */
export function loadConfiguration(file: string | null, { texts, ...options }: LoadOptions): Loaded {
  const name = file ?? NO_FILE;
  const text = file === null ? "{}" : (texts?.get(file) ?? readText(file));
  const loaded =
    isNatsConf(name) && options.tunnel === undefined
      ? withFiles(texts, (disk) => readNatsConf(text, { file: name, ...disk, ...options }))
      : loadText(text, name, { texts, ...options });
  return { ...loaded, texts: new Map([...loaded.texts, [name, text]]) };
}

/** Loads either a complete configuration or a tunnel's additions to nats.conf, depending on the file's
 *  content. It serves the commands that start no server. Throws only ConfigurationError. */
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

/** Returns the admin socket that a tunnel's additions name, without reading nats.conf. Returns null if they
 *  name none or are invalid. */
export function adminSocketIn(file: string, { environment, texts }: LoadOptions): string | null {
  try {
    const text = texts?.get(file) ?? readText(file);
    return withFiles(texts, (disk) => readAdditions(text, { file, environment, ...disk })).configuration
      .admin;
  } catch {
    // The full load reports the error.
    return null;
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

/** Reads the configuration of a nats-server to which sidecars or a tunnel are added. Throws
 *  ConfigurationError. */
export function loadClusterFile(file: string, environment: EnvironmentVariables): ClusterFile {
  // nats-server accepts any bytes. Invalid UTF-8 is decoded as U+FFFD, and is refused only in values that
  // Isthmus uses.
  const read = (path: string): string => textOf(readBytes(path)).toWellFormed();
  return new ClusterFile(read(file), { file, environment, readFile: (path) => readFile(path, read) });
}

/** Creates a file and any missing folders, which only their owner can read. Returns null on success, or else
 *  the reason for the failure, such as that the file exists. */
export function writeNewFile(file: string, text: string): string | null {
  try {
    mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
    writeFileSync(file, text, { flag: "wx", mode: 0o600 });
    return null;
  } catch (error) {
    return reason(error, "written");
  }
}

/** Reports whether a file uses nats-server's syntax. Files that end in .yaml, .yml or .json, or that have no
 *  extension, are read as YAML instead. */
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
  const bytes = readBytes(file);
  try {
    return new TextDecoder("utf-8", { fatal: true }).decode(bytes);
  } catch {
    throw unusable(file, "is not UTF-8 text");
  }
}

/** Throws ConfigurationError, with the resolved path, if the file cannot be read or is too large. */
export function readBytes(file: string): Uint8Array {
  const outcome = readBounded(file, FILE_BYTES_MAX);
  if (typeof outcome === "string") throw unusable(file, withResolvedPath(outcome, file));
  return outcome;
}

function unusable(file: string, message: string): ConfigurationError {
  return new ConfigurationError([{ file, line: 0, column: 0, path: "", message, severity: "error" }]);
}

/** Returns a file's content, or the reason why it cannot be read. A file over `bytesMax` is refused, whatever
 *  size it reports. */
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
    return withResolvedPath(`${file}: ${reason(error)}`, file);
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
