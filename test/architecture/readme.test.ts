// Checks that the files and functions named in the overviews of the source exist.

import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "./sources.ts";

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
