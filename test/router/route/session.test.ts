// Routes line by line, in virtual time: the handshake, its refusals, and who hears of whose interest.

import { describe, expect, test } from "bun:test";
import { hash6 } from "../../../src/lib/digest.ts";
import { REFUSED_DIAL } from "../../support/dial-failure.ts";
import { BytePeer } from "../../support/leaf-peer.ts";
import { routeInfoOf, SERVER_ID, SERVER_NAME, TestServer } from "../../support/test-server.ts";

const CONNECT = 'CONNECT {"name":"NB","cluster":"A"}';

describe("another server connects", () => {
  test("it gets INFO at once, and all interest after its own INFO", () => {
    const server = new TestServer({ route: {} });
    const client = server.client({ user: "a", pass: "a" });
    client.send("SUB orders.* 1", "SUB jobs workers 2", "SUB jobs workers 3");
    const peer = server.rawRoute();
    expect(peer.receivedRaw()).toMatch(
      /^INFO \{"server_id":"NISTHMUS[^\n]*"cluster":"A","lnoc":true[^\n]*\}\r\n$/,
    );
    peer.send(CONNECT);
    expect(peer.received()).toEqual([]);
    peer.send(INFO());
    expect(peer.received().sort()).toEqual(["RS+ ACC jobs workers 2", "RS+ ACC orders.*"]);
    client.send("UNSUB 3", "SUB orders.* 4", "UNSUB 2", "UNSUB 1", "UNSUB 4");
    expect(peer.received()).toEqual(["RS+ ACC jobs workers 1", "RS- ACC jobs workers", "RS- ACC orders.*"]);
  });

  const REFUSALS: readonly (readonly [what: string, lines: string[], answer: string, reason: string])[] = [
    ["a message first", ["RMSG ACC a 1", "x"], "Authorization Violation", "Authentication Failure"],
    ["INFO first", [INFO()], "Authorization Violation", "Authentication Failure"],
    ["a client", ['CONNECT {"lang":"go"}'], "attempted to connect to route port", "Incorrect Port"],
    [
      "a gateway",
      ['CONNECT {"gateway":"G"}'],
      'Rejecting connection from gateway "G" on the Route port',
      "Wrong Gateway",
    ],
    [
      "another cluster",
      ['CONNECT {"cluster":"B"}'],
      'Rejecting connection, cluster name "B" does not match "A"',
      "Cluster Name Conflict",
    ],
    [
      "a reserved name",
      ['CONNECT {"cluster":"_"}'],
      'Rejecting connection, cluster name "_" is reserved',
      "Cluster Name Conflict",
    ],
    [
      "a dedicated route",
      [CONNECT, INFO({ route_account: "ACC" })],
      'Not possible to have a dedicated route for account "ACC" between those servers',
      "Protocol Violation",
    ],
    ["a wrong number of arguments", [CONNECT, INFO(), "LS+ E ACC a b"], "", "Protocol Violation"],
    ["an unknown verb", [CONNECT, INFO(), "SUB a 1"], "Unknown Protocol Operation", "Parse Error"],
  ];
  test.each(REFUSALS)("%s is refused", (_, lines, answer, reason) => {
    const server = new TestServer({ route: {} });
    const peer = server.rawRoute();
    peer.received();
    peer.send(...lines);
    expect(peer.received()).toEqual(answer === "" ? [] : [`-ERR '${answer}'`]);
    expect(peer.ended as string).toBe(reason);
  });

  test("a wrong password is refused, and a silent connection is closed after two seconds", () => {
    const server = new TestServer({ route: { user: "r", password: "secret" } });
    const [wrong, silent] = [server.rawRoute(), server.rawRoute()];
    wrong.send('CONNECT {"cluster":"A","user":"r","pass":"x"}');
    expect(wrong.received().at(-1)).toBe("-ERR 'Authorization Violation'");
    server.wait(2_000);
    expect(silent.ended).toBe("Authentication Timeout");
  });

  test("a second server with the same name is refused, and the log says what to do", () => {
    const server = new TestServer({ route: {} });
    const peer = server.rawRoute();
    peer.send(CONNECT, INFO({ server_name: SERVER_NAME }));
    expect(peer.ended).toBe("Duplicate Server Name");
    expect(server.logged("give each server its own server_name")).toHaveLength(1);
  });
});

describe("compression", () => {
  const route = { compression: { mode: "s2_fast", rttThresholdsMillis: [10, 50, 100] } } as const;
  const asks = INFO({ compression: "s2_fast" });
  const [infoAgain, interest] = [expect.stringMatching(/^INFO .*"compression":"s2_fast"/), "RS+ ACC a"];

  test("both ends send INFO again, and the other server may send all its interest immediately afterwards", () => {
    const server = new TestServer({ route });
    server.client({ user: "a", pass: "a" }).send("SUB a 1");
    const peer = server.rawRoute();
    peer.received();
    const end = new BytePeer(peer);
    peer.send(CONNECT, asks);
    expect(end.received()).toEqual([infoAgain]);
    end.send(asks, ...Array.from({ length: 3_000 }, (_, i) => `RS+ ACC a.subject.${i}`));
    expect(end.received()).toEqual([interest]);
    expect(peer.session.interest.count).toBe(3_000);
  });

  test("the server that dials writes nothing between its first INFO and the compressed answer", () => {
    const urls = [{ host: "b", port: 6222, user: null, password: null }];
    const server = new TestServer({ route: { ...route, urls } });
    server.client({ user: "a", pass: "a" }).send("SUB a 1");
    server.core.start(server.now);
    const peer = server.rawRoute(server.routeDials.shift()!);
    expect(peer.received()).toEqual([expect.stringMatching(/^CONNECT /)]);
    const end = new BytePeer(peer);
    peer.send(asks);
    expect(end.takeLines()).toEqual([infoAgain]);
    server.wait(1_000);
    expect(end.takeBytes()).toHaveLength(0);
    end.send(asks);
    expect(end.received()).toEqual([infoAgain, interest]);
  });

  test("an unknown mode is refused", () => {
    const peer = new TestServer({ route }).rawRoute();
    peer.received();
    peer.send(CONNECT, INFO({ compression: "zstd" }));
    expect(peer.received()).toEqual(["-ERR 'unsupported route compression mode \"zstd\"'"]);
  });

  test("is negotiated before a dedicated route is refused: nats-server does not try again after INFO", () => {
    const peer = new TestServer({ route }).rawRoute();
    peer.received();
    const end = new BytePeer(peer);
    const dedicated = INFO({ compression: "s2_fast", route_account: "ACC" });
    peer.send(CONNECT, dedicated);
    expect(end.received()).toEqual([infoAgain]);
    end.send(dedicated);
    expect(end.received()).toEqual([expect.stringMatching(/^-ERR 'Not possible to have a dedicated route/)]);
  });
});

describe("interest and messages", () => {
  test("interest of another server goes to regions and leaf nodes, and not to a third server", () => {
    const server = new TestServer({ route: {}, gateway: {} });
    const [one, two] = [server.route("B"), server.route("C")];
    const spoke = server.spoke("E", { user: "a", pass: "a" });
    const region = server.inbound("R");
    region.received();
    one.send("RS+ ACC orders.eu", "LS+ E ACC orders.us", "LS+ F ACC orders.ap");
    expect(region.received()).toEqual(["RS+ ACC orders.eu", "RS+ ACC orders.us", "RS+ ACC orders.ap"]);
    expect(spoke.received()).toEqual(["LS+ orders.eu", "LS+ orders.ap"]);
    expect(two.received().filter((line) => line.startsWith("RS"))).toEqual([]);
    one.disconnect();
    server.wait(100);
    expect(region.received().sort()).toEqual(["RS- ACC orders.ap", "RS- ACC orders.eu", "RS- ACC orders.us"]);
    expect(spoke.received().sort()).toEqual(["LS- orders.ap", "LS- orders.eu"]);
  });

  test("leaf nodes are advertised with their cluster, and their messages carry it", () => {
    const server = new TestServer({ route: {} });
    const peer = server.route("B");
    const named = server.spoke("E", { user: "a", pass: "a" });
    const nameless = server.spoke("", { user: "a", pass: "a", name: "n", cluster: "" });
    peer.received();
    named.send("LS+ a", "LS+ q crew 2");
    nameless.send("LS+ a");
    expect(peer.received()).toEqual(["LS+ E ACC a", "LS+ E ACC q crew 2", "LS+ _ ACC a"]);
    peer.send("RS+ ACC b", "LS+ E ACC c", "RS+ ACC w crew 1");
    named.received();
    named.send(
      "LMSG b r 2",
      "hi",
      "LMSG c 2",
      "no",
      "LMSG w | crew 1",
      "x",
      "HMSG b 12 13",
      "NATS/1.0",
      "",
      "!",
    );
    expect(peer.received()).toEqual([
      ...["LMSG E ACC b r 0 2", "hi", "LMSG E ACC w | crew  0 1".replace("  ", " "), "x"],
      ...["LMSG E ACC b 12 13", "NATS/1.0", "", "!"],
    ]);
    nameless.send("LMSG b 2", "hi");
    expect(peer.received()).toEqual(["LMSG _ ACC b 0 2", "hi"]);
    peer.send("LMSG E ACC a 0 2", "ho");
    expect(named.received()).toEqual([]);
    expect(nameless.received().filter((line) => !line.startsWith("LS"))).toEqual(["LMSG a 2", "ho"]);
  });

  test("interest of a leaf node cluster with an overlong name is ignored", () => {
    const server = new TestServer({ route: {} });
    const peer = server.route("B");
    peer.received();
    peer.send(`LS+ ${"x".repeat(1_025)} ACC a`, `LS+ ${"x".repeat(1_024)} ACC b`);
    const client = server.client({ user: "a", pass: "a" });
    client.send("PUB a 1", "1", "PUB b 1", "2");
    expect(peer.received().filter((line) => /^\d$/.test(line))).toEqual(["2"]);
  });

  test("a message from a route is not forwarded to another route or to a region", () => {
    const server = new TestServer({ route: {}, gateway: {} });
    const [one, two] = [server.route("B"), server.route("C")];
    const region = server.outbound("R");
    two.send("RS+ ACC a");
    region.send("RS+ ACC a");
    const client = server.client({ user: "a", pass: "a" });
    client.send("SUB a 1");
    for (const peer of [one, two, region]) peer.received();
    one.send("RMSG ACC a 2", "hi", "RMSG GONE a 2", "hi");
    expect(client.received()).toEqual(["MSG a 1 2", "hi"]);
    expect([two.received(), region.received()]).toEqual([[], []]);
  });

  test("permissions filter interest and messages in both directions", () => {
    const rule = (...allow: string[]) => ({ allow, deny: [] });
    const server = new TestServer({ route: { import: rule("in.>"), export: rule("out.>") } });
    const client = server.client({ user: "a", pass: "a" });
    client.send("SUB in.a 1", "SUB out.a 2", "SUB > 3");
    const peer = server.rawRoute();
    peer.received();
    peer.send(CONNECT, INFO());
    expect(peer.received().sort()).toEqual(["RS+ ACC >", "RS+ ACC in.a"]);
    peer.send("RS+ ACC in.b", "RS+ ACC out.b", "RS+ ACC *.b");
    client.send("PUB in.b 1", "x", "PUB out.b 1", "y");
    expect(peer.received()).toEqual(["RMSG ACC out.b 1", "y"]);
    client.received();
    peer.send("RMSG ACC in.c 1", "x", "RMSG ACC out.c 1", "y");
    expect(client.received()).toEqual(["MSG in.c 3 1", "x"]);
  });

  test.each([
    { allow: null, deny: ["secret"] },
    { allow: ["open"], deny: [] },
  ])("permissions %j apply to the subject behind the prefix of a routed reply", (rule) => {
    const server = new TestServer({ route: { import: rule, export: rule } });
    const client = server.client({ user: "a", pass: "a" });
    client.send("SUB > 1");
    const peer = server.route("B");
    const replies = (id: string) =>
      ["secret", "open"].map((subject) => `RMSG ACC _GR_.${hash6("A")}.${hash6(id)}.${subject} 1\r\nx`);
    client.received();
    peer.send(...replies(SERVER_ID));
    expect(client.received()).toEqual(["MSG open 1 1", "x"]);
    const region = server.inbound("R");
    peer.received();
    region.send(...replies("NB"));
    expect(peer.received().join("\r\n")).toBe(replies("NB")[1]!);
  });

  test("servers before 2.10 do not name the cluster when interest of leaf nodes ends", () => {
    const server = new TestServer({ route: {} });
    const peer = server.route("B", { ln: undefined, lnocu: undefined });
    const spoke = server.spoke("E", { user: "a", pass: "a" });
    peer.received();
    spoke.send("LS+ a", "LS- a");
    expect(peer.received()).toEqual(["LS+ E ACC a", "LS- ACC a"]);
    spoke.received();
    peer.send("LS+ F ACC b", "LS- ACC b");
    expect(spoke.received()).toEqual(["LS+ b", "LS- b"]);
  });
});

describe("a URL that leads to the server itself", () => {
  const dialsOf = (host: string): TestServer => {
    const urls = [{ host, port: 6222, user: null, password: null }];
    const server = new TestServer({ route: { urls } });
    server.core.start(server.now);
    return server;
  };
  const reachesItself = (server: TestServer): void => {
    const peer = server.rawRoute(server.routeDials.shift()!);
    peer.send(INFO({ server_id: SERVER_ID, server_name: SERVER_NAME }));
    expect(peer.ended).toBe("Duplicate Route");
  };

  test("is not dialed again if it is an address", () => {
    const server = dialsOf("10.0.0.1");
    reachesItself(server);
    server.wait(120_000);
    expect(server.routeDials).toEqual([]);
  });

  test("is dialed again if it is a name, which can have the addresses of other servers too", () => {
    const server = dialsOf("routes.example.com");
    reachesItself(server);
    server.wait(0);
    // This time without the address that is known.
    expect(server.routeDials.map(({ ownAddresses }) => ownAddresses.size)).toEqual([1]);
    reachesItself(server);
    server.wait(29_000);
    expect(server.routeDials).toEqual([]);
    server.wait(1_000);
    const other = server.rawRoute(server.routeDials.shift()!);
    other.send(INFO());
    expect(other.session.ready).toBe(true);
    expect(server.log.filter((line) => /route/i.test(line) && !line.startsWith("debug"))).toHaveLength(1);
  });
});

describe("a route pool", () => {
  const route = { poolSize: 3, dedicated: new Set(["$SYS", "ACC2"]) };
  const from = (server: TestServer, info: object) => {
    const peer = server.rawRoute();
    peer.received();
    peer.send(CONNECT, INFO({ route_pool_size: 3, ...info }));
    return peer;
  };
  const dialed = (server: TestServer) => {
    const peer = server.rawRoute(server.routeDials.shift()!);
    peer.send(INFO({ route_pool_size: 3 }), "PING");
    server.wait(0);
    return peer;
  };

  test("each connection carries its accounts, and a dedicated one does not name them", () => {
    const server = new TestServer({ route });
    const [one, two] = ["a", "b"].map((user) => server.client({ user, pass: user }));
    const peers = [{}, { route_pool_idx: 1 }, { route_account: "ACC2" }].map((info) => from(server, info));
    for (const client of [one!, two!]) client.send("SUB s 1", "SUB q crew 2");
    expect(peers.map((peer) => peer.received())).toEqual([
      [],
      ["RS+ ACC s", "RS+ ACC q crew 1"],
      ["RS+ s", "RS+ q crew 1"],
    ]);
    peers[1]!.send("RS+ ACC out", "RMSG ACC s 2", "hi");
    peers[2]!.send("LS+ E out", "LS- E out", "RS+ out", "RS+ work crew 2", "RMSG q | crew 2", "ho");
    expect([one!.received(), two!.received()]).toEqual([
      ["MSG s 1 2", "hi"],
      ["MSG q 2 2", "ho"],
    ]);
    for (const client of [one!, two!]) client.send("PUB out 1", "x", "PUB work 1", "y");
    expect(peers.map((peer) => peer.received())).toEqual([
      [],
      ["RMSG ACC out 1", "x"],
      ["RMSG out 1", "x", "RMSG work | crew 1", "y"],
    ]);
  });

  test("a connection that does not exist on both sides is refused", () => {
    const server = new TestServer({ route });
    const refused = [{ route_pool_idx: 3 }, { route_account: "ACC" }].map((info) => from(server, info));
    expect(refused.map((peer) => peer.received())).toEqual([
      ["-ERR 'Invalid route pool index: 3 - pool size is 3'"],
      ["-ERR 'No route for account \"ACC\"'"],
    ]);
    expect(server.logged("set the same cluster.accounts and system_account on both servers")).toHaveLength(1);
  });

  test("the dialing server matches the other server's pool size for as long as the first connection is open", () => {
    const urls = [{ host: "b", port: 6222, user: null, password: null }];
    const server = new TestServer({ route: { ...route, urls } });
    server.core.start(server.now);
    const first = server.rawRoute(server.routeDials.shift()!);
    first.received();
    first.send(INFO({ route_pool_size: 2 }));
    expect(first.received()[0]).toContain('"route_pool_size":2');
    server.wait(0);
    const names = server.routeDials.map(({ name }) => name);
    expect(names).toEqual(["b:6222/1", "b:6222/$SYS", "b:6222/ACC2"]);
    const infos = server.routeDials.splice(0).map((remote) => {
      const peer = server.rawRoute(remote);
      peer.received();
      peer.send(INFO({ route_pool_size: 2 }));
      return peer.received()[0];
    });
    expect(infos).toEqual(
      ['"route_pool_idx":1', '"route_account":"$SYS"', '"route_account":"ACC2"'].map((field) =>
        expect.stringContaining(field),
      ),
    );
    first.disconnect();
    server.wait(1_200);
    expect(server.routeDials.map(({ name }) => name)).toEqual(["b:6222"]);
  });

  test("the accounts' dedicated routes are dialed even if the other server opened the first connection", () => {
    const urls = [{ host: "b", port: 6222, user: null, password: null }];
    const server = new TestServer({ route: { ...route, urls } });
    server.core.start(server.now);
    const ours = server.rawRoute(server.routeDials.shift()!);
    const theirs = from(server, {});
    ours.send(INFO({ route_pool_size: 3 }));
    ours.disconnect();
    server.wait(0);
    const names = server.routeDials.splice(0).map(({ name }) => name);
    expect(names).toEqual(["b:6222/1", "b:6222/2", "b:6222/$SYS", "b:6222/ACC2"]);
    theirs.disconnect();
    server.wait(1_200);
    expect(server.routeDials.map(({ name }) => name)).toEqual(["b:6222"]);
  });

  test("gossip asks a server with a pool to dial a new server for each account with a dedicated route", () => {
    const server = new TestServer({ route });
    const one = from(server, {});
    one.received();
    server.route("C", { isthmus: true });
    const told = one.received().map((line) => JSON.parse(line.slice("INFO ".length)));
    expect(told.map(({ server_id, route_account }) => [server_id, route_account])).toEqual([
      ["NC", undefined],
      ["NC", "$SYS"],
      ["NC", "ACC2"],
    ]);
  });

  test.each([0, 1])("connection %d to a learned server is dialed for as long as another is open", (lost) => {
    const server = new TestServer({ route });
    server.core.start(server.now);
    server.route("C").send(INFO({ ip: "nats-route://b:6222/" }));
    const pool = [dialed(server), dialed(server)];
    server.routeDials.length = 0;
    pool[lost]!.disconnect();
    server.wait(200);
    server.core.routes.dialFailed(server.routeDials.shift()!, REFUSED_DIAL, server.now);
    server.wait(1_200);
    expect(server.routeDials.map(({ slot }) => slot)).toEqual([lost]);
  });

  test("a nats-server's spare connections do not replace one that carries accounts", () => {
    const server = new TestServer({ route });
    for (const index of [0, 2]) from(server, { route_pool_size: 2, route_pool_idx: index });
    expect(server.core.knownServers.cluster.states(server.now + 60_000)[0]!.state).toBe("missing");
  });

  test("a reload that removes a route closes its whole pool, even if the first connection was lost", () => {
    const urls = [{ host: "b", port: 6222, user: null, password: null }];
    const server = new TestServer({ route: { ...route, urls } });
    server.core.start(server.now);
    const [first, second] = [dialed(server), dialed(server)];
    first.disconnect();
    const { options } = server.core;
    server.core.reconfigure({ ...options, route: { ...options.route!, urls: [] } });
    server.settle();
    expect(second.ended).toBe("Configuration Changed");
  });

  // ACC has the index 0 among 1 connection, 1 among 3, and 3 among 5.
  test.each([
    [0, 0],
    [1, 1],
    [5, 3],
  ])("two boxes use the larger pool, or none: the other has %d, and ACC the index %d", (size, index) => {
    const server = new TestServer({ route });
    const peer = from(server, { route_pool_size: size, route_pool_idx: index, isthmus: true });
    server.client({ user: "a", pass: "a" }).send("SUB s 1");
    expect(peer.received()).toContain("RS+ ACC s");
  });

  test.each([0, 2, 4])("a box is missing for as long as connection %d of its pool is", (lost) => {
    const server = new TestServer({ route });
    const slots = [
      ...[0, 1, 2].map((index) => ({ route_pool_idx: index, isthmus: true })),
      ...["$SYS", "ACC2"].map((account) => ({ route_account: account, isthmus: true })),
    ];
    const states = () =>
      server.core.knownServers.cluster.states(server.now + 60_000).map(({ state }) => state);
    for (const slot of slots.toSpliced(lost, 1)) from(server, slot);
    expect(states()).toEqual(["missing"]);
    from(server, slots[lost]!).disconnect();
    expect(states()).toEqual(["missing"]);
    from(server, slots[lost]!);
    expect(states()).toEqual(["up"]);
  });
});

test("only a limited number of servers are dialed, however many a peer announces", () => {
  const server = new TestServer({ route: {} });
  server.core.start(server.now);
  const peer = server.route("B");
  for (let i = 1; i <= 300; i++) peer.send(INFO({ server_id: `N${i}`, ip: `nats-route://127.0.0.1:${i}/` }));
  expect(server.routeDials).toHaveLength(200);
  expect(peer.ended).toBeNull();
});

describe("two connections to one server", () => {
  const two = (id: string, isthmus: boolean) => {
    const server = new TestServer({
      route: { urls: [{ host: "b", port: 6222, user: null, password: null }] },
    });
    server.core.start(server.now);
    const ours = server.rawRoute(server.routeDials.shift()!);
    const theirs = server.rawRoute();
    const info = INFO({ server_id: id, isthmus });
    ours.send(info);
    theirs.send(CONNECT, info);
    return { server, ours, theirs };
  };

  test("between Isthmus servers, the connection that the server with the lower id opened is kept", () => {
    const first = two("NA", true);
    expect([first.ours.ended, first.theirs.ended]).toEqual(["Duplicate Route", null]);
    const last = two("NZ", true);
    expect([last.ours.ended, last.theirs.ended]).toEqual([null, "Duplicate Route"]);
  });

  test("between Isthmus servers, a route that both use is not replaced, whichever id is lower", () => {
    for (const id of ["NA", "NZ"]) {
      const server = new TestServer({
        route: { urls: [{ host: "b", port: 6222, user: null, password: null }] },
      });
      const theirs = server.rawRoute();
      const info = INFO({ server_id: id, isthmus: true });
      theirs.send(CONNECT, info, "PING");
      server.core.start(server.now);
      const ours = server.rawRoute(server.routeDials.shift()!);
      ours.received();
      ours.send(info);
      expect([theirs.ended, ours.ended]).toEqual([null, "Duplicate Route"]);
      expect(ours.received()).toEqual([]);
      // It is dialed again when that route is gone.
      theirs.disconnect();
      server.wait(2_000);
      expect(server.routeDials).toHaveLength(1);
    }
  });

  test("a server is dialed again if the second connection closes before it has taken over", () => {
    const { server, ours, theirs } = two("NA", false);
    for (const peer of [ours, theirs]) peer.disconnect();
    server.wait(2_000);
    expect(server.routeDials).toHaveLength(1);
  });

  test("a nats-server chooses which to keep: the second connection takes over when the first is closed", () => {
    const { server, ours, theirs } = two("NA", false);
    expect([ours.ended, theirs.ended]).toEqual([null, null]);
    theirs.send("RS+ ACC a");
    ours.disconnect();
    server.wait(100);
    const client = server.client({ user: "a", pass: "a" });
    theirs.received();
    client.send("PUB a 2", "hi");
    expect(theirs.received()).toEqual(["RMSG ACC a 2", "hi"]);
  });
});

test("clients, leaf nodes and regions are told of a server that joins, and of one that is about to stop", () => {
  const server = new TestServer({ route: {}, gateway: {} });
  const client = server.client({ protocol: 1 });
  client.send("PING");
  const spoke = server.spoke("E");
  const region = server.inbound("R");
  for (const peer of [client, spoke, region]) peer.received();
  const more = { connect_urls: ["b:4222"], leafnode_urls: ["b:7422"], gateway_url: "b:7222" };
  const peer = server.route("B", more);
  expect(client.receivedRaw()).toContain('"connect_urls":["b:4222"]');
  expect(spoke.receivedRaw()).toContain('"leafnode_urls":["127.0.0.1:7422","b:7422"]');
  expect(region.receivedRaw()).toContain('"gateway_urls":["127.0.0.1:7222","b:7222"]');
  for (const other of [spoke, region]) other.received();
  peer.send(INFO({ ...more, ldm: true }));
  expect(client.receivedRaw()).not.toContain("connect_urls");
  peer.send(INFO({ ...more, ldm: true }));
  for (const other of [client, spoke, region]) expect(other.received()).toEqual([]);
  server.core.lameDuck({ durationMillis: 1_000, gracePeriodMillis: 100 }, server.now, () => {});
  expect(peer.receivedRaw()).toContain('"ldm":true');
});

/** The INFO of server B. */
function INFO(more: object = {}): string {
  return `INFO ${JSON.stringify({
    server_id: "NB",
    server_name: "B",
    host: "b",
    port: 6222,
    headers: true,
    cluster: "A",
    lnoc: true,
    lnocu: true,
    ln: true,
    ...more,
  })}`;
}

test("a reload closes an accepted route whose login fails, and no solicited route", () => {
  const urls = [{ host: "10.0.0.3", port: 6222, user: null, password: null }];
  const server = new TestServer({ route: { user: "r", password: "one", urls } });
  server.core.start(server.now);
  const [accepted, solicited] = [server.rawRoute(), server.rawRoute(server.routeDials[0]!)];
  accepted.send('CONNECT {"name":"NB","cluster":"A","user":"r","pass":"one"}', routeInfoOf("B"));
  solicited.send(routeInfoOf("C"));
  expect(server.core.routes.ready).toHaveLength(2);
  const { options } = server.core;
  server.core.reconfigure({ ...options, route: { ...options.route!, password: "two" } });
  server.settle();
  expect(accepted.received().at(-1)).toBe("-ERR 'Authorization Violation'");
  expect([accepted.ended, solicited.ended]).toEqual(["Authentication Failure", null]);
});
