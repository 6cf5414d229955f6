// A session releases its routed replies after their time, also if it receives nothing more.

import { expect, test } from "bun:test";
import { hash6 } from "../../../src/lib/digest.ts";
import { TestServer } from "../../support/test-server.ts";

test("routed replies expire for a client and a hub that receive requests and never respond", () => {
  const server = new TestServer({ leaf: { remotes: [{}] } });
  const [client, hub] = [server.client(), server.hub("h1")];
  client.send("SUB foo 1");
  hub.send("LS+ foo");
  const region = server.inbound("B");
  const ask = (from: number) =>
    region.send(
      ...Array.from({ length: 100 }, (_, i) => {
        return `RMSG $G foo _GR_.${hash6("B")}.aaaaaa._INBOX.${from + i} 1\r\nx`;
      }),
    );
  const counts = () => [client.session.prefixed.count, hub.session.prefixed.count];
  ask(0);
  server.wait(3_000);
  ask(100);
  expect(counts()).toEqual([200, 200]);
  server.wait(2_000);
  expect(counts()).toEqual([100, 100]);
  server.wait(4_000);
  expect(counts()).toEqual([0, 0]);
  expect([client.ended, hub.ended]).toEqual([null, null]);
});

test("requests with reply subjects of 60 KB use at most 16 MiB for routed replies", () => {
  const server = new TestServer({ leaf: { remotes: [{}] } });
  const [client, hub] = [server.client(), server.hub("h1")];
  client.send("SUB foo 1");
  hub.send("LS+ foo");
  const region = server.inbound("B");
  const long = "x".repeat(60_000);
  let asked = 0;
  for (let i = 0; i < 400; i++) {
    region.send(`RMSG $G foo _GR_.${hash6("B")}.aaaaaa.${i}.${long} 1\r\nx`);
    client.received();
    asked += hub.received().filter((line) => line.startsWith("LS+ ")).length;
  }
  const most = Math.floor((16 * 1024 * 1024) / 60_000);
  for (const { session } of [client, hub]) {
    expect(session.prefixed.count).toBeLessThanOrEqual(most);
    expect(session.prefixed.count).toBeGreaterThan(most - 5);
  }
  expect(asked).toBeLessThan(most + 5);
  expect(asked).toBeGreaterThan(most - 5);
});
