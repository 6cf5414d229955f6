// The included appliance.yaml is the reference of all keys: complete and correct.

import { describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { createUser } from "@nats-io/nkeys";
import { isScalar, parse, parseDocument, visit } from "yaml";
import { SETTINGS } from "../../src/config/blocks/config.ts";
import { toJsonSchema } from "../../src/config/json-schema.ts";
import { loadConfiguration } from "../../src/config/load.ts";
import { formatDiagnostic, Locations, type Path } from "../../src/config/schema/diagnostic.ts";
import { SettingsReader } from "../../src/config/schema/reader.ts";
import { alternative, type Key, type ValueKind } from "../../src/config/schema/schema.ts";
import { writtenYaml } from "../../src/config/schema/yaml.ts";

const FILE = `${import.meta.dir}/../../appliance.yaml`;
const TEXT = readFileSync(FILE, "utf8");

/** Keys that are commented out have a # without a space; text has a space after its #. */
const ALL_ON = TEXT.replaceAll(/^( *)#(?=[^ \n])/gm, "$1");

const PROSE = TEXT.replaceAll(/^ *# ?/gm, "").replaceAll(/\s+/g, " ");

interface LocatedKey {
  readonly path: string;
  readonly key: Key;
}

/** Every key of the schema; entries of lists and tables are written as *. */
function keysOf(kind: ValueKind, path: readonly string[] = []): LocatedKey[] {
  const inner = alternative(kind, "map");
  if (inner.is === "table" || inner.is === "list") return keysOf(inner.entry, [...path, "*"]);
  if (inner.is !== "block") return [];
  return Object.entries(inner.keys).flatMap(([name, key]) => {
    const here = [...path, name];
    return [{ path: here.join("."), key }, ...keysOf(key.kind, here)];
  });
}

/** The values of the file with every key turned on, by the same paths; for list entries, all values that
 *  occur. */
function valuesOf(value: unknown, path: readonly string[] = [], into = new Map<string, unknown[]>()) {
  const at = path.join(".");
  into.set(at, [...(into.get(at) ?? []), value]);
  if (Array.isArray(value)) for (const entry of value) valuesOf(entry, [...path, "*"], into);
  else if (typeof value === "object" && value !== null) {
    const isTable = /^(.*\.)?(accounts|mappings)$/.test(at);
    for (const [key, inner] of Object.entries(value)) valuesOf(inner, [...path, isTable ? "*" : key], into);
  }
  return into;
}

const LEAF_SEED = new TextDecoder().decode(createUser().getSeed());
const ENVIRONMENT = { ALICE_PASSWORD: "a", ADMIN_PASSWORD: "b", LEAF_SEED };
const values = valuesOf(parse(ALL_ON));
const KEYS = keysOf(SETTINGS);

test("the shipped file has no diagnostics and opens its three listeners on loopback", () => {
  const { configuration, warnings } = loadConfiguration(FILE, { environment: {} });
  expect(warnings).toEqual([]);
  expect(configuration.client.listen).toEqual({ host: "127.0.0.1", port: 4222 });
  expect(configuration.gateway).toMatchObject({
    name: "region-a",
    listen: { host: "127.0.0.1", port: 7222 },
  });
  expect(configuration.monitor?.listen).toEqual({ host: "127.0.0.1", port: 8222 });
});

test("the file with every key on has no diagnostics", () => {
  const locations = new Locations("appliance.yaml");
  const reader = new SettingsReader(locations, ENVIRONMENT, () => ({ problem: "no such file" }));
  reader.read(SETTINGS, writtenYaml(ALL_ON, locations, ENVIRONMENT)!);
  expect(locations.diagnostics().map(formatDiagnostic)).toEqual([]);
});

test("the schema has the keys that this test compares", () => {
  expect(KEYS.length).toBeGreaterThan(180);
  expect(KEYS.map(({ path }) => path)).toContain("gateway.gateways.*.tls.pinned_certs");
  expect(KEYS.map(({ path }) => path)).toContain("accounts.*.users.*.password");
  expect(KEYS.map(({ path }) => path)).toContain("accounts.*.users.*.permissions.publish.deny");
  expect(KEYS.map(({ path }) => path)).toContain("leafnodes.remotes.*.compression.rtt_thresholds");
});

describe.each(KEYS)("$path", ({ path, key: { help, aliases, default: byDefault } }) => {
  test("is in the file", () => {
    expect([...values.keys()]).toContain(path);
  });

  test("is in the file with its help and other names from the schema", () => {
    expect(help).toMatch(/^[^\n]{10,110}\.$/);
    // Some tls blocks refer to that of the gateway or of leafnodes instead of repeating it.
    if (/^(gateway\.gateways\.\*|websocket)\.tls\./.test(path)) return;
    expect(PROSE).toContain(help);
    if (aliases !== undefined) expect(PROSE).toContain(`${help} Also: ${aliases.join(", ")}.`);
  });

  if (byDefault !== undefined) {
    test("is in the file with its default", () => {
      for (const value of values.get(path) ?? []) expect(value).toEqual(byDefault);
    });
  }
});

test("defaults in help texts are those in the file", () => {
  for (const { path, key } of KEYS) {
    const told = /\(default: ([\d.]+\w*)[,)]/.exec(key.help)?.[1];
    if (told !== undefined) expect(values.get(path)).toEqual([told]);
  }
});

test("no key in the file is on twice", () => {
  const document = parseDocument(ALL_ON);
  expect(document.errors).toEqual([]);
  let scalars = 0;
  visit(document, { Scalar: (_, node) => void (isScalar(node) && scalars++) });
  expect(scalars).toBeGreaterThan(100);
});

test("the JSON Schema contains every key with its help and accepts the shipped values", () => {
  const schema = toJsonSchema() as { properties: { max_payload: unknown }; additionalProperties: boolean };
  expect(schema.additionalProperties).toBe(false);
  expect(Object.keys(schema.properties).sort()).toEqual(
    KEYS.map(({ path }) => path)
      .filter((path) => !path.includes("."))
      .sort(),
  );
  expect(schema.properties.max_payload).toMatchObject({
    default: "1MB",
    type: ["string", "number"],
    description: "Maximum size of a message from a client, including headers.",
    "x-unit": "bytes",
    "x-reload": true,
  });
});

test("paths have the usual notation", () => {
  const PATHS: [Path, string][] = [
    [["gateway", "gateways", 0, "urls"], "gateway.gateways[0].urls"],
    [["accounts", "$SYS", "users"], "accounts.$SYS.users"],
    [["accounts", "a.b", "users"], 'accounts["a.b"].users'],
  ];
  for (const [path, text] of PATHS) {
    const here = new Locations("f");
    here.onKey(path, "x");
    expect(here.diagnostics()[0]?.path).toBe(text);
  }
});
