// Defines the building blocks of the configuration schema. A kind describes a type of value and how to parse
// it. A key pairs a kind with its help text and options, and a block is a kind that consists of keys.

import { assert } from "../../lib/assert.ts";
import type { Parsed } from "./address.ts";

/** Bounds of a number, both inclusive. */
export interface Range {
  readonly min: number;
  readonly max: number;
}

/** How diagnostics and documentation describe a kind of value. */
interface KindNote {
  /** The text after "expected" in a diagnostic, such as `a duration such as 10s`. */
  readonly wants: string;
  /** A valid value as written in YAML. */
  readonly example: string;
  readonly unit?: string;
  /** The valid range, in `unit`. */
  readonly range?: Range;
  /** All allowed values, without alternative spellings. */
  readonly values?: readonly string[];
  /** If true, diagnostics never quote the value. If "in URL", they never quote a URL that may hold
   *  credentials. */
  readonly secret?: boolean | "in URL";
  /** Whether variables within the text, and a `~` at its start, are replaced as in a shell. */
  readonly isExpanded?: true;
  /** Returns a warning if a valid value is probably a mistake, and null otherwise. */
  readonly caution?: (value: unknown) => string | null;
}

interface Typed<T> extends KindNote {
  /** Carries the parsed value's type for the compiler. It is never set at run time. */
  readonly value?: T;
}

/** The types that a written value can have, by their names in JSON Schema. */
interface WrittenTypes {
  readonly string: string;
  readonly number: number;
  readonly boolean: boolean;
  readonly object: object;
}

type WrittenType = keyof WrittenTypes;

/** A single value. `read` converts a value of one of the `types`, or returns what is wrong with it. */
export interface ScalarKind<T = unknown> extends Typed<T> {
  readonly is: "scalar";
  readonly types: readonly WrittenType[];
  readonly read: (value: never) => Parsed<T>;
}

interface ListKind<T = unknown> extends Typed<T> {
  readonly is: "list";
  readonly entry: ValueKind;
  /**
   * Names an entry in the plan of a reload; the name must contain no secrets. If absent, the list is compared
   * as a whole.
   */
  readonly nameOf?: ((entry: never) => string) | undefined;
}

/** A map whose keys are chosen by the user, such as names of accounts. */
interface TableKind<T = unknown> extends Typed<T> {
  readonly is: "table";
  readonly entry: ValueKind;
}

/** A map with known keys. */
export interface BlockKind<T = unknown, K extends Keys = Keys> extends Typed<T> {
  readonly is: "block";
  readonly keys: K;
  readonly unsupported: UnsupportedKeys;
  /** Maps each name and alias, in lower case, to the key's name in the schema. */
  readonly names: ReadonlyMap<string, string>;
}

/** A value that may be written in several forms: at most one scalar, one list and one map. */
interface ChoiceKind<T = unknown> extends Typed<T> {
  readonly is: "choice";
  readonly of: readonly ValueKind[];
}

export type ValueKind<T = unknown> =
  ScalarKind<T> | ListKind<T> | TableKind<T> | BlockKind<T> | ChoiceKind<T>;

/**
 * What a reload does with a changed key. A key without any of these fields inherits the rule of the enclosing
 * key.
 */
export interface ReloadRule {
  /** A reload cannot apply the change. */
  readonly restart?: true;
  /** Existing connections keep the old value. */
  readonly later?: true;
  /** What the change does to connections. The text completes the sentence "this applies at once and …". */
  readonly touches?: string;
}

/** The reload rule for logins and TLS: a reload checks every connection again. */
export const CHECKS_AGAIN = { touches: "closes connections that are no longer permitted" };

/** The properties of a key other than its kind and its help text. */
interface KeyOptions extends ReloadRule {
  /** For a list or table: the `touches` text for an entry that is added or removed. */
  readonly entries?: { readonly added: string; readonly removed: string };
  /** The value of an absent key, as it would be written in YAML. */
  readonly default?: unknown;
  /** Other names of the key in nats-server. */
  readonly aliases?: readonly string[];
  /** The error for a block without this key; it says what to write. */
  readonly required?: string;
  /** Another key of the same block that must be present if this key is given. */
  readonly needs?: string;
  /** Why the key is accepted but has no effect; `check` warns about any value but the default. */
  readonly withoutEffect?: string;
  /** The key is read only if its value is a block with `enabled: false`. For any other value, the entry of
   *  the same name among the block's unsupported keys applies. */
  readonly onlyIfDisabled?: true;
}

export interface Key<T = unknown> extends KeyOptions {
  readonly kind: ValueKind<T>;
  /** One line in the present tense that ends with a full stop. */
  readonly help: string;
}

export type Keys = Readonly<Record<string, Key>>;

/** A nats-server key that Isthmus does not support. `what` names the feature, and `off` lists the values that
 *  are accepted anyway, because they match what Isthmus does. */
export interface Unsupported {
  readonly what: string;
  /** What to do instead. */
  readonly advice?: string;
  readonly off?: readonly unknown[];
  /** If set, the key causes a warning instead of an error. See `ignored`. */
  readonly isIgnored?: true;
}

/**
 * Describes a nats-server key for diagnosis or tuning that Isthmus ignores. Such a key cannot change who
 * connects or who receives a message, so it causes a warning instead of an error. `what` says why the key has
 * no effect.
 */
export function ignored(what: string, ...off: readonly unknown[]): Unsupported {
  return { what, isIgnored: true, ...(off.length === 0 ? {} : { off }) };
}

export type UnsupportedKeys = Readonly<Record<string, Unsupported>>;

/** The type that a kind parses its values into. */
export type ValueOf<K> = K extends { readonly value?: infer T } ? Exclude<T, undefined> : never;

type WithDefault = { readonly default: unknown };

/** The type of a block with these keys. Keys without a default may be absent. */
export type ValuesOf<K extends Keys> = {
  [N in keyof K as K[N] extends WithDefault ? N : never]: ValueOf<K[N]["kind"]>;
} & {
  [N in keyof K as K[N] extends WithDefault ? never : N]?: ValueOf<K[N]["kind"]> | undefined;
};

export function key<T, const O extends KeyOptions>(
  kind: ValueKind<T>,
  help: string,
  options: O = {} as O,
): Key<T> & O {
  return { kind, help, ...options };
}

/** A map that accepts only these keys. */
export function block<K extends Keys>(keys: K, unsupported: UnsupportedKeys = {}): BlockKind<ValuesOf<K>, K> {
  const names = new Map<string, string>();
  for (const [name, { aliases = [] }] of Object.entries(keys)) {
    names.set(name, name);
    for (const alias of aliases) if (!Object.hasOwn(keys, alias)) names.set(alias, name);
  }
  return { is: "block", keys, unsupported, names, wants: "a block of keys", example: "key: value" };
}

export function scalar<W extends WrittenType, T>(
  types: readonly W[],
  note: KindNote,
  read: (value: WrittenTypes[W]) => Parsed<T>,
): ScalarKind<T> {
  return { is: "scalar", types, read, ...note };
}

export function list<T>(
  entry: ValueKind<T>,
  wants: string,
  example: string,
  nameOf?: (entry: T) => string,
): ListKind<T[]> {
  return { is: "list", entry, wants, example, nameOf };
}

/** Accepts a list or a single value, and always yields a list. */
export function listOrOne<T>(one: ScalarKind<T>, wants: string, example: string): ChoiceKind<T[]> {
  const read = (value: never): Parsed<T[]> => {
    const outcome = one.read(value);
    return "value" in outcome ? { value: [outcome.value] } : outcome;
  };
  const { value: _, ...note } = one;
  return choice([{ ...note, read }, list(one, wants, example)], { wants, example });
}

export function table<T>(entry: ValueKind<T>, note: KindNote): TableKind<Record<string, T>> {
  return { is: "table", entry, ...note };
}

export function choice<K extends ValueKind>(of: readonly K[], note: KindNote): ChoiceKind<ValueOf<K>> {
  return { is: "choice", of, ...note };
}

type Form = "scalar" | "list" | "map";

/** Returns the option of a choice that has this form, or the kind itself if there is none. */
export function alternative(kind: ValueKind, form: Form): ValueKind {
  if (kind.is !== "choice") return kind;
  return kind.of.find(({ is }) => (is === "block" || is === "table" ? "map" : is) === form) ?? kind;
}

/** Returns the option of a choice that matches a value that has already been read. */
export function alternativeOf(kind: ValueKind, value: unknown): ValueKind {
  if (Array.isArray(value)) return alternative(kind, "list");
  if (typeof value !== "object" || value === null) return alternative(kind, "scalar");
  const map = alternative(kind, "map");
  // Some scalars, such as `resolver: MEMORY`, are parsed into objects. Unlike a parsed block, such an object
  // has a field that is not one of the block's keys.
  const isScalar = map.is === "block" && Object.keys(value).some((name) => !Object.hasOwn(map.keys, name));
  return isScalar ? alternative(kind, "scalar") : map;
}

/**
 * The `problem` that a parser returns for a value of the wrong kind. The diagnostic then names the expected
 * kind and the actual value.
 */
export const OTHER_KIND = "of another kind";

/** Parses a scalar value. Fails if the kind has no scalar form. */
export function readScalar(kind: ValueKind, value: unknown): Parsed<unknown> {
  const one = alternative(kind, "scalar");
  if (one.is !== "scalar" || value === null || Array.isArray(value)) return { problem: OTHER_KIND };
  const isNumber = typeof value !== "number" || Number.isFinite(value);
  const isRight = isNumber && one.types.some((type) => type === typeof value);
  return isRight ? one.read(value as never) : { problem: OTHER_KIND };
}

/** Reports whether the kind accepts this scalar. */
export function accepts(kind: ValueKind, value: unknown): boolean {
  return "value" in readScalar(kind, value);
}

/** Parses a key's default, which is a scalar or a list of scalars. */
export function defaultOf(kind: ValueKind, written: unknown): unknown {
  if (written === undefined) return undefined;
  if (kind.is === "list") return (written as readonly unknown[]).map((one) => defaultOf(kind.entry, one));
  const outcome = readScalar(kind, written);
  assert("value" in outcome, "the default of a key is valid");
  return outcome.value;
}
