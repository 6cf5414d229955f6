// Adapts a parsed nats-server configuration to the settings reader. It follows nats-server's rules: the last
// of repeated keys is used, an unknown key is allowed if it defines a variable, 0 selects the default, and a
// listener without a host listens on all addresses.

import { isDeepStrictEqual } from "node:util";
import { SETTINGS } from "../blocks/config.ts";
import { type ConfigurationSource, type Loaded, readWritten } from "../read/read.ts";
import type { Locations, Path } from "../schema/diagnostic.ts";
import { knownKey } from "../schema/reader.ts";
import { accepts, alternative, type BlockKind, type ValueKind } from "../schema/schema.ts";
import type { WrittenValue } from "../schema/written.ts";
import { parseNatsConf } from "./parser.ts";
import {
  type ConfEntry,
  type ConfMap,
  type ConfScalar,
  type ConfSource,
  type ConfValue,
  contentOf,
  NOT_UTF8,
} from "./tree.ts";

/** Reads a nats-server configuration. Throws ConfigurationError with all diagnostics if one is an error. */
export function readNatsConf(text: string, source: ConfigurationSource & ConfSource): Loaded {
  const { root } = parseNatsConf(text, source);
  return readWritten((locations) => writtenConf(root, locations), source);
}

/** Wraps a parsed value for the settings reader. `select` chooses which entries of each map are read. */
export function writtenConf(value: ConfValue, locations: Locations, select = entriesOf): WrittenValue {
  const inner = (each: { readonly value: ConfValue }) => writtenConf(each.value, locations, select);
  return {
    location: value.location,
    open(kind, path) {
      if (value.is === "list") return { is: "list", items: value.items.map(inner) };
      if (value.is === "map") {
        const entries = select(value, alternative(kind, "map"), path, locations);
        return { is: "map", entries: entries.map((entry) => ({ ...entry, value: inner(entry) })) };
      }
      const source = value.is === "integer" ? value.source : String(value.value);
      if (source.includes(NOT_UTF8)) locations.at(value.location, path, "is not UTF-8 text");
      const origin = value.variable === null ? null : `$${value.variable}`;
      return { is: "scalar", value: plainOf(value), source, origin };
    },
  };
}

/** Returns a scalar's JavaScript value. An integer outside the safe range is returned as its source text. */
export function plainOf(value: ConfScalar): string | number | boolean {
  if (value.is !== "integer") return value.value;
  const number = Number(value.value);
  return Number.isSafeInteger(number) ? number : value.source;
}

/**
 * Returns the entries of a map as nats-server understands them, and reports repeated keys. A key of a block
 * counts as absent if `isAbsent` is true for its last entry.
 */
export function entriesOf(
  map: ConfMap,
  kind: ValueKind,
  path: Path,
  locations: Locations,
  isAbsent: (entry: ConfEntry) => boolean = () => false,
): readonly ConfEntry[] {
  if (kind.is !== "block") {
    // In a table such as `accounts`, a scalar that is used as a variable does not count as an entry.
    const isEntry = ({ isVariable, value: { is } }: ConfEntry) =>
      !isVariable || is === "map" || is === "list";
    return lastOfEach(map.entries.filter(isEntry), (key) => key, path, locations);
  }
  const keys = map.entries.filter(({ key, isVariable }) => !isVariable || knownKey(kind, key) !== null);
  const last = lastOfEach(
    keys,
    (key) => kind.names.get(key.toLowerCase()) ?? key.toLowerCase(),
    path,
    locations,
  );
  const entries = last.filter((entry) => !meansDefault(entry, kind) && !isAbsent(entry));
  return kind.names.has("listen") ? withHost({ ...map, entries }, kind) : entries;
}

function lastOfEach(
  entries: readonly ConfEntry[],
  nameOf: (key: string) => string,
  path: Path,
  locations: Locations,
): ConfEntry[] {
  const byName = new Map(entries.map((entry) => [nameOf(entry.key), entry]));
  const bySpelling = new Map(entries.map((entry) => [entry.key, entry]));
  return entries.filter((entry) => {
    const last = byName.get(nameOf(entry.key))!;
    if (last === entry) return true;
    const { file, line, column } = last.location;
    const again = `given again at ${file}:${line}:${column}`;
    // nats-server keeps the last value of each spelling, and applies the spellings in a random order.
    const isApplied = bySpelling.get(entry.key) === entry;
    const isConflict = isApplied && !isDeepStrictEqual(contentOf(entry.value), contentOf(last.value));
    const outcome = isConflict
      ? ` as ${last.key}, with another value; remove one of the two`
      : ", and that value is used";
    locations.at(entry.location, [...path, entry.key], again + outcome, isConflict ? "error" : "warning");
    return false;
  });
}

/**
 * Reports whether the value is a 0 that means "use the default": the key accepts other numbers, but not 0.
 */
function meansDefault({ key, value }: ConfEntry, block: BlockKind): boolean {
  if ((value.is !== "integer" && value.is !== "float") || Number(value.value) !== 0) return false;
  const kind = knownKey(block, key)?.kind;
  return kind !== undefined && !accepts(kind, 0) && accepts(kind, 1_000);
}

/** nats-server's DEFAULT_HOST. */
const ALL_ADDRESSES = "0.0.0.0";

const HOST_COMMENT = [" nats-server listens on all addresses by default; here this must be configured."];

/** Returns a listener block's entries, with nats-server's default host made explicit. */
function withHost({ entries, location: ofMap }: ConfMap, block: BlockKind): readonly ConfEntry[] {
  const indexOf = (name: string): number =>
    entries.findIndex(({ key }) => knownKey(block, key)?.name === name);
  if (indexOf("host") >= 0) return entries;
  const listen = indexOf("listen");
  if (listen >= 0) {
    const entry = entries[listen]!;
    const value = withHostIn(entry.value);
    if (value === null) return entries;
    return entries.with(listen, { ...entry, value, comments: [...entry.comments, ...HOST_COMMENT] });
  }
  const port = indexOf("port");
  const hasDefaultPort = block === SETTINGS || block.keys["port"]!.default !== undefined;
  if (port < 0 && !hasDefaultPort) return entries;
  const location = entries[port]?.location ?? ofMap;
  const value = { is: "text", value: ALL_ADDRESSES, location, variable: null } as const;
  const host = {
    key: "host",
    location,
    value,
    comments: HOST_COMMENT,
    trailing: null,
    isVariable: false,
  };
  return entries.toSpliced(Math.max(0, port), 0, host);
}

/** Adds the host 0.0.0.0 to a value such as `4222` or `:4222`. Returns null if the value has a host. */
function withHostIn(value: ConfValue): ConfValue | null {
  const { location } = value;
  const written = value.is === "integer" ? `:${value.value}` : value.is === "text" ? value.value : "";
  if (!written.startsWith(":")) return null;
  return { is: "text", value: `${ALL_ADDRESSES}${written}`, location, variable: null };
}
