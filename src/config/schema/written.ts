// Defines the syntax-independent interface through which reader.ts sees a parsed file. YAML and nats.conf
// each implement `open`, which returns one level of a value. Values that the schema does not ask for are
// never opened.

import type { FileLocation, Path } from "./diagnostic.ts";
import type { ValueKind } from "./schema.ts";

export interface WrittenValue {
  readonly location: FileLocation;
  /** Returns one level of the value, or null after recording an error. `kind` is what the schema expects
   *  here. */
  open(kind: ValueKind, path: Path): OpenedValue | null;
}

export type OpenedValue =
  | OpenedScalar
  | { readonly is: "list"; readonly items: readonly WrittenValue[] }
  | { readonly is: "map"; readonly entries: readonly WrittenEntry[] };

export interface OpenedScalar {
  readonly is: "scalar";
  /** A string, number or boolean, or null for a key without a value. */
  readonly value: unknown;
  /** How the value is spelled in the file, such as `0x10` or `64KB`. */
  readonly source: string;
  /** Where the value came from, if not from the text itself: `$NAME` for a variable, or a file's path. */
  readonly origin: string | null;
}

export interface WrittenEntry {
  readonly key: string;
  /** The location of the key. */
  readonly location: FileLocation;
  readonly value: WrittenValue;
}

export type EnvironmentVariables = Readonly<Record<string, string | undefined>>;

/** The text of a file, or why it cannot be read. */
export type FileText = { readonly text: string } | { readonly problem: string };
