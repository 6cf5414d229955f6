// The demo runs with two servers and a nats-server, also over a slow link, and all its claims hold.

import { expect, setDefaultTimeout, test } from "bun:test";
import { join } from "node:path";

setDefaultTimeout(180_000);

test("the demo has the expected results", async () => {
  const root = join(import.meta.dir, "../../..");
  const child = Bun.spawn([process.execPath, "examples/demo/demo.ts"], {
    cwd: root,
    stdout: "pipe",
    stderr: "pipe",
  });
  const [out, err, code] = await Promise.all([
    new Response(child.stdout).text(),
    new Response(child.stderr).text(),
    child.exited,
  ]);
  expect(`${out}${err}`).toContain("All 11 results were as expected");
  expect(code).toBe(0);
});
