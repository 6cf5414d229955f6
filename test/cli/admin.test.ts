// The admin socket of a server process: what it shows, what it does, and what it refuses.

import { afterEach, beforeEach, describe, expect, setDefaultTimeout, test } from "bun:test";
import { copyFileSync, existsSync, mkdtempSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "@nats-io/transport-node";
import { IsthmusProcess, isthmus } from "../lab/admin.ts";
import { Authority, whyNoCertificates } from "../lab/certificates.ts";
import { guardProcesses, ServerProcess } from "../lab/process.ts";
import { testUnless } from "../lab/skip.ts";
import { eventually, rejectionOf, until } from "../lab/wait.ts";
import { commandLine } from "../support/command-line.ts";

setDefaultTimeout(60_000);
guardProcesses();

let dir: string;
let server: IsthmusProcess | undefined;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), "isthmus-admin-"));
});
afterEach(async () => {
  await server?.process.stop();
  rmSync(dir, { recursive: true, force: true });
});

async function start(settings: object = {}): Promise<IsthmusProcess> {
  server = await IsthmusProcess.start(dir, settings);
  return server;
}

const POST = { method: "POST" };

describe("the socket", () => {
  test("is accessible to its owner only, has all monitoring endpoints, and is removed when the server stops", async () => {
    const admin = await start();
    expect(statSync(admin.socket).mode & 0o777).toBe(0o600);
    for (const path of ["/varz", "/gatewayz", "/connz", "/leafz", "/healthz", "/metrics", "/"]) {
      expect([path, (await admin.ask(path)).status]).toEqual([path, 200]);
    }
    expect((await admin.ask("/nothing")).status).toBe(404);
    await admin.process.stop();
    expect(existsSync(admin.socket)).toBe(false);
  });

  test("needs no monitoring port", async () => {
    const socket = join(dir, "small.sock");
    const file = join(dir, "small.yaml");
    writeFileSync(file, JSON.stringify({ listen: "127.0.0.1:-1", admin: socket }));
    const main = new URL("../../src/main.ts", import.meta.url).pathname;
    const command = [process.execPath, main, "-c", file];
    const small = await ServerProcess.start({ name: "small", command, cwd: dir, ready: /Server is ready/ });
    try {
      expect((await fetch("http://isthmus/varz", { unix: socket })).status).toBe(200);
    } finally {
      await small.stop();
    }
  });

  test("logs each command with its arguments and who sent it, and no configuration", async () => {
    const admin = await start();
    await admin.ask("/-/kick?cid=77", POST);
    await admin.ask("/-/plan", { ...POST, body: "listen: secret" });
    await admin.ask("/-/log-level", { method: "PUT", body: "debug" });
    await admin.ask("/-/config");
    const { code } = await isthmus("log-level", "info", "--admin", admin.socket);
    expect(code).toBe(0);
    const { log } = admin.process;
    const us = `from user ${process.getuid!()} .*\\(process ${process.pid}\\)`;
    for (const command of ["POST /-/kick\\?cid=77", "POST /-/plan", "PUT /-/log-level"])
      expect(log).toMatch(new RegExp(`Admin request ${command} ${us}`));
    expect(log).toMatch(/Admin request PUT \/-\/log-level\?level=info from user/);
    expect(log).toContain("Log level changed from info to debug");
    expect(log).not.toMatch(/secret|\/-\/config/);
  });

  test("a leftover socket is replaced; a socket in use or another file is an error", async () => {
    const admin = await start();
    const second = ServerProcess.start({
      name: "second",
      command: [process.execPath, new URL("../../src/main.ts", import.meta.url).pathname, "-c", admin.file],
      cwd: dir,
      ready: /Server is ready/,
    });
    expect(await rejectionOf(second)).toMatch(/another process is listening on .*admin\.sock/);
    await admin.process.kill();
    expect(existsSync(admin.socket)).toBe(true);
    const again = await start();
    expect((await again.ask("/healthz")).status).toBe(200);
    await again.process.stop();
    writeFileSync(again.socket, "x");
    expect(await rejectionOf(IsthmusProcess.start(dir))).toMatch(/admin\.sock exists and is not a socket/);
    expect(existsSync(again.socket)).toBe(true);
  });

  test("only the admin socket can change the server: the monitoring port rejects these requests", async () => {
    const admin = await start();
    const monitor = admin.ports.monitoring[0]!;
    for (const path of ["reload", "plan", "reopen", "lame-duck", "stop", "kick?cid=1", "yield"]) {
      expect((await fetch(`${monitor}/-/${path}`, POST)).status).toBe(404);
    }
    for (const path of ["config", "log", "state", "log-level", "tap"]) {
      expect((await fetch(`${monitor}/-/${path}`)).status).toBe(404);
    }
    expect(admin.process.running).toBe(true);
  });
});

describe("reload and plan", () => {
  test("return the changes, which only reload applies", async () => {
    const admin = await start();
    const wanted = JSON.stringify({ ...(await Bun.file(admin.file).json()), max_payload: 2048 });
    const change = { key: "max_payload", what: "changed", effect: "now", touches: "" };
    expect(await admin.json("/-/plan", { method: "POST", body: wanted })).toEqual([
      200,
      { changes: [change], needs_restart: false },
    ]);
    expect((await admin.json("/varz"))[1]).toMatchObject({ max_payload: 1024 * 1024 });
    await Bun.write(admin.file, wanted);
    expect(await admin.json("/-/reload", POST)).toEqual([200, { changes: [change] }]);
    expect((await admin.json("/varz"))[1]).toMatchObject({ max_payload: 2048 });
    expect(await admin.json("/-/reload", POST)).toEqual([200, { changes: [] }]);
    expect((await admin.json("/-/config"))[1]).toMatchObject({ max_payload: 2048, ping_max: 2 });
  });

  test("return all diagnostics of an invalid file, and the reason why a valid one cannot be applied", async () => {
    const admin = await start();
    const before = await Bun.file(admin.file).text();
    await Bun.write(admin.file, "max_payload: x\nprot: 1\n");
    const [status, found] = await admin.json("/-/reload", POST);
    expect([status, (found as { diagnostics: object[] }).diagnostics.length]).toEqual([422, 2]);
    expect(found).toMatchObject({
      diagnostics: [{ path: "max_payload", line: 1, severity: "error" }, { path: "prot" }],
    });
    expect((await admin.json("/-/plan", { method: "POST", body: "[" }))[0]).toBe(422);
    await Bun.write(admin.file, before.replace("{", '{"server_name":"other",'));
    expect(await admin.json("/-/reload", POST)).toEqual([
      409,
      { error: "server_name cannot be changed by a reload; restart the server" },
    ]);
    const plan = await admin.json("/-/plan", { method: "POST", body: await Bun.file(admin.file).text() });
    expect(plan).toMatchObject([200, { needs_restart: true }]);
    expect((await admin.json("/varz"))[1]).toMatchObject({ max_payload: 1024 * 1024 });
  });
});

describe("isthmus plan", () => {
  const PAYLOAD = { exitCode: 0, stdout: "changed max_payload: this applies at once\n", stderr: "" };

  test("shows what was edited in the file of the running server, and applies nothing", async () => {
    const admin = await start();
    const running = await Bun.file(admin.file).json();
    const planned = (edit: object) => {
      writeFileSync(admin.file, JSON.stringify({ ...running, ...edit }));
      return commandLine(["plan", "--admin", admin.socket]);
    };
    expect(await planned({})).toMatchObject({ exitCode: 0, stdout: "no changes\n" });
    expect(await planned({ max_payload: 2048 })).toEqual(PAYLOAD);
    expect(await planned({ server_name: "other" })).toMatchObject({
      exitCode: 1,
      stdout: expect.stringContaining("server_name: this needs a restart"),
    });
    const accounts = { S: { users: [{ user: "u", password: "p" }] } };
    expect((await planned({ accounts, system_account: "S", no_auth_user: "u" })).stdout).toContain(
      "warning: clients without credentials are in the system account",
    );
    expect(await planned({ prot: 1 })).toMatchObject({
      exitCode: 1,
      stderr: expect.stringContaining("prot: unknown key"),
    });
    expect((await admin.json("/varz"))[1]).toMatchObject({ max_payload: 1024 * 1024 });
  });

  test("compares another file with the running server, or with --from with a second file", async () => {
    const admin = await start();
    const file = join(dir, "new.yaml");
    const ask = ["plan", "--admin", admin.socket, "-c"];
    writeFileSync(file, JSON.stringify({ ...(await Bun.file(admin.file).json()), max_payload: 2048 }));
    expect(await commandLine([...ask, file])).toEqual(PAYLOAD);
    expect(await commandLine(["plan", "-c", file, "--from", admin.file])).toEqual(PAYLOAD);
    writeFileSync(file, "prot: 1");
    expect((await commandLine([...ask, file])).stderr).toStartWith(`${file}:1:1 prot: unknown key`);
    expect((await commandLine([...ask, "nats.conf"])).stderr).toContain("use --from");
  });
});

describe("commands", () => {
  test("changes the log level immediately and until the next reload, and rejects an unknown level", async () => {
    const admin = await start();
    expect(await admin.json("/-/log-level")).toEqual([200, { level: "info" }]);
    expect(await admin.json("/-/log-level", { method: "PUT", body: "trace" })).toEqual([
      200,
      { level: "trace", before: "info" },
    ]);
    const client = await connect({ servers: admin.ports.nats[0]! });
    await client.flush();
    await client.close();
    await eventually(() => expect(admin.process.log).toMatch(/\[TRC\] .*<<- \[PING/));
    expect(await admin.json("/-/log-level?level=loud", { method: "PUT" })).toEqual([
      400,
      { error: "level must be one of error, warn, info, debug, trace" },
    ]);
    await admin.ask("/-/reload", POST);
    expect(await admin.json("/-/log-level")).toEqual([200, { level: "info" }]);
  });

  test("closes a connection by its id with a separate close reason", async () => {
    const admin = await start();
    const client = await connect({ servers: admin.ports.nats[0]!, reconnect: false });
    const cid = client.info!.client_id;
    const [status, said] = await admin.json(`/-/kick?cid=${cid}`, POST);
    expect([status, said]).toEqual([200, { cid, name: expect.stringMatching(new RegExp(`cid:${cid}$`)) }]);
    await client.closed();
    const [, connz] = await admin.json("/connz?state=closed");
    expect(connz).toMatchObject({ connections: [{ cid, reason: "Kicked" }] });
    expect((await admin.json("/-/kick?cid=4711", POST))[0]).toBe(404);
    for (const wrong of ["", "x", "-1", "1.5", "9".repeat(40)]) {
      expect((await admin.json(`/-/kick?cid=${wrong}`, POST))[0]).toBe(400);
    }
  });

  test("reopens the log, and returns state and last log lines", async () => {
    const admin = await start();
    expect(await admin.json("/-/reopen", POST)).toEqual([200, { reopened: false }]);
    expect((await admin.json("/-/state"))[1]).toMatchObject({ clients: 0, lame_duck: false });
    const [, { lines }] = (await admin.json("/-/log")) as [number, { lines: string[] }];
    expect(lines.some((line) => line.endsWith("[INF] Server is ready\n"))).toBe(true);
  });

  test("a server in lame duck mode refuses a reload", async () => {
    const admin = await start({ lame_duck_grace_period: "100s" });
    // The server runs until its last client has gone.
    const client = await connect({ servers: admin.ports.nats[0]!, reconnect: false });
    await admin.ask("/-/lame-duck?force=1", POST);
    expect((await admin.json("/-/reload", POST))[0]).toBe(409);
    await client.close();
  });

  test("lame duck mode stops the server after its duration, and stop immediately, both with exit code 0", async () => {
    const first = await start({ lame_duck_grace_period: "200ms" });
    const client = await connect({ servers: first.ports.nats[0]!, reconnect: false });
    expect(await first.json("/-/lame-duck?force=1", POST)).toEqual([202, { lame_duck: true }]);
    await client.closed();
    await until("Isthmus ends", () => !first.process.running);
    expect(first.process.exitCode).toBe(0);
    const second = await start();
    expect(await second.json("/-/stop", POST)).toEqual([202, { stopping: true }]);
    await until("Isthmus ends", () => !second.process.running);
    expect(second.process.exitCode).toBe(0);
  });
});

describe("a tap", () => {
  /** The lines of a tap, as they arrive. */
  async function* lines(answer: Response): AsyncGenerator<Record<string, unknown>> {
    let held = "";
    for await (const chunk of answer.body!) {
      const all = (held + new TextDecoder().decode(chunk)).split("\n");
      held = all.pop()!;
      yield* all.map((line) => JSON.parse(line) as Record<string, unknown>);
    }
  }

  test("ends when its client disconnects, so that the link can be tapped again; the number of taps is limited", async () => {
    const admin = await start();
    const clients = await Promise.all(
      [1, 2, 3, 4, 5].map((i) => connect({ servers: admin.ports.nats[0]!, name: `c${i}` })),
    );
    const reader = new AbortController();
    const open = (link: string) => admin.ask(`/-/tap?link=${link}`, { signal: reader.signal });
    const taps = await Promise.all(["c1", "c2", "c3", "c4"].map(open));
    expect(taps.map(({ status }) => status)).toEqual([200, 200, 200, 200]);
    for (const tap of taps)
      expect((await lines(tap).next()).value).toMatchObject({ links: [expect.any(String)] });
    expect(await admin.json("/-/tap?link=c5")).toEqual([404, { error: "the limit of 4 taps is reached" }]);
    reader.abort();
    await until("the taps are over", async () => {
      const again = await admin.ask("/-/tap?link=c1&limit=1");
      await again.body?.cancel();
      return again.status === 200;
    });
    await Promise.all(clients.map((client) => client.close()));
  });

  test("shows payloads only on request, and rejects invalid parameters", async () => {
    const admin = await start();
    const client = await connect({ servers: admin.ports.nats[0]!, name: "c" });
    for (const [query, said] of [
      ["", "link must be the name of a gateway, leaf node or client, or cid:N, gid:N or lid:N"],
      ["link=c&subject=a..b", "invalid subject: a..b"],
      ["link=c&limit=x", expect.stringContaining("Error decoding uint64 for 'limit'")],
      ["link=c&payload=2", expect.stringContaining("Error decoding boolean for 'payload'")],
    ] as const) {
      expect(await admin.json(`/-/tap?${query}`)).toEqual([400, { error: said }]);
    }
    const tap = await admin.ask("/-/tap?link=c&limit=1&subject=a");
    const all = lines(tap);
    await all.next();
    client.publish("a", "secret");
    const { value } = await all.next();
    expect(value).toEqual({
      at: expect.any(String),
      link: expect.stringMatching(/^cid:\d+ c$/),
      dir: "in",
      verb: "PUB",
      account: "$G",
      subject: "a",
      size: 6,
    });
    expect((await all.next()).value).toEqual({ ended: "limit", shown: 1, dropped: 0 });
    expect((await all.next()).done).toBe(true);
    await client.close();
  });
});

test("an unknown path returns 404, and a wrong method 405", async () => {
  const admin = await start();
  expect(await admin.json("/-/nothing")).toEqual([404, { error: "/-/nothing not found" }]);
  expect((await admin.ask("/-/__proto__")).status).toBe(404);
  const get = await admin.ask("/-/reload");
  expect([get.status, get.headers.get("allow")]).toEqual([405, "POST"]);
  expect((await admin.ask("/-/log-level", { method: "DELETE" })).status).toBe(405);
});

testUnless(
  whyNoCertificates(),
  "plan refuses a certificate of another authority, and a reload warns if ca_file is replaced too",
  async () => {
    const [tls, foreign] = [
      new Authority(dir, "ours").tls("own"),
      new Authority(dir, "other").tls("foreign"),
    ];
    const admin = await start({ tls });
    const replace = (key: string) => copyFileSync(String(foreign[key]), String(tls[key]));
    replace("cert_file");
    replace("key_file");
    const { code, err } = await isthmus("plan", "--admin", admin.socket);
    expect([code, err]).toEqual([1, expect.stringContaining("not signed by an authority of ca_file")]);
    replace("ca_file");
    expect((await admin.ask("/-/reload", POST)).status).toBe(200);
    await eventually(() => expect(admin.process.log).toMatch(/no longer has the previous authority/));
  },
);
