// Names chosen by peers appear in terminals: no tool may print their control characters unescaped.

import { afterAll, beforeAll, expect, test } from "bun:test";
import { join } from "node:path";
import { printable } from "../../src/lib/printable.ts";
import { commandLine } from "../support/command-line.ts";

const EVIL = "\x1b]0;owned\x07\x9b2J\r\nfake";

/** Answers every request with a text that a peer has chosen. */
let isthmus: ReturnType<typeof Bun.serve>;
beforeAll(() => {
  isthmus = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: () => new Response(EVIL, { status: 400 }) });
});
afterAll(() => isthmus.stop(true));

test("control characters are escaped as in JSON, so that a document keeps its meaning", () => {
  expect(printable(EVIL)).toBe("\\u001b]0;owned\\u0007\\u009b2J\\u000d\\u000afake");
  expect(JSON.parse(printable(JSON.stringify({ name: EVIL })))).toEqual({ name: EVIL });
  expect(printable("Grüße, 東京")).toBe("Grüße, 東京");
  expect(printable("\u202egro.live\u2069\u2028x")).toBe("\\u202egro.live\\u2069\\u2028x");
});

test.each(["import", "check -c"])("%s with a file whose name has control characters", async (command) => {
  const { stderr } = await commandLine([...command.split(" "), `${EVIL}.conf`]);
  expect(stderr).toContain(printable(EVIL));
});

test("healthcheck prints the reason as one line", async () => {
  const fetch = () => Response.json({ status: "unavailable", error: EVIL }, { status: 503 });
  await using server = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch });
  expect((await commandLine(["healthcheck", "--url", `${server.url}`])).stdout).toContain(printable(EVIL));
});

test.each(["explain ACC subject", "traffic"])("%s", async (line) => {
  const command = [process.execPath, join(import.meta.dir, "../../src/main.ts"), ...line.split(" ")];
  const run = Bun.spawn([...command, "--url", `http://127.0.0.1:${isthmus.port}`], {
    stdout: "pipe",
    stderr: "pipe",
  });
  const said = (await new Response(run.stdout).text()) + (await new Response(run.stderr).text());
  expect(said).toContain("owned");
  expect(said.slice(0, -1)).not.toMatch(/[\x00-\x09\x0b-\x1f\x7f-\x9f]/);
});
