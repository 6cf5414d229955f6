// Queue groups with members behind leaf nodes: which member gets a message. leafnode.md §4, §18, gateway.md
// §7.2.

import { describe, expect, test } from "bun:test";
import { Count } from "../../../src/lib/counters.ts";
import type { LeafSession } from "../../../src/router/leaf/session.ts";
import type { Peer } from "../../support/peer.ts";
import { complete, start, TestServer } from "../../support/test-server.ts";

const lines = (heard: readonly string[]): string[] => heard.filter((line) => /^(L|R|H)?MSG /.test(line));

/** A gateway with this name and interest. */
function remoteOf(server: TestServer, name: string, ...rows: string[]) {
  const remote = server.outbound(name);
  remote.send(start(name, "$G"), ...rows.map((row) => `RS+ $G ${row}`), complete(name, "$G"));
  return remote;
}

function spokeOf(server: TestServer, name: string, ...rows: string[]): Peer<LeafSession> {
  const leaf = server.spoke(name);
  leaf.send(...rows.map((row) => `LS+ ${row}`));
  return leaf;
}

describe("a client's message to a queue group", () => {
  test("with local members goes to one of them, whoever else has members", () => {
    const server = new TestServer({ leaf: { remotes: [{}] } });
    const spoke = spokeOf(server, "one", "foo q 9");
    const hub = server.hub("east");
    hub.send("LS+ foo q 9");
    const remote = remoteOf(server, "B", "foo q 9");
    const [member, publisher] = [server.client(), server.client()];
    member.send("SUB foo q 1");
    for (const peer of [spoke, hub]) peer.received();
    for (let i = 0; i < 20; i++) publisher.send("PUB foo 1\r\nx");
    expect(lines(member.received())).toHaveLength(20);
    expect([spoke.received(), hub.received(), remote.received()]).toEqual([[], [], []]);
  });

  test("with members only behind leaf nodes goes to one leaf node, and to no gateway", () => {
    const server = new TestServer({ leaf: { remotes: [{}] } });
    const spoke = spokeOf(server, "one", "foo q 1");
    const hub = server.hub("east");
    hub.send("LS+ foo q 1");
    spoke.received();
    const remote = remoteOf(server, "B", "foo q 1");
    spoke.received();
    hub.received();
    const publisher = server.client();
    for (let i = 0; i < 100; i++) publisher.send("PUB foo r 1\r\nx");
    const [a, b] = [lines(spoke.received()), lines(hub.received())];
    expect(new Set([...a, ...b])).toEqual(new Set(["LMSG foo + r q 1"]));
    expect([a.length + b.length, a.length > 20, b.length > 20]).toEqual([100, true, true]);
    expect(remote.received()).toEqual([]);
  });

  test("with members only behind gateways goes to one gateway", () => {
    const server = new TestServer();
    const spoke = spokeOf(server, "one", "foo", "foo other 1");
    const [b, c] = [remoteOf(server, "B", "foo q 1"), remoteOf(server, "C", "foo q 1")];
    spoke.received();
    server.client().send("PUB foo 1\r\nx");
    expect(lines(spoke.received())).toEqual(["LMSG foo | other 1"]);
    expect([...lines(b.received()), ...lines(c.received())]).toEqual(["RMSG $G foo | q 1"]);
  });

  test("names all groups served by a leaf node in one line, together with its plain interest", () => {
    const server = new TestServer();
    const spoke = spokeOf(server, "one", "foo", "foo q 1", "foo p 1", "*.> x 1", "> y 1");
    server.client().send("PUB foo r 1\r\nx", "PUB foo 1\r\nx");
    const [first, second] = lines(spoke.received());
    expect(first!.split(" ").slice(4, -1).sort()).toEqual(["p", "q", "y"]);
    expect([first!.slice(0, 13), second!.slice(0, 11)]).toEqual(["LMSG foo + r ", "LMSG foo | "]);
    expect(second!.split(" ").slice(3, -1).sort()).toEqual(["p", "q", "y"]);
  });

  test("can name many groups with long names", () => {
    const server = new TestServer();
    const names = Array.from({ length: 40 }, (_, i) => `group-${i}-${"x".repeat(i * 5)}`);
    const spoke = spokeOf(server, "one", ...names.map((name) => `foo ${name} 1`));
    server.client().send("PUB foo 1\r\nx", "PUB foo 1\r\nx");
    for (const line of lines(spoke.received())) {
      expect(line.slice("LMSG foo | ".length, -" 1".length).split(" ").sort()).toEqual(names.toSorted());
    }
  });

  test("names a group once if a leaf node has it under two patterns", () => {
    const server = new TestServer();
    const spoke = spokeOf(server, "one", "foo q 1", "* q 1");
    const publisher = server.client();
    for (let i = 0; i < 30; i++) publisher.send("PUB foo 1\r\nx");
    expect(new Set(lines(spoke.received()))).toEqual(new Set(["LMSG foo | q 1"]));
  });

  test("does not name groups of the previous message", () => {
    const server = new TestServer();
    const spoke = spokeOf(server, "one", "foo", "foo q 1");
    const member = server.client();
    const publisher = server.client();
    publisher.send("PUB foo 1\r\nx");
    expect(lines(spoke.received())).toEqual(["LMSG foo | q 1"]);
    member.send("SUB foo q 1");
    spoke.received();
    publisher.send("PUB foo 1\r\nx");
    expect(lines(spoke.received())).toEqual(["LMSG foo 1"]);
    spoke.send("LMSG foo 1\r\nx");
    member.send("UNSUB 1");
    spoke.received();
    publisher.send("PUB foo 1\r\nx", "PUB foo 1\r\nx");
    expect(lines(spoke.received())).toEqual(["LMSG foo | q 1", "LMSG foo | q 1"]);
  });

  test("is distributed by weight, which may change", () => {
    const server = new TestServer();
    const [one, two] = [spokeOf(server, "one", "foo q 1"), spokeOf(server, "two", "foo q 3")];
    const publisher = server.client();
    const shares = (): number[] => {
      for (let i = 0; i < 600; i++) publisher.send("PUB foo 1\r\nx");
      return [one, two].map((leaf) => lines(leaf.received()).length);
    };
    const [a, b] = shares();
    expect([a! + b!, a! > 100, a! < 200]).toEqual([600, true, true]);
    one.send("LS+ foo q 9");
    const [c, d] = shares();
    expect([c! + d!, d! > 100, d! < 200]).toEqual([600, true, true]);
    two.send("LS- foo q");
    expect(shares()).toEqual([600, 0]);
  });

  test("skips a leaf node that is slow, and one without permission for the subject", () => {
    const limits = { pendingMax: 300_000 };
    const server = new TestServer({ leaf: { limits } });
    const [slow, quick] = [spokeOf(server, "slow", "foo q 1000"), spokeOf(server, "quick", "foo q 1")];
    const denied = server.spoke("denied", { deny_pub: ["foo"] });
    denied.send("LS+ * q 1000");
    slow.readableBytes = 0;
    const publisher = server.client();
    const body = "x".repeat(50_000);
    let served = 0;
    for (let i = 0; i < 40; i++) {
      publisher.send(`PUB foo 50000\r\n${body}`);
      served += lines(quick.received()).length;
    }
    expect(slow.session.egress.full).toBe(true);
    expect(served).toBeGreaterThan(20);
    expect([denied.received(), slow.session.counters[Count.Dropped]]).toEqual([[], 0]);
  });

  test("goes to a gateway if the only leaf node with members has no permission", () => {
    const server = new TestServer();
    const denied = server.spoke("denied", { deny_pub: ["foo"] });
    denied.send("LS+ * q 1000");
    const remote = remoteOf(server, "B", "foo q 1");
    server.client().send("PUB foo 1\r\nx");
    expect(lines(remote.received())).toEqual(["RMSG $G foo | q 1"]);
  });

  test("goes to a leaf node if the publisher is the only local member and has echo off", () => {
    const server = new TestServer();
    const publisher = server.client({ echo: false });
    publisher.send("SUB foo q 1");
    const spoke = spokeOf(server, "one", "foo q 1");
    publisher.send("PUB foo 1\r\nx");
    expect([lines(spoke.received()), lines(publisher.received())]).toEqual([["LMSG foo | q 1"], []]);
  });
});

describe("a leaf node's message", () => {
  test("without queue groups in its line reaches no member of a queue group", () => {
    const server = new TestServer();
    const source = server.spoke("source");
    const spoke = spokeOf(server, "one", "foo q 1", "foo");
    const remote = remoteOf(server, "B", "foo q 1");
    const client = server.client();
    client.send("SUB foo q 1", "SUB foo 2");
    source.send("LMSG foo 1\r\nx");
    expect([lines(spoke.received()), lines(remote.received()), lines(client.received())]).toEqual([
      ["LMSG foo 1"],
      [],
      ["MSG foo 2 1"],
    ]);
  });

  test("reaches one member of each queue group in its line, and of no other", () => {
    const server = new TestServer();
    const source = server.spoke("source");
    const client = server.client();
    client.send("SUB foo q 1", "SUB foo q 2", "SUB foo qq 3", "SUB foo p 4", "SUB * r 5");
    source.send("LMSG foo | q p 1\r\nx", "LMSG foo + reply r q 1\r\nx", "LMSG foo | none 1\r\nx");
    const heard = lines(client.received()).map((line) => line.replace(/^MSG foo [12] /, "MSG foo q "));
    expect(heard.sort()).toEqual(["MSG foo 4 1", "MSG foo 5 reply 1", "MSG foo q 1", "MSG foo q reply 1"]);
  });

  test("to a queue group prefers a client over a leaf node, and a leaf node over a gateway", () => {
    const server = new TestServer();
    const source = server.spoke("source");
    const spoke = spokeOf(server, "one", "foo q 9");
    const remote = remoteOf(server, "B", "foo q 9");
    const client = server.client();
    client.send("SUB foo q 1");
    const say = () => {
      for (let i = 0; i < 10; i++) source.send("LMSG foo | q 1\r\nx");
      return [client, spoke, remote].map((peer) => lines(peer.received()).length);
    };
    say();
    expect(say()).toEqual([10, 0, 0]);
    client.send("UNSUB 1");
    expect(say()).toEqual([0, 10, 0]);
    spoke.send("LS- foo q");
    expect(say()).toEqual([0, 0, 10]);
  });

  test("goes to no queue group member in its own cluster, but to one elsewhere if there is one", () => {
    const server = new TestServer();
    const source = server.spoke("source", { cluster: "c" });
    const twin = server.spoke("twin", { cluster: "c" });
    for (const leaf of [source, twin]) leaf.send("LS+ foo q 1");
    source.send("LMSG foo | q 1\r\nx");
    expect([source.received(), twin.received()]).toEqual([[], []]);
    const remote = remoteOf(server, "B", "foo q 1", "foo p 1");
    source.send("LMSG foo | q 1\r\nx");
    expect([lines(source.received()), lines(twin.received()), lines(remote.received())]).toEqual([
      [],
      [],
      ["RMSG $G foo | q 1"],
    ]);
    const other = spokeOf(server, "other", "foo q 1");
    for (let i = 0; i < 10; i++) source.send("LMSG foo | q 1\r\nx");
    expect(lines(other.received())).toHaveLength(10);
    expect([lines(source.received()), lines(twin.received()), lines(remote.received())]).toEqual([
      [],
      [],
      [],
    ]);
  });

  test("is sent to each gateway with only those of its queue groups that the gateway serves", () => {
    const server = new TestServer();
    const source = server.spoke("source");
    const b = remoteOf(server, "B", "foo q 1", "foo p 1", "foo r 1");
    const c = remoteOf(server, "C", "foo", "foo q 1", "foo s 1");
    const client = server.client();
    client.send("SUB foo r 1");
    source.send("LMSG foo | q s r none 1\r\nx");
    const onC = lines(c.received());
    const onB = lines(b.received());
    const named = [...onB, ...onC].flatMap((line) => line.split(" ").slice(4, -1));
    expect(named.sort()).toEqual(["q", "s"]);
    source.send("LMSG foo + re p 1\r\nx", "LMSG foo | z 1\r\nx", "LMSG foo 1\r\nx");
    expect(lines(b.received())).toEqual(["RMSG $G foo + re p 1"]);
    expect(lines(c.received())).toEqual(["RMSG $G foo re 1", "RMSG $G foo 1", "RMSG $G foo 1"]);
  });

  test("names the right queue group even if another group's name has the same prefix or suffix", () => {
    const server = new TestServer();
    const source = server.spoke("source");
    const remote = remoteOf(server, "B", "foo q 1", "foo qq 1", "foo aq 1");
    source.send("LMSG foo | qq 1\r\nx", "LMSG foo | aq q 1\r\nx");
    const [first, second] = lines(remote.received());
    expect(first).toBe("RMSG $G foo | qq 1");
    expect(second!.split(" ").slice(4, -1).sort()).toEqual(["aq", "q"]);
  });

  test("can name many queue groups on a gateway's line", () => {
    const server = new TestServer();
    const source = server.spoke("source");
    const names = Array.from({ length: 40 }, (_, i) => `group-${i}`);
    const remote = remoteOf(server, "B", ...names.map((name) => `foo ${name} 1`));
    source.send(`LMSG foo | ${names.slice(1).join(" ")} 1\r\nx`);
    const [line] = lines(remote.received());
    expect(line!.slice("RMSG $G foo | ".length, -" 1".length).split(" ").sort()).toEqual(
      names.slice(1).toSorted(),
    );
  });

  test("keeps its queue groups when it goes from one hub to another", () => {
    const server = new TestServer({ leaf: { remotes: [{}, {}] } });
    const [hub, other] = [server.hub("h1"), server.hub("h2")];
    other.send("LS+ foo q 2");
    hub.send("LMSG foo + r q 1\r\nx");
    expect(lines(other.received())).toEqual(["LMSG foo + r q 1"]);
  });
});

describe("a gateway's message", () => {
  test("prefers a client over a leaf node, and only for the queue groups in its line", () => {
    const server = new TestServer({ leaf: { remotes: [{}] } });
    const dialer = server.inbound("B");
    const spoke = spokeOf(server, "one", "foo q 1", "foo p 1");
    const hub = server.hub("east");
    hub.send("LS+ foo");
    const client = server.client();
    client.send("SUB foo p 1");
    for (const peer of [spoke, hub]) peer.received();
    dialer.send("RMSG $G foo | q p 1\r\nx", "RMSG $G foo 1\r\ny", "RMSG $G foo + r q 1\r\nz");
    expect(lines(spoke.received())).toEqual(["LMSG foo | q 1", "LMSG foo + r q 1"]);
    expect(lines(hub.received())).toEqual(["LMSG foo 1", "LMSG foo 1", "LMSG foo r 1"]);
    expect(lines(client.received())).toEqual(["MSG foo 1 1"]);
  });

  test("is distributed by weight among leaf nodes of any cluster", () => {
    const server = new TestServer();
    const dialer = server.inbound("B");
    const [one, two] = [spokeOf(server, "one", "foo q 3"), spokeOf(server, "two", "foo q 1")];
    for (let i = 0; i < 400; i++) dialer.send("RMSG $G foo | q 1\r\nx");
    const [a, b] = [one, two].map((leaf) => lines(leaf.received()).length);
    expect([a! + b!, b! > 60, b! < 140]).toEqual([400, true, true]);
  });
});
