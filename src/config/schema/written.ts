// A configuration as it is written, independent of its syntax. Each syntax implements `open`, which returns
// one level of a value; `reader.ts` does everything else. Values that the schema does not ask for are never
// opened.

import type { FileLocation, Path } from "./diagnostic.ts";
import type { ValueKind } from "./schema.ts";

export interface WrittenValue {
  readonly location: FileLocation;
  /** `kind` is what the schema expects at `path`. Returns null after it has recorded an error. */
  open(kind: ValueKind, path: Path): OpenedValue | null;
}

export type OpenedValue =
  | OpenedScalar
  | { readonly is: "list"; readonly items: readonly WrittenValue[] }
  | { readonly is: "map"; readonly entries: readonly WrittenEntry[] };

export interface OpenedScalar {
  readonly is: "scalar";
  /** A text, number or boolean; null for a key without a value. */
  readonly value: unknown;
  /** How the value is spelled in the file, such as `0x10` or `64KB`. */
  readonly source: string;
  /** The environment variable, as $NAME, or the file that the value came from; null: neither. */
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
