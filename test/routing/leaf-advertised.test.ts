// Interest propagation with leaf nodes: which peers receive the interest of which others. gateway.md §7.10,
// leafnode.md §3, §6, §12.

import { describe, expect, test } from "bun:test";
import { interest } from "../support/leaf-peer.ts";
import { complete, connectOf, start, TestServer } from "../support/test-server.ts";

const LDS = "$LDS.abcdefghijabcdefghijab";

/** One peer of each kind, in different clusters and without interest. */
function world() {
  const server = new TestServer({ leaf: { remotes: [{}, {}] } });
  const peers = {
    client: server.client(),
    spoke: server.spoke("s1"),
    spoke2: server.spoke("s2"),
    hub: server.hub("h1"),
    hub2: server.hub("h2"),
    outbound: server.outbound("B"),
    gateway: server.inbound("B"),
  };
  peers.outbound.send(start("B", "$G"), complete("B", "$G"));
  for (const peer of Object.values(peers)) peer.received();
  return { server, ...peers };
}

type World = ReturnType<typeof world>;

/** How each kind of peer adds and removes interest in a subject. */
const SAY: Record<string, [(w: World, subject: string) => void, (w: World, subject: string) => void]> = {
  client: [(w, subject) => w.client.send(`SUB ${subject} 1`), (w) => w.client.send("UNSUB 1")],
  spoke: [(w, subject) => w.spoke.send(`LS+ ${subject}`), (w, subject) => w.spoke.send(`LS- ${subject}`)],
  hub: [(w, subject) => w.hub.send(`LS+ ${subject}`), (w, subject) => w.hub.send(`LS- ${subject}`)],
  gateway: [
    (w, subject) => w.outbound.send(`RS+ $G ${subject}`),
    (w, subject) => w.outbound.send(`RS- $G ${subject}`),
  ],
};

/** The other peers that receive the interest. */
function advertised(w: World, subject: string): string {
  const heard = (["client", "spoke", "spoke2", "hub", "hub2", "gateway", "outbound"] as const).filter(
    (name) => w[name].received().some((line) => line.includes(subject)),
  );
  return heard.join(" ");
}

describe("interest of", () => {
  test.each([
    ["client", "spoke spoke2 hub hub2 gateway"],
    ["spoke", "spoke2 hub hub2 gateway"],
    ["hub", "spoke spoke2 gateway"],
    ["gateway", "spoke spoke2 hub hub2"],
  ])("a %s is sent to: %s", (who, expected) => {
    const w = world();
    const [add, remove] = SAY[who]!;
    add(w, "foo.bar");
    expect(advertised(w, "foo.bar")).toBe(expected);
    remove(w, "foo.bar");
    expect(advertised(w, "foo.bar")).toBe(expected);
    expect(w.server.core.store.rows()).toBe(0);
  });

  test.each([
    ["spoke", "spoke2 hub hub2 gateway"],
    ["hub", "spoke spoke2 hub2 gateway"],
    ["gateway", "spoke spoke2 hub hub2"],
  ])("a %s in a loop detection subject is sent to: %s", (who, expected) => {
    const w = world();
    const [add, remove] = SAY[who]!;
    add(w, LDS);
    expect(advertised(w, LDS)).toBe(expected);
    remove(w, LDS);
    expect(advertised(w, LDS)).toBe(expected);
  });

  test.each(["client", "spoke", "hub", "gateway"])("a %s is also sent to peers that connect later", (who) => {
    const w = world();
    for (const peer of [w.spoke2, w.hub2, w.gateway]) peer.disconnect();
    SAY[who]![0](w, "foo.bar");
    SAY[who]![0](w, LDS);
    const isSub = who === "client";
    const spoke = w.server.rawLeaf();
    spoke.send(connectOf("late"));
    const expected = isSub ? ["foo.bar"] : ["foo.bar", LDS];
    const of = (lines: string[]): string[] =>
      expected.filter((subject) => lines.some((line) => line.endsWith(` ${subject}`)));
    expect(of(spoke.received())).toEqual(expected);
    w.server.wait(1_200);
    const hub = w.server.rawHub();
    hub.send('INFO {"server_id":"H3","client_id":7,"cluster":"h3","leafnode_urls":["h3:1"]}');
    expect(of(hub.received())).toEqual(who === "hub" ? [LDS] : expected);
    const inbound = w.server.inbound("C");
    expect(of(inbound.received())).toEqual(who === "gateway" ? [] : expected);
  });
});

describe("clusters", () => {
  test("do not receive interest of their own members", () => {
    const server = new TestServer({ leaf: { remotes: [{}, {}] } });
    const spokes = [server.spoke("a1", { cluster: "a" }), server.spoke("a2", { cluster: "a" })];
    const hubs = [server.hub("b1", { cluster: "b" }), server.hub("b2", { cluster: "b" })];
    const all = [...spokes, ...hubs];
    for (const peer of all) peer.received();
    spokes[0]!.send("LS+ x", `LS+ ${LDS}`);
    expect(all.map((peer) => peer.received().length)).toEqual([0, 0, 2, 2]);
    hubs[0]!.send("LS+ y", "LS+ $LDS.b");
    expect(all.map((peer) => peer.received().length)).toEqual([2, 2, 0, 0]);
    const late = server.rawLeaf();
    late.send(connectOf("a3", { cluster: "a" }));
    expect(interest(late.received())).toEqual(["LS+ y"]);
    spokes[0]!.send("LS- x");
    hubs[0]!.disconnect();
    expect(all.map((peer) => interest(peer.received()))).toEqual([
      ["LS- y"],
      ["LS- y"],
      ["LS- x"],
      ["LS- x"],
    ]);
  });

  test("leaf nodes without a cluster receive each other's interest", () => {
    const server = new TestServer();
    const [one, two] = [server.spoke("1", { cluster: "" }), server.spoke("2", { cluster: "" })];
    one.send("LS+ x");
    expect([one.received(), two.received()]).toEqual([[], ["LS+ x"]]);
  });

  test("interest in one subject from two clusters is sent to both", () => {
    const server = new TestServer();
    const [one, two, three] = [server.spoke("1"), server.spoke("2"), server.spoke("3")];
    one.send("LS+ x");
    two.send("LS+ x");
    expect([one.received(), two.received(), three.received()]).toEqual([["LS+ x"], ["LS+ x"], ["LS+ x"]]);
    one.send("LS- x");
    expect([one.received(), two.received(), three.received()]).toEqual([[], ["LS- x"], []]);
    two.send("LS- x");
    expect([one.received(), two.received(), three.received()]).toEqual([["LS- x"], [], ["LS- x"]]);
  });
});

describe("isolation", () => {
  test("keeps only interest and loop detection subjects of other leaf nodes from a spoke", () => {
    const w = world();
    const alone = w.server.rawLeaf();
    alone.send(connectOf("alone", { isolate: true }));
    alone.received();
    w.spoke.send("LS+ foo.bar", `LS+ ${LDS}`, "LS+ foo.bar q 2");
    expect(alone.received()).toEqual([]);
    w.hub.send("LS+ home");
    expect(alone.received()).toEqual(["LS+ home"]);
    w.client.send("SUB foo.bar 1");
    expect(alone.received()).toEqual(["LS+ foo.bar"]);
    w.outbound.send("RS+ $G far");
    expect(alone.received()).toEqual(["LS+ far"]);
    w.client.send("UNSUB 1");
    expect(alone.received()).toEqual(["LS- foo.bar"]);
    w.client.send("SUB foo.bar q 2");
    expect(alone.received()).toEqual(["LS+ foo.bar q 1"]);
  });

  test("does not keep a spoke's own interest from the others", () => {
    const w = world();
    const alone = w.server.spoke("alone", { isolate: true });
    alone.send("LS+ foo.bar");
    expect(advertised(w, "foo.bar")).toBe("spoke spoke2 hub hub2 gateway");
  });

  test("of a remote keeps the spokes' interest and loop detection subjects from that hub only", () => {
    const server = new TestServer({ leaf: { remotes: [{ isolate: true }, {}] } });
    const [alone, other, spoke] = [server.hub("h1"), server.hub("h2"), server.spoke("s1")];
    const client = server.client();
    spoke.send("LS+ x", `LS+ ${LDS}`);
    client.send("SUB y 1");
    other.send("LS+ $LDS.of-another-hub");
    expect([interest(alone.received()), interest(other.received())]).toEqual([["LS+ y"], ["LS+ x", "LS+ y"]]);
  });
});

describe("queue groups", () => {
  test("are sent with their number of members, again after each change", () => {
    const w = world();
    w.spoke.send("LS+ jobs q 2");
    expect([w.hub.received(), w.spoke2.received()]).toEqual([["LS+ jobs q 2"], ["LS+ jobs q 2"]]);
    w.client.send("SUB jobs q 1", "SUB jobs q 2");
    expect(w.hub.received()).toEqual(["LS+ jobs q 3", "LS+ jobs q 4"]);
    expect(w.spoke.received()).toEqual(["LS+ jobs q 1", "LS+ jobs q 2"]);
    w.hub.send("LS+ jobs q 5");
    expect(w.spoke2.received().slice(-1)).toEqual(["LS+ jobs q 9"]);
    expect([w.spoke.received(), w.hub.received(), w.hub2.received().slice(-1)]).toEqual([
      ["LS+ jobs q 7"],
      [],
      ["LS+ jobs q 4"],
    ]);
    w.outbound.send("RS+ $G jobs q 9");
    expect(w.hub.received()).toEqual(["LS+ jobs q 5"]);
    w.spoke.send("LS+ jobs q 1");
    expect(w.hub.received()).toEqual(["LS+ jobs q 4"]);
    w.client.send("UNSUB 1");
    w.spoke.send("LS- jobs q");
    w.outbound.send("RS- $G jobs q");
    expect(w.hub.received()).toEqual(["LS+ jobs q 3", "LS+ jobs q 2", "LS+ jobs q 1"]);
    w.client.send("UNSUB 2");
    expect([w.hub.received(), w.spoke.received().at(-1)]).toEqual([["LS- jobs q"], "LS+ jobs q 5"]);
    w.hub.send("LS- jobs q");
    expect([w.spoke.received(), w.spoke2.received().at(-1), w.hub.received()]).toEqual([
      ["LS- jobs q"],
      "LS- jobs q",
      [],
    ]);
  });

  test("are not sent again with the same weight, or after a change in the peer's own cluster", () => {
    const w = world();
    const twin = w.server.spoke("twin", { cluster: "s1" });
    w.spoke.send("LS+ jobs q 2");
    expect([twin.received(), w.hub.received()]).toEqual([[], ["LS+ jobs q 2"]]);
    w.spoke.send("LS+ jobs q 2");
    expect([twin.received(), w.hub.received()]).toEqual([[], []]);
    w.spoke.send("LS+ jobs q 0", "LS+ jobs q x");
    expect(w.hub.received()).toEqual(["LS+ jobs q 1"]);
  });

  test("are sent to gateways once, whatever their weight", () => {
    const w = world();
    w.spoke.send("LS+ jobs q 2", "LS+ jobs q 3");
    w.hub.send("LS+ jobs q 2");
    w.client.send("SUB jobs q 1");
    expect(w.gateway.received()).toEqual(["RS+ $G jobs q 1"]);
    w.spoke.send("LS- jobs q");
    w.client.send("UNSUB 1");
    expect(w.gateway.received()).toEqual([]);
    w.hub.disconnect();
    expect(w.gateway.received()).toEqual(["RS- $G jobs q"]);
  });

  test("on one subject are sent separately from each other and from plain interest", () => {
    const w = world();
    w.spoke.send("LS+ jobs", "LS+ jobs p 1", "LS+ jobs q 2");
    expect(w.hub.received()).toEqual(["LS+ jobs", "LS+ jobs p 1", "LS+ jobs q 2"]);
    w.spoke.send("LS- jobs p");
    expect(w.hub.received()).toEqual(["LS- jobs p"]);
    const late = w.server.rawLeaf();
    late.send(connectOf("late"));
    expect(interest(late.received())).toEqual(["LS+ jobs", "LS+ jobs q 2"]);
  });

  test("are sent once, with the same weight, to peers that connect later", () => {
    const w = world();
    w.spoke.send("LS+ jobs q 2");
    w.hub.send("LS+ jobs q 3");
    w.outbound.send("RS+ $G jobs q 1");
    w.client.send("SUB jobs q 1");
    const late = w.server.rawLeaf();
    late.send(connectOf("late"));
    const alone = w.server.rawLeaf();
    alone.send(connectOf("alone", { isolate: true }));
    const twin = w.server.rawLeaf();
    twin.send(connectOf("twin", { cluster: "s1" }));
    expect([late, alone, twin].map((peer) => [...new Set(interest(peer.received()))])).toEqual([
      ["LS+ jobs q 7"],
      ["LS+ jobs q 5"],
      ["LS+ jobs q 5"],
    ]);
  });
});

describe("interest in routed replies", () => {
  test("is sent by Isthmus itself: interest of peers in them is not forwarded", () => {
    const w = world();
    const late = w.server.rawLeaf();
    late.send(connectOf("late"));
    expect(late.received().filter((line) => /_GR_|\$GR/.test(line))).toEqual(["LS+ _GR_.>", "LS+ $GR.*.>"]);
    w.spoke.send("LS+ _GR_.>", "LS+ $GR.*.>", "LS+ _GR_.> q 1");
    w.hub.send("LS+ _GR_.>");
    w.client.send("SUB _GR_.> 1");
    w.spoke.send("LS- _GR_.>", "LS- _GR_.> q");
    w.client.send("UNSUB 1");
    w.spoke.disconnect();
    w.hub.disconnect();
    expect([late, w.spoke2, w.hub2, w.gateway].map((peer) => peer.received())).toEqual([[], [], [], []]);
  });

  test("is forwarded like any other without gateways", () => {
    const server = new TestServer({ gateway: null, leaf: { remotes: [{}] } });
    const hub = server.hub("h1");
    const spoke = server.rawLeaf();
    spoke.send(connectOf("s1"));
    expect(spoke.received().some((line) => line.includes("_GR_"))).toBe(false);
    hub.send("LS+ _GR_.>");
    expect(spoke.received()).toEqual(["LS+ _GR_.>"]);
    hub.disconnect();
    expect(spoke.received()).toEqual(["LS- _GR_.>"]);
  });
});

test("interest of several clients or leaf nodes in one subject is sent once", () => {
  const w = world();
  w.client.send("SUB a 1", "SUB a 2");
  w.server.client().send("SUB a 1");
  w.spoke.send("LS+ a");
  w.spoke2.send("LS+ a");
  w.outbound.send("RS+ $G a");
  expect([w.hub.received(), w.gateway.received()]).toEqual([["LS+ a"], ["RS+ $G a"]]);
  w.client.disconnect();
  w.spoke.disconnect();
  w.outbound.send("RS- $G a");
  expect([w.hub.received(), w.gateway.received()]).toEqual([[], []]);
});

test("interest is not sent to peers in another account", () => {
  const w = world();
  const login = { user: "a", pass: "a" };
  const other = w.server.spoke("other", login);
  w.client.send("SUB x 1");
  w.server.client(login).send("SUB y 1");
  expect([other.received(), w.spoke.received()]).toEqual([["LS+ y"], ["LS+ x"]]);
});

test("a gateway of before 2.9 receives the interest of an account with leaf nodes", () => {
  const server = new TestServer({ gateway: { interestOnlyThreshold: 1_000 } });
  const old = server.inbound("B", { gateway_iom: false });
  old.received();
  const leaf = server.spoke("one");
  const heard = old.received();
  expect(heard.filter((line) => line.startsWith("INFO "))).toHaveLength(2);
  leaf.send("LS+ x");
  expect(old.received()).toEqual(["RS+ $G x"]);
});
