// Interest propagation with leaf nodes: which peers receive the interest of which others. gateway.md §7.10,
// leafnode.md §3, §6, §12.

import { describe, expect, test } from "bun:test";
import { complete, connectOf, start, TestServer } from "../../support/test-server.ts";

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
});

describe("clusters", () => {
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

test("a gateway older than 2.9 receives the interest of an account with leaf nodes", () => {
  const server = new TestServer({ gateway: { interestOnlyThreshold: 1_000 } });
  const old = server.inbound("B", { gateway_iom: false });
  old.received();
  const leaf = server.spoke("one");
  const heard = old.received();
  expect(heard.filter((line) => line.startsWith("INFO "))).toHaveLength(2);
  leaf.send("LS+ x");
  expect(old.received()).toEqual(["RS+ $G x"]);
});
