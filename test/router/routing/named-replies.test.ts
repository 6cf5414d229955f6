// A peer may name any subject as its reply, behind any routing prefix. That takes no message from others.

import { expect, test } from "bun:test";
import type { DirectionRules } from "../../../src/access/border/rules.ts";
import { hash4, hash6 } from "../../../src/lib/digest.ts";
import { complete, start, TestServer } from "../../support/test-server.ts";

const prefixOf = (region: string): string => `_GR_.${hash6(region)}.dddddd.`;
const PREFIXES = {
  "of no cluster": prefixOf("nobody"),
  "in the old form": `$GR.${hash4("nobody")}.`,
  "of its own": prefixOf("B"),
  "of another region": prefixOf("D"),
};

/** A sidecar without rules. The region C wants `subject`; B and D want nothing. */
function regions(subject = "orders.new") {
  const server = new TestServer({ leaf: { remotes: [{}] }, fastPath: true });
  const hub = server.hub("east");
  const [, toC, toD] = ["B", "C", "D"].map((name) => {
    const peer = server.outbound(name);
    peer.send(start(name, "$G"), ...(name === "C" ? [`RS+ $G ${subject}`] : []), complete(name, "$G"));
    return peer;
  });
  hub.send("LS+ svc", "LS+ orders.new");
  return { server, hub, toC: toC!, toD: toD!, fromB: server.inbound("B"), fromC: server.inbound("C") };
}

const messages = (peer: { received(): string[] }): string[] =>
  peer.received().filter((line) => /^[LR]?MSG /.test(line));

test.each(Object.entries(PREFIXES))("a region's reply with a prefix %s diverts no subject", (_, prefix) => {
  const { server, hub, toC, toD, fromB, fromC } = regions();
  const client = server.client();
  client.send("SUB orders.new 1");
  fromB.send(`RMSG $G svc ${prefix}orders.new 0\r\n`);
  hub.send("LMSG orders.new 0\r\n");
  expect([messages(toC), messages(toD)]).toEqual([["RMSG $G orders.new 0"], []]);
  expect(messages(client)).toHaveLength(1);
  hub.received();
  // It is not taken for the response that comes back.
  fromC.send("RMSG $G orders.new 0\r\n");
  expect(messages(hub)).toEqual(["LMSG orders.new 0"]);
});

test("a prefix that does not name the sender leaves no state, also for an inbox", () => {
  const { hub, toC, toD, fromB } = regions("_INBOX.c.1");
  hub.received();
  fromB.send(`RMSG $G svc ${prefixOf("D")}_INBOX.c.1 0\r\n`);
  fromB.send(`RMSG $G svc ${prefixOf("B")}${prefixOf("D")}_INBOX.c.1 0\r\n`);
  expect(hub.received().filter(Boolean)).toEqual(Array(2).fill("LMSG svc _INBOX.c.1 0"));
  hub.send("LMSG _INBOX.c.1 0\r\n");
  expect([messages(toC), messages(toD)]).toEqual([["RMSG $G _INBOX.c.1 0"], []]);
});

test("a leaf node cannot divert a subject by naming it as a routed reply", () => {
  const { server, hub, toC } = regions();
  server.spoke("edge").send(`LMSG svc ${prefixOf("nobody")}orders.new 0\r\n`);
  hub.send("LMSG orders.new 0\r\n");
  expect(messages(toC)).toEqual(["RMSG $G orders.new 0"]);
});

test.each(["connected", "not connected"])(
  "a region under an allow list that is %s cannot divert the messages of an edge server",
  (state) => {
    const allow = [{ name: "rule", permission: { allow: ["public.>"], deny: [] } }];
    const others = { in: allow, out: allow, accounts: null, accountsName: "" };
    const server = new TestServer({ gateway: { rules: { others, remotes: new Map() } }, fastPath: true });
    const toB = state === "connected" ? server.outbound("B") : null;
    toB?.send(start("B", "$G"), complete("B", "$G"));
    const [edge, watcher] = [server.spoke("edge"), server.client()];
    edge.send("LS+ public.svc");
    watcher.send("SUB public.news 1");
    server.inbound("B").send(`RMSG $G public.svc ${prefixOf("B")}public.news 0\r\n`);
    // An edge server would publish its client's next message on `public.news` under this reply.
    expect(messages(edge)).toEqual(["LMSG public.svc public.news 0"]);
    edge.send("LMSG public.news 0\r\n");
    expect(messages(watcher)).toEqual(["MSG public.news 1 0"]);
    if (toB !== null) expect(messages(toB)).toEqual([`RMSG $G ${prefixOf("B")}public.news 0`]);
  },
);

test("a region under an allow list cannot divert the messages of an edge server through a stream import", () => {
  const allow = [{ name: "rule", permission: { allow: ["public.>"], deny: [] } }];
  const others = { in: allow, out: allow, accounts: null, accountsName: "" };
  const streams = [{ account: "$G", subject: "public.svc", to: "public.svc" }];
  const server = new TestServer({
    gateway: { rules: { others, remotes: new Map() } },
    traffic: [{ account: "ACC", streams, services: [], mappings: [] }],
    fastPath: true,
  });
  const toB = server.outbound("B");
  toB.send(start("B", "ACC"), complete("B", "ACC"));
  const login = { user: "a", pass: "a" };
  const [edge, watcher] = [server.spoke("edge", login), server.client(login)];
  edge.send("LS+ public.svc");
  watcher.send("SUB public.news 1");
  server.inbound("B").send(`RMSG $G public.svc ${prefixOf("B")}public.news 0\r\n`);
  expect(messages(edge)).toEqual(["LMSG public.svc public.news 0"]);
  edge.send("LMSG public.news 0\r\n");
  expect(messages(watcher)).toEqual(["MSG public.news 1 0"]);
  // As with an importing client, a response follows the prefix only if nobody else wants it.
  watcher.send("UNSUB 1");
  edge.send("LMSG public.news 0\r\n");
  expect(messages(toB)).toEqual([`RMSG ACC ${prefixOf("B")}public.news 0`]);
});

test.each([
  ["a leaf node", prefixOf("nobody")],
  ["a leaf node", prefixOf("B") + prefixOf("nobody")],
  ["a region", prefixOf("B")],
  ["a region", prefixOf("nobody") + prefixOf("nobody")],
])("%s cannot divert the messages of another account's edge server with the prefix %s", (sender, prefix) => {
  const streams = [{ account: "$G", subject: "public.svc", to: "public.svc" }];
  const server = new TestServer({ traffic: [{ account: "ACC", streams, services: [], mappings: [] }] });
  server.outbound("B");
  const edge = server.spoke("edge", { user: "a", pass: "a" });
  edge.send("LS+ public.svc");
  const [peer, verb] =
    sender === "a region" ? [server.inbound("B"), "RMSG $G"] : [server.spoke("other"), "LMSG"];
  peer.send(
    `${verb} public.svc ${prefix}secret.news 0\r\n`,
    `${verb} public.svc ${prefixOf("B")}_INBOX.a 0\r\n`,
  );
  expect(messages(edge)).toEqual([
    "LMSG public.svc secret.news 0",
    `LMSG public.svc ${prefixOf("B")}_INBOX.a 0`,
  ]);
});

test.each(["under an allow list", "denied"])(
  "a region cannot divert the messages of an edge server in an importing account that is %s",
  (state) => {
    const allow = [{ name: "rule", permission: { allow: ["public.>"], deny: [] } }];
    const accounts = new Map<string, DirectionRules>([["$G", { in: [], out: [] }]]);
    if (state !== "denied") accounts.set("ACC", { in: allow, out: allow });
    const others = { in: [], out: [], accounts, accountsName: "accounts" };
    const streams = [{ account: "$G", subject: "public.svc", to: "public.svc" }];
    const server = new TestServer({
      gateway: { rules: { others, remotes: new Map() } },
      traffic: [{ account: "ACC", streams, services: [], mappings: [] }],
      fastPath: true,
    });
    server.outbound("B");
    const edge = server.spoke("edge", { user: "a", pass: "a" });
    edge.send("LS+ public.svc");
    server.inbound("B").send(`RMSG $G public.svc ${prefixOf("B")}public.news 0\r\n`);
    expect(messages(edge)).toEqual(["LMSG public.svc public.news 0"]);
  },
);

test("a route cannot divert a subject by naming it as a routed reply", () => {
  const server = new TestServer({ route: {} });
  const [service, watcher] = [server.client(), server.client()];
  service.send("SUB svc 1");
  watcher.send("SUB orders.new 1");
  server.route("other").send(`RMSG $G svc ${prefixOf("nobody")}orders.new 0\r\n`);
  service.send("PUB orders.new 0\r\n");
  expect(messages(watcher)).toEqual(["MSG orders.new 1 0"]);
});

/** A server on which the account ACC imports `public.svc` from the global account. */
function importing(): TestServer {
  const streams = [{ account: "$G", subject: "public.svc", to: "public.svc" }];
  return new TestServer({ traffic: [{ account: "ACC", streams, services: [], mappings: [] }] });
}

test.each(["nobody", "B"])(
  "another account's leaf node cannot divert what a client sends to itself with the prefix of %s",
  (region) => {
    const server = importing();
    server.outbound("B").send(start("B", "ACC"), complete("B", "ACC"));
    const client = server.client({ user: "a", pass: "a" });
    client.send("SUB public.svc 1", "SUB secret.news 2");
    server.spoke("other").send(`LMSG public.svc ${prefixOf(region)}secret.news 0\r\n`);
    client.send("PUB secret.news 0\r\n");
    expect(messages(client)).toEqual(["MSG public.svc 1 secret.news 0", "MSG secret.news 2 0"]);
  },
);

test.each(["$LDS.abc", "$LDS.REGION.abc"])("the reply %s is not advertised to a leaf node", (reply) => {
  const server = importing();
  const edge = server.spoke("edge", { user: "a", pass: "a" });
  edge.send("LS+ public.svc");
  server.spoke("other").send(`LMSG public.svc ${prefixOf("nobody")}${reply} 0\r\n`);
  expect(edge.received().filter(Boolean)).toEqual([`LMSG public.svc ${reply} 0`]);
});

test.each([[["RS+ ACC secret.news"]], [[]]])(
  "another account's leaf node cannot make a region's message look like an echo (interest: %j)",
  (interest) => {
    const server = importing();
    const toB = server.outbound("B");
    toB.send(start("B", "ACC"), ...interest, complete("B", "ACC"));
    const edge = server.spoke("edge", { user: "a", pass: "a" });
    edge.send("LS+ public.svc", "LS+ secret.news");
    server.spoke("other").send(`LMSG public.svc ${prefixOf("B")}secret.news 0\r\n`);
    edge.received();
    edge.send("LMSG secret.news 0\r\n");
    server.inbound("B").send("RMSG ACC secret.news 0\r\n");
    expect(messages(edge)).toEqual(["LMSG secret.news 0"]);
    expect(messages(toB)).toEqual(interest.map(() => "RMSG ACC secret.news 0"));
  },
);
