// Defines the syntax tree of a nats-server configuration, and the parser's limits.

import type { Diagnostic, FileLocation } from "../schema/diagnostic.ts";
import type { EnvironmentVariables, FileText } from "../schema/written.ts";

interface Located {
  readonly location: FileLocation;
  /** The environment variable that the value came from, if any. */
  readonly variable: string | null;
}

interface ConfText extends Located {
  readonly is: "text";
  readonly value: string;
}

interface ConfInteger extends Located {
  readonly is: "integer";
  /** The 64-bit value, with the suffix applied. */
  readonly value: bigint;
  /** The value as written, such as `64KB`. */
  readonly source: string;
}

interface ConfFloat extends Located {
  readonly is: "float";
  readonly value: number;
}

interface ConfBoolean extends Located {
  readonly is: "boolean";
  readonly value: boolean;
}

interface ConfDate extends Located {
  readonly is: "date";
  /** A valid date such as `2024-05-04T18:53:41Z`. */
  readonly value: string;
}

export interface ConfList extends Located {
  readonly is: "list";
  readonly items: readonly ConfItem[];
}

export interface ConfMap extends Located {
  readonly is: "map";
  /** All keys, including repeated ones; of repeated keys, the last one is used, as in nats-server. */
  readonly entries: readonly ConfEntry[];
}

export type ConfScalar = ConfText | ConfInteger | ConfFloat | ConfBoolean | ConfDate;

export type ConfValue = ConfScalar | ConfList | ConfMap;

/** Comments without their comment marks. */
export interface Commented {
  /** The comment lines directly above the entry. */
  comments: readonly string[];
  /** The comment after the value on the same line. */
  trailing: string | null;
}

export interface ConfItem extends Commented {
  readonly value: ConfValue;
}

export interface ConfEntry extends Commented {
  readonly key: string;
  readonly location: FileLocation;
  readonly value: ConfValue;
  /** Whether a later `$NAME` refers to this entry. If so, its key need not exist in the schema. */
  isVariable: boolean;
}

/** A complete configuration. */
export interface ConfFile {
  readonly root: ConfMap;
  /** The comment at the top of the file that belongs to no key. */
  readonly head: readonly string[];
}

/** The character that replaces invalid UTF-8 when a file is decoded. */
export const NOT_UTF8 = "\uFFFD";

/** Returns a value without its locations and comments, for comparisons. */
export function contentOf(value: ConfValue): unknown {
  if (value.is === "list") return value.items.map((item) => contentOf(item.value));
  if (value.is !== "map") return value.value;
  return new Map(value.entries.map((entry) => [entry.key, contentOf(entry.value)]));
}

/** A syntax error and its location; the parser throws nothing else, and `parseNatsConf` catches it. */
export class ConfFault extends Error {
  constructor(
    readonly location: FileLocation,
    message: string,
  ) {
    super(message);
  }
}

export interface ConfSource {
  /** The name of the file; includes are resolved relative to it. */
  readonly file: string;
  readonly environment: EnvironmentVariables;
  readonly readFile: (file: string) => FileText;
  /** If true, an unset variable is not an error. It becomes an empty string whose `variable` is its name. */
  readonly keepsUnset?: boolean;
}

/** The maximum nesting depth. It is more than any key needs, and cannot overflow the stack. */
export const DEPTH_MAX = 32;

/** The maximum number of values. A variable's values count again each time it is used. */
export const VALUES_MAX = 200_000;

/** Maximum number of included files, and how deep includes may nest. */
export const INCLUDES_MAX = 1_000;

export const INCLUDE_DEPTH_MAX = 16;

/** Maximum depth of environment variables that refer to each other. */
export const VARIABLE_DEPTH_MAX = 16;

/** Maximum number of undefined variables reported at once. */
export const MISSING_MAX = 100;

/** The state shared by the parsers of a file, its includes and its environment variables. */
export class ConfSession {
  values = 0;
  includes = 0;
  /** Files that are being read, outermost first. */
  readonly files: string[];
  /** Environment variables that are being read. */
  readonly variables = new Set<string>();
  /** Diagnostics that do not stop the parser. */
  readonly diagnostics: Diagnostic[] = [];

  constructor(readonly source: ConfSource) {
    this.files = [source.file];
  }
}
