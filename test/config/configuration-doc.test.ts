// docs/reference/configuration.md is up to date, and its links work.

import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { CONFIGURATION_PAGE, configurationPage } from "../../scripts/configuration-doc.ts";
import { EXAMPLES } from "../../scripts/configuration-examples.ts";
import { CHAPTERS, SETTINGS } from "../../src/config/blocks/config.ts";
import { alternative, type Key, type ValueKind } from "../../src/config/schema/schema.ts";

const PAGE = configurationPage();
const ROWS = PAGE.split("\n");

test("the page is up to date; bun run generate writes it", () => {
  expect(readFileSync(CONFIGURATION_PAGE, "utf8")).toBe(PAGE);
});

test("the chapters contain every key of the file once", () => {
  const keys = Object.values(CHAPTERS).flatMap((chapter) => Object.keys(chapter));
  expect(keys.sort()).toEqual(Object.keys(SETTINGS.keys).sort());
});

/** The keys of a kind, and of all blocks in it. */
function keysOf(kind: ValueKind): [name: string, key: Key][] {
  const inner = alternative(kind, "map");
  if (inner.is === "table" || inner.is === "list") return keysOf(inner.entry);
  if (inner.is !== "block") return [];
  return Object.entries(inner.keys).flatMap((entry) => [entry, ...keysOf(entry[1].kind)]);
}

test("every key has a row with its other names, and its help is one short sentence or two", () => {
  const keys = keysOf(SETTINGS);
  expect(keys.length).toBeGreaterThan(180);
  for (const [name, { help, aliases = [] }] of keys) {
    expect(help).toMatch(/^[^\n]{10,110}\.$/);
    const words = [`</a>\`${name}\``, help.split(/ \(default|\|/)[0]!, ...aliases.map((one) => `\`${one}\``)];
    expect([name, help, ROWS.some((row) => words.every((word) => row.includes(word)))]).toEqual([
      name,
      help,
      true,
    ]);
  }
});

test.each([
  ["key-system_account", true],
  ["key-gateway.name", true],
  ["key-max_payload", false],
])("the row of %s says that a change requires a restart: %p", (id, needsRestart) => {
  const row = ROWS.find((line) => line.startsWith(`| <a id="${id}">`));
  expect(row?.includes("Requires a restart.")).toBe(needsRestart);
});

test("every example is in its section", () => {
  for (const [path, text] of Object.entries(EXAMPLES))
    expect(PAGE).toContain(`\`${path}\`\n\n\`\`\`yaml${text}`);
});

test("the TLS keys are described once, and all nine tls blocks link to them", () => {
  expect(ROWS.filter((row) => row.includes("</a>`min_version` | `1.2`"))).toHaveLength(1);
  const sections = PAGE.split(/^### /m).filter((section) => /^`\S*tls`\n/.test(section));
  expect(sections).toHaveLength(9);
  for (const section of sections) expect(section).toContain("(#tls-keys)");
});

test("anchors are unique, and every link within the page has a target", () => {
  const slugs = [...PAGE.matchAll(/^#+ (.*)$/gm)].map(([, title]) =>
    title!
      .toLowerCase()
      .replaceAll(/[^\w\s-]/g, "")
      .replaceAll(" ", "-"),
  );
  const ids = [...PAGE.matchAll(/<a id="([^"]+)">/g)].map(([, id]) => id!);
  expect(ids.length).toBeGreaterThan(200);
  expect(new Set([...slugs, ...ids]).size).toBe(slugs.length + ids.length);
  const links = [...PAGE.matchAll(/\]\(#([^)]+)\)/g)].map(([, target]) => target!);
  expect(links.length).toBeGreaterThan(30);
  for (const link of links) expect(slugs).toContain(link);
});
