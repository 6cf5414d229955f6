// No read begins inside another read or inside a flush, because all sessions share the buffers.

import { expect, test } from "bun:test";
import { UnexpectedErrors } from "../../../src/lib/unexpected.ts";
import { PLAIN_LINK } from "../../../src/wan/options.ts";
import { DrivenServer, MemorySocket } from "../net/driven-server.ts";

const RESUMABLE = { ...PLAIN_LINK, resumeMillisMax: 10_000 };
const [A, B] = [
  { user: "a", pass: "a" },
  { user: "b", pass: "b" },
];

/** Runs `act` once, in the middle of the next line that the socket's session reads. */
function duringRead({ session }: MemorySocket, act: () => void): void {
  const read = (): void => {
    session.observe(null);
    act();
  };
  session.observe({ read, written() {} });
}

/** A subscriber and a publisher of one account, and a client of another. */
function tenants() {
  const hub = new DrivenServer({ fastPath: true, leaf: { resumable: RESUMABLE } });
  const [subscriber, publisher] = [hub.client("SUB > 1\r\n", A), hub.client("", A)];
  return { hub, subscriber, publisher, stranger: hub.client("SUB > 1\r\n", B) };
}

const MESSAGES = 50;
const published = (subject: string): string => `PUB ${subject} 6\r\nsecret\r\n`.repeat(MESSAGES);
const delivered = (subject: string): string => `MSG ${subject} 1 6\r\nsecret\r\n`.repeat(MESSAGES);

test("input that arrives during another connection's read is read afterwards", () => {
  const { hub, subscriber, publisher, stranger } = tenants();
  duringRead(publisher, () => stranger.link.data(Buffer.from(published("own"))));
  publisher.send(published("pay"));
  hub.settle();
  expect([subscriber.take(), stranger.take()]).toEqual([delivered("pay"), delivered("own")]);
});

test("a resumable link that begins during a publisher's read forges nothing in the publisher's account", () => {
  const { hub, subscriber, publisher, stranger } = tenants();
  hub.leaf().send(hub.resumableLogin("LMSG own 6\r\nsecret\r\n".repeat(MESSAGES), B));
  // The fast path flushes in the middle of its input.
  duringRead(publisher, () => hub.driver.flushLarge(0));
  publisher.send(published("pay"));
  hub.settle();
  expect([subscriber.take(), stranger.take()]).toEqual([delivered("pay"), delivered("own")]);
});

test("a resumable link that begins during a turn's flush makes it skip no output", () => {
  const { hub, subscriber, stranger } = tenants();
  subscriber.send(Array.from({ length: 40 }, (_, sid) => `SUB large s${sid}\r\n`).join(""), "PING\r\n");
  hub.leaf().send(hub.resumableLogin(`LMSG large 40000\r\n${"x".repeat(40_000)}\r\n`, A));
  stranger.send("PING\r\n");
  hub.settle();
  expect(stranger.take()).toBe("PONG\r\n");
  expect(subscriber.take().match(/^MSG large/gm)).toHaveLength(41);
});

test("a socket that reports input in the middle of a write makes the flush skip no output", () => {
  const { hub, subscriber, publisher, stranger } = tenants();
  for (const socket of [subscriber, stranger]) socket.send("PING\r\n");
  subscriber.onWrite = () => {
    subscriber.onWrite = () => {};
    publisher.link.data(Buffer.from(published("pay")));
    hub.driver.flushLarge(0);
    publisher.session.egress.text("PING\r\n");
  };
  hub.settle();
  expect([subscriber.take(), stranger.take(), publisher.take()]).toEqual([
    `PONG\r\n${delivered("pay")}`,
    "PONG\r\n",
    "PING\r\n",
  ]);
});

test("a gateway that fails during another connection's read processes its last input afterwards", () => {
  const { hub, subscriber, publisher } = tenants();
  const { session } = hub.server.outbound("WEST");
  const gateway = new MemorySocket(hub.driver, session);
  gateway.send("RS+ ACC wanted\r\n".repeat(1_000), "-ERR 'the last word'\r\n");
  duringRead(publisher, () => gateway.cut());
  publisher.send(published("pay"));
  hub.settle();
  expect(subscriber.take()).toBe(delivered("pay"));
  expect([session.ended, session.lastError]).toEqual([true, expect.stringContaining("the last word")]);
});

test("a turn that is requested during a read takes place afterwards", () => {
  const { hub, subscriber, publisher, stranger } = tenants();
  duringRead(publisher, () => {
    stranger.link.data(Buffer.from(published("own")));
    hub.driver.turn();
  });
  publisher.send(published("pay"));
  hub.settle();
  expect([subscriber.take(), stranger.take()]).toEqual([delivered("pay"), delivered("own")]);
});

test("a session that is made to read inside another read closes, and the log names it", () => {
  const { hub, subscriber, publisher, stranger } = tenants();
  Object.assign(hub.server.core.environment.log, { errors: new UnexpectedErrors() });
  duringRead(publisher, () => stranger.session.read(Buffer.from(published("own")), hub.server.now));
  publisher.send(published("pay"));
  hub.settle();
  expect([subscriber.take(), stranger.take()]).toEqual([delivered("pay"), ""]);
  expect([publisher.session.closing, stranger.session.closing]).toEqual([null, "Internal Error"]);
  expect(hub.server.logged(stranger.session.name, "a read began inside other work")).toHaveLength(1);
});

test("such a read fails the test in which it happens", () => {
  const { hub, publisher, stranger } = tenants();
  duringRead(publisher, () => stranger.session.read(Buffer.from("PING\r\n"), hub.server.now));
  expect(() => publisher.send("PING\r\n")).toThrow("a read began inside other work");
});
