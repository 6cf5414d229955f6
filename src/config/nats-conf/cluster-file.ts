// Represents the configuration file of a nats-server to which sidecars or a tunnel are added. It looks up
// values by key, collects diagnostics, and inserts lines while preserving the rest of the text.

import { Scalar } from "yaml";
import {
  ConfigurationError,
  type Diagnostic,
  type FileLocation,
  formatPath,
  type Path,
} from "../schema/diagnostic.ts";
import { parseNatsConf } from "./parser.ts";
import { type ConfSource, type ConfValue, NOT_UTF8 } from "./tree.ts";

/** Inserts `text` at `offset`, which counts UTF-16 code units. */
interface Edit {
  readonly offset: number;
  readonly text: string;
}

const NOT_EDITABLE = "Isthmus needs an entry here, but this is a variable; replace it with its value";

export class ClusterFile {
  readonly root: ConfKey;
  readonly diagnostics: Diagnostic[] = [];
  /** The text of the file and of each include, by path. */
  readonly texts = new Map<string, string>();
  readonly #edits = new Map<string, Edit[]>();

  /** Throws ConfigurationError if the text or one of its includes cannot be read. */
  constructor(
    text: string,
    readonly source: ConfSource,
  ) {
    this.texts.set(source.file, text);
    const readFile: ConfSource["readFile"] = (file) => {
      const content = source.readFile(file);
      if ("text" in content) this.texts.set(file, content.text);
      return content;
    };
    const { root } = parseNatsConf(text, { ...source, readFile, keepsUnset: true });
    this.root = new ConfKey(this, root, [], { file: source.file, line: 0, column: 0 });
  }

  /** Throws ConfigurationError with all diagnostics if one is an error. */
  requireNoError(): void {
    if (this.diagnostics.some(({ severity }) => severity === "error"))
      throw new ConfigurationError(this.diagnostics);
  }

  /** Returns the new text of each edited file, by path. Throws ConfigurationError if an error was
   *  recorded. */
  changed(): Map<string, string> {
    for (const [file, text] of this.texts)
      if (text.includes(NOT_UTF8)) this.root.refuse(`${file} cannot be copied, because it is not UTF-8 text`);
    this.requireNoError();
    const files = [...this.#edits].map(([file, edits]) => {
      const lastFirst = edits.toSorted((a, b) => a.offset - b.offset).reverse();
      const apply = (whole: string, { offset, text }: Edit) =>
        whole.slice(0, offset) + text + whole.slice(offset);
      return [file, lastFirst.reduce(apply, this.texts.get(file)!)] as const;
    });
    return new Map(files);
  }

  /** Adds a line at the end of the main file. */
  append(line: string): void {
    const { file } = this.root.location;
    const text = this.texts.get(file)!;
    // As in JSON, braces may enclose all keys.
    const isBraced = /^(?:\s|(?:#|\/\/).*\n)*\{/.test(text);
    if (isBraced) this.insert(this.#locationOfBrace(file, text), line);
    else this.#edit(file, text.length, `${text.endsWith("\n") ? "" : "\n"}${line}\n`);
  }

  /** Adds a line after the bracket or brace at `location`. Returns false if there is none. */
  insert(location: FileLocation, added: string): boolean {
    const { offset, rest, indent } = this.#placeOf(location);
    if (!/^[[{]/.test(rest)) return false;
    const text = `\n${added}`.replaceAll("\n", `\n${indent}  `);
    this.#edit(location.file, offset + 1, rest.slice(1).trim() === "" ? text : `${text}\n${indent} `);
    return true;
  }

  /** Returns the offset of a location in its file, the rest of its line, and the indentation of that line. */
  #placeOf({ file, line, column }: FileLocation) {
    const lines = this.texts.get(file)?.split("\n") ?? [];
    const written = lines[line - 1] ?? "";
    const offset = lines.slice(0, line - 1).reduce((sum, each) => sum + each.length + 1, column - 1);
    return { offset, rest: written.slice(column - 1), indent: /^\s*/.exec(written)![0] };
  }

  #locationOfBrace(file: string, text: string): FileLocation {
    const lines = text.split("\n");
    const at = lines.findIndex((line) => /^\s*\{/.test(line));
    return { file, line: at + 1, column: lines[at]!.indexOf("{") + 1 };
  }

  #edit(file: string, offset: number, text: string): void {
    this.#edits.set(file, [...(this.#edits.get(file) ?? []), { offset, text }]);
  }
}

/**
 * A key or a list item, which need not exist in the file. Reading its value records an error if the value is
 * an unset variable.
 */
export class ConfKey {
  constructor(
    private readonly file: ClusterFile,
    readonly value: ConfValue | undefined,
    private readonly path: Path,
    readonly location: FileLocation,
  ) {}

  get name(): string {
    return String(this.path.at(-1));
  }

  get exists(): boolean {
    return this.value !== undefined;
  }

  get isMap(): boolean {
    return this.#read()?.is === "map";
  }

  /** Whether the key exists and its value is not false, off, no or disabled. */
  get isOn(): boolean {
    return this.exists && !/^(false|off|no|disabled?)$/i.test(this.text);
  }

  /** A scalar value as text, with sizes converted to bytes; "" for a map, a list or a missing key. */
  get text(): string {
    const value = this.#read();
    return value === undefined || value.is === "map" || value.is === "list" ? "" : String(value.value);
  }

  /**
   * Like `text`, but an environment variable is returned as its `$NAME`, so that no secret is written out.
   */
  get secret(): string | Scalar {
    return typeof this.value?.variable === "string" ? yamlVariable(this.value.variable) : this.text;
  }

  /** The items of a list; a single value counts as one. */
  get items(): ConfKey[] {
    const value = this.#read();
    if (value?.is !== "list") return value === undefined ? [] : [this];
    return value.items.map((item, at) => this.#child(at, item.value, item.value.location));
  }

  /** The keys of a map, except those that only define a variable. Of repeated keys, the last one is used. */
  get keys(): ConfKey[] {
    const value = this.#read();
    const entries = value?.is === "map" ? value.entries.filter(({ isVariable }) => !isVariable) : [];
    const byName = new Map(entries.map((entry) => [entry.key, entry]));
    return [...byName.values()].map((entry) => this.#child(entry.key, entry.value, entry.location));
  }

  /** Returns the last key that has one of these names, ignoring case. The names must be in lower case. */
  get(...names: readonly string[]): ConfKey {
    const value = this.#read();
    const entries = value?.is === "map" ? value.entries : [];
    const entry = entries.findLast(({ key }) => names.includes(key.toLowerCase()));
    return this.#child(names[0]!, entry?.value, entry?.location ?? this.location);
  }

  /** Adds a key to this map, or an item to this list. */
  add(line: string): void {
    if (this === this.file.root) this.file.append(line);
    else if (this.value === undefined || !this.file.insert(this.value.location, line))
      this.refuse(NOT_EDITABLE);
  }

  warn(message: string): void {
    this.#report(message, "warning");
  }

  refuse(message: string): void {
    this.#report(message, "error");
  }

  #report(message: string, severity: Diagnostic["severity"]): void {
    const path = formatPath(this.path);
    if (this.file.diagnostics.some((other) => other.path === path && other.message === message)) return;
    this.file.diagnostics.push({ ...this.location, path, message, severity });
  }

  #read(): ConfValue | undefined {
    const { value } = this;
    if (value?.is !== "text" || value.value !== "" || value.variable === null) return value;
    this.refuse(`Isthmus depends on this value; set ${value.variable} as it is set for nats-server`);
    return undefined;
  }

  #child(step: string | number, value: ConfValue | undefined, location: FileLocation) {
    return new ConfKey(this.file, value, [...this.path, step], location);
  }
}

/** Returns an unquoted `$NAME`, which our YAML reader treats as an environment variable. */
export function yamlVariable(name: string): Scalar {
  return Object.assign(new Scalar(`$${name}`), { type: Scalar.PLAIN });
}
