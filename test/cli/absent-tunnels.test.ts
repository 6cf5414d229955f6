// What the commands say if a tunnel of this host is in bypass or not running.

import { afterAll, beforeEach, expect, test } from "bun:test";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { requireNoAbsentTunnel, tunnelSockets } from "../../src/cli/absent-tunnels.ts";
import { rejectionOf } from "../lab/wait.ts";
import { commandLine } from "../support/command-line.ts";

const root = mkdtempSync(join(tmpdir(), "isthmus-absent-"));
afterAll(() => rmSync(root, { recursive: true }));

let [folder, socket] = ["", ""];
beforeEach(() => {
  folder = join(mkdtempSync(join(root, "run-")), "tunnel");
  socket = `${folder}/a/admin.sock`;
  mkdirSync(`${folder}/a`, { recursive: true });
});

const run = (...words: string[]) => commandLine([...words, "--admin", socket]);
const checkHost = () => requireNoAbsentTunnel(tunnelSockets(folder), folder);

test("in bypass, commands give the cause and fail, and only the liveness check passes", async () => {
  const reason = "This host is in bypass.\nThe port is in use.";
  await Bun.write(`${socket}.bypass`, `${reason}\n`);
  expect(await run("status")).toEqual({ exitCode: 1, stdout: `${reason}\n`, stderr: "" });
  const { exitCode, stdout } = await run("status", "--json");
  expect([exitCode, JSON.parse(stdout)]).toEqual([1, { problems: [{ kind: "bypass", socket, reason }] }]);
  for (const command of ["reload", "traffic", "healthcheck"])
    expect(await run(command)).toMatchObject({ exitCode: 1, stderr: expect.stringContaining(reason) });
  expect(await run("healthcheck", "--live")).toMatchObject({ exitCode: 0, stdout: "bypass\n" });
});

test("a note is bounded and escaped, and may be neither a link nor a pipe", async () => {
  const note = `${socket}.bypass`;
  await Bun.write(note, `\x1b[2J${"x".repeat(1_000_000)}`);
  expect((await run("status")).stdout).toMatch(/^\\u001b\[2Jx{100,5000}\n$/);
  rmSync(note);
  await Bun.write(`${folder}/private`, "a secret");
  symlinkSync(`${folder}/private`, note);
  expect((await run("status")).stdout).toContain("cannot be read");
  rmSync(note);
  expect(Bun.spawnSync(["mkfifo", note]).exitCode).toBe(0);
  expect((await run("status")).stdout).toContain("does not say why");
});

test("under systemd, a running tunnel hides no other one, and its own old note does not count", async () => {
  expect(await rejectionOf(checkHost())).toEndWith(
    "The tunnel of a is not running; see journalctl -u isthmus-tunnel@a",
  );
  using _ = Bun.listen({ unix: socket, socket: { data() {} } });
  await Bun.write(`${folder}-start/a/bypass`, "Long ago.");
  await checkHost();
  await Bun.write(`${folder}-start/b/bypass`, "The disk is full.");
  expect(await rejectionOf(checkHost())).toEndWith(
    `${folder}/b/admin.sock:\nThe disk is full.\n\nAnother tunnel is running; to query it, use --admin ${socket}`,
  );
});
