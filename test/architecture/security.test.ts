// Checks that each promise in docs/develop/security-guarantees.md names an existing test.

import { expect, test } from "bun:test";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "./sources.ts";

const text = readFileSync(join(ROOT, "docs/develop/security-guarantees.md"), "utf8");
const LINK = /\]\((?:\.\.\/)+(test\/[^ )]+) "([^"]+)"\)/g;

/** Each list item on the page is a promise. */
const promises = text.split(/^(?=- |## |\n)/m).filter((item) => item.startsWith("- "));

test("every promise links to a test", () => {
  expect(promises.length).toBeGreaterThan(15);
  expect(promises.filter((item) => item.match(LINK) === null)).toEqual([]);
});

test("no section makes its promises outside a list, where they would need no test", () => {
  const sections = text.split(/^(?=## )/m).slice(1);
  expect(sections.filter((section) => !/^- /m.test(section))).toEqual([]);
});

test("every test that is linked to exists under the name that is given", () => {
  const rules = ["account-updates", "reloads-and-reserved-names"].map((name) => `develop/protocol/${name}`);
  const pages = ["how-to/hardening", ...rules].map((page) =>
    readFileSync(join(ROOT, `docs/${page}.md`), "utf8"),
  );
  const links = [...(text + pages.join()).matchAll(LINK)];
  const missing = links.filter(([, file, name]) => {
    const path = join(ROOT, file!);
    return !existsSync(path) || !readFileSync(path, "utf8").includes(name!);
  });
  expect(missing.map(([, file, name]) => `${file}: ${name}`)).toEqual([]);
});
