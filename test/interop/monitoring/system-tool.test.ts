// The nats tool with the system account. Its output about Isthmus and about nats-servers matches their
// monitoring endpoints, whichever of them it is connected to.

import { afterAll, afterEach, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import {
  documents,
  idOf,
  type Reply,
  rows,
  SYSTEM_ACCOUNTS,
  shown,
  tool,
} from "../../lab/monitoring/system.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless } from "../../lab/skip.ts";
import { whyNoNatsCli } from "../../lab/tools/nats-cli.ts";
import { meshRegions } from "../../lab/topology/clusters.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import type { World } from "../../lab/topology/world.ts";
import { reaches } from "../../lab/traffic/messages.ts";
import { eventually } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

const ALL = ["EAST1", "ISTHMUS1", "WEST1"];

describeUnless(whyNoNatsCli(), "the nats tool over the system account", () => {
  describeWith("of Isthmus alone", ["isthmus"], () => {
    const world = worldOf({ name: "ISTHMUS", kind: "isthmus" });
    alone(world);
  });
  describeWith("of Isthmus and two nats-servers 2.15", ["isthmus", "2.15"], () => {
    const world = worldOf(
      { name: "ISTHMUS", kind: "isthmus" },
      { name: "EAST", kind: "2.15" },
      { name: "WEST", kind: "2.15" },
    );
    describe.each(["ISTHMUS", "EAST"])("requested at %s", (at) => together(world, at));
  });
});

function worldOf(...clusters: readonly { name: string; kind: "isthmus" | "2.15" }[]): () => World {
  let world: World;
  beforeAll(async () => {
    world = await meshRegions(...clusters.map((each) => ({ ...each, ...SYSTEM_ACCOUNTS })));
  });
  afterEach(() => world?.closeClients());
  afterAll(() => world?.close());
  return () => world;
}

function alone(world: () => World): void {
  const run = (...args: string[]) => tool(world(), "ISTHMUS", "SYS", ...args);

  test("shows the only server", async () => {
    const list = JSON.parse(await run("server", "list", "--json")) as Listed[];
    expect(list.map(({ server }) => server.name)).toEqual(["ISTHMUS1"]);
    expect(await run("server", "ping", "1")).toContain("ISTHMUS1");
    expect(await run("server", "check", "connection")).toStartWith("OK Connection");
    expect(await run("server", "check", "server", "--name", "ISTHMUS1")).toStartWith("OK ISTHMUS1");
    expect(await run("rtt")).toMatch(/127\.0\.0\.1:\d+/);
  });
}

function together(world: () => World, at: string): void {
  const run = (...args: string[]) => tool(world(), at, "SYS", ...args);
  const clusters = ["ISTHMUS", "EAST", "WEST"];

  test("server list and server ping show all three servers and their gateways", async () => {
    // Without the number of servers, the tool waits only 300 ms for each further answer.
    const list = JSON.parse(await run("server", "list", "3", "--json")) as Listed[];
    expect(list.map(({ server }) => server.name).sort()).toEqual(ALL);
    expect(list.map(({ statsz }) => statsz.gateways.length)).toEqual([2, 2, 2]);
    const said = await run("server", "ping", "3");
    for (const name of ALL) expect(said).toContain(name);
    const table = await run("server", "list", "3");
    // The tool marks differences between servers with an X. Only the release of nats-server may differ.
    const releases = new Set(list.map(({ server }) => server.ver)).size;
    expect(
      rows(table)
        .flat()
        .filter((cell) => cell === "X"),
    ).toHaveLength(releases === 1 ? 0 : 1);
  });

  test("each server counts the others as active", async () => {
    await eventually(async () => {
      const list = JSON.parse(await run("server", "list", "--json")) as Listed[];
      expect(list.map(({ statsz }) => statsz.active_servers)).toEqual([3, 3, 3]);
    });
  });

  test("server report gateways shows each link from both of its ends", async () => {
    const table = rows(await run("server", "report", "gateways", "3"));
    const links: string[] = [];
    let server = "";
    for (const [name, , , kind, connection, id] of table) {
      if (name !== "") server = name!;
      else if (kind === "Inbound" || kind === "Outbound" || connection !== "")
        links.push(`${server} ${connection!.split(" ")[0]} ${id}`);
    }
    const wanted: string[] = [];
    for (const cluster of clusters) {
      const { outbound_gateways, inbound_gateways } = await shown(world(), cluster, "gatewayz");
      for (const [name, { connection }] of Object.entries(outbound_gateways as Links))
        wanted.push(`${cluster}1 ${name} gid:${connection.cid}`);
      for (const [name, list] of Object.entries(inbound_gateways as Record<string, Links[string][]>))
        for (const { connection } of list) wanted.push(`${cluster}1 ${name} gid:${connection.cid}`);
    }
    expect(links.filter((link) => link.includes("gid:")).sort()).toEqual(wanted.sort());
  });

  test("server report connections finds a client wherever it is, and its figures", async () => {
    const client = await world().client("ISTHMUS", { account: "APP", more: { name: "seen-over-sys" } });
    client.subscribe("a.>");
    await reaches(client, client);
    const report = JSON.parse(await run("server", "report", "connections", "--account", "APP", "--json")) as {
      name?: string;
      subscriptions: number;
      cid: number;
    }[];
    const [own, ...others] = report.filter(({ name }) => name === "seen-over-sys");
    expect(others).toEqual([]);
    const { connections } = await shown(world(), "ISTHMUS", `connz?cid=${own!.cid}`);
    const [there] = connections as { name: string; subscriptions: number }[];
    expect([there!.name, there!.subscriptions]).toEqual(["seen-over-sys", own!.subscriptions]);
  });

  test("server report accounts adds up the figures of all servers", async () => {
    await world().client("ISTHMUS", { account: "APP" });
    await world().client("WEST", { account: "APP" });
    await eventually(async () => {
      const report = JSON.parse(await run("server", "report", "accounts", "--json")) as { account: string }[];
      expect(report.find(({ account }) => account === "APP")).toMatchObject({ connections: 2 });
      expect(report.map(({ account }) => account)).toContain("SYS");
    });
  });

  test("server report health, cpu and mem show all three servers as healthy", async () => {
    const health = rows(await run("server", "report", "health", "3"));
    const states = health
      .filter(([name]) => ALL.includes(name!))
      .map(([name, , , state]) => `${name} ${state}`);
    expect(states.sort()).toEqual(ALL.map((name) => `${name} ok (200)`));
    const cpu = await run("server", "report", "cpu", "3");
    const mem = await run("server", "report", "mem", "3");
    for (const name of ALL) expect([cpu.includes(name), mem.includes(name)]).toEqual([true, true]);
  });

  test("server info shows Isthmus as /varz does", async () => {
    const varz = await shown(world(), "ISTHMUS", "varz");
    const said = await run("server", "info", varz["server_id"] as string);
    expect(said).toContain("Server information for ISTHMUS1");
    expect(said).toContain(`Version: ${varz["version"]}`);
    expect(said).toContain(varz["config_digest"] as string);
  });

  test.each([
    ["gateways", "gatewayz", ["name", "host", "port"]],
    ["leafnodes", "leafz", ["leafnodes"]],
    ["variables", "varz", ["version", "port", "http_port", "max_payload", "config_digest", "system_account"]],
    ["subscriptions", "subsz", ["offset", "total"]],
    ["accounts", "accountz", ["system_account", "accounts"]],
    ["connections", "connz", ["offset"]],
    ["routes", "routez", ["server_name", "num_routes", "routes"]],
  ])("server request %s shows the same as /%s of Isthmus", async (what, path, fields) => {
    const [answer, ...others] = documents(await run("server", "request", what, "--name", "ISTHMUS1"));
    expect([answer!.server.name, others]).toEqual(["ISTHMUS1", []]);
    const there = await shown(world(), "ISTHMUS", path);
    const of = (document: Reply) => ["server_id", ...fields].map((name) => document[name]);
    expect(of(answer!.data!)).toEqual(of(there));
  });

  test("JetStream requests are answered as by a server without JetStream", async () => {
    const [jetstream] = documents(await run("server", "request", "jetstream", "--name", "ISTHMUS1"));
    expect(jetstream!.data).toMatchObject({ disabled: true, streams: 0 });
    const [health] = documents(await run("server", "request", "jetstream-health", "--name", "ISTHMUS1"));
    expect(health!.data).toEqual({ status: "ok", status_code: 200 });
  });

  test("server request kick disconnects a client of Isthmus", async () => {
    const client = await world().client("ISTHMUS", { account: "APP", more: { reconnect: false } });
    const cid = client.info!.client_id;
    await run("server", "request", "kick", `${cid}`, await idOf(world(), "ISTHMUS"));
    await client.closed();
    const { connections } = await shown(world(), "ISTHMUS", `connz?state=closed&cid=${cid}`);
    expect((connections as { reason: string }[])[0]!.reason).toBe("Kicked");
  });

  test("server config reload reaches Isthmus", async () => {
    const from = world().member("ISTHMUS").log.length;
    await run("server", "config", "reload", await idOf(world(), "ISTHMUS"), "--force");
    await eventually(() =>
      expect(world().member("ISTHMUS").log.slice(from)).toContain("Reloaded configuration: no changes"),
    );
  });

  test("top shows the clients of Isthmus", async () => {
    const client = await world().client("ISTHMUS", { account: "APP", more: { name: "on-top" } });
    await reaches(client, client);
    const file = `${world().dir}/top-${at}`;
    await run("top", "ISTHMUS1", "--output", file, "--max-refresh", "1", "--delimiter", ",").catch(() => {});
    const told = Bun.file(file);
    expect(await told.exists()).toBe(true);
    expect(await told.text()).toContain("on-top");
  });

  test("account info and rtt work for every client of Isthmus", async () => {
    const told = await tool(world(), "ISTHMUS", "APP", "account", "info");
    expect(told).toMatch(/User: APP-user\n\s+Account: APP/);
    expect(told).toContain("System Account: false");
    expect(await tool(world(), "ISTHMUS", "APP", "rtt")).toMatch(/127\.0\.0\.1:\d+/);
  });
}

interface Listed {
  readonly server: { readonly name: string; readonly ver: string };
  readonly statsz: { readonly gateways: readonly unknown[]; readonly active_servers: number };
}

type Links = Record<string, { connection: { cid: number } }>;
