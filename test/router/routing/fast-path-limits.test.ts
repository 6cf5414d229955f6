// What the fast path must leave to the slow path, and what it needs again and again.

import { expect, mock, test } from "bun:test";
import { TestServer } from "../../support/test-server.ts";

test("a client with many subscriptions to one subject cannot exceed max_pending by more than a message", () => {
  const pendingMax = 1_048_576;
  const size = 400_000;
  const server = new TestServer({ fastPath: true, gateway: null, client: { pendingMax } });
  const subscriber = server.client();
  subscriber.send(...Array.from({ length: 200 }, (_, at) => `SUB big ${at + 1}`));
  const publisher = server.client();
  for (let i = 0; i < 5; i++) {
    publisher.send("PUB big 1\r\nx");
    subscriber.receivedRaw();
  }
  subscriber.readableBytes = 0;
  publisher.send(`PUB big ${size}\r\n${"x".repeat(size)}`);
  expect(subscriber.session.egress.pendingBytes).toBeLessThan(pendingMax + 2 * size);
});

test("the fast path still works after any number of connections", () => {
  const server = new TestServer({ fastPath: true, gateway: null });
  const { fastPath } = server.core.forwarder;
  for (let i = 0; i < 16_400; i++) {
    const passing = server.client({ echo: false });
    passing.send("PUB unused 5\r\nhello");
    passing.disconnect();
  }
  const subscriber = server.client();
  subscriber.send("SUB a 1");
  const publisher = server.client();
  const before = fastPath!.messages;
  for (let i = 0; i < 10; i++) publisher.send(...Array<string>(100).fill("PUB a 5\r\nhello"));
  expect(fastPath!.messages - before).toBeGreaterThan(900);
  expect(subscriber.received()).toHaveLength(2_000);
});

test("the fast path checks the sender's time often if subjects are long", () => {
  const server = new TestServer({ fastPath: true, gateway: null });
  const { fastPath } = server.core.forwarder;
  server.client().send("SUB a.> 1");
  const publisher = server.client();
  const publish = (from: number) =>
    publisher.send(...Array.from({ length: 200 }, (_, i) => `PUB a.${from + i}.${"x".repeat(200)} 0\r\n`));
  publish(0);
  const before = fastPath!.messages;
  const isOutOfTime = mock(() => false);
  Object.defineProperty(publisher.session.allowance, "isOutOfTime", { get: isOutOfTime });
  publish(200);
  expect(fastPath!.messages - before).toBeGreaterThan(190);
  expect(isOutOfTime.mock.calls.length).toBeGreaterThan(7);
});
