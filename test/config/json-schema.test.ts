// The JSON Schema for editors is up to date, and accepts what Isthmus accepts.

import { describe, expect, test } from "bun:test";
import { readdirSync, readFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { parse } from "yaml";
import { SCHEMA_FILE, schemaText } from "../../scripts/schema-file.ts";
import { SETTINGS } from "../../src/config/blocks/config.ts";
import { changes } from "./reload-changes.ts";

const ROOT = resolve(import.meta.dir, "../..");
const schema = JSON.parse(readFileSync(SCHEMA_FILE, "utf8")) as Json;

type Json = { readonly [key: string]: unknown };

/** Every JSON Schema keyword in the file. An unknown keyword would otherwise be ignored. */
const KNOWN = new Set([
  ...[
    "$schema",
    "title",
    "description",
    "default",
    "$ref",
    "type",
    "enum",
    "const",
    "pattern",
    "anyOf",
    "items",
  ],
  ...["properties", "patternProperties", "additionalProperties", "propertyNames"],
]);

/** Paths in `value` at which the schema refuses it. */
function refusals(value: unknown, node: Json, path = "$"): string[] {
  for (const word of Object.keys(node)) {
    if (!KNOWN.has(word) && !word.startsWith("x-")) throw new Error(`the test does not know ${word}`);
  }
  if (typeof node["$ref"] === "string") return refusals(value, pointed(node["$ref"]), path);
  const told: string[] = [];
  const types = [node["type"] ?? []].flat();
  if (types.length > 0 && !types.some((type) => isOf(value, type))) return [path];
  if (Array.isArray(node["enum"]) && !node["enum"].includes(value)) return [path];
  if (typeof node["pattern"] === "string" && !new RegExp(node["pattern"]).test(String(value))) return [path];
  if (Array.isArray(node["anyOf"])) {
    const all = (node["anyOf"] as Json[]).map((one) => refusals(value, one, path));
    // For a choice of types, the refusals of the closest one.
    const best = all.sort((a, b) => (b[0]?.length ?? 999) - (a[0]?.length ?? 999))[0] ?? [];
    told.push(...best);
  }
  if (Array.isArray(value) && node["items"] !== undefined) {
    for (const [at, entry] of value.entries())
      told.push(...refusals(entry, node["items"] as Json, `${path}[${at}]`));
  } else if (typeof value === "object" && value !== null && !Array.isArray(value)) {
    for (const [key, inner] of Object.entries(value))
      told.push(...refusedKey(key, inner, node, `${path}.${key}`));
  }
  return told;
}

function refusedKey(key: string, value: unknown, node: Json, path: string): string[] {
  const keys = (node["properties"] ?? {}) as Record<string, Json>;
  const patterns = Object.entries((node["patternProperties"] ?? {}) as Record<string, Json>);
  const others = patterns.filter(([pattern]) => new RegExp(pattern).test(key)).map(([, inner]) => inner);
  const schemas = [...(Object.hasOwn(keys, key) ? [keys[key]!] : []), ...others];
  if (schemas.length > 0) return schemas.flatMap((inner) => refusals(value, inner, path));
  if (node["additionalProperties"] === false) return [path];
  return refusals(value, (node["additionalProperties"] ?? {}) as Json, path);
}

function pointed(pointer: string): Json {
  const steps = pointer.split("/").slice(1);
  return steps.reduce((node, step) => node[step] as Json, schema);
}

function isOf(value: unknown, type: unknown): boolean {
  if (type === "null") return value === null;
  if (type === "array") return Array.isArray(value);
  if (type === "object") return typeof value === "object" && value !== null && !Array.isArray(value);
  return type === "integer" ? Number.isInteger(value) : typeof value === type;
}

const examples = readdirSync(join(ROOT, "examples"), { recursive: true, encoding: "utf8" })
  .filter((name) => name.endsWith(".yaml"))
  .map((name) => join("examples", name));

test("the file is up to date; bun run generate writes it", () => {
  expect(readFileSync(SCHEMA_FILE, "utf8")).toBe(schemaText());
});

describe.each(["appliance.yaml", ...examples])("%s", (name) => {
  const file = join(ROOT, name);
  const text = readFileSync(file, "utf8");

  test("begins with the line by which editors find the schema", () => {
    const [first = ""] = text.split("\n", 1);
    const led = /^# yaml-language-server: \$schema=(\S+)$/.exec(first)?.[1] ?? "";
    expect(resolve(dirname(file), led)).toBe(SCHEMA_FILE);
  });

  test("is valid", () => expect(refusals(parse(text), schema)).toEqual([]));
});

test("a configuration with any key is valid", async () => {
  for (const { key, after } of await changes()) expect([key, refusals(after, schema)]).toEqual([key, []]);
});

test("every key of the top level is there, with its help", () => {
  const { properties, additionalProperties } = schema as { properties: Json; additionalProperties: boolean };
  expect(additionalProperties).toBe(false);
  expect(Object.keys(properties).sort()).toEqual(Object.keys(SETTINGS.keys).sort());
  expect(properties["max_payload"]).toMatchObject({
    default: "1MB",
    type: ["string", "number"],
    description: "Maximum size of a message from a client, including headers.",
    "x-unit": "bytes",
    "x-reload": true,
  });
});

test.each([
  "net: h\nleaf: {port: 7422, net: h, remotes: [{local: A, creds: f}]}\nws: {origins: [https://a]}",
  "port: $PORT\ndebug: $DEBUG\nmax_payload: 8MB\nping_interval: 5\naccounts: {A: , B: {}}",
  "accounts: [A, B]\njetstream: disabled\nsyslog: false",
  "leafnodes: {compression: s2_fast, remotes: [{compression: {mode: s2_auto, rtt: [1ms]}}]}",
])("%p is valid", (text) => expect(refusals(parse(text), schema)).toEqual([]));

test.each([
  ["prot: 1", "$.prot"],
  ["debug: yes", "$.debug"],
  ["port: '4222'", "$.port"],
  ["jetstream: true", "$.jetstream"],
  ["gateway: {gateways: [{name: b, ulrs: []}]}", "$.gateway.gateways[0].ulrs"],
  ["leaf: {prt: 1}", "$.leaf.prt"],
  ["accounts: {A: {user: []}}", "$.accounts.A.user"],
])("%p is invalid at %s", (text, path) => expect(refusals(parse(text), schema)).toContain(path));
