// Isthmus runs and is compiled only with the version of Bun that was tested.

import { expect, test } from "bun:test";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { dependencies, engines } from "../../package.json";
import { BUN_VERSION } from "../../src/lib/version.ts";
import { REPO_ROOT } from "../lab/tools/nats-server.ts";

/** Changes the tested version as the source is loaded, because Bun.version cannot be changed. */
const PRELOAD = `Bun.plugin({
  name: "another version",
  setup: (build) => build.onLoad({ filter: /lib.version\\.ts$/ }, async ({ path }) => ({
    loader: "ts",
    contents: (await Bun.file(path).text()).replace(/BUN_VERSION = ".*"/, 'BUN_VERSION = "0.0.1"'),
  })),
});`;

test("the manifest, the documents and CI name the tested version of Bun", () => {
  expect([engines.bun, dependencies.bun]).toEqual([BUN_VERSION, BUN_VERSION]);
  for (const path of [
    "README.md",
    "CONTRIBUTING.md",
    ".ci/run",
    ".github/workflows/release.yaml",
    ".github/workflows/search.yaml",
  ]) {
    const text = readFileSync(join(REPO_ROOT, path), "utf8");
    const named = [...text.matchAll(/(?:bun@|bun\.com\) )([\d.]+\d)/g)].map(([, version]) => version);
    expect([path, ...new Set(named)]).toEqual([path, BUN_VERSION]);
  }
});

test.each(["src/main.ts", "scripts/executable.ts"])("%s refuses another version of Bun", (script) => {
  const folder = mkdtempSync(join(tmpdir(), "isthmus-bun-"));
  try {
    const preload = join(folder, "preload.ts");
    writeFileSync(preload, PRELOAD);
    const command = [process.execPath, `--preload=${preload}`, script, "--version"];
    const { exitCode, stderr } = Bun.spawnSync(command, { cwd: REPO_ROOT });
    expect(`${stderr}`).toContain(
      `this is Bun ${Bun.version}, but Isthmus is tested only with Bun 0.0.1; run`,
    );
    expect(exitCode).toBe(1);
  } finally {
    rmSync(folder, { recursive: true });
  }
});
