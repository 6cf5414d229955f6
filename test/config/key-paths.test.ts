// How a diagnostic names its key.

import { expect, test } from "bun:test";
import { Locations, type Path } from "../../src/config/schema/diagnostic.ts";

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
