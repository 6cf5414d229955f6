// The workflows pass actionlint, which also runs shellcheck on their commands.

import { expect, test } from "bun:test";
import { join } from "node:path";
import { $ } from "bun";
import { PRODUCT_VERSION } from "../../src/lib/version.ts";
import { testUnless, whyNo } from "../lab/skip.ts";
import { findTool } from "../lab/tools/find.ts";
import { REPO_ROOT } from "../lab/tools/nats-server.ts";

const actionlint = findTool("actionlint");
const why = whyNo("actionlint", actionlint) ?? whyNo("shellcheck", Bun.which("shellcheck"));

testUnless(why, "the linter finds nothing in the workflows", async () => {
  const { stdout, exitCode } = await $`${actionlint} .github/workflows/*`.cwd(REPO_ROOT).nothrow().quiet();
  expect([`${stdout}`, exitCode]).toEqual(["", 0]);
});

test("the changelog has the section from which the release takes its notes", async () => {
  const changelog = await Bun.file(join(REPO_ROOT, "CHANGELOG.md")).text();
  expect(/^## (\d\S+)/m.exec(changelog)![1]).toBe(PRODUCT_VERSION);
});
