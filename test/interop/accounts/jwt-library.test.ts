// nsc can write, and nats-server can read, only the fields of the Go library that it is built with. If this
// test fails, update that library in test/corpus/jwt/generate and record its fields again. Then
// test/access/jwt/fields.test.ts names the fields that docs/reference/jwt.md lacks.

import { expect } from "bun:test";
import { readFileSync } from "node:fs";
import { library } from "../../corpus/jwt/fields.json";
import { testUnless, whyNo } from "../../lab/skip.ts";
import { findTool } from "../../lab/tools/find.ts";
import { findNatsServer, whyMissing } from "../../lab/tools/nats-server.ts";

/** Go lists a program's modules in its executable, so this needs neither Go nor the sources. */
const MODULE = "dep\tgithub.com/nats-io/jwt/v2\tv";

function expectRecordedLibraryIn(executable: string): void {
  const bytes = readFileSync(executable);
  const at = bytes.indexOf(MODULE);
  expect(at).toBeGreaterThan(0);
  const [version] = bytes.toString("latin1", at + MODULE.length, at + 200).split(/\s/);
  expect(Bun.semver.order(version!, library), `${version} is newer than ${library}`).toBeLessThanOrEqual(0);
}

testUnless(whyNo("nsc", findTool("nsc")), "nsc writes only recorded JWT fields", () =>
  expectRecordedLibraryIn(findTool("nsc")!),
);

testUnless(whyMissing("2.15"), "nats-server reads only recorded JWT fields", () =>
  expectRecordedLibraryIn(findNatsServer("2.15")!.path),
);
