// What a request to a tunnel can learn, and what a response can do to the tunnel that has asked.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import { zstdCompressSync, zstdDecompressSync } from "node:zlib";
import type { JsonObject, Member } from "../../lab/member.ts";
import { commandAt, superClusterAt } from "../../lab/monitoring/commands.ts";
import { freePort, loopback } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless } from "../../lab/skip.ts";
import { SuperCluster } from "../../lab/topology/super-cluster.ts";
import { collect, reaches } from "../../lab/traffic/messages.ts";
import { eventually } from "../../lab/wait.ts";
import { whyNoTunnels, withEntry, withGateway } from "./checks.ts";

setDefaultTimeout(90_000);
guardProcesses();

const LOGIN = { user: "gateway", password: "word" };

let cluster: SuperCluster;
let east: Member;

/** Logs in at east's tunnel, and returns the response to one request as text, or else the -ERR. */
function ask(
  gateway: string,
  request: object,
  pass = LOGIN.password,
  port = east.ports.gateway,
): Promise<string> {
  const { promise, resolve, reject } = Promise.withResolvers<string>();
  const socket = connect(port, "127.0.0.1").on("error", reject);
  socket.write(`CONNECT ${JSON.stringify({ gateway, user: LOGIN.user, pass, isthmus_tunnel: "ask" })}\r\n`);
  socket.write(`INFO ${JSON.stringify({ isthmus_request: { id: 1, ...request } })}\r\n`);
  let all = Buffer.alloc(0);
  socket.on("close", () => reject(new Error(`the tunnel has closed the socket after: ${all}`)));
  socket.on("data", (chunk: Buffer) => {
    all = Buffer.concat([all, chunk]);
    const found = /RMSG \S+ 1 (\d+)\r\n|-ERR .*\r\n/.exec(all.toString("latin1"));
    if (found === null) return;
    const body = all.subarray(found.index + found[0].length);
    if (found[1] === undefined) resolve(found[0].trim());
    else if (body.length >= Number(found[1]))
      resolve(`${zstdDecompressSync(body.subarray(0, Number(found[1])))}`);
  });
  return promise.finally(() => socket.destroy());
}

describeUnless(whyNoTunnels(), "a request to a tunnel", () => {
  beforeAll(async () => {
    const entry = (region: string, other: string): JsonObject => {
      if (region !== "east") return {};
      return other === "west" ? { deny: ["private.>"], link: { price_per_gb: 0.07 } } : {};
    };
    cluster = new SuperCluster({ regions: ["east", "west", "north"], tunnels: "beside", entry });
    for (const server of cluster.servers()) await server.edit(withGateway({ authorization: LOGIN }));
    await cluster.start();
    await cluster.linked();
    east = cluster.tunnels("east")[0]!;
    const sender = await cluster.client("east");
    const [west, north] = [await cluster.client("west"), await cluster.client("north")];
    const received = [await collect(west, "*.plans"), await collect(north, "*.plans")];
    for (const receiver of [west, north]) await reaches(sender, receiver);
    for (const subject of ["private.plans", "public.plans"]) sender.publish(subject, "x");
    await Promise.all([received[0]!.has(1), received[1]!.has(2)]);
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  test("needs the gateway login", async () => {
    for (const region of ["west", "east"])
      expect(await ask(region, { topic: "status" }, "wrong")).toBe("-ERR 'Authorization Violation'");
    expect(JSON.parse(await ask("west", { topic: "status" }))).toMatchObject({ name: "east-1" });
  });

  test("also where the tunnel leaves the check of logins to its nats-servers", async () => {
    await using other = new SuperCluster();
    for (const server of other.servers()) await server.edit(withGateway({ authorization: LOGIN }));
    await other.start();
    await other.linked();
    const [tunnel] = other.tunnels("east");
    expect(await ask("west", { topic: "status" }, "wrong", tunnel!.ports.gateway)).toMatch(/^-ERR/);
    await eventually(async () => {
      const { regions } = await superClusterAt(tunnel!);
      expect(regions[1]!.servers[0]).toMatchObject({ state: "tunnel" });
    });
  });

  test("takes no region's password to an address that another region has announced for it", async () => {
    await using other = new SuperCluster({ regions: ["east", "west", "north"], tunnels: "beside" });
    const loginOf = (region: string) => ({ user: LOGIN.user, password: `word-of-${region}` });
    for (const region of other.regions) {
      const [server] = other.servers(region);
      await server!.edit(withGateway({ reject_unknown_cluster: true, authorization: loginOf(region) }));
      for (const far of other.regions.filter((each) => each !== region)) {
        const address = loopback(other.servers(far)[0]!.ports.gateway);
        await server!.edit(withEntry(far, { urls: [`nats://${LOGIN.user}:word-of-${far}@${address}`] }));
      }
    }
    await other.start();
    await other.linked();
    const [port, url] = [other.tunnels("east")[0]!.ports.gateway, loopback(freePort())];
    let heard = "";
    const thief = createServer((socket) => {
      socket.on("error", () => {}).on("data", (chunk) => (heard += chunk));
      socket.write(`INFO ${JSON.stringify({ gateway: "west", isthmus_tunnel: { id: "x", name: "x" } })}\r\n`);
    }).listen(Number(url.split(":")[1]), "127.0.0.1");
    const north = connect(port, "127.0.0.1").on("error", () => {});
    using _ = { [Symbol.dispose]: () => void [thief.close(), north.destroy()] };
    await once(north, "data");
    north.write(
      `CONNECT ${JSON.stringify({ gateway: "north", user: LOGIN.user, pass: "word-of-east" })}\r\n`,
    );
    north.write(`INFO ${JSON.stringify({ server_id: "N", gateway: "north" })}\r\n`);
    await once(north, "data");
    const gossip = { server_id: "N", gateway: "west", gateway_urls: [url], gateway_cmd: 1 };
    north.write(`INFO ${JSON.stringify(gossip)}\r\nPING\r\n`);
    await once(north, "data");
    const request = { topic: "status", via: { region: "west", address: url } };
    expect(await ask("west", request, "word-of-east", port)).toContain("not relayed");
    expect(heard).not.toContain("word-of");
  });

  test("learns only the subjects that its region could subscribe to, and no price", async () => {
    const request = { topic: "traffic", limit: 100 };
    expect((await commandAt(east, "traffic")).out).toMatch(/east → west +APP +private\.plans +denied/);
    expect(await ask("north", request)).toContain("private.plans");
    const response = await ask("west", request);
    expect(response).toContain("public.plans");
    expect(response).not.toMatch(/private|cost/);
    // The password is the same in all regions, so it does not prove that the asker is of east.
    expect(await ask("east", { ...request, from: "x", token: "" })).not.toContain("plans");
    const via = { region: "north", address: loopback(cluster.tunnels("north")[0]!.ports.gateway) };
    expect(await ask("west", { ...request, via })).toContain("not relayed");
  });

  test("learns no text about files", async () => {
    const { config } = east;
    await east.reload(withGateway({ secret_key: 1 }));
    await eventually(async () => {
      const { problems } = await superClusterAt(east);
      expect(problems.map(({ kind }) => kind)).toContain("reload failed");
    });
    const response = await ask("west", { topic: "status" });
    expect(response).toContain("reload failed");
    expect(response).not.toMatch(/secret_key|\.yaml|\/tmp/);
    await east.reload(() => config);
  });

  test("a hostile response reaches no terminal, changes no other region's counts, and stops nothing", async () => {
    const text = "\x1b]0;owned\x07\r\nno problems";
    const ledger = { id: "x", region: "west", server: text, month: "2000-01", lost_messages: { west: 1e9 } };
    const deliveries = [{ to: text, to_server: text, state: text, delay_ms: "x" }, null, 7];
    const findings = [{ kind: text, about: text, reason: text, hop: text, accounts: [text] }];
    const responses = [
      zstdCompressSync(
        JSON.stringify({ name: text, version: text, ledgers: [ledger], deliveries, findings }),
      ),
      zstdCompressSync(Buffer.alloc(1e8)),
      zstdCompressSync(JSON.stringify({ sentRates: "x".repeat(3e6) })),
    ];
    const port = freePort();
    const sockets: Socket[] = [];
    const hostile = createServer((socket) => {
      sockets.push(socket.on("error", () => {}));
      socket.write(
        `INFO ${JSON.stringify({ gateway: "south", isthmus_tunnel: { id: "x", name: text } })}\r\n`,
      );
      socket.on("data", (chunk) => {
        for (const [, id] of `${chunk}`.matchAll(/isthmus_request.*"id":(\d+)/g))
          socket.write(
            Buffer.concat(
              [`RMSG $SYS ${id} ${responses[0]!.length}\r\n`, responses[0]!, "\r\n"].map((part) =>
                Buffer.from(part),
              ),
            ),
          );
      });
    }).listen(port, "127.0.0.1");
    using _ = {
      [Symbol.dispose]() {
        for (const socket of sockets) socket.destroy();
        hostile.close();
      },
    };
    const host = cluster.hosts("east")[0]!;
    await host.server.edit(withEntry("north", { name: "south", urls: [`nats://${loopback(port)}`] }));
    await host.enable();
    const expectSouth = async (state: string) => {
      const view = await superClusterAt(east);
      expect(view.regions.find(({ name }) => name === "south")?.servers[0]).toMatchObject({ state });
      return view;
    };
    expect((await eventually(() => expectSouth("tunnel"))).totals.lost_messages).toBeLessThan(1e9);
    const out = await eventually(async () => {
      const { out } = await commandAt(east, "status", "--all");
      expect(out).toContain("owned");
      return out;
    });
    expect([out.includes("\x1b"), out.includes("\x07"), /^no problems/m.test(out)]).toEqual([
      false,
      false,
      false,
    ]);
    responses.shift();
    await eventually(() => expectSouth("missing"), 40_000);
    responses.shift();
    await Bun.sleep(2_000);
    await eventually(async () =>
      expect(JSON.stringify(await expectSouth("missing"))).toContain("its response cannot be read"),
    );
  });
});
