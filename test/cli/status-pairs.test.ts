// `isthmus status` on a host whose configuration has several pairs.

import { expect, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { IsthmusServer } from "../../src/appliance/appliance.ts";
import { readConfiguration } from "../../src/config/read/read.ts";
import { commandLine } from "../support/command-line.ts";

test("the status of pair a points to a pair that was never started", async () => {
  const dir = mkdtempSync(join(tmpdir(), "isthmus-pairs-"));
  const file = {
    admin: join(dir, "admin.sock"),
    log_file: join(dir, "log"),
    gateway: { name: "east/1", listen: "127.0.0.1:-1", reject_unknown: true },
    leafnodes: { remotes: ["A", "B"].map((account) => ({ url: "nats://127.0.0.1:9", account })) },
    pairs: { b: ["B"] },
  };
  const loaded = readConfiguration(JSON.stringify(file), { file: "f", environment: {} });
  const server = new IsthmusServer(loaded, async () => loaded);
  const stderrOf = async (...flags: string[]) =>
    (await commandLine(["status", "--admin", file.admin, ...flags])).stderr;
  try {
    await server.start();
    expect(await stderrOf()).toContain("select another pair with --pair b");
    expect(await stderrOf("--pair", "b")).toContain("cannot be reached");
  } finally {
    await server.stop();
    rmSync(dir, { recursive: true });
  }
});
