// The records of closed connections contain only plain values and keep no other memory alive.

import { describe, expect, test } from "bun:test";
import { complete, start, TestServer } from "../support/test-server.ts";

/** All objects that can be reached from a value. */
function reachable(value: unknown, found = new Set<object>()): Set<object> {
  if (typeof value !== "object" || value === null || found.has(value)) return found;
  found.add(value);
  for (const key of Reflect.ownKeys(value)) reachable(Reflect.get(value, key), found);
  return found;
}

const LONG = "x".repeat(10_000);

describe("a closed connection", () => {
  test("leaves only some short strings and numbers in memory", () => {
    const server = new TestServer();
    const client = server.client({ user: "a", pass: "a", name: LONG, lang: LONG, version: LONG });
    client.sendRaw(`PUB foo 1000000\r\n${"y".repeat(900_000)}`);
    const spoke = server.spoke(LONG, { remote_account: "ACC" });
    spoke.send("LS+ foo");
    const remote = server.outbound("B");
    remote.send(start("B", "ACC"), "RS+ ACC foo", complete("B", "ACC"));
    const unauthenticated = server.rawClient();
    unauthenticated.sendRaw(`CONNECT {"user":"${LONG}`);
    for (const peer of [client, spoke, remote, unauthenticated, server.inbound("B")]) peer.disconnect();
    const kept = server.core.past.recent.toArray();
    expect(kept).toHaveLength(5);
    for (const closed of kept) {
      const kinds = new Set([...reachable(closed)].map((each) => each.constructor.name));
      expect([...kinds].sort()).toEqual(["Array", "EndedSession", "Object"]);
      expect(JSON.stringify(closed).length).toBeLessThan(1_500);
    }
  });

  test("is removed from the receiver caches, which keep the entries of open connections", () => {
    const server = new TestServer({ fastPath: true });
    const { forwarder } = server.core;
    const login = { user: "a", pass: "a" };
    const [sender, staying, closing] = [server.client(login), server.client(login), server.client(login)];
    staying.send("SUB own 1", "SUB both 2");
    closing.send("SUB gone 1", "SUB both 2");
    const publish = (): void => {
      for (const subject of ["own", "both", "gone"]) sender.send(`PUB ${subject} 2\r\nhi`);
    };
    for (let n = 0; n < 4; n++) publish();
    expect(forwarder.fastPath!.size).toBe(3);
    closing.disconnect();
    server.wait(5_000);
    server.core.tick(server.core.now());
    expect(forwarder.fastPath!.size).toBe(1);
    publish();
    Array.from(forwarder.flushDeliveries());
    expect([...staying.session.subscriptions.values()].map(({ delivered }) => delivered)).toEqual([5, 5]);
  });

  test("releases received data even while its session is referenced", () => {
    const server = new TestServer();
    const client = server.client({ user: "a", pass: "a" });
    client.sendRaw(`PUB foo 1000000\r\n${"y".repeat(900_000)}`);
    const reader = (client.session as unknown as { reader: { heldBytes: number } }).reader;
    const before = reader.heldBytes;
    const remote = server.outbound("B");
    remote.send(...Array.from({ length: 100 }, (_, n) => `A+ ACCOUNT-${n}`));
    expect([before > 900_000, [...remote.session.accounts.keys()].length]).toEqual([true, 100]);
    client.disconnect();
    remote.disconnect();
    expect([reader.heldBytes, [...remote.session.accounts.keys()].length]).toEqual([0, 0]);
  });
});

test("messages stay counted however many connections have closed since", () => {
  const server = new TestServer({ maxConnections: 20_000 });
  for (let n = 0; n < 10_050; n++) {
    const client = server.client({ user: "a", pass: "a" });
    client.send("PUB foo 2\r\nhi");
    client.disconnect();
  }
  const received = server.core.past.volumes.sum(server.account("ACC"), "received");
  expect(received).toEqual({ msgs: 10_050, bytes: 20_100 });
  expect(server.core.past.recent.length).toBe(10_000);
});
