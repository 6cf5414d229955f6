// Checks that src/README.md describes the code as it is.

import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ROLES } from "../../src/sidecar/failover/roles.ts";
import { LAYERS } from "./layers.ts";
import { ROOT } from "./sources.ts";

const text = readFileSync(join(ROOT, "src/README.md"), "utf8");

const namesIn = (part: string): string[] => [...part.matchAll(/`(.*?)`/g)].map(([, name]) => name!);

test("it lists the layers in their order", () => {
  const [, list] = /^The layers, highest first: (.*?)\.\n\n/ms.exec(text)!;
  expect(list!.split(";").map(namesIn)).toEqual(LAYERS);
});

test("each folder has one row, and the purposes come first", () => {
  const sections = text.split("\n## ");
  const foldersOf = (section: string): string[] =>
    [...section.matchAll(/^\| (`.*?) \|/gm)].flatMap(([, cell]) => namesIn(cell!));
  const purposes = foldersOf(sections[0]!);
  const others = foldersOf(sections.find((section) => section.startsWith("Folders\n"))!);
  expect(purposes).toEqual(["tunnel", "sidecar", "border", "sending", "wan", "status"]);
  expect([...purposes, ...others].sort()).toEqual(LAYERS.flat().sort());
});

test("its table of roles has the transitions of the code", () => {
  const table = text.split("| role | event | when | next role |\n")[1]!.split("\n\n")[0]!;
  const described = [...table.matchAll(/^\| ([\w, ]+) \| (\w+) \|.*\| (\w+) \|$/gm)].flatMap(
    ([, roles, event, next]) => roles!.split(", ").map((role) => `${role} ${event} ${next}`),
  );
  const coded = Object.entries(ROLES).flatMap(([role, row]) =>
    Object.entries(row).map(([event, next]) => `${role} ${event} ${next}`),
  );
  expect(described.sort()).toEqual(coded.sort());
});

test.each(["src", "src/tunnel"])("every file and function that the page of %s names exists", (folder) => {
  const page = readFileSync(join(ROOT, folder, "README.md"), "utf8");
  const locations = [...page.matchAll(/`([\w/-]+\.(?:ts|as))`(?: `(?:\w+\.|#)?(\w+)\(\)`)?/g)];
  expect(locations.length).toBeGreaterThan(5);
  for (const [, path, name] of locations) {
    const source = readFileSync(join(ROOT, folder, path!), "utf8");
    expect([path, name, name === undefined || new RegExp(`\\b#?${name}\\b`).test(source)]).toEqual([
      path,
      name,
      true,
    ]);
  }
});
