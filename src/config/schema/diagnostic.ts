// Defines and collects configuration diagnostics, which say what is wrong, where, and what to write instead.

import { IsthmusError } from "../../lib/errors.ts";
import { printable } from "../../lib/printable.ts";

export type Severity = "error" | "warning";

/** An error or warning about a configuration. `line` and `column` start at 1, and are 0 if there is no
 *  location. */
export interface Diagnostic {
  readonly file: string;
  readonly line: number;
  readonly column: number;
  /** The key, such as `gateway.gateways[0].urls`; empty for the file as a whole. */
  readonly path: string;
  readonly message: string;
  readonly severity: Severity;
  /** What is allowed here: the keys of the block, or a description of the value. */
  readonly allowed?: readonly string[];
  /** The known key that is most similar to an unknown one. */
  readonly nearest?: string;
  /** The kind of risk, for warnings about valid but dangerous settings. */
  readonly danger?: Danger;
}

/** Stable identifiers, for tools that filter warnings. */
export type Danger =
  | "anybody"
  | "clear-text"
  | "imports-unread"
  | "wide-allow-list"
  | "large-payload"
  | "oneself"
  | "own-cluster-unlisted"
  | "plain-password"
  | "resolver-cut-off"
  | "shared-token"
  | "single-url"
  | "stored-messages"
  | "subject-format"
  | "system-account"
  | "unknown-gateways"
  | "unproven-name"
  | "unreachable"
  | "unverified";

/** Additional fields of a diagnostic, for tools. */
export type Details = Pick<Diagnostic, "allowed" | "nearest" | "danger">;

/** A position in a file. Line 0 refers to the file as a whole. */
export interface FileLocation {
  readonly file: string;
  readonly line: number;
  readonly column: number;
}

/** Formats a diagnostic as one line, such as `appliance.yaml:12:5 gateway.port: expected a port`. */
export function formatDiagnostic(diagnostic: Diagnostic): string {
  const location =
    diagnostic.line > 0 ? `${diagnostic.file}:${diagnostic.line}:${diagnostic.column}` : diagnostic.file;
  const path = diagnostic.path === "" ? "" : ` ${diagnostic.path}`;
  const warning = diagnostic.severity === "warning" ? " warning:" : "";
  return printable(`${location}${path}:${warning} ${diagnostic.message}`);
}

/** Thrown for an invalid configuration; carries all diagnostics, including warnings. */
export class ConfigurationError extends IsthmusError {
  override readonly name = "ConfigurationError";
  readonly code = "configuration";

  constructor(readonly diagnostics: readonly Diagnostic[]) {
    super(diagnostics.map(formatDiagnostic).join("\n"));
  }
}

/** The path to a key: names of keys and indexes of lists. */
export type Path = readonly (string | number)[];

/**
 * Formats a path, such as `gateway.gateways[0].urls`; names with special characters are quoted in brackets.
 */
export function formatPath(path: Path): string {
  let text = "";
  for (const step of path) {
    if (typeof step === "number") text += `[${step}]`;
    else if (!/^[\w$-]+$/.test(step)) text += `[${JSON.stringify(step)}]`;
    else text += text === "" ? step : `.${step}`;
  }
  return text;
}

/** The location and origin of one value in the text. */
export interface KeyLocation {
  /** The key's location. For a list entry, it is the entry's location. */
  readonly key: FileLocation;
  readonly value: FileLocation;
  /** Where the value came from, if not from the text itself: `$NAME` for a variable, or a file's path. */
  readonly origin: string | null;
}

/** At most this many diagnostics are kept. One more then says how many were omitted. */
const DIAGNOSTICS_MAX = 200;

/** Records where each key was written, and collects the diagnostics that refer to those keys. */
export class Locations {
  readonly #keys = new Map<string, KeyLocation>();
  readonly #invalid = new Set<string>();
  readonly #diagnostics: Diagnostic[] = [];
  #leftOut = 0;
  #leftOutErrors = 0;

  constructor(readonly file: string) {}

  set(path: Path, found: KeyLocation): void {
    this.#keys.set(formatPath(path), found);
  }

  get(path: Path): KeyLocation | null {
    return this.#keys.get(formatPath(path)) ?? null;
  }

  /** Reports whether the key is in the file or on the command line, whether or not its value is valid. */
  isGiven(path: Path): boolean {
    return this.#keys.has(formatPath(path));
  }

  /** Marks an invalid value that already has a diagnostic, so that none of its keys is reported as
   *  missing. */
  markInvalid(path: Path): void {
    this.#invalid.add(formatPath(path));
  }

  /** Reports whether the key is absent. Returns false inside an invalid block, to avoid follow-up errors. */
  isMissing(path: Path): boolean {
    for (let length = 0; length < path.length; length++) {
      if (this.#invalid.has(formatPath(path.slice(0, length)))) return false;
    }
    return !this.isGiven(path);
  }

  /** Records a diagnostic about a value. If the key is absent, it is reported at the nearest enclosing
   *  block. */
  onValue(path: Path, message: string, severity: Severity = "error", details: Details = {}): void {
    const found = this.#nearest(path);
    const exact = found !== null && found === this.get(path);
    this.at(exact ? found.value : (found?.key ?? this.nowhere), path, message, severity, details);
  }

  /** Records a diagnostic about a key, independent of its value. */
  onKey(path: Path, message: string, severity: Severity = "error"): void {
    this.at(this.#nearest(path)?.key ?? this.nowhere, path, message, severity);
  }

  /** Records a warning about a valid but dangerous setting, at the value or where the key belongs. */
  danger(danger: Danger, path: Path, message: string): void {
    this.onValue(path, message, "warning", { danger });
  }

  /** Records one warning about several keys, at the first of them. Does nothing if `paths` is empty. */
  dangers(danger: Danger, paths: readonly Path[], message: string): void {
    const [first, ...others] = paths;
    if (first === undefined) return;
    this.danger(
      danger,
      first,
      others.length === 0
        ? message
        : `${message} (and in ${others.length} more location${others.length === 1 ? "" : "s"})`,
    );
  }

  at(
    location: FileLocation,
    path: Path,
    message: string,
    severity: Severity = "error",
    details: Details = {},
  ): void {
    if (this.isFull) {
      this.#leftOut += 1;
      if (severity === "error") this.#leftOutErrors += 1;
      return;
    }
    this.#diagnostics.push({ ...location, path: formatPath(path), message, severity, ...details });
  }

  /** Returns all diagnostics in the order of the text, those of included files last. */
  diagnostics(): Diagnostic[] {
    const included = ({ file, line }: Diagnostic): string => (file === this.file || line === 0 ? "" : file);
    const diagnostics = this.#diagnostics.toSorted(
      (a, b) => included(a).localeCompare(included(b)) || a.line - b.line || a.column - b.column,
    );
    if (this.#leftOut > 0) {
      const message = `${this.#leftOut} more diagnostics are not shown`;
      const severity = this.#leftOutErrors > 0 ? "error" : "warning";
      diagnostics.push({ ...this.nowhere, path: "", message, severity });
    }
    return diagnostics;
  }

  /** True if further diagnostics are only counted, so that callers need not build their messages. */
  get isFull(): boolean {
    return this.#diagnostics.length >= DIAGNOSTICS_MAX;
  }

  get hasErrors(): boolean {
    return this.#leftOutErrors > 0 || this.#diagnostics.some((diagnostic) => diagnostic.severity === "error");
  }

  /** The location of diagnostics about the file as a whole. */
  get nowhere(): FileLocation {
    return { file: this.file, line: 0, column: 0 };
  }

  #nearest(path: Path): KeyLocation | null {
    for (let length = path.length; length >= 0; length--) {
      const found = this.get(path.slice(0, length));
      if (found !== null) return found;
    }
    return null;
  }
}
