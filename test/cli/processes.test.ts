// `processes`: a starter runs ordinary servers of one cluster from one file.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "@nats-io/transport-node";
import { isthmus } from "../lab/admin.ts";
import { freePort } from "../lab/ports.ts";
import { guardProcesses, ServerProcess } from "../lab/process.ts";
import { until } from "../lab/wait.ts";

setDefaultTimeout(90_000);
guardProcesses();

const MAIN = join(import.meta.dir, "../../src/main.ts");
const START_MILLIS = 60_000;

const dir = mkdtempSync(join(tmpdir(), "isthmus-processes-"));
const [file, pidFile] = [join(dir, "east.yaml"), join(dir, "pid")];
const port = freePort();
let http_port = freePort();
while (freePort() !== http_port + 1) http_port = freePort();
let starter: ServerProcess;

function write(more: object = {}): void {
  const files = { admin: join(dir, "admin.sock"), pid_file: pidFile };
  writeFileSync(
    file,
    JSON.stringify({ server_name: "east", processes: 2, port, http_port, ...files, ...more }),
  );
}

async function start(ready = /All servers are ready/): Promise<void> {
  write();
  const command = [process.execPath, MAIN, "-c", file];
  starter = await ServerProcess.start({ name: "starter", command, cwd: dir, ready });
}

/** The processes that run with this file. */
const running = (): string[] => Bun.spawnSync(["pgrep", "-f", file]).stdout.toString().match(/\d+/g) ?? [];

/** A field of /varz at each monitoring port. */
async function shown(field: string): Promise<string> {
  const answers = await Promise.all([0, 1].map((at) => fetch(`http://127.0.0.1:${http_port + at}/varz`)));
  const documents = (await Promise.all(answers.map((answer) => answer.json()))) as Record<string, unknown>[];
  return documents.map((varz) => varz[field]).join(" ");
}

beforeAll(() => start());
afterAll(async () => {
  await starter.stop();
  rmSync(dir, { recursive: true, force: true });
});

test("clients of one port reach all processes", async () => {
  const reached = new Set<string>();
  await until("two servers have answered", async () => {
    const client = await connect({ port });
    reached.add(client.info!.server_name);
    await client.close();
    return reached.size === 2;
  });
  expect([...reached].sort()).toEqual(["east-1", "east-2"]);
});

test("each has its own monitoring port and admin socket, and the pid file names the starter", async () => {
  expect(await shown("server_name")).toBe("east-1 east-2");
  const answer = await fetch("http://isthmus/varz", { unix: join(dir, "admin-2.sock") });
  expect(await answer.json()).toMatchObject({ server_name: "east-2" });
  expect(readFileSync(pidFile, "utf8")).toBe(`${starter.pid}\n`);
});

test("a second starter does not share the ports", async () => {
  const refused = { code: 1, err: expect.stringContaining("address already in use") };
  expect(await isthmus("-c", file, "-m", "-1")).toMatchObject(refused);
});

test("SIGHUP reloads all servers", async () => {
  write({ max_payload: 2_048 });
  starter.signal("SIGHUP");
  await until("both have the new limit", async () => (await shown("max_payload")) === "2048 2048");
});

test("a killed server starts again and joins the other one, which keeps running", async () => {
  const [first, second] = (await shown("server_id")).split(" ");
  const from = starter.log.length;
  process.kill(Number(/^\[(\d+)\].* east-1: /m.exec(starter.log)![1]), "SIGKILL");
  await starter.logged(/east-1: Server is ready/, START_MILLIS, from);
  expect(starter.log).toContain("Server east-1 ended with signal SIGKILL; it starts again in 0.25s");
  expect((await shown("server_id")).split(" ")).toEqual([expect.not.stringContaining(first!), second!]);
  await until("each has a route", async () => (await shown("routes")) === "1 1");
});

test("a monitoring answer of 15 MB arrives whole, and ends no server", async () => {
  const ids = await shown("server_id");
  write({ max_payload: 4_096, accounts: Array.from({ length: 20_000 }, (_, at) => `A${at}`) });
  starter.signal("SIGHUP");
  await until("both have reloaded", async () => (await shown("max_payload")) === "4096 4096", START_MILLIS);
  write();
  const answer = await fetch(`http://127.0.0.1:${http_port}/accstatz?unused=1`);
  const { account_statz } = (await answer.json()) as { account_statz: unknown[] };
  expect([account_statz.length, await shown("server_id")]).toEqual([20_002, ids]);
});

test("SIGTERM stops all servers before the starter ends", async () => {
  expect(running()).toHaveLength(3);
  expect(await starter.stop()).toBe(0);
  expect(running()).toEqual([]);
  expect([pidFile, join(dir, "admin-1.sock")].filter(existsSync)).toEqual([]);
});

test("if one server cannot start, none stays", async () => {
  using _taken = Bun.listen({ hostname: "127.0.0.1", port: http_port + 1, socket: { data() {} } });
  const { code, err } = await isthmus("-c", file);
  expect(err).toContain("Error starting the http monitor");
  expect(err).toEndWith("isthmus: server east-2 ended with exit code 1\n");
  expect([code, running()]).toEqual([1, []]);
});

test.each([
  ["ready", /All servers are ready/],
  ["still starting", /with 2 processes/],
])("servers that are %s end when the starter is killed", async (_, line) => {
  await start(line);
  await until("the servers exist", () => running().length === 3);
  await starter.kill();
  await until("all have ended", () => running().length === 0, START_MILLIS);
});
