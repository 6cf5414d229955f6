// What one region says about another decides neither where we dial nor who gets a login.

import { describe, expect, test } from "bun:test";
import { type GatewayOptions, urlKey } from "../../../src/connection/gateway/options.ts";
import { infoOf, readable, TestServer, url } from "../../support/test-server.ts";

type Options = Partial<GatewayOptions>;

const entry = (name: string) => ({ name, urls: [url(name)] });
const LIMITED = { in: [], out: [], accounts: new Map(), accountsName: "accounts" };
const RULES: Options = { rules: { others: null, remotes: new Map([["us", LIMITED]]) } };
const loginsOf = (password: string): Options => ({
  logins: new Map([
    ["eu", { user: "eu", password }],
    ["us", { user: "us", password: "us" }],
  ]),
});
const LOGINS = loginsOf("eu");
const HOSTS: Options = { knownHosts: new Map(["eu", "us"].map((name) => [name, [name]])) };

function started(gateway: Options = {}): TestServer {
  const server = new TestServer({ gateway: { remotes: [entry("eu"), entry("us")], ...gateway }, route: {} });
  server.core.start(server.now);
  return server;
}

function reload({ core }: TestServer, options: Options): void {
  core.reconfigure({ ...core.options, gateway: { ...core.options.gateway!, ...options } });
}

const connect = (gateway: string, user = gateway) =>
  `CONNECT ${JSON.stringify({ gateway, user, pass: user })}`;
const gossip = (gateway: string) =>
  `INFO ${JSON.stringify({ server_id: "GW", gateway, gateway_cmd: 1, gateway_urls: ["thief:7222"] })}`;
const urlsOf = ({ core }: TestServer, name: string) => core.remotes!.all.get(name)?.urls.all.map(urlKey);

describe("gossip", () => {
  test.each(["a region", "a route"])(
    "from %s changes neither the addresses nor the TLS name of a listed region",
    (source) => {
      const server = started({ remotes: [{ name: "eu", urls: [url("10.0.0.2")] }, entry("us")] });
      const peer = source === "a region" ? server.outbound("us") : server.route("other");
      const dials = new Set<string>();
      for (let i = 0; i < 6; i++) {
        peer.send(gossip("eu"), gossip("eu/1"));
        const { url, tlsName } = server.dials.find(({ remote }) => remote === "eu")!;
        dials.add(url.host).add(tlsName);
        server.failDial("eu");
        server.wait(1_101);
      }
      expect([[...dials], urlsOf(server, "eu/1")]).toEqual([["10.0.0.2"], undefined]);
    },
  );

  test.each([
    ["rules", RULES],
    ["logins", LOGINS],
    ["certificates", HOSTS],
  ])("adds no region if regions have their own %s", (_, options) => {
    const server = started(options);
    for (const peer of [server.outbound("us"), server.outbound("eu"), server.route("other")])
      peer.send(gossip("new"), gossip("EU"), gossip("eu "));
    expect([...server.core.remotes!.all.keys()]).toEqual(["eu", "us"]);
    expect(server.logged("is not used", "list it in gateway.gateways")).toHaveLength(1);
  });

  test("adds a region if all have the same rules, but not before its sender has named itself", () => {
    const server = started({ rules: { others: LIMITED, remotes: new Map([["*", LIMITED]]) } });
    server.rawOutbound("us").send(gossip("early"), infoOf("us"), gossip("new"));
    expect([urlsOf(server, "early"), urlsOf(server, "new")]).toEqual([undefined, ["thief:7222"]]);
  });

  test("does not reveal a region that has its own rules to other regions, or other regions to it", () => {
    const server = started({ ...RULES, remotes: ["eu", "us", "asia"].map(entry) });
    for (const name of ["eu", "us", "asia"]) server.outbound(name);
    const heard = (name: string) =>
      readable(server.inbound(name).received()).filter((line) => line.startsWith("gossip"));
    expect([heard("us"), heard("eu")]).toEqual([[], ["gossip asia asia:7222"]]);
  });
});

describe("the URLs that a gateway announces when it logs in", () => {
  test.each<[string, Options, string[]]>([
    ["are ignored if it shares its login with a region that has rules", RULES, ["eu:7222"]],
    ["are used if its region has its own login", { ...RULES, ...LOGINS }, ["eu:7222", "more:7222"]],
    ["are used if its region has its own certificate", { ...RULES, ...HOSTS }, ["eu:7222", "more:7222"]],
  ])("%s", (_, options, urls) => {
    const server = started(options);
    for (const name of ["eu", "eu/2"]) {
      const peer = server.rawInbound({ hosts: ["eu"], all: ["eu"] });
      peer.send(connect(name, "eu"), infoOf(name, { gateway_urls: ["more:7222"] }));
    }
    expect([urlsOf(server, "eu"), urlsOf(server, "eu/2")?.length ?? 0]).toEqual([urls, urls.length - 1]);
  });

  /** The server has dialed the address that `us/2` announced. */
  function dialsAnnounced(host: string) {
    const remotes = [entry("eu"), { name: "us", urls: [{ ...url("us"), user: "at-us", password: "one" }] }];
    const server = started({ ...LOGINS, user: "all", password: "two", remotes });
    server.rawInbound().send(connect("us/2", "us"), infoOf("us/2", { gateway_urls: [`${host}:7222`] }));
    return server.rawOutbound("us/2");
  }

  test("are dialed with our credentials for that region, not those for other regions", () => {
    const peer = dialsAnnounced("more");
    peer.send(infoOf("us/2"));
    expect(JSON.parse(peer.received()[0]!.slice(8))).toMatchObject({ user: "at-us", pass: "one" });
  });

  test("are sent no credentials if another region answers there", () => {
    const peer = dialsAnnounced("eu");
    peer.send(infoOf("eu"));
    expect([peer.ended, peer.received().join().includes("CONNECT")]).toEqual(["Wrong Gateway", false]);
  });
});

describe("a reload", () => {
  function discovered(): TestServer {
    const server = started({ remotes: [entry("us")] });
    server.outbound("us").send(gossip("eu"));
    return server;
  }
  const LISTS_EU = { ...RULES, remotes: [entry("eu"), entry("us")] };

  test.each<[string, Options, string[] | undefined]>([
    ["lists the region", LISTS_EU, ["eu:7222"]],
    ["adds rules", RULES, undefined],
    ["rejects unknown regions", { rejectUnknown: true }, undefined],
  ])("that %s closes the connection to a gossiped address", (_, options, urls) => {
    const server = discovered();
    const thief = server.outbound("eu");
    reload(server, options);
    server.settle();
    expect([thief.ended, urlsOf(server, "eu")]).toEqual(["Configuration Changed", urls]);
  });

  test("that lists the region discards a dial of a gossiped address that was under way", () => {
    const server = discovered();
    reload(server, LISTS_EU);
    server.wait(0);
    expect(server.dials.slice(0, 2).map(({ url }) => url.host)).toEqual(["thief", "eu"]);
    expect(server.rawOutbound("eu").ended).toBe("Duplicate Remote Gateway");
    expect(server.outbound("eu").session.url.host).toBe("eu");
  });

  test("that changes a region's password closes its connection, even after a second CONNECT", () => {
    const server = started(LOGINS);
    const peer = server.rawInbound();
    peer.send(connect("eu"), infoOf("eu"), connect("us"));
    reload(server, loginsOf("new"));
    server.settle();
    expect(peer.ended).toBe("Authentication Failure");
  });
});

test("a region with the server id of another does not hide that region's connection", () => {
  const server = started();
  for (const name of ["eu", "us"]) server.inbound(name, { server_id: "SAME" });
  expect(server.core.gateways!.regions.connectsHere("eu")).toBe(true);
});
