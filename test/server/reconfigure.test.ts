// A configuration change at run time: connections that are still allowed are not affected, and others are
// closed.

import { expect, test } from "bun:test";
import type { CoreOptions } from "../../src/server/options.ts";
import { complete, leafInfoOf, readable, start, TestServer, url } from "../support/test-server.ts";

function reconfigure(server: TestServer, change: (options: CoreOptions) => Partial<CoreOptions>): void {
  server.core.reconfigure({ ...server.core.options, ...change(server.core.options) });
  server.settle();
}

const remote = (name: string) => ({ name, urls: [url(name.toLowerCase())] });

test("the INFO for the next gateway shows that a login is required now", () => {
  const server = new TestServer();
  expect(server.rawInbound().receivedRaw()).not.toContain("auth_required");
  reconfigure(server, ({ gateway }) => ({
    gateway: {
      ...gateway!,
      user: "u",
      password: "p",
      identity: { ...gateway!.identity, authRequired: true },
    },
  }));
  expect(server.rawInbound().receivedRaw()).toContain('"auth_required":true');
});

test("an added gateway is dialed, a removed one is disconnected, and others stay connected", () => {
  const server = new TestServer({ gateway: { remotes: [remote("B"), remote("C")] } });
  const b = server.outbound("B");
  const c = server.outbound("C");
  const fromC = server.inbound("C");
  b.send(start("B", "$G"), "RS+ $G x", complete("B", "$G"));
  const client = server.client();
  reconfigure(server, ({ gateway }) => ({ gateway: { ...gateway!, remotes: [remote("B"), remote("D")] } }));
  expect([b.ended, c.ended, fromC.ended]).toEqual([null, "Configuration Changed", "Configuration Changed"]);
  expect(server.dials.map(({ remote: name }) => name)).toEqual(["D"]);
  client.send("PUB x 1", "1");
  expect(b.received()).toEqual(["RMSG $G x 1", "1"]);
  server.wait(10_000);
  expect([...server.core.remotes!.all.keys()]).toEqual(["B", "D"]);
});

test("added URLs leave the connection open, and are used after it is lost", () => {
  const server = new TestServer({ gateway: { remotes: [remote("B")] } });
  const b = server.outbound("B");
  const moved = { name: "B", urls: [url("elsewhere")] };
  reconfigure(server, ({ gateway }) => ({ gateway: { ...gateway!, remotes: [moved] } }));
  expect(b.ended).toBeNull();
  b.disconnect();
  server.wait(1_200);
  const first = server.dials[0]!.url.host;
  server.failDial("B");
  // The region itself still announces its earlier URL.
  expect([first, server.dials[0]!.url.host].sort()).toEqual(["b", "elsewhere"]);
});

test("a discovered gateway becomes an explicit one when it is configured", () => {
  const server = new TestServer();
  const b = server.outbound("B");
  expect(server.core.remotes!.all.get("B")!.explicit).toBe(false);
  reconfigure(server, ({ gateway }) => ({ gateway: { ...gateway!, remotes: [remote("B")] } }));
  expect([b.ended, server.core.remotes!.all.get("B")!.explicit]).toEqual([null, true]);
});

test("an added account is announced to gateways, and its users can log in", () => {
  const server = new TestServer();
  const dialer = server.inbound("B");
  dialer.received();
  dialer.send("RMSG NEW x 1", "!");
  expect(dialer.received()).toEqual(["A- NEW"]);
  reconfigure(server, ({ accounts }) => ({
    accounts: {
      ...accounts,
      names: [...accounts.names, "NEW"],
      users: [...accounts.users, { user: "n", password: "n", account: "NEW" }],
    },
  }));
  expect(readable(dialer.received())).toEqual(["start NEW", "complete NEW"]);
  const client = server.client({ user: "n", pass: "n" });
  client.send("SUB x 1");
  expect(dialer.received()).toEqual(["RS+ NEW x"]);
  dialer.send("RMSG NEW x 1", "!");
  expect(client.received()).toEqual(["MSG x 1 1", "!"]);
});

test("connections are closed if their user is changed or removed, or their account is removed", () => {
  const server = new TestServer();
  const [a, b, g] = ["a", "b", "g"].map((user) => server.client({ user, pass: user }));
  const unauthenticated = server.rawClient();
  reconfigure(server, ({ accounts }) => ({
    accounts: {
      ...accounts,
      names: ["$G", "ACC"],
      users: [
        { user: "g", password: "g", account: "$G" },
        { user: "a", password: "other", account: "ACC" },
      ],
    },
  }));
  expect([a!.ended, b!.ended, g!.ended, unauthenticated.ended]).toEqual([
    "Authentication Failure",
    "Configuration Changed",
    null,
    null,
  ]);
  expect(a!.received().at(-1)).toBe("-ERR 'Authorization Violation'");
});

test("an added hub is dialed, a removed one is disconnected, and others stay connected", () => {
  const hub = (host: string) => ({
    urls: [{ scheme: "nats" as const, host, port: 7422, path: "", user: null, password: null }],
  });
  const server = new TestServer({ leaf: { remotes: [hub("one"), hub("two")] } });
  const one = server.hub("one");
  const two = server.hub("two");
  const [first] = server.core.options.leaf!.remotes;
  const added = { ...first!, index: 0, ...hub("three") };
  reconfigure(server, ({ leaf }) => ({ leaf: { ...leaf!, remotes: [added, { ...first!, index: 1 }] } }));
  expect([one.ended, two.ended]).toEqual([null, "Configuration Changed"]);
  expect(server.leafDials.map(({ url: { host } }) => host)).toEqual(["three"]);
  expect(server.core.leafs!.remotes.all.map(({ options }) => options.index)).toEqual([0, 1]);
});

test("a hub that is removed during the dial is disconnected after it", () => {
  const server = new TestServer({ leaf: { remotes: [{}] } });
  server.core.start(server.now);
  reconfigure(server, ({ leaf }) => ({ leaf: { ...leaf!, remotes: [] } }));
  const hub = server.rawHub();
  hub.send(leafInfoOf("hub"));
  expect([hub.ended, hub.received()]).toEqual(["Configuration Changed", []]);
});

test("leaf nodes are closed if their user is changed, and others stay connected", () => {
  const users = [
    { user: "x", password: "x", account: null },
    { user: "y", password: "y", account: null },
  ];
  const server = new TestServer({
    leaf: { listen: { authorization: { users, nkey: null, account: null } } },
  });
  const x = server.spoke("x", { user: "x", pass: "x" });
  const y = server.spoke("y", { user: "y", pass: "y" });
  reconfigure(server, ({ leaf }) => {
    const authorization = {
      users: [{ ...users[0]!, password: "new" }, users[1]!],
      nkey: null,
      account: null,
    };
    return { leaf: { ...leaf!, listen: { ...leaf!.listen!, authorization } } };
  });
  expect([x.ended, y.ended]).toEqual(["Authentication Failure", null]);
});

test("new limits and intervals apply to open connections, and clients receive the new max_payload", () => {
  const server = new TestServer();
  const [modern, old] = [server.rawClient(), server.rawClient()];
  modern.send('CONNECT {"protocol":1,"verbose":false,"user":"g","pass":"g"}', "PING");
  old.send('CONNECT {"protocol":0,"verbose":false,"user":"g","pass":"g"}', "PING");
  for (const client of [modern, old]) client.received();
  reconfigure(server, ({ client }) => ({
    client: { ...client, maxPayload: 10, maxSubscriptions: 1, pendingMax: 777, pingMillis: 300, pingMax: 1 },
  }));
  const [info, ...more] = modern.received();
  expect([JSON.parse(info!.slice("INFO ".length)).max_payload, more]).toEqual([10, []]);
  expect(old.received()).toEqual([]);
  expect(modern.session.egress.pendingMax).toBe(777);
  modern.send("SUB a 1", "SUB b 2");
  expect(modern.received()).toEqual(["-ERR 'maximum subscriptions exceeded'"]);
  expect(old.session.deadline).toBe(server.now + 300);
  modern.send("PUB a 11");
  expect(modern.received()).toEqual(["-ERR 'Maximum Payload Violation'"]);
});

test("new limits apply to open gateway and leaf node connections too", () => {
  const server = new TestServer({ leaf: { remotes: [{}] } });
  const [outbound, inbound, leaf] = [server.outbound("B"), server.inbound("B"), server.spoke("edge")];
  reconfigure(server, ({ gateway, leaf: of }) => ({
    gateway: { ...gateway!, pendingMax: 70_000 },
    leaf: { ...of!, limits: { ...of!.limits, pendingMax: 80_000 } },
  }));
  expect([outbound, inbound].map(({ session }) => session.egress.pendingMax)).toEqual([70_000, 70_000]);
  expect(leaf.session.egress.pendingMax).toBe(80_000);
});

test("an account's lower limits still apply after a reload, and clients receive them in INFO", () => {
  const server = new TestServer();
  const small = { subs: 2, payload: 20, connections: -1, leafs: -1 };
  reconfigure(server, ({ accounts }) => ({ accounts: { ...accounts, bounds: new Map([["ACC", small]]) } }));
  const client = server.client({ user: "a", pass: "a", protocol: 1 });
  client.send("SUB a 1", "SUB b 2", "PING");
  expect(client.received().find((line) => line.startsWith("INFO"))).toContain('"max_payload":20,');
  reconfigure(server, ({ client: of }) => ({ client: { ...of, maxPayload: 1_000, maxSubscriptions: 1 } }));
  expect(client.received().map((line) => /"max_payload":\d+/.exec(line)?.[0])).toEqual(['"max_payload":20']);
  expect(client.ended).toBeNull();
  client.send("SUB c 3", "PUB a 21");
  expect(client.received()).toEqual([
    "-ERR 'maximum subscriptions exceeded'",
    "-ERR 'Maximum Payload Violation'",
  ]);
});

test("routes whose login is no longer valid are closed, and one that this server opened stays", () => {
  const urls = [{ host: "c", port: 6222, user: null, password: null }];
  const server = new TestServer({ route: { user: "r", password: "one", urls } });
  server.core.start(server.now);
  const login = { user: "r", pass: "one" };
  const [accepted, dialed] = [server.rawRoute(), server.rawRoute(server.routeDials.shift()!)];
  accepted.send(`CONNECT ${JSON.stringify({ cluster: "A", ...login })}`);
  for (const [name, peer] of Object.entries({ B: accepted, C: dialed }))
    peer.send(`INFO ${JSON.stringify({ server_id: `N${name}`, server_name: name, cluster: "A" })}`);
  const change = (password: string) =>
    reconfigure(server, ({ route }) => ({ route: { ...route!, password } }));
  change("one");
  expect([accepted.ended, dialed.ended]).toEqual([null, null]);
  accepted.received();
  change("two");
  expect([accepted.ended, dialed.ended]).toEqual(["Authentication Failure", null]);
  expect(accepted.received()).toEqual(["-ERR 'Authorization Violation'"]);
});

test.each([
  ["password", { password: "two" }, "Authentication Failure"],
  ["permissions", { import: { allow: ["public"], deny: [] } }, "Configuration Changed"],
] as const)(
  "a route that delays its INFO until after a reload does not keep the old %s",
  (_, keys, ended) => {
    const server = new TestServer({ route: { user: "r", password: "one" } });
    const peer = server.rawRoute();
    peer.send(`CONNECT ${JSON.stringify({ cluster: "A", user: "r", pass: "one" })}`);
    reconfigure(server, ({ route }) => ({ route: { ...route!, ...keys } }));
    peer.send(`INFO ${JSON.stringify({ server_id: "NB", server_name: "B", cluster: "A" })}`);
    expect(peer.ended).toBe(ended);
  },
);
