// Queue groups: which member gets a message. gateway.md §7.2.

import { describe, expect, test } from "bun:test";
import { leastProcessorMillis, processorMillis } from "../../support/processor-time.ts";
import { complete, start, TestServer } from "../../support/test-server.ts";

/** A server with the remotes B and C, with this interest in $G and a measured round-trip time; B is
 *  nearer. */
function twoRemotes(ofB: string[], ofC: string[]) {
  const server = new TestServer();
  const told = (name: string, rows: string[], millis: number) => {
    const remote = server.outbound(name);
    remote.send(start(name, "$G"), ...rows.map((row) => `RS+ $G ${row}`), complete(name, "$G"));
    remote.answersPings = false;
    server.wait(1_300 + millis);
    remote.send("PONG");
    remote.received();
    remote.answersPings = true;
    return remote;
  };
  const c = told("C", ofC, 200);
  const b = told("B", ofB, 20);
  expect(server.core.outbounds.map(({ gateway }) => gateway)).toEqual(["B", "C"]);
  return { server, b, c };
}

const only = (lines: string[]) => lines.filter((line) => line.startsWith("RMSG"));

describe("queue groups", () => {
  test("are served by the next cluster if the nearest has no member or is disconnected", () => {
    const { server, b, c } = twoRemotes(["foo q 1"], ["foo q 1", "foo other 1"]);
    const publisher = server.client();
    publisher.send("PUB foo 1\r\nx");
    expect(only(b.received())).toEqual(["RMSG $G foo | q 1"]);
    expect(only(c.received())).toEqual(["RMSG $G foo | other 1"]);
    b.send("RS- $G foo q");
    publisher.send("PUB foo 1\r\nx");
    expect(only(b.received())).toEqual([]);
    expect(["RMSG $G foo | q other 1", "RMSG $G foo | other q 1"]).toContain(only(c.received())[0]!);
    b.send("RS+ $G foo q 1");
    b.disconnect();
    publisher.send("PUB foo 1\r\nx");
    expect(["RMSG $G foo | q other 1", "RMSG $G foo | other q 1"]).toContain(only(c.received())[0]!);
  });

  test("are served by another cluster after the round-trip times change", () => {
    const { server, b, c } = twoRemotes(["foo q 1"], ["foo q 1"]);
    const publisher = server.client();
    b.answersPings = false;
    for (let i = 0; i < 4; i++) {
      for (let at = 0; at < 160 && !b.received().includes("PING"); at++) server.wait(100);
      server.wait(900);
      b.send("PONG");
    }
    b.answersPings = true;
    publisher.send("PUB foo 1\r\nx");
    expect([only(b.received()), only(c.received())]).toEqual([[], ["RMSG $G foo | q 1"]]);
  });

  test("are served by the server that has taken over in a region, until the previous server responds", () => {
    const server = new TestServer();
    const [next, old] = [server.outbound("B/2"), server.outbound("B/1")];
    old.send(start("B/1", "$G"), "RS+ $G foo q 1", complete("B/1", "$G"));
    next.send(start("B/2", "$G"), complete("B/2", "$G"));
    const publisher = server.client();
    const counts = (): number[] => {
      publisher.send("PUB foo 1\r\nx");
      return [old, next].map((remote) => only(remote.received()).length);
    };
    server.wait(100);
    expect(server.core.outbounds.map(({ gateway }) => gateway)).toEqual(["B/1", "B/2"]);
    old.answersPings = false;
    next.send("RS+ $G foo q 1");
    server.wait(100);
    expect(counts()).toEqual([0, 1]);
    // The old server was only slow.
    old.send("PONG");
    expect(server.core.outbounds.map(({ isSuspect }) => isSuspect)).toEqual([false, false]);
  });

  test("are served once if several wildcard subscriptions match", () => {
    const { server, b } = twoRemotes(["foo.* q 1", "foo.> q 1", "foo.1 q 1"], []);
    server.client().send("PUB foo.1 1\r\nx");
    expect(only(b.received())).toEqual(["RMSG $G foo.1 | q 1"]);
  });

  test("of another account are not served", () => {
    const { server, b } = twoRemotes(["foo q 1"], []);
    server.client({ user: "a", pass: "a" }).send("PUB foo 1\r\nx");
    expect(b.received()).toEqual([]);
  });

  test("skip a member that is a slow consumer", () => {
    const server = new TestServer({ client: { pendingMax: 300_000 } });
    const [stuck, well, publisher] = [server.client(), server.client(), server.client()];
    stuck.send("SUB fill 1", "SUB foo q 2");
    well.send("SUB foo q 2");
    stuck.readableBytes = 0;
    const body = "x".repeat(200_000);
    // In one chunk, because the slow consumer is closed only at the end of the turn.
    const fill = `PUB fill ${body.length}\r\n${body}\r\n`.repeat(4);
    publisher.sendRaw(`${fill}${"PUB foo 1\r\nx\r\n".repeat(30)}`);
    expect(well.received().length / 2).toBe(30);
  });
});

describe("a publisher with echo off", () => {
  test("does not receive its own messages as a queue group member: another local member does", () => {
    const server = new TestServer();
    const [self, other] = [server.client({ echo: false }), server.client()];
    self.send("SUB foo q 1");
    other.send("SUB foo q 1");
    for (let i = 0; i < 10; i++) self.send("PUB foo 1\r\nx");
    expect([self.received().length, other.received().length]).toEqual([0, 20]);
  });

  test("does not keep a message from a remote if it is the only local member", () => {
    const { server, b } = twoRemotes(["foo q 1"], []);
    const self = server.client({ echo: false });
    self.send("SUB foo q 1", "PUB foo 1\r\nx");
    expect(self.received()).toEqual([]);
    expect(only(b.received())).toEqual(["RMSG $G foo | q 1"]);
  });
});

test("the time to join and leave a queue group does not depend on other groups of the subject", () => {
  const count = 20_000;
  const spent = (subject: (i: number) => string): number => {
    const [client, before] = [new TestServer({ matchCostMax: 2 * count }).client(), processorMillis()];
    for (let i = 0; i < count; i++) client.send(`SUB ${subject(i)} group${i} ${i}`);
    for (let i = 0; i < count; i++) client.send(`UNSUB ${i}`);
    expect(client.received()).toEqual([]);
    return processorMillis() - before;
  };
  const apart = spent((i) => `foo.${i}`);
  expect(spent(() => "foo") / apart).toBeLessThan(5);
});

test("a line that names thousands of queue groups takes no longer than one for all of them", () => {
  const server = new TestServer();
  const client = server.client();
  const names = Array.from({ length: 8_000 }, (_, i) => `g${i}`);
  client.send(...names.map((name, i) => `SUB foo ${name} ${i}`));
  const peers = { own: server.client(), region: server.inbound("B"), leaf: server.spoke("edge") };
  const spent = (peer: keyof typeof peers, line: string): number => {
    const before = processorMillis();
    for (let i = 0; i < 3; i++) {
      peers[peer].send(line);
      expect(client.received()).toHaveLength(2 * names.length);
    }
    return processorMillis() - before;
  };
  const own = spent("own", "PUB foo 1\r\nx");
  expect(spent("region", `RMSG $G foo | ${names.join(" ")} 1\r\nx`) / own).toBeLessThan(8);
  expect(spent("leaf", `LMSG foo | ${names.join(" ")} 1\r\nx`) / own).toBeLessThan(8);
});

test("a queue group with a weight of millions costs no more than one with a small weight", () => {
  const spent = (weight: number): number => {
    const server = new TestServer({ fastPath: true });
    const leafs = [server.spoke("one"), server.spoke("two")];
    for (const leaf of leafs) leaf.send(`LS+ foo g ${weight}`);
    const client = server.client();
    const took = leastProcessorMillis(() => client.send(...Array(20).fill("PUB foo 1\r\nx")), 5);
    const heard = leafs.flatMap((leaf) => leaf.received()).filter((line) => line.startsWith("LMSG "));
    expect(heard).toHaveLength(100);
    return took;
  };
  const few = spent(2);
  expect(spent(3_000_000) / few).toBeLessThan(50);
});
