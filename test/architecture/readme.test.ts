// Checks that src/README.md describes the code as it is.

import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { LAYERS } from "./layers.ts";
import { ROOT } from "./sources.ts";

const text = readFileSync(join(ROOT, "src/README.md"), "utf8");

test("its table of folders has the layers in their order", () => {
  const rows = [...text.split("## Folders")[1]!.matchAll(/^\| (`.*?) \|/gm)];
  expect(rows.map(([, cell]) => cell!.replaceAll("`", "").split(", "))).toEqual(LAYERS);
});

test("every file and function that it names exists", () => {
  const locations = [...text.matchAll(/`([\w/-]+\.(?:ts|as))`(?: `(?:\w+\.)?(\w+)\(\)`)?/g)];
  expect(locations.length).toBeGreaterThan(5);
  for (const [, path, name] of locations) {
    const source = readFileSync(join(ROOT, "src", path!), "utf8");
    expect([path, name, name === undefined || new RegExp(`\\b#?${name}\\b`).test(source)]).toEqual([
      path,
      name,
      true,
    ]);
  }
});
