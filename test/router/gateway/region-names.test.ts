// One entry for all servers of a region: which URLs are dialed, under which names, and who may log in.

import { describe, expect, test } from "bun:test";
import type { GatewayOptions } from "../../../src/connection/gateway/options.ts";
import { Driver } from "../../../src/connection/net/driver.ts";
import { SystemClock } from "../../../src/lib/clock.ts";
import { ALL_CLEAR } from "../../connection/net/fake-core.ts";
import { infoOf, readable, SERVER_ID, TestServer, url } from "../../support/test-server.ts";

const entry = (name: string, ...hosts: string[]) => ({ name, urls: hosts.map((host) => url(host)) });
const WEST = entry("west", "w1", "w2");
const BOTH = { w1: "west/1", w2: "west/2" };

function started(gateway: Partial<GatewayOptions>): TestServer {
  const server = new TestServer({ gateway });
  server.core.start(server.now);
  return server;
}

/** Answers all dials with the gateway name of their host; other hosts refuse. Returns the dialed hosts. */
function answer(server: TestServer, names: Readonly<Record<string, string>>, info: object = {}): string[] {
  const hosts: string[] = [];
  while (server.dials.length > 0) {
    const { remote, url } = server.dials[0]!;
    const name = names[url.host];
    expect(hosts.push(url.host)).toBeLessThan(10);
    if (name === undefined) server.failDial(remote);
    else
      server.rawOutbound(remote).send(infoOf(name, { gateway_urls: [`${url.host}:7222`], ...info }), "PING");
  }
  return hosts.sort();
}

function reload({ core }: TestServer, ...remotes: GatewayOptions["remotes"]): void {
  core.reconfigure({ ...core.options, gateway: { ...core.options.gateway!, remotes } });
}

function cut(server: TestServer): void {
  for (const session of [...server.core.outbounds]) session.close("Read Error");
  server.settle();
  server.wait(1_100);
}

const connected = ({ core }: TestServer) => core.outbounds.map(({ gateway }) => gateway).sort();
const known = ({ core }: TestServer) => [...core.remotes!.all.keys()].sort();

describe("another region", () => {
  test.each([
    ["two servers", BOTH, ["west/1", "west/2"], 2],
    ["one server at two addresses", { w1: "west/1", w2: "west/1" }, ["west/1"], 2],
    ["a cluster", { w1: "west", w2: "west" }, ["west"], 1],
  ])("that consists of %s gets one connection for each gateway name", (_, names, wanted, dials) => {
    const server = started({ remotes: [WEST] });
    answer(server, names);
    server.wait(5_000);
    expect([connected(server), known(server), server.dialCount]).toEqual([wanted, wanted, dials]);
    expect(server.logged("error")).toEqual([]);
  });

  test("is refused if the server at its URL has a name that the configured entry does not cover", () => {
    const server = started({ remotes: [entry("west/1", "w1"), entry("north", "n")] });
    answer(server, { w1: "west/2", n: "northern/1" });
    expect([connected(server), known(server)]).toEqual([[], ["north", "west/1"]]);
  });

  test.each([
    [BOTH, ["gossip west/1 w1:7222", "gossip west/2 w2:7222"]],
    [{ w1: "west" }, ["gossip west w1:7222,w2:7222"]],
  ])("is left out of gossip until it answers, and is announced then: %j", (names, wanted) => {
    const server = started({ remotes: [WEST] });
    const third = server.inbound("C");
    const gossip = () => readable(third.received()).filter((line) => line.startsWith("gossip"));
    expect(gossip()).toEqual([]);
    answer(server, names);
    expect(gossip().sort()).toEqual(wanted);
  });

  test("is dialed again at a URL that has never answered, and that URL is left out of gossip", () => {
    const server = started({ remotes: [WEST] });
    answer(server, { w1: "west/1" });
    expect(server.logged('Error connecting to a server of region "west"')).toHaveLength(1);
    const gossip = readable(server.inbound("C").received()).filter((line) => line.startsWith("gossip"));
    expect(gossip).toEqual(["gossip west/1 w1:7222"]);
    server.wait(1_100);
    answer(server, BOTH);
    expect(connected(server)).toEqual(["west/1", "west/2"]);
  });

  test("leaves no old names behind if its server has a new name on each connection", () => {
    const server = started({ remotes: [entry("west", "w1")] });
    for (const name of ["west/1", "west/2", "west", "west/3"]) {
      expect(answer(server, { w1: name })).toEqual(["w1"]);
      expect([connected(server), known(server)]).toEqual([[name], [name]]);
      cut(server);
    }
  });

  test("is connected again after its two servers have swapped their addresses", () => {
    const server = started({ remotes: [WEST] });
    answer(server, BOTH);
    cut(server);
    answer(server, { w1: "west/2", w2: "west/1" });
    server.wait(1_100);
    answer(server, { w1: "west/2", w2: "west/1" });
    expect(connected(server)).toEqual(["west/1", "west/2"]);
  });

  test("has its unlisted server dialed if that server logs in, but not if only gossip names it", () => {
    const server = started({ remotes: [WEST], rejectUnknown: true });
    answer(server, { w1: "west" });
    server.core.remotes!.learn("west/9", ["w9:7222"], server.now);
    for (const at of [2, 3]) server.inbound(`west/${at}`, { gateway_urls: [`w${at}:7222`] });
    expect(answer(server, { w2: "west/2", w3: "west/3" })).toEqual(["w2", "w3"]);
    expect(connected(server)).toEqual(["west", "west/2", "west/3"]);
  });

  test("is dialed at a URL that a reload adds, and a server at a removed URL is forgotten when it stops", () => {
    const server = started({ remotes: [entry("west", "w1")] });
    answer(server, BOTH);
    reload(server, entry("west", "w2"));
    expect(answer(server, BOTH)).toEqual(["w2"]);
    expect(connected(server)).toEqual(["west/1", "west/2"]);
    cut(server);
    answer(server, { w2: "west/2" });
    expect(known(server)).toEqual(["west/2"]);
  });

  test("stays connected when a reload merges its entries, and is disconnected when the entry is removed", () => {
    const server = started({ remotes: [entry("west/1", "w1"), entry("west/2", "w2")] });
    answer(server, BOTH);
    const sessions = [...server.core.outbounds, server.inbound("west/1").session];
    reload(server, WEST);
    answer(server, BOTH);
    expect(sessions.map(({ closing }) => closing)).toEqual([null, null, null]);
    reload(server);
    server.settle();
    expect([connected(server), known(server), server.core.inbounds.size]).toEqual([[], [], 0]);
  });
});

const identity = { ...new TestServer().core.options.gateway!.identity, gateway: "east/1", url: "e1:7222" };
const EAST = entry("east", "e1", "e2");

describe("our own region", () => {
  test("is dialed at its listed URLs only, except the one that we advertise", () => {
    const server = started({ identity, remotes: [EAST] });
    server.inbound("east/3", { gateway_urls: ["e3:7222"] });
    expect(answer(server, { e2: "east/2" })).toEqual(["e2"]);
    expect(known(server)).toEqual(["east/2"]);
  });

  test("gains no server through gossip or a login, even if our name has no slash", () => {
    const server = started({});
    const gossip = (name: string) => infoOf(name, { gateway_cmd: 1, gateway_urls: ["x:7222"] });
    server.outbound("B").send(gossip("A/x"), gossip("C/x"));
    expect(server.inbound("A/y").ended).toBe("Wrong Gateway");
    expect(known(server)).toEqual(["B", "C/x"]);
  });

  test("is dialed only once at a URL that turns out to lead to this server", () => {
    const server = started({ identity, remotes: [EAST] });
    answer(server, { e2: "east/1" }, { server_id: SERVER_ID });
    expect([known(server), server.logged("error")]).toEqual([[], []]);
  });

  test("cannot have a second server with our name, which is refused until it is renamed", () => {
    const server = started({ identity, remotes: [EAST] });
    answer(server, { e2: "east/1" });
    expect(server.logged("Error connecting", 'e2:7222 is "east/1" too')).toHaveLength(1);
    server.wait(1_100);
    answer(server, { e2: "east/2" });
    expect(known(server)).toEqual(["east/2"]);
  });
});

const login = (user: string) => ({ user, password: "secret" });
const LOGINS = { ...login("all"), logins: new Map(["east", "west"].map((name) => [name, login(name)])) };
const HOSTS = { knownHosts: new Map(Object.entries({ east: ["e1", "e2"], west: ["w1", "w2"] })) };

test.each<[string, string, Partial<GatewayOptions>, string | null]>([
  ["west/2", "west", LOGINS, null],
  ["west/2", "all", LOGINS, "wrong user"],
  ["east/2", "east", LOGINS, null],
  ["east/2", "all", LOGINS, "wrong user"],
  ["east/1", "east", LOGINS, "has the name of this server"],
  ["east/2", "e2", HOSTS, null],
  ["east/2", "w2", HOSTS, "its certificate is for w2"],
  ["east/2", "no entry", { remotes: [WEST] }, "is in this region, which is not in gateways"],
  ["western/1", "no entry", { rejectUnknown: true }, "(reject_unknown)"],
])("the login of %s (%s) is checked against the entry of its region", (gateway, proof, options, refusal) => {
  const server = new TestServer({ gateway: { identity, remotes: [EAST, WEST], ...options } });
  const peer = server.rawInbound({ hosts: [proof], all: [proof] });
  peer.send(`CONNECT ${JSON.stringify({ gateway, user: proof, pass: "secret" })}`, infoOf(gateway));
  expect(peer.session.ready).toBe(refusal === null);
  if (refusal !== null) expect(server.logged(refusal)).toHaveLength(1);
});

test("the servers of a region are dialed with the tls block of its entry", () => {
  const context = {} as NonNullable<typeof ALL_CLEAR.gateways>;
  const driver = new Driver(new SystemClock(), { ...ALL_CLEAR, remotes: new Map([["west", context]]) });
  expect(driver.gatewayTls("west/1").context).toBe(context);
  expect(driver.gatewayTls("north/1").context).toBeNull();
});
