// Converts the configuration schema to JSON Schema, for editors and documentation.

import { SETTINGS } from "./blocks/config.ts";
import type { BlockKind, Key, ValueKind } from "./schema/schema.ts";

type Json = Record<string, unknown>;

/** Matches $NAME, a reference to an environment variable. */
const VARIABLE = { type: "string", pattern: "^\\$[^\\s]+$" };

/**
 * Returns the configuration file's JSON Schema (2020-12). A key's help text becomes its description.
 * `x-reload` says whether a reload can apply the key, `x-aliases` lists its other names, and `x-unit` gives
 * its unit. Aliases, ignored keys and the "off" values of unsupported keys are valid, but editors do not
 * suggest them. Unlike the settings reader, this schema is case-sensitive.
 */
export function toJsonSchema(): Json {
  return { $schema: "https://json-schema.org/draft/2020-12/schema", ...jsonOf(SETTINGS, "#") };
}

/** `at` is the result's JSON pointer within the whole schema. */
function jsonOf(kind: ValueKind, at: string): Json {
  if (kind.is === "block") return jsonOfBlock(kind, at);
  if (kind.is === "list") return { type: "array", items: jsonOf(kind.entry, `${at}/items`) };
  if (kind.is === "choice") return { anyOf: kind.of.map((one, i) => jsonOf(one, `${at}/anyOf/${i}`)) };
  if (kind.is === "table") {
    const entry = jsonOf(kind.entry, `${at}/additionalProperties`);
    // An entry that is a block may be empty.
    if (kind.entry.is === "block") entry["type"] = ["object", "null"];
    return { type: "object", propertyNames: { type: "string" }, additionalProperties: entry };
  }
  const [type, ...others] = kind.types;
  if (others.length > 0) return { type: kind.types };
  return type === "string" ? { type } : { anyOf: [{ type }, VARIABLE] };
}

function jsonOfBlock({ keys, unsupported }: BlockKind, at: string): Json {
  const properties: Json = {};
  const patterns: Json = {};
  for (const [name, { off, isIgnored }] of Object.entries(unsupported)) {
    if (Object.hasOwn(keys, name) && keys[name]!.onlyIfDisabled === true) continue;
    if (isIgnored) patterns[`^${name}$`] = {};
    else if (off !== undefined) patterns[`^${name}$`] = { enum: off };
  }
  for (const [name, key] of Object.entries(keys)) {
    const here = `${at}/properties/${name}`;
    properties[name] = jsonOfKey(key, here);
    if (key.onlyIfDisabled === true)
      properties[name] = { anyOf: [jsonOfKey(key, `${here}/anyOf/0`), { enum: unsupported[name]!.off }] };
    if (key.kind.secret === true)
      properties[`${name}_file`] = { type: "string", description: `Name of a file that holds ${name}.` };
    if (key.aliases !== undefined) patterns[`^(${key.aliases.join("|")})$`] = { $ref: here };
  }
  const more = Object.keys(patterns).length === 0 ? {} : { patternProperties: patterns };
  return { type: "object", properties, additionalProperties: false, ...more };
}

function jsonOfKey({ kind, help, restart, aliases, default: byDefault }: Key, at: string): Json {
  return {
    ...(byDefault === undefined ? {} : { default: byDefault }),
    ...jsonOf(kind, at),
    description: help,
    "x-reload": restart !== true,
    ...(aliases === undefined ? {} : { "x-aliases": aliases }),
    ...(kind.unit === undefined ? {} : { "x-unit": kind.unit }),
  };
}
