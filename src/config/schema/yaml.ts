// Adapts a YAML 1.2 document to the settings reader, resolving its aliases and `$NAME` variables.

import {
  type Alias,
  type Document,
  isAlias,
  isMap,
  isNode,
  isScalar,
  LineCounter,
  type Node,
  parseDocument,
  type Scalar,
  visit,
  type YAMLError,
  type YAMLMap,
} from "yaml";
import type { FileLocation, Locations, Path } from "./diagnostic.ts";
import { accepts, type ValueKind } from "./schema.ts";
import type {
  EnvironmentVariables,
  OpenedScalar,
  OpenedValue,
  WrittenEntry,
  WrittenValue,
} from "./written.ts";

/** Maximum number of values that YAML aliases may add, so that a small file cannot expand to gigabytes. */
const ALIASED_VALUES_MAX = 10_000;

/** Maximum number of syntax diagnostics; later ones are usually consequences of the first. */
const SYNTAX_DIAGNOSTICS_MAX = 10;

const NO_VALUE: OpenedScalar = { is: "scalar", value: null, source: "", origin: null };

/** Parses the text of a configuration. Returns null if it is not YAML; `locations` then has the
 *  diagnostics. */
export function writtenYaml(
  text: string,
  locations: Locations,
  environment: EnvironmentVariables,
): WrittenValue | null {
  try {
    return new YamlFile(text, locations, environment).root();
  } catch (error) {
    // The parser is recursive, so deeply nested text overflows the stack; it throws nothing else.
    if (!(error instanceof RangeError)) throw error;
    locations.onValue([], "nested too deeply");
    return null;
  }
}

class YamlFile {
  readonly #lines = new LineCounter();
  readonly #document: Document.Parsed;
  readonly #targets: ReadonlyMap<Alias, Node>;
  #aliasedValues = 0;

  constructor(
    text: string,
    private readonly locations: Locations,
    private readonly environment: EnvironmentVariables,
  ) {
    this.#document = parseDocument(text, {
      lineCounter: this.#lines,
      uniqueKeys: false,
      prettyErrors: false,
    });
    // Skip the slow walk through the document if the text has no anchors.
    this.#targets = text.includes("&") ? targetsOf(this.#document) : new Map();
  }

  /** Records the parser's errors and warnings, and returns null if there are any. */
  root(): WrittenValue | null {
    const { errors, warnings, contents } = this.#document;
    const lines = new Set<number>();
    for (const error of [...errors, ...warnings]) {
      const location = this.#location(error.pos[0]);
      // One mistake can cause several errors on the same line; report only the first.
      if (lines.has(location.line) || lines.size >= SYNTAX_DIAGNOSTICS_MAX) continue;
      this.locations.at(location, [], syntaxMessage(error));
      lines.add(location.line);
    }
    return lines.size > 0 ? null : this.#written(contents, this.locations.nowhere, false);
  }

  /** Wraps a YAML node. An empty value has no location of its own, so it gets `near`. `isAliased` is true if
   *  the node was reached through an alias. */
  #written(node: unknown, near: FileLocation, isAliased: boolean): WrittenValue {
    const isEmpty = !isNode(node) || (isScalar(node) && node.value === null && !node.source);
    if (isEmpty) return { location: near, open: () => NO_VALUE };
    return {
      location: this.#locationOf(node),
      open: (kind, path) => this.#open(node, kind, path, isAliased),
    };
  }

  #open(node: Node, kind: ValueKind, path: Path, isAliased: boolean): OpenedValue | null {
    if (isScalar(node)) return this.#scalar(node, kind, path);
    if (isAlias(node)) {
      const target = this.#targets.get(node);
      if (target !== undefined) return this.#open(target, kind, path, true);
      return this.#fail(node, path, `no anchor &${node.source} is defined before this alias`);
    }
    if (isAliased) {
      // Only the first value over the limit gets a diagnostic.
      if (this.#aliasedValues > ALIASED_VALUES_MAX) return null;
      this.#aliasedValues += node.items.length;
      const message = `aliases add more than ${ALIASED_VALUES_MAX} values to this file`;
      if (this.#aliasedValues > ALIASED_VALUES_MAX) return this.#fail(node, path, message);
    }
    if (isMap(node)) return { is: "map", entries: this.#entries(node, path, isAliased) };
    const items = node.items
      .filter(isNode)
      .map((item) => this.#written(item, this.#locationOf(item), isAliased));
    return { is: "list", items };
  }

  #entries(map: YAMLMap, path: Path, isAliased: boolean): WrittenEntry[] {
    const entries: WrittenEntry[] = [];
    for (const { key, value } of map.items) {
      if (isScalar(key) && key.value !== null) {
        const location = this.#locationOf(key);
        const name = key.source ?? String(key.value);
        entries.push({ key: name, location, value: this.#written(value, location, isAliased) });
      } else this.#fail(isNode(key) ? key : map, path, "a key must be a plain name");
    }
    return entries;
  }

  #scalar(node: Scalar, kind: ValueKind, path: Path): OpenedScalar | null {
    const { value, type, source = "" } = node;
    if (type !== "PLAIN" || !isVariable(source)) return { is: "scalar", value, source, origin: null };
    const name = source.slice(1);
    const found = valueOfVariable(name, kind, this.environment);
    if (found !== null) return { is: "scalar", value: found.value, source, origin: source };
    if (NATS_NAME.test(source) && kind.secret === undefined)
      return { is: "scalar", value, source, origin: null };
    const hint = `set it, or write a text that begins with $ in quotes: "${source}"`;
    return this.#fail(node, path, `environment variable ${name} is not set; ${hint}`);
  }

  #fail(node: Node, path: Path, message: string): null {
    this.locations.at(this.#locationOf(node), path, message);
    return null;
  }

  #locationOf(node: Node): FileLocation {
    return this.#location(node.range?.[0] ?? 0);
  }

  #location(offset: number): FileLocation {
    const { line, col } = this.#lines.linePos(offset);
    return { file: this.locations.file, line: Math.max(1, line), column: Math.max(1, col) };
  }
}

/**
 * Maps each alias to the node that it refers to: the nearest earlier node whose anchor has the alias's name.
 */
function targetsOf(document: Document.Parsed): ReadonlyMap<Alias, Node> {
  const anchors = new Map<string, Node>();
  const targets = new Map<Alias, Node>();
  visit(document, {
    Node: (_, node) => {
      if (isAlias(node)) {
        const target = anchors.get(node.source);
        if (target !== undefined) targets.set(node, target);
      } else if (node.anchor !== undefined) anchors.set(node.anchor, node);
    },
  });
  return targets;
}

function syntaxMessage(error: YAMLError): string {
  if (error.code === "RESOURCE_EXHAUSTION") return "nested too deeply";
  if (error.code === "MULTIPLE_DOCS") return "a configuration must be a single YAML document";
  if (error.code === "TAB_AS_INDENT") return "a tab cannot indent YAML; write spaces";
  return `not YAML: ${error.message}`;
}

/** A bcrypt hash starts like a variable but is not one; nats-server makes the same exception for `$2a$`. */
const BCRYPT = /^\$2[abxy]\$/;

/**
 * The accounts and subjects of NATS that begin like a variable. Programs that write YAML, such as Ansible, do
 * not quote them. Any other text stays an error: taken literally, `$TENANT.>` in a deny list would deny
 * nothing.
 */
const NATS_NAME = /^\$((G|SYS)$|(JSC?|KV|MQTT|NRG|O|SRV|SYS)\.)/;

/** Reports whether an unquoted text names a variable. */
function isVariable(text: string): boolean {
  return text.length > 1 && text.startsWith("$") && !BCRYPT.test(text);
}

/**
 * Returns a variable's value, or null if it is unset. The value is parsed as a YAML scalar to allow numbers
 * and booleans. If the key accepts only the unparsed form, such as a password of digits, it stays a string.
 * Source: nats-server 2.15 conf/parse.go, lookupVariable.
 */
export function valueOfVariable(
  name: string,
  kind: ValueKind,
  environment: EnvironmentVariables,
): { readonly value: unknown } | null {
  const text = Object.hasOwn(environment, name) ? environment[name] : undefined;
  if (text === undefined) return null;
  const value = scalarOf(text);
  const asText = !accepts(kind, value) && accepts(kind, text);
  return { value: asText ? text : value };
}

function scalarOf(text: string): unknown {
  try {
    const document = parseDocument(text, { prettyErrors: false, logLevel: "silent" });
    if (document.errors.length > 0 || document.warnings.length > 0) return text;
    return isScalar(document.contents) ? document.contents.value : text;
  } catch {
    return text;
  }
}
