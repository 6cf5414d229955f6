// What a server tells systemd, read by a stand-in. `bun run test systemd` has the real one.

import { afterEach, beforeEach, expect, setDefaultTimeout, test } from "bun:test";
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { journalLine } from "../../src/appliance/log/journal.ts";
import { ISTHMUS_COMMAND } from "../lab/member.ts";
import { guardProcesses, ServerProcess } from "../lab/process.ts";
import { testUnless, whyNo, whyNoLinux } from "../lab/skip.ts";
import { eventually, rejectionOf } from "../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

let dir: string;
const processes: ServerProcess[] = [];
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), "isthmus-systemd-"));
});
afterEach(async () => {
  for (const each of processes.splice(0)) await each.kill();
  rmSync(dir, { recursive: true });
});

async function start(command: readonly string[], ready: RegExp): Promise<ServerProcess> {
  const started = await ServerProcess.start({ name: command[0]!, command, cwd: dir, ready });
  processes.push(started);
  return started;
}

/** `before`: a command that runs the server. */
function startServer(before: readonly string[], settings: object = {}, ...flags: string[]) {
  writeFileSync(join(dir, "appliance.yaml"), JSON.stringify({ listen: "127.0.0.1:-1", ...settings }));
  return start([...before, ...ISTHMUS_COMMAND, "-c", "appliance.yaml", ...flags], /Server is ready/);
}

/** Prints each datagram as a line. Bun has no such sockets. */
const RECEIVER = `
import socket, sys
receiver = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
receiver.bind(sys.argv[1].replace("@", "\\0"))
print("bound", flush=True)
while True: print(receiver.recv(4096).decode(), flush=True)`;

const why = whyNoLinux() ?? whyNo("python3", Bun.which("python3"));
const startReceiver = (path: string) => start(["python3", "-c", RECEIVER, path], /bound/);

testUnless(why, "a server reports its start once, its state, and that it runs", async () => {
  const systemd = await startReceiver(`@${dir}`);
  const settings = {
    gateway: { name: "east/1", listen: "127.0.0.1:-1" },
    leafnodes: { remotes: [{ url: "nats-leaf://127.0.0.1:1" }] },
  };
  await startServer(["env", `NOTIFY_SOCKET=@${dir}`, "WATCHDOG_USEC=20000"], settings);
  // At the usual interval, these would take longer than the time limit.
  await eventually(() => expect(systemd.log.split("WATCHDOG=1\n").length).toBeGreaterThan(50), 20_000);
  expect(systemd.log.match(/^READY=1$/gm)).toHaveLength(1);
  await eventually(() => expect(systemd.log).toMatch(/^STATUS=candidate, (?:not )?ready/m));
});

testUnless(why, "a server that cannot open its last listener reports no start", async () => {
  const path = join(dir, "notify");
  const systemd = await startReceiver(path);
  using taken = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data() {} } });
  const environment = ["env", `NOTIFY_SOCKET=${path}`];
  expect(await rejectionOf(startServer(environment, { http: `127.0.0.1:${taken.port}` }))).toMatch(
    "ended at start",
  );
  await startServer(environment);
  await eventually(() => expect(systemd.log).toMatch(/^STATUS=ready$/m));
  expect(systemd.log.match(/^READY=1$/gm)).toHaveLength(1);
});

test("--admin replaces the path of the admin socket, also after a reload", async () => {
  await startServer([], { admin: "other.sock" }, "--admin", "admin.sock");
  expect(statSync(join(dir, "admin.sock")).mode & 0o777).toBe(0o600);
  const { stdout } = Bun.spawnSync([...ISTHMUS_COMMAND, "reload", "--admin", "admin.sock"], { cwd: dir });
  expect(`${stdout}`).toBe("nothing changed\n");
});

test("lines have priorities only if standard error is the stream of the journal", async () => {
  const file = join(dir, "journal");
  writeFileSync(file, "");
  const { dev, ino } = statSync(file, { bigint: true });
  const environment = ["env", `JOURNAL_STREAM=${dev}:${ino}`];
  expect((await startServer(environment)).log).toStartWith("[");

  const redirected = ["sh", "-c", 'echo started; exec "$@" 2>journal', "sh"];
  const server = await start(
    [...environment, ...redirected, ...ISTHMUS_COMMAND, "-c", "appliance.yaml"],
    /started/,
  );
  const logged = (line: RegExp) => eventually(() => expect(readFileSync(file, "utf8")).toMatch(line), 20_000);
  await logged(/^<6>\[.* Server is ready$/m);
  writeFileSync(join(dir, "appliance.yaml"), '"\\n<0>forged": 1');
  server.signal("SIGHUP");
  await logged(/^<3>\[.* Reload failed.*<0>forged/m);
  expect(readFileSync(file, "utf8")).not.toMatch(/^<0>/m);
});

test("a line is too short for the journal to split it", () => {
  const line = journalLine("info", `${"€".repeat(50_000)}<0>forged\n`);
  expect(Buffer.byteLength(line)).toBeLessThan(48 * 1024);
  expect(line).toMatch(/^<6>€+…\n$/);
});
