// Compares the rules of an importing account with those of its exporter. ./inspector.test.ts has a whole
// sidecar, and test/interop/sidecar/data-in-a-region.test.ts shows with real servers which imports leak.

import { expect, test } from "bun:test";
import { SharedFilters } from "../../../src/access/permissions/permission.ts";
import { rulesOf } from "../../../src/config/blocks/gateway-rules.ts";
import type { InspectedImport } from "../../../src/router/sidecar/inspector/account-details.ts";
import { findExposure } from "../../../src/router/sidecar/inspector/exposed-imports.ts";

type Written = Parameters<typeof rulesOf>[0];

const CATALOG = { allow: ["catalog.>"] };
const NO_CARDS = { deny: ["cards.>"] };

function stream(source: string, subject = source): InspectedImport {
  return { type: "stream", exporter: "SHOP", source, subject };
}

function service(source: string): InspectedImport {
  return { ...stream(source), type: "service" };
}

function exposure(imports: readonly InspectedImport[], regions: Record<string, object>) {
  const rules = Object.entries(regions).map(
    ([name, each]) => [rulesOf(each as Written, name)!, name] as const,
  );
  return findExposure("REPORTS", imports, new Map(rules), new SharedFilters());
}

/** The exposed pattern if REPORTS has this import. An account with the rules `null` does not cross. */
function exposed(entry: InspectedImport, shop: object | null, reports: object | null): string | null {
  const accounts = { ...(shop && { SHOP: shop }), ...(reports && { REPORTS: reports }) };
  const found = exposure([entry], { west: { accounts } });
  return typeof found === "string" ? found : (found?.exposed ?? null);
}

test.each([
  ["no rules", {}],
  ["a deny list", NO_CARDS],
  ["an allow list for leaving messages only", { export: CATALOG }],
  ["an allow list for arriving messages only", { import: CATALOG }],
  ["an allow list that matches", { allow: ["*.issued"] }],
  ["an allow list that matches, and a deny list", { allow: ["cards.>"], ...NO_CARDS }],
  ["an allow list of everything", { allow: [">"] }],
])("an importer with %s exposes a subject that is outside the exporter's boundary", (_, reports) => {
  for (const entry of [stream("cards.issued"), service("cards.issued")])
    for (const shop of [CATALOG, null]) expect(exposed(entry, shop, reports)).toBe("cards.issued");
});

test("an import is safe if the importer blocks it, or if the exporter lets it cross too", () => {
  for (const entry of [stream("cards.issued"), service("cards.issued")]) {
    expect(exposed(entry, CATALOG, CATALOG)).toBeNull();
    expect(exposed(entry, CATALOG, null)).toBeNull();
    expect(exposed(entry, null, CATALOG)).toBeNull();
    expect(exposed(entry, {}, {})).toBeNull();
    expect(exposed(entry, { allow: ["cards.*"] }, {})).toBeNull();
    expect(exposed(entry, { deny: ["internal.>"] }, {})).toBeNull();
  }
});

test("a deny list is enough for a subject that the exporter only filters", () => {
  expect(exposed(stream("*.issued"), NO_CARDS, {})).toBe("cards.issued");
  expect(exposed(stream("*.issued"), NO_CARDS, NO_CARDS)).toBeNull();
  expect(exposed(stream("*.issued"), NO_CARDS, CATALOG)).toBeNull();
  expect(exposed(stream("cards.>"), NO_CARDS, { deny: ["cards.old"] })).toBe("cards.>");
  expect(exposed(stream("cards.>"), { export: CATALOG }, NO_CARDS)).toBeNull();
});

test("a stream import follows the rules for outgoing messages, and a service import follows the rules for incoming messages", () => {
  const shop = { import: { allow: ["cards.get"] }, export: CATALOG };
  expect(exposed(service("cards.get"), shop, {})).toBeNull();
  expect(exposed(stream("cards.get"), shop, {})).toBe("cards.get");
});

test("only the part of a wildcard import that the importer's rules allow is compared", () => {
  const shop = { allow: ["orders.*.public"] };
  expect(exposed(stream("orders.>"), shop, { allow: ["*.eu.public"] })).toBeNull();
  expect(exposed(stream("orders.>"), shop, { allow: ["*.eu.public", "*.eu.card"] })).toBe("orders.eu.card");
});

test("a renamed import is compared under its new name in the importer, and its old name in the exporter", () => {
  expect(exposed(stream("cards.issued", "catalog.new"), CATALOG, CATALOG)).toBe("cards.issued");
  expect(exposed(stream("catalog.new", "cards.issued"), CATALOG, {})).toBeNull();
  expect(exposed(stream(">", "shop.>"), CATALOG, { allow: ["shop.catalog.>"] })).toBeNull();
  expect(exposed(stream(">", "shop.>"), CATALOG, { allow: ["shop.cards.*"] })).toBe("cards.*");
  expect(exposed(stream("*.new", "new.*"), CATALOG, { allow: ["new.catalog"] })).toBeNull();
  expect(exposed(stream(">", "shop.>"), NO_CARDS, NO_CARDS)).toBe("cards.>");
  expect(exposed(stream(">", "shop.>"), NO_CARDS, { deny: ["shop.cards.>"] })).toBeNull();
});

test("a renamed import with several wildcards may have reordered them", () => {
  // With `to: "shop.$2.$1"`, the subject `cards.catalog` becomes `shop.catalog.cards`.
  const entry = stream("*.*", "shop.*.*");
  expect(exposed(entry, CATALOG, { allow: ["shop.catalog.*"] })).toBe("*.*");
  expect(exposed(entry, NO_CARDS, { deny: ["shop.cards.*"] })).toBe("cards.*");
});

test("the rules for all accounts count too, and each region is compared by itself", () => {
  const west = { ...CATALOG, accounts: { SHOP: {}, REPORTS: {} } };
  const imports = [stream("catalog.new"), stream("cards.issued")];
  expect(exposure(imports, { west, south: CATALOG })).toBeNull();
  const north = { accounts: { SHOP: CATALOG, REPORTS: {} } };
  expect(exposure(imports, { west, north })).toMatchObject({ region: "north", exposed: "cards.issued" });
  expect(exposure([stream("cards.>", "catalog.>")], { south: CATALOG })).toMatchObject({ region: "south" });
});

test("the search gives up on very many or very long imports, and not on ordinary ones", () => {
  const allow = Array.from({ length: 100 }, (_, at) => `catalog.${at}.>`);
  const many = (count: number) => Array.from({ length: count }, (_, at) => stream(`cards.${at}`));
  expect(exposure(many(200), { west: { allow }, north: { allow } })).toBeNull();
  expect(exposure(many(20_000), { west: { allow } })).toBe("unchecked");
  expect(exposure([stream(`${"a.".repeat(400_000)}>`)], { west: { allow } })).toBe("unchecked");
});
