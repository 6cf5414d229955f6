// Reads fields of untrusted claims with type checks. It records the first error, so that callers need not
// check every field.

import { quoted } from "./refusal.ts";

/** The fields of a JSON object by lowercase name, because nats-server matches names case-insensitively. */
export type ClaimFields = ReadonlyMap<string, unknown>;

/** Returns null if the value is not an object. */
export function fieldsOf(value: unknown): ClaimFields | null {
  if (!isObject(value)) return null;
  return new Map(Object.entries(value).map(([name, member]) => [name.toLowerCase(), member]));
}

export function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** Integers in claims have 64 bits. */
const INTEGER_MAX = 2 ** 63;

export class ClaimReader {
  /** An absent field and null are equivalent. */
  constructor(
    private readonly fields: ClaimFields,
    private readonly faults: string[] = [],
  ) {}

  /** The first error in the claims read so far, or null if there is none. */
  get fault(): string | null {
    return this.faults[0] ?? null;
  }

  text(name: string): string {
    const value = this.fields.get(name) ?? "";
    return typeof value === "string" ? value : this.#wrong(name, "a text", "");
  }

  flag(name: string): boolean {
    const value = this.fields.get(name) ?? false;
    return typeof value === "boolean" ? value : this.#wrong(name, "true or false", false);
  }

  integer(name: string, absent = 0): number {
    const value = this.fields.get(name) ?? absent;
    return isInteger(value) ? value : this.#wrong(name, "a whole number", absent);
  }

  /** Returns null if the field is absent, which may differ from an empty list. */
  textsOrNull(name: string): readonly string[] | null {
    const value = this.fields.get(name) ?? null;
    if (value === null) return null;
    const isValid = Array.isArray(value) && value.every((item) => typeof item === "string");
    return isValid ? value : this.#wrong(name, "a list of texts", null);
  }

  texts(name: string): readonly string[] {
    return this.textsOrNull(name) ?? [];
  }

  /** Returns a list of any values. */
  list(name: string): readonly unknown[] {
    const value = this.fields.get(name) ?? [];
    return Array.isArray(value) ? value : this.#wrong(name, "a list", []);
  }

  /** Returns the named object, or an empty one if it is absent. */
  object(name: string): ClaimReader {
    return this.inner(this.fields.get(name) ?? {}, name);
  }

  objectOrNull(name: string): ClaimReader | null {
    return (this.fields.get(name) ?? null) === null ? null : this.object(name);
  }

  /** Returns an empty object, for fields that an older version lacks. */
  absent(): ClaimReader {
    return new ClaimReader(new Map(), this.faults);
  }

  objects(name: string): readonly ClaimReader[] {
    return this.list(name).map((item) => this.inner(item, name));
  }

  /** Returns a reader for a nested object. `name` is the enclosing field, which is used in the error. */
  inner(value: unknown, name: string): ClaimReader {
    return new ClaimReader(fieldsOf(value) ?? this.#wrong(name, "an object", new Map()), this.faults);
  }

  /**
   * Returns the fields of an object whose names are data, such as keys and subjects, in their original case.
   */
  entries(name: string): readonly (readonly [string, unknown])[] {
    const value = this.fields.get(name) ?? {};
    return isObject(value) ? Object.entries(value) : this.#wrong(name, "an object", []);
  }

  /** Reads an object whose values are all integers. */
  integers(name: string): ReadonlyMap<string, number> {
    return new Map(
      this.entries(name).map(([key, value]) => [
        key,
        isInteger(value) ? value : this.#wrong(name, "whole numbers by key", 0),
      ]),
    );
  }

  /** Returns one of the given words, or null if the field is absent. */
  word<const T extends string>(name: string, words: readonly T[]): T | null {
    const value = this.text(name);
    const found = words.find((word) => word === value);
    if (found !== undefined || value === "") return found ?? null;
    return this.#wrong(name, `one of ${words.join(", ")}`, null);
  }

  /** Records an error that the other methods cannot detect. */
  addFault(fault: string): void {
    if (this.faults.length === 0) this.faults.push(fault);
  }

  raw(name: string): unknown {
    return this.fields.get(name);
  }

  #wrong<T>(name: string, wanted: string, instead: T): T {
    this.addFault(`${quoted(name)} is not ${wanted}`);
    return instead;
  }
}

function isInteger(value: unknown): value is number {
  return typeof value === "number" && Number.isInteger(value) && Math.abs(value) <= INTEGER_MAX;
}
