// Commands that ask a running server, and their messages if the server is missing or has problems.

import { afterEach, beforeEach, describe, expect, setDefaultTimeout, test } from "bun:test";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "@nats-io/transport-node";
import { ServerClient } from "../../src/cli/server-client.ts";
import { IsthmusProcess, isthmus } from "../lab/admin.ts";
import { freePort } from "../lab/ports.ts";
import { guardProcesses } from "../lab/process.ts";

setDefaultTimeout(60_000);
guardProcesses();

describe("Isthmus", () => {
  let dir: string;
  let server: IsthmusProcess | undefined;
  beforeEach(() => {
    dir = mkdtempSync(join(tmpdir(), "isthmus-tools-"));
  });
  afterEach(async () => {
    await server?.process.stop();
    rmSync(dir, { recursive: true, force: true });
  });

  test("that cannot be reached gives exit code 2, or 1 for healthcheck, and a message with its address", async () => {
    const url = `http://127.0.0.1:${freePort()}`;
    for (const [words, code] of [
      [["explain", "$G", "a"], 2],
      [["traffic"], 2],
      [["healthcheck"], 1],
    ] as const) {
      const told = await isthmus(...words, "--url", url);
      expect(told).toMatchObject({
        code,
        out: "",
        err: expect.stringContaining(`${url} cannot be reached: connection refused\n`),
      });
    }
    const socket = join(dir, "no.sock");
    const told = await isthmus("traffic", "--admin", socket);
    expect(told).toMatchObject({
      code: 2,
      err: expect.stringContaining(`${socket} cannot be reached: no such file or directory\n`),
    });
  });

  test("answers on its admin socket as on its monitoring port", async () => {
    server = await IsthmusProcess.start(dir);
    const client = await connect({ servers: server.ports.nats[0]!, name: "mine" });
    client.subscribe("a.>", { callback: () => {} });
    await client.flush();
    for (const where of [
      ["--admin", server.socket],
      ["--url", server.ports.monitoring[0]!],
    ]) {
      const [explained, health] = await Promise.all([
        isthmus("explain", "$G", "a.b", ...where),
        isthmus("healthcheck", ...where),
      ]);
      expect(explained.out).toContain("mine");
      expect(health.out).toBe("ok\n");
    }
    await client.close();
  });

  test("in lame duck mode is live but not healthy", async () => {
    // The process must not end while the tools are started one after the other.
    server = await IsthmusProcess.start(dir, { lame_duck_grace_period: "100s" });
    const client = await connect({ servers: server.ports.nats[0]! });
    await server.ask("/-/lame-duck?force=1", { method: "POST" });
    const where = ["--admin", server.socket];
    const why = "failed to be ready for connections after 1ms: server";
    expect(await isthmus("healthcheck", ...where)).toMatchObject({ code: 1, out: `error: ${why}\n` });
    expect(await isthmus("healthcheck", "--ready", "--timeout", "1", ...where)).toMatchObject({ code: 1 });
    expect(await isthmus("healthcheck", "--live", ...where)).toMatchObject({ code: 0, out: "ok\n" });
    const json = await isthmus("healthcheck", "--json", ...where);
    expect(JSON.parse(json.out)).toEqual({
      path: "/healthz",
      http_status: 500,
      status: "error",
      error: why,
    });
    await client.close();
  });

  test("commands change a server through its admin socket, and report what it refuses", async () => {
    server = await IsthmusProcess.start(dir);
    const client = await connect({ servers: server.ports.nats[0]!, reconnect: false });
    const run = async (...words: string[]): Promise<[number, string]> => {
      const { code, out, err } = await isthmus(...words, "--admin", server!.socket);
      return [code, out + err];
    };
    expect(await run("log-level")).toEqual([0, "info\n"]);
    expect(await run("log-level", "debug")).toEqual([0, "debug (was info)\n"]);
    expect(await run("log-level", "loud")).toEqual([
      1,
      "isthmus log-level: level must be one of error, warn, info, debug, trace\n",
    ]);
    expect(await run("kick", `cid:${client.info!.client_id}`)).toEqual([
      0,
      expect.stringMatching(/^closed .*cid:/),
    ]);
    await client.closed();
    expect(await run("reload")).toEqual([0, "nothing changed\n"]);
    await server.rewrite((settings) => ({ ...settings, max_payload: 2048 }));
    expect(await run("reload")).toEqual([0, "changed max_payload: this applies at once\n"]);
    expect(await run("yield")).toEqual([
      1,
      'isthmus yield: there is no standby: gateway.name does not have the form "region/server"\n',
    ]);
    expect(await run("yield", "APP")).toEqual([
      1,
      'isthmus yield: unexpected argument "APP"; a server yields all of its accounts at once, so this command takes no argument\n',
    ]);
    expect(await run("drain")).toEqual([
      1,
      "isthmus drain: no other server could take over: this server has no route to another one; use --force to drain anyway\n",
    ]);
    expect(await run("drain", "--force")).toEqual([
      0,
      "entering lame duck mode: the server will close its clients gradually and then stop\n",
    ]);
  });

  test("without an address, commands use the default socket if it answers, else the monitoring port", async () => {
    server = await IsthmusProcess.start(dir);
    const found = await ServerClient.find({}, [join(dir, "none.sock"), server.socket]);
    expect([found.isAdmin, found.address]).toEqual([true, server.socket]);
    expect(await found.get("/-/log-level")).toEqual({ level: "info" });
    await server.process.kill();
    expect(existsSync(server.socket)).toBe(true);
    const left = await ServerClient.find({}, [server.socket]);
    expect([left.isAdmin, left.address]).toEqual([false, "http://127.0.0.1:8222"]);
    expect(() => left.requireAdmin()).toThrow("use --admin SOCKET");
  });

  test("that is not found gives a message with every place that was tried", async () => {
    const [socket, url] = [join(dir, "none.sock"), `http://127.0.0.1:${freePort()}`];
    const client = await ServerClient.find({}, [socket]);
    expect(() => client.requireAdmin()).toThrow(`at ${socket}, /run/isthmus-tunnel/*/admin.sock\n`);
    expect(await new ServerClient({}, url, [socket]).get("/healthz").catch(String)).toContain(
      `found no running Isthmus:\n  no admin socket responds at ${socket}\n  ${url} cannot be reached: `,
    );
  });

  test("is not mistaken for another healthy program on the default port, such as a nats-server", async () => {
    server = await IsthmusProcess.start(dir);
    await using other = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: () => Response.json({}) });
    const url = other.url.origin;
    expect(await new ServerClient({}, server.ports.monitoring![0]!).get("/healthz")).toEqual({
      status: "ok",
    });
    expect(await new ServerClient({}, url).get("/healthz").catch(String)).toContain("is not Isthmus");
    expect(await new ServerClient({ url }).get("/healthz")).toEqual({});
    other.reload({ fetch: () => new Response("404 page not found", { status: 404 }) });
    expect(await new ServerClient({ url }).get("/statusz").catch(String)).toMatch(/is not Isthmus/);
  });
});
