// Commands may run as root, so they must not trust what the server's user answers or puts in its folder.

import { afterAll, expect, setDefaultTimeout, test } from "bun:test";
import { existsSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { table } from "../../src/cli/output.ts";
import { tunnelStatus } from "../../src/cli/systemd/gateway-watch.ts";
import { testUnless, whyNoLinux } from "../lab/skip.ts";
import { commandLine } from "../support/command-line.ts";

setDefaultTimeout(60_000);

const dir = mkdtempSync(join(tmpdir(), "isthmus-hostile-"));
afterAll(() => rmSync(dir, { recursive: true, force: true }));

const COMMANDS = ["status", "traffic", "explain A b", "healthcheck", "plan", "reload", "tap west"];
const JSON_TYPE = { "Content-Type": "application/json" };
const MEGABYTE = "x".repeat(1_000_000);

let serverCount = 0;

/** Starts a server on a new admin socket, and records the paths that it is asked for. */
function serve(respond: (path: string) => Response) {
  const socket = join(dir, `${serverCount++}.sock`);
  const paths: string[] = [];
  const fetch = ({ url }: Request): Response => {
    paths.push(new URL(url).pathname);
    return respond(paths.at(-1)!);
  };
  const server = Bun.serve({ unix: socket, fetch });
  return { socket, paths, [Symbol.asyncDispose]: () => server.stop(true) };
}

const run = (line: string, socket: string) => commandLine([...line.split(" "), "--admin", socket]);
const json = (text: string) => new Response(`${text}\n`, { headers: JSON_TYPE });

test.each([
  ["a redirect", () => Response.redirect("http://admin/elsewhere"), "is a redirect"],
  [
    "a compressed response",
    () => new Response(Bun.gzipSync("{}"), { headers: { ...JSON_TYPE, "Content-Encoding": "gzip" } }),
    "is compressed",
  ],
  ["a large response", () => json(`"${MEGABYTE.repeat(36)}"`), "is larger than 32 MiB"],
  ["a flood of small values", () => json(`[${"{},".repeat(1_000_000)}0]`), "has too many values"],
  ["deep nesting", () => json("[".repeat(1_000) + "]".repeat(1_000)), "is nested too deeply"],
])("%s is refused by every command", async (_, respond, message) => {
  await using server = serve(respond);
  for (const line of [...COMMANDS, `diag -o ${dir}/refused.tar.gz`]) {
    const { exitCode, stderr } = await run(line, server.socket);
    expect(stderr, line).toContain(`the response ${message}`);
    expect(exitCode).not.toBe(0);
  }
  expect(await tunnelStatus(server.socket)).toBeNull();
  expect(server.paths).not.toContain("/elsewhere");
});

test("brackets and quotes in a string do not count as nesting", async () => {
  const error = '\\"'.concat("[".repeat(100));
  await using server = serve(() => Response.json({ error }, { status: 409 }));
  expect((await run("reload", server.socket)).stderr).toContain(error);
});

test("the time limit also covers a body that never ends", async () => {
  const start = (body: ReadableStreamDefaultController) => body.enqueue("{");
  await using server = serve(() => new Response(new ReadableStream({ start })));
  expect((await run("healthcheck --timeout 1", server.socket)).stderr).toContain("timeout");
});

testUnless(whyNoLinux(), "a symbolic link in place of the socket is not followed", async () => {
  await using privileged = serve(() => json("{}"));
  const link = join(dir, "admin.sock");
  symlinkSync(privileged.socket, link);
  for (const line of COMMANDS) expect((await run(line, link)).stderr).toContain("is a symbolic link");
  expect(await tunnelStatus(link)).toBeNull();
  expect(privileged.paths).toEqual([]);
});

test("diag escapes what it stores, and goes on without the responses that it refuses", async () => {
  await using server = serve((path) => {
    if (path === "/varz") return Response.redirect("http://admin/elsewhere");
    if (path === "/-/log") return Response.json({ lines: ["\x1b]0;owned\x07\n"] });
    return new Response(["/subsz", "/accountz", "/routez"].includes(path) ? MEGABYTE.repeat(25) : "");
  });
  const file = join(dir, "partial.tar.gz");
  const { stdout } = await run(`diag --json -o ${file}`, server.socket);
  expect(JSON.parse(stdout).missing).toEqual(["varz.json", "routez.json"]);
  const [log] = (await new Bun.Archive(await Bun.file(file).bytes()).files("*/log.txt")).values();
  expect(await log!.text()).toBe("\\u001b]0;owned\\u0007\n");
});

test("diag does not write through a symbolic link", async () => {
  await using server = serve(() => json('{"lines":[]}'));
  const [link, target] = [join(dir, "link.tar.gz"), join(dir, "target")];
  symlinkSync(target, link);
  expect((await run(`diag -o ${link}`, server.socket)).stderr).toContain("already exists");
  expect(existsSync(target)).toBe(false);
});

test("one huge cell does not widen all rows of a table", () => {
  const [, short] = table([
    [MEGABYTE, "a"],
    ["b", "c"],
  ]);
  expect(short!.length).toBeLessThan(1_000);
});

test("a reload's error that concerns the whole file names no key", async () => {
  const diagnostics = [{ file: "tunnel.yaml", line: 1, path: "", message: "is empty" }];
  await using server = serve(() => Response.json({ diagnostics }, { status: 400 }));
  expect((await run("reload", server.socket)).stdout).toContain("tunnel.yaml:1: is empty");
});
