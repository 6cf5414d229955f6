// Mistakes in the configuration of tunnels and nats-servers: each is refused with a message that names the
// key. East has two tunnels, so that there is a next URL.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { Authority } from "../../lab/certificates.ts";
import type { JsonObject, Member } from "../../lab/member.ts";
import { outbound } from "../../lab/monitoring/gatewayz.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless } from "../../lab/skip.ts";
import { SuperCluster } from "../../lab/topology/super-cluster.ts";
import { eventually, until } from "../../lab/wait.ts";
import { gatewayOf, reloaded, whyNoTunnels, withEntry, withGateway } from "./checks.ts";

setDefaultTimeout(90_000);
guardProcesses();

describeUnless(whyNoTunnels(), "a tunnel names the key", () => {
  let cluster: SuperCluster;
  let [first, second, far] = [] as unknown as [Member, Member, Member];
  let foreign: JsonObject;
  let serial = 0;

  beforeAll(async () => {
    cluster = await SuperCluster.up({ tunnels: (region) => (region === "east" ? 2 : 1), isSecure: true });
    [first, second, far] = cluster.tunnels() as [Member, Member, Member];
    foreign = new Authority(cluster.world.dir, "foreign").tls("east");
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  const urlAt = (host: number): string => `nats://127.0.0.${host}:${cluster.tunnelPort("east", "west")}`;

  /** Runs `act` with a further nats-server of east, whose gateway block has these keys. */
  async function withServer(keys: JsonObject, act: (server: Member) => Promise<unknown>): Promise<void> {
    const { advertise, listen, ...gateway } = gatewayOf(cluster.servers("east")[0]!);
    const server = await cluster.world.run(`new-${++serial}`, "2.15", {
      gateway: { ...gateway, listen: "127.0.0.1:-1", ...keys },
    });
    await act(server).finally(() => server.stop());
  }

  /** Returns a function that waits for a line that is logged from now on. */
  function logs(member: Member): (line: RegExp) => Promise<unknown> {
    const log = member.logFromNow();
    return (line) => eventually(() => expect(log()).toMatch(line), 20_000);
  }

  test("if a nats-server dials the port of another region", async () => {
    const logged = logs(first);
    await withServer({ gateways: [{ name: "north", url: urlAt(1) }] }, () =>
      logged(/gateway\.gateways\[west\]\.tunnel_port leads to "west".*wanted to connect to "north"/),
    );
  });

  test("if a nats-server of another region dials a tunnel_port", async () => {
    await withServer({ name: "north" }, (server) =>
      eventually(
        () =>
          expect(server.log).toMatch(/gateway\.gateways\[west\]\.tunnel_port is for .*east.*gateway\.listen/),
        20_000,
      ),
    );
  });

  test("if a nats-server has a wrong password", async () => {
    const logged = logs(first);
    await withServer({ authorization: { user: "gateway", password: "mistyped" } }, async (server) => {
      await logged(/wrong user or password; see gateway\.authorization/);
      await eventually(() => expect(server.log).toMatch(/Authorization Violation/), 20_000);
    });
    expect(first.log).not.toContain("mistyped");
  });

  test("if a nats-server has a wrong certificate", async () => {
    const logged = logs(first);
    const { ca_file } = gatewayOf(first)["tls"] as JsonObject;
    await withServer({ tls: { ...foreign, ca_file: ca_file! } }, () =>
      logged(/TLS gateway handshake error: .*see gateway\.tls/),
    );
  });

  test("if a nats-server does not trust its certificate", async () => {
    const logged = logs(first);
    await withServer({ tls: foreign }, () => logged(/TLS gateway handshake error: .*see gateway\.tls/));
  });

  test("if the other region refuses its password", async () => {
    const logged = logs(first);
    const url = `nats://gateway:mistyped@${gatewayOf(far)["listen"]}`;
    await reloaded(first, withEntry("west", { urls: [url] }), () =>
      withServer({}, () =>
        logged(/refuses the connection: Authorization Violation \(see gateway\.authorization/),
      ),
    );
  });

  test("if its cluster refuses its password", async () => {
    const logged = logs(far);
    const urls = [`nats://gateway:mistyped@${gatewayOf(cluster.servers("west")[0]!)["listen"]}`];
    await reloaded(far, withGateway({ tunnel: { urls, system_account: "SYS" } }), () =>
      withServer({}, async (server) => {
        await logged(/Authorization Violation \(see gateway\.authorization and gateway\.tunnel\.urls\)/);
        await eventually(() => expect(server.log).toMatch(/Authorization Violation/), 20_000);
      }),
    );
  });

  test.each([
    [
      "a wrong certificate",
      () => ({ tls: foreign, urls: [`nats://localhost:${far.ports.gateway}`] }),
      /gateway\.tls/,
    ],
    [
      "the URL of another region",
      () => ({ urls: [`nats://${gatewayOf(second)["listen"]}`] }),
      /leads to "east", not to "west"/,
    ],
    ["its own port as a URL", () => ({ urls: [urlAt(1)] }), /it is this tunnel itself/],
    // The system refuses TCP to this address without sending a packet.
    ["no route", () => ({ urls: ["nats://255.255.255.255:7222"] }), /255\.255\.255\.255/],
  ])("if it has %s for a region, and the nats-server takes its next URL", async (_, keys, why) => {
    const logged = logs(first);
    await reloaded(first, withEntry("west", keys()), async () => {
      await logged(new RegExp(`no URL in gateway\\.gateways\\[west\\]\\.urls works: .*${why.source}`));
      await withServer({ gateways: [{ name: "west", urls: [urlAt(1), urlAt(2)] }] }, async (server) => {
        expect(await until("it connects", () => outbound(server, "west"))).toMatchObject({ ip: "127.0.0.2" });
        // It has lost no second at the first tunnel.
        await eventually(() =>
          expect(server.log.match(/Creating outbound gateway connection/g)?.length).toBe(1),
        );
      });
    });
    await logged(/Connected to gateway "west"/);
  });

  test.each([
    ["itself", () => `localhost:${first.ports.gateway}`, /it is this tunnel itself/],
    ["a port for clients", () => `127.0.0.1:${cluster.servers("east")[0]!.ports.client}`, /./],
  ])("if the URL of its cluster leads to %s", async (_, address, why) => {
    const logged = logs(first);
    const tunnel = { ...(gatewayOf(first)["tunnel"] as JsonObject), urls: [`nats://${address()}`] };
    await reloaded(first, withGateway({ tunnel }), () =>
      logged(new RegExp(`no URL in gateway\\.tunnel\\.urls works: .*${why.source}`)),
    );
  });

  test("if the cluster of the other region is down, and connects when it is back", async () => {
    const [near, own] = [logs(first), logs(far)];
    const [server] = cluster.servers("west");
    await server!.stop();
    await own(/Error connecting to cluster "west".*no URL in gateway\.tunnel\.urls works/);
    await near(/tunnel "gw-1\.west" cannot reach any URL in gateway\.tunnel\.urls/);
    await server!.start();
    await cluster.linked();
  });
});
