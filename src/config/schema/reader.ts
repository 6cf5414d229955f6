// Reads a parsed configuration against the schema. It resolves key names, reads secrets from files, checks
// types and applies defaults. An invalid value gets a diagnostic and is replaced by its default or omitted,
// so that the other values can still be checked.

import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import type { FileLocation, Locations, Path } from "./diagnostic.ts";
import { flag, nameProblem, text } from "./kinds.ts";
import { nearest } from "./nearest.ts";
import {
  accepts,
  alternative,
  type BlockKind,
  defaultOf,
  OTHER_KIND,
  readScalar,
  type ScalarKind,
  type Unsupported,
  type ValueKind,
} from "./schema.ts";
import { withoutSecrets } from "./secrets.ts";
import type {
  EnvironmentVariables,
  FileText,
  OpenedScalar,
  OpenedValue,
  WrittenEntry,
  WrittenValue,
} from "./written.ts";

/** Matches `${NAME}` within a URL. */
const IN_URL = /\$\{([A-Za-z_]\w*)\}/g;

/** Matches `${NAME}` and `$NAME` within a path. As in Go's os.ExpandEnv, a digit or one of a shell's special
 *  characters is a name by itself. */
const IN_PATH = /\$(?:\{([^}]*)\}|([*#$@!?\d-]|\w+))/g;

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
    if (opened === null) return this.locations.markInvalid(path);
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
      const known = keyOfEntry(block, entry, path);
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
    let opened: OpenedScalar | null = written;
    if (kind.secret === "in URL") opened = this.#withVariables(written, path);
    else if (kind.isExpanded) opened = this.#expanded(written, path);
    if (opened === null) return this.locations.markInvalid(path);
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
    this.locations.markInvalid(path);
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

  /** Replaces the variables in a path, where an unset one is empty, and then a `~` at its start. Returns null
   *  if there is no home folder. Source: nats-server 2.15, opts.go, expandPath. */
  #expanded(file: OpenedScalar, path: Path): OpenedScalar | null {
    if (typeof file.value !== "string") return file;
    const variable = (name: string): string => {
      const value = this.environment[name];
      return typeof value === "string" ? value : "";
    };
    const value = file.value.replace(IN_PATH, (_, braced?: string, bare?: string) =>
      variable(braced ?? bare!),
    );
    if (!value.startsWith("~")) return { ...file, value };
    if (variable("HOME") !== "") return { ...file, value: join(variable("HOME"), value.slice(1)) };
    this.locations.onValue(
      path,
      "~ needs the environment variable HOME, which is not set; write the full path",
    );
    return null;
  }

  /** Reads a secret from the named file, without its trailing newline. Returns null after recording an
   *  error. */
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

/** This suffix makes a secret's key name a file instead, as in `password_file`. */
const FILE_SUFFIX = "_file";

const SECRET_FILE = text("the name of a file", "/run/secrets/password");

interface KnownKey {
  /** The name in the schema. */
  readonly name: string;
  /** The kind of the written value. */
  readonly kind: ValueKind;
  /** Whether the written value is the name of a file that holds the actual value. */
  readonly isInFile: boolean;
}

/** Looks up a key in a block, or returns null if it is unknown. The lookup ignores case, and accepts aliases
 *  and a secret's name followed by `_file`. */
export function knownKey({ keys, names }: BlockKind, written: string): KnownKey | null {
  const lower = written.toLowerCase();
  const name = names.get(lower);
  if (name !== undefined) return { name, kind: keys[name]!.kind, isInFile: false };
  const secret = lower.endsWith(FILE_SUFFIX) ? names.get(lower.slice(0, -FILE_SUFFIX.length)) : undefined;
  if (secret === undefined || keys[secret]!.kind.secret !== true) return null;
  return { name: secret, kind: SECRET_FILE, isInFile: true };
}

/** Like knownKey(), for an entry of the block at `path`. It also returns null if the key supports only a
 *  disabled feature, and the entry does not disable it. */
export function keyOfEntry(block: BlockKind, entry: WrittenEntry, path: Path): KnownKey | null {
  const known = knownKey(block, entry.key);
  if (known === null || block.keys[known.name]!.onlyIfDisabled !== true) return known;
  const here = [...path, entry.key];
  return isDisabled(entry.value.open(flag(), here), here) ? known : null;
}

/** Returns the description of an unsupported key; null if the block lists no such key. */
export function unsupportedKey({ unsupported }: BlockKind, written: string): Unsupported | null {
  const lower = written.toLowerCase();
  return Object.hasOwn(unsupported, lower) ? unsupported[lower]! : null;
}

/**
 * Records a diagnostic for an unknown or unsupported key of the block at `path`, unless its value selects the
 * behaviour that Isthmus has anyway, as `syslog: false` does. Returns whether the diagnostic is an error.
 */
export function reportOtherKey(
  block: BlockKind,
  entry: WrittenEntry,
  path: Path,
  locations: Locations,
): boolean {
  const here = [...path, entry.key];
  const unsupported = unsupportedKey(block, entry.key);
  if (unsupported === null) {
    reportUnknown(block, entry, here, locations);
    return true;
  }
  const { what, advice, isIgnored, off = [] } = unsupported;
  const opened = off.length === 0 ? null : entry.value.open(flag(), here);
  if (isAmong(opened, off, here)) return false;
  if (isIgnored || isDisabled(opened, here)) {
    locations.at(
      entry.location,
      here,
      `without effect: ${isIgnored ? what : `${what} is disabled`}`,
      "warning",
    );
    return false;
  }
  locations.at(
    entry.location,
    here,
    `not supported yet: ${what}${advice === undefined ? "" : `; ${advice}`}`,
  );
  return true;
}

/** Reports whether the value is one of `accepted`, or a list of nothing else. */
function isAmong(opened: OpenedValue | null, accepted: readonly unknown[], path: Path): boolean {
  if (opened?.is !== "list") return opened?.is === "scalar" && accepted.includes(opened.value);
  const items = opened.items.map((item, at) => item.open(flag(), [...path, at]));
  return items.length > 0 && items.every((item) => item?.is === "scalar" && accepted.includes(item.value));
}

/** Reports whether the value is a block that turns its feature off, as in `jetstream { enabled: false }`. */
function isDisabled(block: OpenedValue | null, path: Path): boolean {
  if (block?.is !== "map") return false;
  return block.entries.some(({ key, value }) => {
    const opened = /^enabled?$/i.test(key) ? value.open(flag(), [...path, key]) : null;
    return opened?.is === "scalar" && opened.value === false;
  });
}

function reportUnknown(
  block: BlockKind,
  { key, location }: WrittenEntry,
  path: Path,
  locations: Locations,
): void {
  // Skip the slow search for a similar key if the diagnostic will only be counted, not shown.
  if (locations.isFull) return locations.at(location, path, "unknown key");
  const allowed = Object.keys(block.keys);
  const near = nearest(key.toLowerCase(), [...block.names.keys(), ...Object.keys(block.unsupported)]);
  if (near === null) locations.at(location, path, "unknown key", "error", { allowed });
  else
    locations.at(location, path, `unknown key; did you mean ${near}?`, "error", { allowed, nearest: near });
}

/** Maximum length of a value quoted in a diagnostic. Unit: characters. */
const SHOWN_MAX = 60;

/** Matches a URL that holds only a scheme, a host and a port; anything more may contain a password. */
const PLAIN_URL = /^([a-z+-]+:\/\/[\w.-]+|[\w.-]+:\d{4,5})$|^[a-z+-]+:\/\/[\w.-]+:\d{4,5}$/i;

/** Describes an invalid value and what to write instead, without quoting secrets. `problem` is the error that
 *  the kind's parser returned. */
function wrongValue(kind: ValueKind, opened: OpenedValue, problem: string): string {
  if (opened.is !== "scalar") {
    const got = opened.is === "list" ? "a list" : "a block of keys";
    return `expected ${kind.wants}, got ${got}; use ${kind.example}`;
  }
  const from = opened.origin === null ? "" : ` (from ${opened.origin})`;
  const got = quoted(kind, opened);
  if (problem === OTHER_KIND) {
    return `expected ${kind.wants}, got ${described(opened, got)}${from}; use ${instead(kind, opened)}`;
  }
  const [what, ...advice] = problem.split("; ");
  const isSaid = got === null || [`not ${got}`, `"${got}"`].some((text) => problem.includes(text));
  return [isSaid ? what : `${what}, got ${got}`, ...advice].join("; ") + from;
}

function described({ value }: OpenedScalar, got: string | null): string {
  if (value === null) return "nothing";
  const type = typeof value === "string" ? "text" : typeof value;
  return got === null ? `a ${type}` : `the ${type} ${got}`;
}

/** Returns a value as quoted in diagnostics, or null if it is or may contain a secret. */
function quoted({ secret = false }: ValueKind, { value, source, origin }: OpenedScalar): string | null {
  const isUrl = secret === "in URL" && typeof value === "string" && PLAIN_URL.test(value);
  if ((secret && !isUrl) || origin !== null) return null;
  const text = typeof value === "string" ? JSON.stringify(value) : source;
  if (withoutSecrets(text) !== text) return null;
  return text.length <= SHOWN_MAX ? text : `${text.slice(0, SHOWN_MAX)}..."`;
}

/** Suggests what to write: the corrected value if it is obvious and not secret, or else an example. */
function instead(kind: ValueKind, opened: OpenedScalar): string {
  const { value, source } = opened;
  if (kind.secret || value === null || quoted(kind, opened) === null) return kind.example;
  if (typeof value !== "string") return accepts(kind, "text") ? JSON.stringify(source) : kind.example;
  if (/^(yes|on|y|no|off|n|true|false)$/i.test(value) && accepts(kind, true)) {
    return `${/^(yes|on|y|true)$/i.test(value)} (YAML has no yes, no, on and off)`;
  }
  if (accepts(kind, Number(value))) return value;
  return kind.is === "list" ? `[${JSON.stringify(value)}]` : kind.example;
}
