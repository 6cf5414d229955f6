// Every key of the schema can be changed, with the effect described in the schema and in
// docs/reference/reload.md.

import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { RELOAD_PAGE, reloadPage, strongestEffectOf } from "../../scripts/reload-doc.ts";
import { changes, leafKeys } from "./reload-changes.ts";

const all = await changes();
const seen = all.map((change) => [change.key, strongestEffectOf(change)] as const);

test("each key has one change", () => {
  expect(all.map(({ key }) => key)).toEqual([...leafKeys().keys()]);
  expect(all.length).toBeGreaterThan(200);
});

test("only keys that the schema marks so need a restart of the server", () => {
  for (const [key, here] of seen) {
    expect([key, leafKeys().get(key)!.restart !== true]).toEqual([key, here !== "restart"]);
  }
});

test("docs/reference/reload.md lists the keys that do not apply at once", () => {
  expect(readFileSync(RELOAD_PAGE, "utf8")).toBe(reloadPage(seen));
});
