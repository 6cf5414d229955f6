// Looks up a written key in the schema, and reports keys that are unknown or unsupported.

import type { Locations, Path } from "./diagnostic.ts";
import { flag, text } from "./kinds.ts";
import { nearest } from "./nearest.ts";
import type { BlockKind, Unsupported, ValueKind } from "./schema.ts";
import type { WrittenEntry } from "./written.ts";

/** The end of a key that names the file of a secret: `password_file` instead of `password`. */
const FILE_SUFFIX = "_file";

const SECRET_FILE = text("the name of a file", "/run/secrets/password");

export interface KnownKey {
  /** The name in the schema. */
  readonly name: string;
  /** The kind of the written value. */
  readonly kind: ValueKind;
  /** The written value names a file, which holds the value of the key. */
  readonly isInFile: boolean;
}

/** Accepts aliases, any case, and `_file` after the name of a secret. Null: the block has no such key. */
export function knownKey({ keys, names }: BlockKind, written: string): KnownKey | null {
  const lower = written.toLowerCase();
  const name = names.get(lower);
  if (name !== undefined) return { name, kind: keys[name]!.kind, isInFile: false };
  const secret = lower.endsWith(FILE_SUFFIX) ? names.get(lower.slice(0, -FILE_SUFFIX.length)) : undefined;
  if (secret === undefined || keys[secret]!.kind.secret !== true) return null;
  return { name: secret, kind: SECRET_FILE, isInFile: true };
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
  if (opened?.is === "scalar" && off.includes(opened.value)) return false;
  if (isIgnored || (opened?.is === "map" && opened.entries.some((inner) => disables(inner, here)))) {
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

/** Recognizes the entry that turns its block off, as in `jetstream { enabled: false }`. */
function disables({ key, value }: WrittenEntry, path: Path): boolean {
  const opened = /^enabled?$/i.test(key) ? value.open(flag(), [...path, key]) : null;
  return opened?.is === "scalar" && opened.value === false;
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
  const lower = key.toLowerCase();
  const near =
    nearest(lower, [...block.names.keys(), ...Object.keys(block.unsupported)]) ?? withoutPrefix(block, lower);
  if (near === null) locations.at(location, path, "unknown key", "error", { allowed });
  else
    locations.at(location, path, `unknown key; did you mean ${near}?`, "error", { allowed, nearest: near });
}

/** Returns the key without its first word if the block has such a key, such as token for other_token. */
function withoutPrefix(block: BlockKind, key: string): string | null {
  const rest = key.slice(key.indexOf("_") + 1);
  return knownKey(block, rest) === null ? null : rest;
}
