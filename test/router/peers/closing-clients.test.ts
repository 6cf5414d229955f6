// Closing a client with very many subscriptions. None of them receives another message, and they are removed
// in slices, so that other connections are served in between.

import { describe, expect, test } from "bun:test";
import { TestServer } from "../../support/test-server.ts";

const ROWS = 20_000;
/** Maximum number of subscriptions removed in one slice: a few milliseconds. */
const SLICE_MAX = 1_000;

/** Subscriptions with sids from 0; every fourth has a queue group of its own. */
function subscribes(count: number, subject = "s"): string {
  const lineOf = (i: number): string => `SUB ${subject}.${i}${i % 4 === 0 ? ` group-${i}` : ""} ${i}\r\n`;
  return Array.from({ length: count }, (_, i) => lineOf(i)).join("");
}

/** Runs turns until nothing is left; returns the maximum number of rows that one turn removed. */
function finish(server: TestServer): number {
  const { cleanup, store } = server.core;
  let most = 0;
  for (let before = store.rows(), hasMore = true; hasMore; before = store.rows()) {
    hasMore = cleanup.step();
    most = Math.max(most, before - store.rows());
  }
  return most;
}

describe.each([false, true])(
  "a client with very many subscriptions that disconnects (fast path: %p)",
  (express) => {
    function crowded() {
      const server = new TestServer({ fastPath: express });
      const other = server.client();
      const client = server.client();
      client.sendRaw(subscribes(ROWS));
      client.send("SUB jobs workers a", "SUB all.> b");
      return { server, other, client };
    }

    test("is removed in steps, including the names of its queue groups", () => {
      const { server, other, client } = crowded();
      const { store, queues } = server.core;
      const before = store.rows();
      client.disconnect();
      expect(before - store.rows()).toBeLessThan(SLICE_MAX);
      expect(client.session.subscriptions.size).toBe(0);
      expect(finish(server)).toBeLessThan(SLICE_MAX);
      other.send("SUB x last 1", "UNSUB 1");
      expect([store.rows(), store.nodes, queues.count]).toEqual([0, 0, 1]);
    });

    test("receives no more messages, and other members receive those of its queue groups", () => {
      const { server, other, client } = crowded();
      other.send("SUB jobs workers 1", "SUB reply 2");
      for (let i = 0; i < 40; i++) other.send("PUB all.x 1\r\nx", "PUB s.19999 1\r\nx", "PUB jobs 1\r\nx");
      client.received();
      other.received();
      client.disconnect();
      for (let i = 0; i < 40; i++) other.send("PUB jobs 1\r\nx");
      expect(other.received()).toHaveLength(80);
      other.send("PUB all.x reply 1\r\nx", "PUB s.19999 reply 1\r\nx");
      expect(other.received().filter((line) => line.startsWith("HMSG reply"))).toHaveLength(2);
      expect(server.core.cleanup.isIdle).toBe(false);
    });

    test("can reconnect with the same sids and keeps its new subscriptions", () => {
      const { server, other, client } = crowded();
      client.disconnect();
      const again = server.client();
      again.sendRaw(subscribes(100));
      finish(server);
      other.send("PUB s.7 1\r\nx", "PUB s.8 1\r\ny", "PUB s.777 1\r\nz");
      expect(again.received()).toEqual(["MSG s.7 7 1", "x", "MSG s.8 8 1", "y"]);
      expect([again.session.subscriptions.size, server.core.store.rows()]).toEqual([100, 100]);
    });
  },
);

test("clients that disconnect together share the time of one cleanup step", () => {
  const server = new TestServer();
  const clients = Array.from({ length: 50 }, (_, i) => {
    const client = server.client();
    client.sendRaw(subscribes(200, `c${i}`));
    return client;
  });
  const before = server.core.store.rows();
  for (const client of clients) client.disconnect();
  expect(before - server.core.store.rows()).toBeLessThan(SLICE_MAX);
  finish(server);
  expect(server.core.store.rows()).toBe(0);
});

test.each(["client", "leaf node"])(
  "a %s that subscribes and reconnects in a loop cannot fill the store",
  (kind) => {
    const ROWS_PER_TURN = 4_000;
    const server = new TestServer();
    const { cleanup, store } = server.core;
    const lines = Array.from({ length: ROWS_PER_TURN }, (_, i) => `LS+ s.${i}\r\n`).join("");
    for (let turn = 0; turn < 20; turn++) {
      const peer = kind === "client" ? server.client() : server.spoke("edge");
      peer.sendRaw(kind === "client" ? subscribes(ROWS_PER_TURN) : lines);
      expect(store.rows()).toBeGreaterThanOrEqual(ROWS_PER_TURN);
      peer.disconnect();
      cleanup.step();
    }
    expect(store.rows()).toBeLessThan(2 * ROWS_PER_TURN);
  },
);

test("gateways receive RS- for the interest of a client that disconnected", () => {
  const server = new TestServer();
  const inbound = server.inbound("B");
  const client = server.client();
  client.sendRaw(subscribes(ROWS));
  inbound.received();
  client.disconnect();
  const advertised = inbound.received();
  expect(advertised.length).toBeLessThan(SLICE_MAX);
  finish(server);
  advertised.push(...inbound.received());
  expect(advertised.filter((line) => /^RS- \S+ s\.\d+ group-/.test(line))).toHaveLength(ROWS / 4);
});

test("subscriptions that one message uses up get no second one, and are removed in steps", () => {
  const server = new TestServer();
  const client = server.client();
  client.sendRaw(Array.from({ length: ROWS }, (_, i) => `SUB a.* ${i}\r\nUNSUB ${i} 1\r\n`).join(""));
  // The last sid is free again at once, although its first row is still in the store.
  const again = [`SUB b ${ROWS - 1}`, `UNSUB ${ROWS - 1} 1`];
  client.send("PUB a.1 1\r\nx", "PUB a.1 1\r\nx", ...again, "PUB b 1\r\ny", "PUB b 1\r\nz");
  const lines = client.received();
  expect([lines.length, ...lines.slice(-2)]).toEqual([2 * ROWS + 2, `MSG b ${ROWS - 1} 1`, "y"]);
  expect(server.core.store.rows()).toBeGreaterThan(SLICE_MAX);
  expect(finish(server)).toBeLessThan(SLICE_MAX);
  expect([client.session.subscriptions.size, server.core.store.rows()]).toEqual([0, 0]);
});
