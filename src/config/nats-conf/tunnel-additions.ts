// Merges a tunnel's additions, the YAML file given to `isthmus tunnel run -c`, into the configuration from
// nats.conf. The file may contain only keys that nats.conf cannot, so that each setting has a single source.

import { isMap, isSeq, parseDocument } from "yaml";
import type { GatewayConfiguration } from "../blocks/gateway.ts";
import { RULES } from "../blocks/gateway-rules.ts";
import type { Locations, Path } from "../schema/diagnostic.ts";
import { alternative, type ValueKind } from "../schema/schema.ts";
import type { OpenedValue, WrittenEntry, WrittenValue } from "../schema/written.ts";

const GATEWAY_KEYS = ["link", "budget", "connection_rate", "gateways"];
const ENTRY_KEYS = ["name", "link", "budget", ...Object.keys(RULES)];

const NOTHING: WrittenValue = {
  location: { file: "", line: 0, column: 0 },
  open: (kind) =>
    alternative(kind, "list").is === "list" ? { is: "list", items: [] } : { is: "map", entries: [] },
};

/** Reports whether a YAML text looks like additions: its `gateway` block has no name, address or URL. */
export function isAdditions(text: string): boolean {
  const gateway = parseDocument(text).get("gateway");
  if (!isMap(gateway) || gateway.items.length === 0) return false;
  const entries = gateway.get("gateways");
  const has = (value: unknown, keys: readonly string[]) => isMap(value) && keys.some((key) => value.has(key));
  if (has(gateway, ["name", "listen", "host", "port", "tunnel"])) return false;
  return !(isSeq(entries) && entries.items.some((entry) => has(entry, ["url", "urls"])));
}

/** Reports whether any rule restricts which messages cross between regions. */
export function hasRules({ rules }: GatewayConfiguration): boolean {
  return rules.others !== null || rules.remotes.size > 0;
}

/** Merges the additions into a value from nats.conf. An addition of the wrong type is reported here, because
 *  the merged value has its location in nats.conf. */
export function withAdditions(conf: WrittenValue, added: WrittenValue, locations: Locations): WrittenValue {
  const open = (kind: ValueKind, path: Path): OpenedValue | null => {
    const [own, more] = [conf.open(kind, path), added.open(kind, path)];
    if (more !== null && own !== null && more.is !== own.is) {
      const { file, line, column } = added.location;
      locations.at({ file, line: line || 1, column: column || 1 }, path, mismatchText(own, more, path));
      return own;
    }
    if (own?.is === "map" && more?.is === "map")
      return { is: "map", entries: mergedEntries(own.entries, more.entries, path, locations) };
    if (own?.is !== "list" || more?.is !== "list") return more;
    const entryKind = alternative(kind, "list");
    if (entryKind.is !== "list") return more;
    const nameOf = (item: WrittenValue): unknown => entryName(item, entryKind.entry, path);
    return { is: "list", items: mergedItems(own.items, more.items, nameOf, locations) };
  };
  return { location: conf === NOTHING ? added.location : conf.location, open };
}

/** An empty value is an error too, because an interrupted write would otherwise remove the rules. */
function mismatchText(own: OpenedValue, more: OpenedValue, path: Path): string {
  if (more.is !== "scalar" || more.value !== null)
    return `expected ${own.is === "list" ? "a list" : "keys with values"}`;
  return path.length === 0
    ? "is empty; if the tunnel needs no settings, write {}"
    : "has no value; is the file truncated?";
}

/** Merges the keys of one map. `path` refers to the top level, to `gateway`, or to an entry of `gateways`. */
function mergedEntries(
  own: readonly WrittenEntry[],
  more: readonly WrittenEntry[],
  path: Path,
  locations: Locations,
): WrittenEntry[] {
  const allowed = path.length === 0 ? null : path.length === 1 ? GATEWAY_KEYS : ENTRY_KEYS;
  const entries = new Map(own.map((entry) => [entry.key.toLowerCase(), entry]));
  const repeated: WrittenEntry[] = [];
  const seen = new Set<string>();
  for (const entry of more) {
    const key = entry.key.toLowerCase();
    const known = entries.get(key);
    if (allowed?.includes(key) === false) {
      // Do not suggest `allow`, because a later check refuses it in a tunnel.
      const keys = allowed.filter((each) => each !== "allow").join(", ");
      const why = `does not belong in this file, which adds to nats.conf; here it may have ${keys}`;
      locations.at(entry.location, [...path, entry.key], why);
    } else if (seen.has(key)) repeated.push(entry);
    else if (key !== "gateway" && key !== "gateways") entries.set(key, entry);
    else
      entries.set(key, {
        ...(known ?? entry),
        value: withAdditions(known?.value ?? NOTHING, entry.value, locations),
      });
    seen.add(key);
  }
  return [...entries.values(), ...repeated];
}

/** Merges the entries of `gateways` by name. If nats.conf repeats a name, its last entry gets the
 *  addition. */
function mergedItems(
  own: readonly WrittenValue[],
  more: readonly WrittenValue[],
  nameOf: (item: WrittenValue) => unknown,
  locations: Locations,
): WrittenValue[] {
  const items = [...own];
  const unmatched = new Map(own.map((item, at) => [nameOf(item), at]));
  for (const item of more) {
    const name = nameOf(item);
    const at = unmatched.get(name) ?? items.length;
    unmatched.delete(name);
    items[at] = withAdditions(items[at] ?? NOTHING, item, locations);
  }
  return items;
}

function entryName(item: WrittenValue, kind: ValueKind, path: Path): unknown {
  const opened = item.open(kind, path);
  if (opened?.is !== "map" || kind.is !== "block") return undefined;
  const name = opened.entries.find(({ key }) => key.toLowerCase() === "name");
  const value = name?.value.open(kind.keys["name"]!.kind, path);
  return value?.is === "scalar" ? value.value : undefined;
}
