// Converts a nats-server configuration to YAML for `isthmus import`, keeping its comments and replacing
// aliases with the schema's key names. Unsupported keys are reported and omitted. If such a key may restrict
// access, it is kept instead, so that Isthmus refuses to start rather than allow more than the nats-server
// did.

import { Document, type Node, Pair, Scalar, YAMLMap, YAMLSeq } from "yaml";
import { SETTINGS } from "../blocks/config.ts";
import { readWritten } from "../read/read.ts";
import {
  ConfigurationError,
  type Diagnostic,
  formatDiagnostic,
  formatPath,
  Locations,
  type Path,
} from "../schema/diagnostic.ts";
import { keyOfEntry, reportOtherKey, unsupportedKey } from "../schema/reader.ts";
import { alternative, type BlockKind, readScalar, scalar, type ValueKind } from "../schema/schema.ts";
import type { EnvironmentVariables, WrittenEntry } from "../schema/written.ts";
import { valueOfVariable } from "../schema/yaml.ts";
import { parseNatsConf } from "./parser.ts";
import type { Commented, ConfEntry, ConfList, ConfMap, ConfScalar, ConfSource, ConfValue } from "./tree.ts";
import { entriesOf, plainOf, writtenConf } from "./written.ts";

export interface Imported {
  readonly yaml: string;
  /** An error for each key that could not be converted, and warnings about other differences from the
   *  original. */
  readonly notes: readonly Diagnostic[];
  /** Diagnostics about the converted keys, at their locations in the original. */
  readonly diagnostics: readonly Diagnostic[];
  /** Whether the server starts with the YAML. */
  readonly isUsable: boolean;
}

/** Converts the text to YAML. Throws ConfigurationError if the original cannot be parsed. */
export function importNatsConf(text: string, source: ConfSource): Imported {
  const { root, head } = parseNatsConf(text, source);
  const printer = new YamlPrinter(new Locations(source.file), source.environment);
  const document = new Document(printer.root(root));
  const notes = printer.notes.diagnostics();
  const first = ` Written by isthmus import from ${source.file}.`;
  document.commentBefore = commentText(head.length > 0 ? [first, "", ...head] : [first]);
  document.comment = commentText(notes.map((note) => ` ${formatDiagnostic(note)}`));
  const yaml = document.toString({ lineWidth: 0, flowCollectionPadding: false });
  const converted = (_map: ConfMap, _kind: ValueKind, path: Path) => printer.converted.get(formatPath(path))!;
  try {
    const { warnings } = readWritten((locations) => writtenConf(root, locations, converted), source);
    return { yaml, notes, diagnostics: warnings, isUsable: !printer.hasRefusedKey };
  } catch (error) {
    if (!(error instanceof ConfigurationError)) throw error;
    return { yaml, notes, diagnostics: error.diagnostics, isUsable: false };
  }
}

/** Maximum length of a list written on one line. Unit: characters. */
const LINE_LIST_MAX = 90;

/** Stands in for the kind of any value that the schema does not describe. */
const ANY = scalar(["string", "number", "boolean"], { wants: "a value", example: "1" }, (value) => ({
  value,
}));

const KEPT =
  "it may restrict access, so the line is kept and the server does not start with it; remove it if nothing needs it";

/** Unsupported keys that restrict who may connect, or what may be read or sent. */
const ACCESS_KEYS: ReadonlySet<string> = new Set([
  ...["auth_callout", "auth_hook", "proxy_required", "authorization", "authentication"],
  ...["user", "username", "password", "pass", "token"],
  ...[
    "permissions",
    "default_permission",
    "default_permissions",
    "allow_responses",
    "publish_allow_responses",
  ],
  ...["min_version", "cipher_suites", "curve_preferences", "ocsp_peer", "pinned_certs"],
  ...["verify_and_map", "verify_cert_and_check_known_urls"],
  // With ocsp, a nats-server also refuses routes and gateways whose certificate is revoked.
  ...["account_token_position", "ocsp"],
  ...["allowed_algorithms", "max_connect_line"],
]);

/** Blocks that control access. An unknown key in one of them is assumed to restrict access. */
const ACCESS_BLOCKS: ReadonlySet<string | number> = new Set([
  ...["authorization", "users", "permissions", "default_permissions", "publish", "subscribe", "tls"],
  "exports",
]);

/** Reports whether omitting this key might allow more than nats-server does. */
function restrictsAccess(key: string, block: Path, isUnknown: boolean): boolean {
  if (block[0] === "resolver") return true;
  const around = block.findLast((step) => typeof step === "string") ?? "";
  return isUnknown ? ACCESS_BLOCKS.has(around) : ACCESS_KEYS.has(key.toLowerCase());
}

class YamlPrinter {
  /** The entries of each map that Isthmus understands, by the path of the map. */
  readonly converted = new Map<string, readonly ConfEntry[]>();
  /** Whether the YAML has a key that Isthmus refuses. */
  hasRefusedKey = false;

  constructor(
    readonly notes: Locations,
    private readonly environment: EnvironmentVariables,
  ) {}

  /** Converts the top-level map, and sorts its keys in the order of the schema. */
  root(root: ConfMap): YAMLMap {
    const order: readonly unknown[] = Object.keys(SETTINGS.keys);
    const map = this.#map(root, SETTINGS, []);
    map.items.sort((a, b) => order.indexOf(a.key.value) - order.indexOf(b.key.value));
    spread(map);
    return map;
  }

  #node(value: ConfValue, kind: ValueKind, path: Path): Node {
    const isScalar = value.is !== "map" && value.is !== "list";
    const variable = isScalar ? variableNode(value, kind, this.environment) : null;
    if (variable !== null) return variable;
    if (value.variable !== null) {
      const message = `YAML would interpret $${value.variable} differently, so its current value is written`;
      this.notes.at(value.location, path, message, "warning");
    }
    if (value.is === "map") return this.#map(value, alternative(kind, "map"), path);
    if (value.is === "list") return this.#list(value, alternative(kind, "list"), path);
    return scalarNode(value, alternative(kind, "scalar"));
  }

  /** Converts a map. The map is written even if all its keys are omitted, because its presence can matter: a
   *  listener without a `tls` block would accept clear text. */
  #map(value: ConfMap, kind: ValueKind, path: Path): YAMLMap<Scalar, Node> {
    const map = new YAMLMap<Scalar, Node>();
    const converted: ConfEntry[] = [];
    this.converted.set(formatPath(path), converted);
    for (const entry of entriesOf(value, kind, path, this.notes)) {
      const written = { ...entry, value: writtenConf(entry.value, this.notes) };
      const known = kind.is === "block" ? keyOfEntry(kind, written, path) : null;
      if (kind.is !== "block" || known !== null) converted.push(entry);
      else if (!this.#keepsOtherKey(kind, written, path)) continue;
      const inner = known?.kind ?? (kind.is === "table" ? kind.entry : ANY);
      const node = this.#node(entry.value, inner, [...path, known?.name ?? entry.key]);
      const key = new Scalar(known === null || known.isInFile ? entry.key : known.name);
      if (BOOLEAN_WORD.test(key.value)) key.type = "QUOTE_DOUBLE";
      addComments(entry, key, node);
      map.items.push(new Pair(key, node));
    }
    return map;
  }

  /** Reports a key that the block does not have, and returns whether the YAML must keep it. */
  #keepsOtherKey(block: BlockKind, entry: WrittenEntry, path: Path): boolean {
    const { key, location } = entry;
    const isError = reportOtherKey(block, entry, path, this.notes);
    if (!isError || !restrictsAccess(key, path, unsupportedKey(block, key) === null)) return false;
    this.notes.at(location, [...path, key], KEPT, "warning");
    this.hasRefusedKey = true;
    return true;
  }

  #list({ items }: ConfList, kind: ValueKind, path: Path): YAMLSeq {
    const list = new YAMLSeq<Node>();
    let length = 0;
    for (const [at, item] of items.entries()) {
      const node = this.#node(item.value, kind.is === "list" ? kind.entry : ANY, [...path, at]);
      addComments(item, node, node);
      const isPlain = node instanceof Scalar && !node.commentBefore && !node.comment;
      length += isPlain ? String(node.value).length + 4 : LINE_LIST_MAX;
      list.items.push(node);
    }
    list.flow = length < LINE_LIST_MAX;
    return list;
  }
}

/**
 * Adds the comments of an entry. `first` is the node with which the entry's line begins. If the value takes
 * several lines, its trailing comment is moved above the entry.
 */
function addComments({ comments, trailing }: Commented, first: Node, value: Node): void {
  const after = trailing === null ? [] : [trailing];
  first.commentBefore = commentText(isOneLine(value) ? comments : [...comments, ...after]);
  if (isOneLine(value)) value.comment = commentText(after);
}

function isOneLine(node: unknown): boolean {
  return node instanceof Scalar || (node instanceof YAMLSeq && node.flow === true);
}

/** Joins comment lines for the YAML writer, or returns null if there are none. A blank line becomes a space,
 *  because an empty line would end the comment. */
function commentText(lines: readonly string[]): string | null {
  if (lines.length === 0) return null;
  return lines.map((line) => line.replaceAll(/[\p{Cc}\p{Zl}\p{Zp}]/gu, " ") || " ").join("\n");
}

/** Adds blank lines around blocks and above comments. */
function spread(map: YAMLMap): void {
  let wasBlock = true;
  for (const [at, { key, value }] of map.items.entries()) {
    const isBlock = !isOneLine(value);
    if (key instanceof Scalar && at > 0) key.spaceBefore = isBlock || wasBlock || Boolean(key.commentBefore);
    wasBlock = isBlock;
  }
}

function scalarNode(value: ConfScalar, kind: ValueKind): Scalar {
  const plain = plainOf(value);
  const isSuffixed = value.is === "integer" && /[a-z]$/i.test(value.source);
  if (isSuffixed && readsAlike(kind, value.source, plain)) return bare(value.source);
  const node = new Scalar(plain);
  if (typeof plain === "string" && needsQuotes(plain, kind)) node.type = "QUOTE_DOUBLE";
  return node;
}

/**
 * Returns a `$NAME` node for a value that came from an environment variable. Returns null for other values,
 * and if the variable would have a different value when it is read from a YAML file.
 */
function variableNode(value: ConfScalar, kind: ValueKind, environment: EnvironmentVariables): Scalar | null {
  const name = value.variable;
  if (name === null || !/^[A-Za-z_][A-Za-z0-9_]*$/.test(name)) return null;
  const found = valueOfVariable(name, kind, environment);
  if (found === null || !readsAlike(kind, found.value, plainOf(value))) return null;
  return bare(`$${name}`);
}

function readsAlike(kind: ValueKind, one: unknown, other: unknown): boolean {
  const [left, right] = [readScalar(kind, one), readScalar(kind, other)];
  // If both values are invalid, compare them as written. The settings reader reports the error.
  if ("problem" in left && "problem" in right) return one === other;
  return "value" in left && "value" in right && JSON.stringify(left.value) === JSON.stringify(right.value);
}

function bare(text: string): Scalar {
  const node = new Scalar(text);
  node.type = "PLAIN";
  return node;
}

/** Some YAML readers take these words for booleans. */
const BOOLEAN_WORD = /^(y|n|yes|no|on|off)$/i;

/** Whether a string must be quoted in YAML. Unquoted, `$NAME` would be read as a variable. */
function needsQuotes(text: string, { secret }: ValueKind): boolean {
  return text.startsWith("$") || BOOLEAN_WORD.test(text) || Boolean(secret);
}
