// Reads a written configuration according to the schema: keys, secrets in files, types and defaults. A wrong
// value gets a diagnostic and is replaced by its default or omitted, so that the other values can still be
// checked.

import { isDeepStrictEqual } from "node:util";
import type { FileLocation, Locations, Path } from "./diagnostic.ts";
import { type KnownKey, knownKey, reportOtherKey } from "./key-names.ts";
import { nameProblem } from "./kinds.ts";
import {
  alternative,
  type BlockKind,
  defaultOf,
  OTHER_KIND,
  readScalar,
  type ScalarKind,
  type ValueKind,
} from "./schema.ts";
import type {
  EnvironmentVariables,
  FileText,
  OpenedScalar,
  OpenedValue,
  WrittenEntry,
  WrittenValue,
} from "./written.ts";
import { wrongValue } from "./wrong-value.ts";

/** `${NAME}` within a URL. */
const IN_URL = /\$\{([A-Za-z_]\w*)\}/g;

/**
 * Reads settings according to a schema. For an invalid value, its private methods record a diagnostic and
 * return undefined.
 */
export class SettingsReader {
  /** The files from which a password or token has been read. */
  readonly secretFiles = new Set<string>();

  constructor(
    private readonly locations: Locations,
    private readonly environment: EnvironmentVariables,
    private readonly readFile: (file: string) => FileText,
  ) {}

  /**
   * Returns the typed settings. If `locations` has errors afterwards, use the settings only for further
   * checks.
   */
  read<T>(schema: BlockKind<T>, root: WrittenValue): T {
    return this.#member(schema, root, root.location, []) as T;
  }

  /**
   * Reads the whole file or an entry of a table. If a block is expected, the value may be empty, as in
   * `ORDERS:`.
   */
  #member(kind: ValueKind, written: WrittenValue, key: FileLocation, path: Path): unknown {
    const opened = this.#open(kind, written, key, path);
    if (kind.is !== "block") return this.#value(kind, opened, path);
    const isEmpty = opened?.is === "scalar" && opened.value === null;
    return (isEmpty ? undefined : this.#value(kind, opened, path)) ?? this.#block(kind, [], path);
  }

  #open(kind: ValueKind, written: WrittenValue, key: FileLocation, path: Path): OpenedValue | null {
    this.locations.set(path, { key, value: written.location, origin: null });
    return written.open(kind, path);
  }

  #value(expected: ValueKind, opened: OpenedValue | null, path: Path): unknown {
    if (opened === null) return this.locations.markBroken(path);
    const kind = alternative(expected, opened.is);
    if (kind.is === "scalar" && opened.is === "scalar") return this.#scalar(kind, opened, path);
    if (kind.is === "list" && opened.is === "list") return this.#list(kind.entry, opened.items, path);
    if (kind.is === "block" && opened.is === "map") return this.#block(kind, opened.entries, path);
    if (kind.is === "table" && opened.is === "map") return this.#table(kind.entry, opened.entries, path);
    // A scalar kind may accept a block and ignore its contents, as the `jetstream` of an account does.
    const outcome = opened.is === "map" ? readScalar(kind, {}) : { problem: OTHER_KIND };
    return "value" in outcome ? outcome.value : this.#refuse(kind, opened, outcome.problem, path);
  }

  #block(block: BlockKind, entries: readonly WrittenEntry[], path: Path): unknown {
    const seen = new Map<string, WrittenEntry>();
    const values = new Map<string, unknown>();
    for (const entry of entries) {
      const known = knownKey(block, entry.key);
      if (known === null) reportOtherKey(block, entry, path, this.locations);
      else if (this.#isFirst(seen, known.name, entry, path)) {
        values.set(known.name, this.#key(block, known, entry, [...path, known.name]));
      }
    }
    const settings: Record<string, unknown> = {};
    for (const [name, key] of Object.entries(block.keys)) {
      const byDefault = defaultOf(key.kind, key.default);
      const value = values.get(name) ?? byDefault;
      if (value !== undefined) settings[name] = value;
      if (key.withoutEffect !== undefined && !isDeepStrictEqual(value, byDefault)) {
        this.locations.onKey([...path, name], `without effect: ${key.withoutEffect}`, "warning");
      }
      if (key.required !== undefined && this.locations.isMissing([...path, name])) {
        this.locations.onValue([...path, name], key.required);
      }
      if (key.needs !== undefined && seen.has(name) && !seen.has(key.needs)) {
        this.locations.onKey([...path, name], `${name} needs ${key.needs} beside it`);
      }
    }
    return settings;
  }

  #key({ keys }: BlockKind, { name, kind, isInFile }: KnownKey, entry: WrittenEntry, path: Path): unknown {
    const opened = this.#open(kind, entry.value, entry.location, path);
    return this.#value(keys[name]!.kind, isInFile && opened ? this.#secretIn(opened, path) : opened, path);
  }

  #table(kind: ValueKind, entries: readonly WrittenEntry[], path: Path): unknown {
    const seen = new Map<string, WrittenEntry>();
    const table: Record<string, unknown> = {};
    for (const entry of entries) {
      const { key, location } = entry;
      // Assigning `__proto__` to a plain object would change its prototype.
      if (key === "__proto__") this.locations.at(location, path, "a key must be a plain name");
      else if (this.#isFirst(seen, key, entry, path)) {
        const problem = nameProblem(key);
        if (problem !== null) this.locations.at(location, [...path, key], problem);
        const value = this.#member(kind, entry.value, location, [...path, key]);
        if (value !== undefined) table[key] = value;
      }
    }
    return table;
  }

  /** Records an error unless this is the first entry of the map with this name. */
  #isFirst(seen: Map<string, WrittenEntry>, name: string, entry: WrittenEntry, path: Path): boolean {
    const first = seen.get(name);
    if (first === undefined) seen.set(name, entry);
    else {
      const message = `duplicate key: line ${first.location.line} already has it as ${first.key}`;
      this.locations.at(entry.location, [...path, name], message);
    }
    return first === undefined;
  }

  /** Reads a list. An invalid entry is omitted, unless the entries are blocks. An invalid block is replaced
   *  by an empty block, so that later entries keep their index. */
  #list(kind: ValueKind, items: readonly WrittenValue[], path: Path): unknown {
    const list: unknown[] = [];
    for (const [at, item] of items.entries()) {
      const here = [...path, at];
      const value = this.#value(kind, this.#open(kind, item, item.location, here), here);
      if (value !== undefined) list.push(value);
      else if (kind.is === "block") list.push(this.#block(kind, [], here));
    }
    return list;
  }

  #scalar(kind: ScalarKind, written: OpenedScalar, path: Path): unknown {
    const opened = kind.secret === "in URL" ? this.#withVariables(written, path) : written;
    if (opened === null) return this.locations.markBroken(path);
    if (opened.origin !== null)
      this.locations.set(path, { ...this.locations.get(path)!, origin: opened.origin });
    const outcome = readScalar(kind, opened.value);
    if ("problem" in outcome) return this.#refuse(kind, opened, outcome.problem, path);
    const caution = kind.caution?.(opened.value) ?? null;
    if (caution !== null) this.locations.onValue(path, caution, "warning");
    return outcome.value;
  }

  #refuse(kind: ValueKind, opened: OpenedValue, problem: string, path: Path): undefined {
    this.locations.onValue(path, wrongValue(kind, opened, problem), "error", { allowed: [kind.wants] });
    this.locations.markBroken(path);
  }

  /**
   * Replaces each `${NAME}` in a URL by the variable's percent-encoded value. Returns null if a variable is
   * unset.
   */
  #withVariables(url: OpenedScalar, path: Path): OpenedScalar | null {
    if (typeof url.value !== "string" || url.origin !== null) return url;
    const names = [...url.value.matchAll(IN_URL)].map(([, name]) => name!);
    const unset = names.find((name) => typeof this.environment[name] !== "string");
    if (unset !== undefined) {
      this.locations.onValue(path, `environment variable ${unset} is not set`);
      return null;
    }
    const value = url.value.replace(IN_URL, (_, name: string) => encodeURIComponent(this.environment[name]!));
    return names.length === 0 ? url : { ...url, value, origin: `$${names[0]}` };
  }

  /** Reads a secret from the named file, without the line end after it. Null: the file is unusable. */
  #secretIn(name: OpenedValue, path: Path): OpenedScalar | null {
    const fail = (problem: string): null => {
      this.locations.onValue(path, problem);
      return null;
    };
    const file = name.is === "scalar" ? name.value : null;
    if (typeof file !== "string" || file === "") return fail("expected the name of a file");
    this.secretFiles.add(file);
    const content = this.readFile(file);
    if ("problem" in content) return fail(`${file}: ${content.problem}`);
    const value = content.text.replace(/\r?\n$/, "");
    if (value === "" || /[\r\n]/.test(value)) return fail(`${file} must hold the secret in a single line`);
    return { is: "scalar", value, source: file, origin: file };
  }
}
