// The error for a missing file gives its resolved path, wherever the file was named.

import { afterAll, expect, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { commandLine } from "../support/command-line.ts";

const folder = mkdtempSync(join(tmpdir(), "isthmus-missing-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const ABSOLUTE = join(folder, "missing");
const MISSING = relative(".", ABSOLUTE);
const HUB = "url: nats-leaf://127.0.0.1:7422";

/** Writes a configuration file, and returns the arguments that check it. */
function check(name: string, text: string): string[] {
  writeFileSync(join(folder, name), text);
  return ["check", "-c", relative(".", join(folder, name))];
}

test.each([
  ["configuration", ["check", "-c", MISSING]],
  ["file to import", ["import", MISSING]],
  ["include", check("include.conf", "include missing")],
  ["certificate", check("tls.yaml", `tls: {cert_file: ${MISSING}, key_file: ${MISSING}}`)],
  ["password file", check("password.yaml", `authorization: {user: a, password_file: ${MISSING}}`)],
  ["credentials file", check("file.yaml", `leafnodes: {remotes: [{${HUB}, credentials: ${MISSING}}]}`)],
  ["credentials folder", check("folder.yaml", `leafnodes: {remotes: [{${HUB}, credentials: ${MISSING}/}]}`)],
  ["operator JWT", check("operator.yaml", `operator: ${MISSING}\nresolver: MEMORY`)],
  ["PID file", ["--signal", `reload=${MISSING}`]],
  ...["--creds", "--nkey", "--tlsca"].map((flag): [string, string[]] => [
    `file of ${flag}`,
    ["bench", "--from", "127.0.0.1:1", "--to", "127.0.0.1:1", flag, MISSING],
  ]),
])("the error for a missing %s gives its resolved path", async (_, words) => {
  const { exitCode, stdout, stderr } = await commandLine(words);
  expect(stdout + stderr).toContain(`no such file (resolved to ${ABSOLUTE})`);
  expect(exitCode).not.toBe(0);
});
