// The configuration schema as JSON Schema, for editors and documentation.

import { SETTINGS } from "./blocks/config.ts";
import type { BlockKind, Key, ValueKind } from "./schema/schema.ts";

type Json = Record<string, unknown>;

/** An unquoted $NAME, replaced by the environment variable. */
const VARIABLE = { type: "string", pattern: "^\\$[^\\s]+$" };

/**
 * Returns the JSON Schema (2020-12) of the configuration file. Every key has its help as description,
 * `x-reload` (whether a reload applies it) and `x-aliases`; a value with a unit has `x-unit`. Aliases,
 * ignored keys and the "off" values of unsupported keys validate, but editors do not offer them. Names in
 * another case, which the reader accepts, do not validate.
 */
export function toJsonSchema(): Json {
  return { $schema: "https://json-schema.org/draft/2020-12/schema", ...jsonOf(SETTINGS, "#") };
}

/** `at` is the JSON pointer of the result. */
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
    if (isIgnored) patterns[`^${name}$`] = {};
    else if (off !== undefined) patterns[`^${name}$`] = { enum: off };
  }
  for (const [name, key] of Object.entries(keys)) {
    const here = `${at}/properties/${name}`;
    properties[name] = jsonOfKey(key, here);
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
