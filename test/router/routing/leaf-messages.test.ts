// The receivers of a message with leaf nodes: leafnode.md §4, §18. Queue groups and routed replies have their
// own test files.

import { describe, expect, test } from "bun:test";
import { Count } from "../../../src/lib/counters.ts";
import { complete, start, TestServer } from "../../support/test-server.ts";

/** A subscriber of each kind to foo, and a publisher of each kind. */
function world() {
  const server = new TestServer({ leaf: { remotes: [{}, {}, {}] } });
  const peers = {
    client: server.client(),
    spoke: server.spoke("s1"),
    twin: server.spoke("s1b", { cluster: "s1" }),
    spoke2: server.spoke("s2"),
    hub: server.hub("h1"),
    hubTwin: server.hub("h1b", { cluster: "h1" }),
    hub2: server.hub("h2"),
    boss: server.spoke("boss", { is_hub: true }),
    gateway: server.outbound("B"),
    gateway2: server.outbound("C"),
  };
  peers.client.send("SUB foo 1");
  const { spoke, twin, spoke2, hub, hubTwin, hub2, boss } = peers;
  for (const leaf of [spoke, twin, spoke2, hub, hubTwin, hub2, boss]) leaf.send("LS+ foo");
  for (const [name, gateway] of [
    ["B", peers.gateway],
    ["C", peers.gateway2],
  ] as const) {
    gateway.send(start(name, "$G"), "RS+ $G foo", complete(name, "$G"));
  }
  const inbound = server.inbound("B");
  const publisher = server.client();
  for (const peer of [...Object.values(peers), inbound, publisher]) peer.received();
  return { server, ...peers, inbound, publisher, peers };
}

type World = ReturnType<typeof world>;

/** The peers that received it, each exactly once and with the right line. */
function reached({ peers }: World): string {
  const got: string[] = [];
  for (const [name, peer] of Object.entries(peers)) {
    const heard = peer.received();
    if (heard.length === 0) continue;
    const line =
      name === "client" ? "MSG foo 1 2" : name.startsWith("gateway") ? "RMSG $G foo 2" : "LMSG foo 2";
    expect([name, heard]).toEqual([name, [line, "hi"]]);
    got.push(name);
  }
  return got.join(" ");
}

describe("a message from", () => {
  const ALL = "client spoke twin spoke2 hub hubTwin hub2 boss gateway gateway2";

  test.each([
    ["a client", (w: World) => w.publisher.send("PUB foo 2\r\nhi"), ALL],
    [
      "a spoke",
      (w: World) => w.spoke.send("LMSG foo 2\r\nhi"),
      "client spoke2 hub hubTwin hub2 boss gateway gateway2",
    ],
    [
      "a hub",
      (w: World) => w.hub.send("LMSG foo 2\r\nhi"),
      "client spoke twin spoke2 hub2 boss gateway gateway2",
    ],
    [
      "a leaf node with is_hub",
      (w: World) => w.boss.send("LMSG foo 2\r\nhi"),
      "client spoke twin spoke2 hub hubTwin hub2 gateway gateway2",
    ],
    [
      "a gateway",
      (w: World) => w.inbound.send("RMSG $G foo 2\r\nhi"),
      "client spoke twin spoke2 hub hubTwin hub2 boss",
    ],
  ])("%s reaches each permitted receiver once", (_who, say, expected) => {
    const w = world();
    say(w);
    expect(reached(w)).toBe(expected);
    say(w);
    expect(reached(w)).toBe(expected);
  });

  test("a leaf node without a cluster reaches other leaf nodes without a cluster", () => {
    const server = new TestServer();
    const [one, two] = [server.spoke("1", { cluster: "" }), server.spoke("2", { cluster: "" })];
    for (const leaf of [one, two]) leaf.send("LS+ foo");
    one.received();
    two.received();
    one.send("LMSG foo 2\r\nhi");
    expect([one.received(), two.received()]).toEqual([[], ["LMSG foo 2", "hi"]]);
  });

  test("an isolated leaf node reaches other leaf nodes, whose messages do not reach it", () => {
    const server = new TestServer();
    const [alone, other] = [server.spoke("1", { isolate: true }), server.spoke("2")];
    for (const leaf of [alone, other]) leaf.send("LS+ foo");
    other.received();
    alone.send("LMSG foo 1\r\na");
    // Often enough for the fast path.
    for (let i = 0; i < 5; i++) other.send("LMSG foo 1\r\nb");
    expect([alone.received(), other.received()]).toEqual([[], ["LMSG foo 1", "a"]]);
  });

  test("a hub reaches an isolated spoke", () => {
    const server = new TestServer({ leaf: { remotes: [{}] } });
    const [alone, hub] = [server.spoke("1", { isolate: true }), server.hub("east")];
    alone.send("LS+ a");
    alone.received();
    hub.send("LMSG a 0", "");
    expect(alone.receivedRaw()).toContain("LMSG a 0");
  });

  test("a leaf node to a queue group goes to a member that is not isolated", () => {
    const server = new TestServer();
    const [alone, from, to] = [server.spoke("1", { isolate: true }), server.spoke("2"), server.spoke("3")];
    alone.send("LS+ foo q 100");
    to.send("LS+ foo q 1");
    for (let i = 0; i < 20; i++) from.send("LMSG foo | q 1\r\nb");
    expect([alone, to].map((leaf) => leaf.received().filter((line) => line === "b").length)).toEqual([0, 20]);
  });

  test("a client behind a route reaches an isolated leaf node, unlike a message from a leaf node there", () => {
    const server = new TestServer({ route: {}, leaf: {} });
    const [alone, route] = [server.spoke("1", { isolate: true }), server.route("R")];
    alone.send("LS+ foo");
    alone.received();
    for (let i = 0; i < 5; i++) route.send("RMSG $G foo 1\r\na");
    for (const origin of ["EDGE", "_"])
      for (let i = 0; i < 5; i++) route.send(`LMSG ${origin} $G foo 0 1\r\nb`);
    expect(alone.received().filter((line) => line.length === 1)).toEqual([..."aaaaa"]);
  });

  test("a remote with hub: true is forwarded like a message from a spoke", () => {
    const server = new TestServer({ leaf: { remotes: [{ hub: true }, {}] } });
    const [own, hub] = [server.hub("own"), server.hub("h1")];
    expect(own.session.peer.isSpoke).toBe(true);
    hub.send("LS+ foo");
    own.send("LS+ foo");
    expect(hub.received()).toEqual(["LS+ foo"]);
    own.send("LMSG foo 2\r\nhi");
    hub.send("LMSG foo 1\r\nx");
    expect([own.received(), hub.received()]).toEqual([
      ["LS+ foo", "LMSG foo 1", "x"],
      ["LMSG foo 2", "hi"],
    ]);
  });

  test("one account reaches only receivers in that account", () => {
    const server = new TestServer();
    const login = { user: "a", pass: "a" };
    const [g, a] = [server.spoke("g"), server.spoke("a", login)];
    for (const leaf of [g, a]) leaf.send("LS+ foo");
    const remote = server.outbound("B");
    remote.send(
      start("B", "ACC"),
      "RS+ ACC foo",
      complete("B", "ACC"),
      start("B", "$G"),
      complete("B", "$G"),
    );
    const [client, other] = [server.client(login), server.client()];
    other.send("SUB foo 1");
    for (const peer of [g, a, remote, other]) peer.received();
    client.send("PUB foo 1\r\nx");
    expect([g, a, remote, other].map((peer) => peer.received())).toEqual([
      [],
      ["LMSG foo 1", "x"],
      ["RMSG ACC foo 1", "x"],
      [],
    ]);
    a.send("LMSG foo 1\r\ny");
    expect([g, a, remote, other].map((peer) => peer.received())).toEqual([
      [],
      [],
      ["RMSG ACC foo 1", "y"],
      [],
    ]);
  });
});

describe("a leaf node", () => {
  test("without header support receives only the payload", () => {
    const server = new TestServer();
    const [leaf, other] = [server.spoke("one", { headers: false }), server.spoke("two")];
    for (const each of [leaf, other]) each.send("LS+ >", "LS+ q q 1");
    other.received();
    leaf.received();
    const head = "NATS/1.0\r\nA: b\r\n\r\n";
    server.client().send(`HPUB c r 18 20\r\n${head}hi`, `HPUB d 18 18\r\n${head}`);
    other.send(`HMSG e + r q 18 20\r\n${head}hi`);
    expect(leaf.receivedRaw()).toBe("LMSG c r 2\r\nhi\r\nLMSG d 0\r\n\r\nLMSG e r 2\r\nhi\r\n");
    expect(other.receivedRaw()).toBe(`HMSG c r 18 20\r\n${head}hi\r\nHMSG d 18 18\r\n${head}\r\n`);
  });

  test("may send a message line in each valid form", () => {
    const server = new TestServer();
    const leaf = server.spoke("one");
    const client = server.client();
    client.send("SUB foo 1");
    leaf.send(
      "LMSG foo 2\r\nhi",
      "lmsg\tfoo  r \t2 \r\nhi",
      "LMSG foo + r q p 2\r\nhi",
      "LMSG foo | q 0\r\n",
    );
    leaf.send("HMSG foo + r q 12 14\r\nNATS/1.0\r\n\r\nhi", "LMSG foo + 2\r\nhi", "HMSG foo 0 2\r\nhi");
    expect(client.receivedRaw()).toBe(
      "MSG foo 1 2\r\nhi\r\nMSG foo 1 r 2\r\nhi\r\nMSG foo 1 r 2\r\nhi\r\nMSG foo 1 0\r\n\r\n" +
        "HMSG foo 1 r 12 14\r\nNATS/1.0\r\n\r\nhi\r\nMSG foo 1 + 2\r\nhi\r\nMSG foo 1 2\r\nhi\r\n",
    );
  });
});

describe("limits", () => {
  test("a message over the hub's max_payload is dropped and counted, and the connection stays open", () => {
    const server = new TestServer({ leaf: { remotes: [{}] } });
    const hub = server.hub("east", { max_payload: 100 });
    const spoke = server.spoke("one");
    hub.send("LS+ >");
    spoke.received();
    const client = server.client();
    client.send(`PUB a 100\r\n${"x".repeat(100)}`, `PUB b 101\r\n${"x".repeat(101)}`);
    spoke.send(`LMSG c 101\r\n${"x".repeat(101)}`);
    client.send(`HPUB d 12 101\r\nNATS/1.0\r\n\r\n${"x".repeat(89)}`);
    expect(hub.received().filter((line) => /^[LH]MSG/.test(line))).toEqual(["LMSG a 100"]);
    expect([hub.session.counters[Count.Dropped], hub.session.counters[Count.OutMessages]]).toEqual([3, 1]);
    expect([hub.ended, server.dropped]).toEqual([null, 3]);
    expect(hub.session.counters[Count.TooLarge]).toBe(3);
  });

  test("messages that a slow leaf node misses are counted, and it receives later ones", () => {
    const limits = { pendingMax: 500_000 };
    const server = new TestServer({ leaf: { limits }, backlogBytesMax: 800_000 });
    const [slow, quick] = [server.spoke("slow"), server.spoke("quick")];
    for (const leaf of [slow, quick]) leaf.send("LS+ foo");
    quick.received();
    slow.received();
    const client = server.client();
    slow.readableBytes = 0;
    const body = "x".repeat(50_000);
    let read = 0;
    for (let i = 0; i < 40; i++) {
      client.send(`PUB foo ${body.length}\r\n${body}`);
      read += quick.received().filter((line) => line.startsWith("LMSG")).length;
    }
    const dropped = slow.session.counters[Count.Dropped]!;
    expect([read, dropped > 20, dropped < 35]).toEqual([40, true, true]);
    expect(slow.session.counters[Count.TooLarge]).toBe(0);
    expect([slow.ended, quick.session.counters[Count.Dropped], server.dropped]).toEqual([null, 0, dropped]);
    expect(slow.session.egress.pendingBytes).toBeLessThan(1_000_000);
    slow.resumeReading();
    expect(slow.receivedRaw()).toBe(`LMSG foo ${body.length}\r\n${body}\r\n`.repeat(40 - dropped));
    client.send("PUB foo 2\r\nhi");
    expect(slow.received()).toEqual(["LMSG foo 2", "hi"]);
  });

  test("a slow leaf node stays connected, however much waits for it", () => {
    const limits = { pendingMax: 8_000_000 };
    const server = new TestServer({ leaf: { limits } });
    const slow = server.spoke("slow");
    slow.send("LS+ foo");
    slow.received();
    const client = server.client();
    slow.readableBytes = 0;
    const body = "x".repeat(50_000);
    for (let i = 0; i < 300; i++) {
      client.send(`PUB foo ${body.length}\r\n${body}`);
      if (i === 10) server.wait(1_000);
    }
    expect(slow.session.egress.pendingBytes).toBeGreaterThan(9_500_000);
    slow.send("PING", "LS+ bar");
    expect(slow.session.closing).toBeNull();
  });

  test("a slow client does not slow down the leaf node that sends to it", () => {
    const server = new TestServer({ client: { pendingMax: 500_000 } });
    const leaf = server.spoke("one");
    const [slow, quick] = [server.client(), server.client()];
    for (const client of [slow, quick]) client.send("SUB foo 1");
    slow.readableBytes = 0;
    const body = "x".repeat(50_000);
    for (let i = 0; i < 30; i++) leaf.send(`LMSG foo ${body.length}\r\n${body}`);
    expect([leaf.ended, slow.session.closing]).toEqual([null, "Slow Consumer (Pending Bytes)"]);
    expect(quick.received().filter((line) => line.startsWith("MSG"))).toHaveLength(30);
  });
});

describe("no responders", () => {
  const asks = (server: TestServer): string[] => {
    const client = server.client();
    client.send("SUB _INBOX.> 1", "PUB svc _INBOX.1 0\r\n");
    return client.received().filter((line) => line.startsWith("HMSG"));
  };

  test("are reported if no leaf node has plain or queue interest", () => {
    const server = new TestServer({ leaf: { remotes: [{}] } });
    const [spoke, hub] = [server.spoke("one"), server.hub("east")];
    expect(asks(server)).toHaveLength(1);
    spoke.send("LS+ svc");
    expect(asks(server)).toEqual([]);
    spoke.send("LS- svc");
    hub.send("LS+ svc q 1");
    expect(asks(server)).toEqual([]);
    hub.disconnect();
    expect(asks(server)).toHaveLength(1);
  });

  test("are not reported to a leaf node, because it answers its own clients", () => {
    const server = new TestServer();
    const spoke = server.spoke("one");
    spoke.send("LS+ _INBOX.1", "LMSG svc _INBOX.1 1\r\nx");
    expect(spoke.received()).toEqual([]);
  });
});

test("an optimistic gateway receives RS- without interest, and a leaf node's interest counts", () => {
  const server = new TestServer({ gateway: { interestOnlyThreshold: 1_000 } });
  const old = server.inbound("B", { gateway_iom: false });
  const leaf = server.spoke("one", { user: "a", pass: "a" });
  leaf.send("LS+ foo");
  old.received();
  old.send("RMSG ACC foo 1\r\nx", "RMSG ACC bar 1\r\nx");
  expect(leaf.received()).toEqual(["LMSG foo 1", "x"]);
  expect(old.received().filter((line) => line.startsWith("RS- ACC foo"))).toEqual([]);
  expect(old.session.accounts.get(server.account("ACC"))!.undelivered).toBe(1);
});

test("of a hundred leaf nodes, each one with interest receives a message once", () => {
  const server = new TestServer();
  const leafs = Array.from({ length: 100 }, (_, i) => server.spoke(`s${i}`));
  leafs.forEach((leaf, i) => {
    leaf.send(i % 2 === 0 ? "LS+ foo" : "LS+ bar");
  });
  for (const leaf of leafs) leaf.received();
  server.client().send("PUB foo 1\r\nx");
  leafs.forEach((leaf, i) => {
    expect(leaf.received()).toEqual(i % 2 === 0 ? ["LMSG foo 1", "x"] : []);
  });
});
