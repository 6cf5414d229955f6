// Checks that ARCHITECTURE.md and the README.md files in src describe the code as it is.

import { expect, test } from "bun:test";
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { LAYERS } from "./layers.ts";
import { filesOf, ROOT } from "./sources.ts";

const PAGES = ["ARCHITECTURE.md", ...filesOf("src").filter((path) => path.endsWith("/README.md"))];

const read = (path: string): string => readFileSync(join(ROOT, path), "utf8");
const exists = (path: string): boolean => existsSync(join(ROOT, path));

test("ARCHITECTURE.md lists the folders in the order of their layers", () => {
  const folders = [...read("ARCHITECTURE.md").matchAll(/^\| \[?`([\w-]+)`/gm)].map(([, folder]) => folder);
  expect(folders).toEqual(LAYERS.flat());
});

test.each(PAGES)("every file and function that %s names exists", (page) => {
  const locations = [...read(page).matchAll(/`([\w/-]+\.(?:ts|as))`(?: `(?:\w+\.|#)?(\w+)\(\)`)?/g)];
  expect(locations.length).toBeGreaterThan(0);
  const missing = locations.filter(([, path, name]) => {
    const file = [join(dirname(page), path!), join("src", path!)].find(exists);
    return file === undefined || (name !== undefined && !new RegExp(`\\b${name}\\b`).test(read(file)));
  });
  expect(missing.map(([location]) => location)).toEqual([]);
});

test.each(PAGES)("every link in %s leads to a file", (page) => {
  const targets = [...read(page).matchAll(/\]\((?!https?:)([^)#]+)/g)].map(([, target]) => target!);
  expect(targets.filter((target) => !exists(join(dirname(page), target)))).toEqual([]);
});
