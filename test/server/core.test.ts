// Isthmus as a whole: start, shutdown, and cleanup.

import { describe, expect, test } from "bun:test";
import { NEVER } from "../../src/lib/clock.ts";
import { REFUSED_DIAL } from "../support/dial-failure.ts";
import { complete, start, TestServer, url } from "../support/test-server.ts";

describe("shutdown", () => {
  test("closes each connection with reason Server Shutdown and dials no remote", () => {
    const server = new TestServer({ gateway: { remotes: [{ name: "B", urls: [url("b")] }] } });
    const peers = [server.client(), server.inbound("C"), server.outbound("B")];
    server.core.stop();
    server.settle();
    expect(peers.map(({ ended }) => ended)).toEqual([
      "Server Shutdown",
      "Server Shutdown",
      "Server Shutdown",
    ]);
    expect(server.core.sessions.size).toBe(0);
    server.dials.length = 0;
    server.wait(30_000);
    expect(server.dials).toEqual([]);
  });

  test("sends pending messages before it closes their connections", () => {
    const server = new TestServer();
    const [client, other] = [server.client(), server.client()];
    other.send("SUB foo 1");
    other.readableBytes = 5;
    client.send("PUB foo 3\r\nabc");
    server.core.stop();
    server.settle();
    expect(other.ended).toBeNull();
    other.resumeReading();
    expect(other.receivedRaw()).toBe("MSG foo 1 3\r\nabc\r\n");
    expect(other.ended).toBe("Server Shutdown");
  });
});

describe("closed connections", () => {
  test("are kept with their reasons, up to a maximum number", () => {
    const server = new TestServer();
    const client = server.client({ name: "first" });
    server.wait(50);
    client.disconnect();
    const bad = server.client();
    bad.send("WHAT");
    const closed = server.core.past.recent.toArray();
    expect(closed.map(({ reason }) => reason)).toEqual(["Client Closed", "Parse Error"]);
    expect(closed[0]!.at - closed[0]!.session.startedAt).toBe(50);
    expect(server.core.totalConnections).toBe(2);
  });

  test("are counted once, however they end", () => {
    const server = new TestServer();
    const client = server.client();
    client.send("SUB foo 1");
    client.send("WHAT");
    client.disconnect();
    client.session.lost("Read Error", server.now);
    expect(server.core.past.recent.length).toBe(1);
    expect(server.core.store.rows()).toBe(0);
  });

  test("never pass their id to a new connection", () => {
    const server = new TestServer();
    const ids = new Set<number>();
    for (let i = 0; i < 50; i++) {
      const peer = i % 2 === 0 ? server.client() : server.inbound("B");
      ids.add(peer.session.id);
      peer.disconnect();
    }
    expect(ids.size).toBe(50);
  });

  test("an idle server has no deadline in the past", () => {
    const server = new TestServer();
    expect(server.core.deadline).toBe(NEVER);
    server.client();
    server.inbound("B");
    server.outbound("C");
    for (let i = 0; i < 200; i++) {
      server.wait(500);
      expect(server.core.deadline).toBeGreaterThan(server.now);
    }
  });
});

test("a disconnected remote's interest has no effect immediately, and is removed in steps", () => {
  const server = new TestServer();
  const remote = server.outbound("B");
  remote.send(start("B", "$G"));
  const lines: string[] = [];
  for (let i = 0; i < 20_000; i++) lines.push(`RS+ $G s.${i}\r\n`);
  remote.sendRaw(lines.join(""));
  remote.send(complete("B", "$G"));
  const client = server.client();
  client.send("SUB s.5 1");
  expect(server.core.store.rows()).toBe(20_001);
  remote.disconnect();
  client.send("SUB _INBOX.> 2", "PUB s.6 _INBOX.1 0\r\n");
  expect(client.received()[0]).toStartWith("HMSG _INBOX.1 2");
  expect(server.core.store.rows()).toBeGreaterThan(10_000);
  server.core.tick(server.now);
  expect(server.core.store.rows()).toBeGreaterThan(10_000);
  server.wait(1);
  expect(server.core.store.rows()).toBe(2);
  client.send("PUB s.5 0\r\n");
  expect(client.received()[0]).toBe("MSG s.5 1 0");
});

test("a remote that reconnects while its old interest is removed keeps its new interest", () => {
  const server = new TestServer({ gateway: { remotes: [{ name: "B", urls: [url("b")] }] } });
  const list = (count: number): string => {
    const lines: string[] = [];
    for (let i = 0; i < count; i++) lines.push(`RS+ $G s.${i}\r\n`);
    return `${start("B", "$G")}\r\n${lines.join("")}${complete("B", "$G")}\r\n`;
  };
  const old = server.outbound("B");
  old.sendRaw(list(20_000));
  old.disconnect();
  const next = server.outbound("B");
  next.sendRaw(list(100));
  server.wait(10);
  expect(server.core.store.rows()).toBe(100);
  server.client().send("PUB s.99 0\r\n", "PUB s.100 0\r\n");
  expect(next.received().filter((line) => line !== "")).toEqual(["RMSG $G s.99 0"]);
});

test("two servers in one process are independent", () => {
  const [one, two] = [new TestServer(), new TestServer()];
  const [a, b] = [one.client(), two.client()];
  a.send("SUB > 1");
  b.send("SUB > 1");
  a.send("PUB foo 1\r\nx");
  expect([a.received().length, b.received().length]).toEqual([2, 0]);
});

test("a failed dial is logged with the remote's name and the reason", () => {
  const server = new TestServer({ gateway: { remotes: [{ name: "B", urls: [url("b")] }] } });
  server.core.start(server.now);
  server.failDial("B", { ...REFUSED_DIAL, why: "no route to host" });
  expect(server.logged('"B"', "no route to host").length).toBeGreaterThan(0);
});

test("a connection to a remote that was removed during the dial is closed", () => {
  const server = new TestServer();
  server.core.start(server.now);
  server.core.remotes!.learn("B", ["b:1"], server.now);
  server.wait(0);
  const request = server.dials[0]!;
  server.failDial("B");
  expect(server.core.remotes!.all.has("B")).toBe(false);
  const session = server.core.dialed(request, { ip: "10.0.0.9", port: 1 }, server.now);
  expect(session.closing).toBe("Duplicate Remote Gateway");
});
