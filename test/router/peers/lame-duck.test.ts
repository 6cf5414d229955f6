// Lame duck mode: which connections are informed, when they are closed, and when it ends.

import { expect, test } from "bun:test";
import { routeInfoOf, TestServer } from "../../support/test-server.ts";

const TIMES = { durationMillis: 120_000, gracePeriodMillis: 10_000 };

/** A server in lame duck mode, and whether that has ended. */
function lame(server: TestServer, times = TIMES): { over: number } {
  const seen = { over: 0 };
  server.core.lameDuck(times, server.now, () => seen.over++);
  server.settle();
  return seen;
}

test("clients that support later INFOs receive one with ldm, and others do not", () => {
  const server = new TestServer();
  const knows = server.client({ protocol: 1 });
  knows.send("PING");
  knows.received();
  const early = server.client({ protocol: 1 });
  const old = server.client({ protocol: 0 });
  old.send("PING");
  old.received();
  lame(server);
  expect(knows.receivedRaw()).toMatch(/^INFO \{[^\n]*"ldm":true\} \r\n$/);
  expect(old.receivedRaw()).toBe("");
  // A client that has yet to receive the INFO after its first PING gets the notice in it.
  expect(early.receivedRaw()).toBe("");
  early.send("PING");
  expect(early.receivedRaw()).toMatch(/^PONG\r\nINFO \{[^\n]*"connect_info":true[^\n]*"ldm":true\} \r\n$/);
  server.wait(100);
  expect(knows.receivedRaw()).toBe("");
});

test("spokes receive INFO with ldm, and hubs and gateways do not", () => {
  const server = new TestServer({ leaf: { remotes: [{}] } });
  const spoke = server.spoke("SPOKE");
  const hub = server.hub("HUB");
  const gateway = server.inbound("B");
  server.client();
  for (const peer of [spoke, hub, gateway]) peer.receivedRaw();
  lame(server);
  expect(spoke.receivedRaw()).toMatch(/^INFO \{.*"ldm":true\}\r\n$/);
  expect(hub.receivedRaw()).toBe("");
  expect(gateway.receivedRaw()).toBe("");
});

test("a route that connects during lame duck mode receives INFO with ldm too", () => {
  const server = new TestServer({ route: {} });
  server.client();
  lame(server);
  const route = server.rawRoute();
  route.send('CONNECT {"name":"NB","cluster":"A"}', routeInfoOf("B"));
  expect(route.receivedRaw()).toContain('"ldm":true');
});

test("connections stay open for the grace period, and are closed one after another in the remaining time", () => {
  const server = new TestServer({ maxConnections: 1_000, gateway: {} });
  const clients = Array.from({ length: 400 }, () => server.client());
  const gateway = server.inbound("B");
  const seen = lame(server);
  const left = () => clients.filter(({ ended }) => ended === null).length;
  server.wait(9_999);
  expect(left()).toBe(400);
  expect(server.log).not.toContain("info Closing existing clients");
  server.wait(1);
  expect(server.log.filter((line) => line === "info Closing existing clients")).toHaveLength(1);
  const over: number[] = [];
  for (let second = 0; second < 110 && seen.over === 0; second++) {
    const before = left();
    server.wait(1_000);
    over.push(before - left());
  }
  expect(left()).toBe(0);
  expect(seen.over).toBe(1);
  // On average 275 ms apart and at least half of that, so that the clients don't all reconnect at once.
  expect(Math.max(...over)).toBeLessThanOrEqual(8);
  expect(over.length).toBeGreaterThan(70);
  expect(new Set(clients.map(({ ended }) => ended))).toEqual(new Set(["Server Shutdown"]));
  expect(gateway.ended).toBeNull();
  server.wait(60_000);
  expect(seen.over).toBe(1);
});

test("a small number of clients are closed at most a second apart", () => {
  const server = new TestServer();
  const clients = [server.client(), server.client(), server.client()];
  const seen = lame(server, { durationMillis: 3_600_000, gracePeriodMillis: 0 });
  server.wait(2_000);
  expect(clients.every(({ ended }) => ended === "Server Shutdown")).toBe(true);
  expect(seen.over).toBe(1);
});

test("lame duck mode ends immediately without connections, or when the last one closes", () => {
  const empty = new TestServer();
  const none = lame(empty);
  expect(none.over).toBe(0); // Not within the call, which may come from a session.
  empty.wait(0);
  expect(none.over).toBe(1);
  const server = new TestServer();
  const [one, other] = [server.client(), server.client()];
  const seen = lame(server);
  one.disconnect();
  server.wait(5_000);
  expect(seen.over).toBe(0);
  other.disconnect();
  server.wait(0);
  expect(seen.over).toBe(1);
});

test("a second lame duck mode has no effect", () => {
  const server = new TestServer();
  const client = server.client({ protocol: 1 });
  client.send("PING");
  client.received();
  const first = lame(server);
  client.receivedRaw();
  const second = lame(server, { durationMillis: 1, gracePeriodMillis: 0 });
  expect(client.receivedRaw()).toBe("");
  server.wait(9_000);
  expect(client.ended).toBeNull();
  server.wait(2_000);
  expect([first.over, second.over]).toEqual([1, 0]);
});
