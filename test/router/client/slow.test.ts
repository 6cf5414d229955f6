// Slow consumers are closed with nats-server's reason, and no other connection is affected.

import { expect, test } from "bun:test";
import { TestServer } from "../../support/test-server.ts";

const BODY = "x".repeat(50_000);
const LIMIT = 1024 * 1024;

test("a client over max_pending is closed without -ERR; other clients receive all messages in order", () => {
  const server = new TestServer({ client: { pendingMax: LIMIT } });
  const [slow, well, publisher] = [server.client(), server.client(), server.client()];
  slow.send("SUB foo 1");
  well.send("SUB foo 1");
  slow.readableBytes = 10_000;
  let most = 0;
  for (let i = 0; i < 60; i++) {
    publisher.send(`PUB foo ${BODY.length}\r\n${BODY}`);
    most = Math.max(most, slow.session.egress.pendingBytes);
  }
  expect(slow.ended).toBe("Slow Consumer (Pending Bytes)");
  expect(slow.receivedRaw()).not.toContain("-ERR");
  expect(most).toBeGreaterThan(LIMIT / 2);
  expect(most).toBeLessThan(LIMIT + 600_000);
  expect(server.core.past.slowConsumers.clients).toBe(1);
  expect(server.logged("Slow Consumer Detected", slow.session.name)).toHaveLength(1);
  expect(well.receivedRaw()).toBe(`MSG foo 1 ${BODY.length}\r\n${BODY}\r\n`.repeat(60));
  expect([well.ended, publisher.ended]).toEqual([null, null]);
  expect(server.core.store.rows()).toBe(1);
  expect(server.core.past.recent.toArray().at(-1)!.reason).toBe("Slow Consumer (Pending Bytes)");
});

test("a slow client buffers little more than max_pending within one turn; dropped messages are counted", () => {
  const server = new TestServer({ client: { pendingMax: LIMIT } });
  const [slow, publisher] = [server.client(), server.client()];
  slow.send("SUB foo 1");
  slow.readableBytes = 0;
  publisher.session.receive(Buffer.from(`PUB foo ${BODY.length}\r\n${BODY}\r\n`.repeat(100)), server.now);
  expect(slow.session.egress.pendingBytes).toBeLessThan(LIMIT + 600_000);
  expect(server.dropped).toBeGreaterThan(60);
  server.settle();
  expect(slow.ended).toBe("Slow Consumer (Pending Bytes)");
});

test("a client that reads nothing until the write deadline is disconnected", () => {
  const server = new TestServer({ clientWriteDeadlineMillis: 3_000 });
  const [slow, publisher] = [server.client(), server.client()];
  slow.send("SUB foo 1");
  slow.readableBytes = 0;
  slow.answersPings = false;
  publisher.send("PUB foo 1\r\nx");
  server.wait(2_999);
  expect(slow.ended).toBeNull();
  server.wait(1);
  expect(slow.ended).toBe("Slow Consumer (Write Deadline)");
  expect(server.core.past.slowConsumers.clients).toBe(1);
});

test("a client that reads a little from time to time is not disconnected at the write deadline", () => {
  const server = new TestServer({ clientWriteDeadlineMillis: 3_000 });
  const [slow, publisher] = [server.client(), server.client()];
  slow.send("SUB foo 1");
  slow.readableBytes = 0;
  publisher.send(`PUB foo ${BODY.length}\r\n${BODY}`);
  for (let i = 0; i < 10; i++) {
    server.wait(2_000);
    slow.resumeReading(1_000);
  }
  expect(slow.ended).toBeNull();
  slow.resumeReading();
  expect(slow.receivedRaw()).toBe(`MSG foo 1 ${BODY.length}\r\n${BODY}\r\n`);
});

test("a client that keeps sending requests and reads no responses is disconnected", () => {
  const server = new TestServer({ client: { pendingMax: LIMIT } });
  const client = server.client();
  client.readableBytes = 0;
  for (let i = 0; i < 60 && client.ended === null; i++) client.sendRaw("PING\r\n".repeat(10_000));
  expect(client.ended).toBe("Slow Consumer (Pending Bytes)");
});
