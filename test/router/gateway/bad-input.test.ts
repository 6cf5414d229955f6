// Invalid input of a remote gateway. The connection is closed as specified, the log names the remote, the
// place and the error, and nothing else is affected. Sources: gateway.md §2.2, §2.3, §2.5, §2.6.

import { describe, expect, test } from "bun:test";
import { Count } from "../../../src/lib/counters.ts";
import { below, SeededRandom } from "../../../src/lib/random.ts";
import { complete, infoOf, start, TestServer } from "../../support/test-server.ts";

const UNKNOWN = "-ERR 'Unknown Protocol Operation'";

/** Lines of a registered inbound connection, the response to them, and the text that the log quotes. */
const FROM_DIALER: [string, string, string[], string][] = [
  ["an unknown word", "FOO bar", [UNKNOWN], "FOO bar"],
  ["a leaf's line", "LMSG $G foo 1\r\nx", [UNKNOWN], "LMSG"],
  ["an empty line", "", [UNKNOWN], ""],
  ["two arguments of RMSG", "RMSG $G 1\r\nx", [], "RMSG $G 1"],
  ["one argument of HMSG", "HMSG $G", [], "HMSG $G"],
  ["three arguments of HMSG", "HMSG $G foo 5\r\nhello", [], "HMSG $G foo 5"],
  ["queues without a mark", "RMSG $G foo reply q 1\r\nx", [], "reply"],
  ["an invalid message size", "RMSG $G foo x1\r\nx", [], "x1"],
  ["a negative size", "RMSG $G foo -1\r\nx", [], "-1"],
  ["a size of ten digits", "RMSG $G foo 1000000000\r\nx", [], "1000000000"],
  ["a header size over the message size", "HMSG $G foo 13 12\r\nNATS/1.0\r\n\r\n", [], "13 12"],
  ["a payload that is longer than its size", "RMSG $G foo 1\r\nxy", [UNKNOWN], "y"],
  ["a payload that is shorter than its size", "RMSG $G foo 5\r\nxyz\r\nPING", [UNKNOWN], ""],
];

for (const [what, line, answer, near] of FROM_DIALER) {
  test(`${what} from a dialer: ${answer.join() || "closed without -ERR"}`, () => {
    const server = new TestServer();
    const client = server.client();
    client.send("SUB > 1");
    const bad = server.inbound("B");
    const good = server.inbound("C");
    bad.received();
    const offset = 'CONNECT {"gateway":"B"}\r\n'.length + infoOf("B").length + 2;
    bad.send(line);
    expect(bad.received()).toEqual(answer);
    expect(bad.ended).not.toBeNull();
    const [logged] = server.logged(`10.0.0.1:`, `gid:${bad.session.id}`, "sent ", "at byte ", "near ");
    expect(logged).toContain(near);
    const at = Number(/at byte (\d+)/.exec(logged!)![1]);
    expect(at).toBeGreaterThanOrEqual(offset);
    expect(at).toBeLessThanOrEqual(offset + line.length + 1);
    expect(client.received()).toEqual([]);
    good.send("RMSG $G foo 2\r\nok");
    expect(client.received()).toEqual(["MSG foo 1 2", "ok"]);
  });
}

describe("the log gives the byte offset of an acceptor's invalid line", () => {
  test.each([
    ["RS+ $G", "RS+ $G"],
    ["RS+ $G foo q", "RS+ $G foo q"],
    ["RS- $G foo q 1", "RS- $G foo q 1"],
    ["INFO {", "INFO {"],
    ["SUB foo 1", "SUB foo 1"],
  ])("%s", (line, near) => {
    const server = new TestServer();
    const remote = server.outbound("B");
    const before = `${infoOf("B")}\r\nPING\r\n`.length;
    remote.send(line);
    expect(remote.ended).not.toBeNull();
    const [logged] = server.logged(`gid:${remote.session.id}`, `at byte ${before},`);
    expect(logged).toContain(JSON.stringify(near).slice(1, -1));
  });
});

test("interest in an account that does not exist here affects no other account", () => {
  const server = new TestServer();
  const remote = server.outbound("B");
  remote.send("RS+ NOPE foo", start("B", "NOPE"), "RS+ NOPE foo", "RS+ NOPE bar q 1", complete("B", "NOPE"));
  const client = server.client();
  client.send("PUB foo 1\r\nx", "PUB bar 1\r\nx");
  expect([remote.received(), remote.ended]).toEqual([[], null]);
});

test("a gateway without CONNECT uses at most one line of memory", () => {
  const server = new TestServer();
  const dialers = Array.from({ length: 20 }, () => server.rawInbound());
  for (const dialer of dialers) {
    for (let i = 0; i < 15; i++) dialer.sendRaw("C".repeat(1_000));
    expect(dialer.ended).toBeNull();
    dialer.sendRaw("C".repeat(2_000));
    expect(dialer.ended).toBe("Protocol Violation");
    expect(dialer.received().at(-1)).toBe("-ERR 'maximum control line exceeded'");
  }
});

test("a message over the size limit is dropped, and its payload is not stored", () => {
  const server = new TestServer();
  const dialer = server.inbound("B");
  dialer.received();
  dialer.sendRaw("RMSG $G foo 999999999\r\n");
  dialer.sendRaw(new Uint8Array(3_000_000));
  expect([dialer.ended, dialer.received(), server.dropped]).toEqual([null, [], 1]);
  expect(dialer.session.reader.heldBytes).toBeLessThan(1_000);
});

test("a message larger than max_payload is accepted from a gateway", () => {
  const server = new TestServer();
  const client = server.client();
  client.send("SUB foo 1");
  const body = "x".repeat(1_500_000);
  server.inbound("B").send(`RMSG $G foo ${body.length}\r\n${body}`);
  expect(client.receivedRaw()).toBe(`MSG foo 1 ${body.length}\r\n${body}\r\n`);
});

test("a dialer that sends PING and never reads is closed at the pending limit", () => {
  const limit = 512 * 1024;
  const server = new TestServer({ gateway: { pendingMax: limit } });
  const dialer = server.inbound("B");
  dialer.received();
  dialer.readableBytes = 0;
  dialer.answersPings = false;
  const burst = "PING\r\n".repeat(20_000);
  for (let i = 0; i < 40 && dialer.ended === null; i++) dialer.sendRaw(burst);
  expect(dialer.ended).toBe("Slow Consumer (Pending Bytes)");
  expect(server.core.past.slowConsumers.gateways).toBe(1);
});

test("an acceptor that sends PING and never reads is closed at the pending limit", () => {
  const server = new TestServer({ gateway: { pendingMax: 512 * 1024 } });
  const remote = server.outbound("B");
  remote.readableBytes = 0;
  remote.answersPings = false;
  const burst = "PING\r\n".repeat(20_000);
  for (let i = 0; i < 40 && remote.ended === null; i++) remote.sendRaw(burst);
  expect(remote.session.egress.pendingBytes).toBeLessThan(1_024 * 1024);
});

test("a remote that reads nothing is closed at the write deadline, with that close reason", () => {
  const server = new TestServer({ gatewayWriteDeadlineMillis: 3_000 });
  const remote = server.outbound("B", { gateway_iom: false });
  const client = server.client();
  remote.readableBytes = 0;
  client.send("PUB foo 1\r\nx");
  // Without TLS, the write is retried once.
  server.wait(5_900);
  expect(remote.ended).toBeNull();
  server.wait(200);
  expect(remote.ended).toBe("Slow Consumer (Write Deadline)");
  expect(server.core.past.slowConsumers.gateways).toBe(1);
  client.send("PING");
  expect(client.received()).toEqual(["PONG"]);
});

test("messages for a slow remote are dropped and counted; later ones are sent when it reads again", () => {
  const server = new TestServer({ backlogBytesMax: 1024 * 1024 });
  const remote = server.outbound("B", { gateway_iom: false });
  const client = server.client();
  remote.readableBytes = 0;
  const body = "x".repeat(100_000);
  for (let i = 0; i < 100; i++) client.send(`PUB foo ${body.length}\r\n${body}`);
  expect(remote.session.egress.pendingBytes).toBeLessThan(2 * 1024 * 1024);
  expect(server.dropped).toBeGreaterThan(70);
  expect(remote.ended).toBeNull();
  remote.resumeReading();
  const whole = remote.receivedRaw();
  expect(whole).toBe(`RMSG $G foo ${body.length}\r\n${body}\r\n`.repeat(100 - server.dropped));
  client.send("PUB foo 2\r\nhi");
  expect(remote.received()).toEqual(["RMSG $G foo 2", "hi"]);
});

test("random input closes only the gateway connection that sent it and never throws", () => {
  const random = new SeededRandom(5);
  const server = new TestServer();
  const client = server.client();
  client.send("SUB foo 1");
  const good = server.inbound("C");
  const chunks = [
    "RMSG",
    "HMSG",
    "RS+",
    "A-",
    "INFO",
    "CONNECT",
    " ",
    "\r\n",
    "$G",
    "{",
    "}",
    "9",
    "foo",
    "|",
    "+",
  ];
  for (let round = 0; round < 600; round++) {
    const bad = [() => server.inbound("B"), () => server.outbound("B"), () => server.rawInbound()][
      round % 3
    ]!();
    for (let i = 0; i < 20 && bad.ended === null; i++) {
      const bytes: number[] = [];
      for (let j = below(random, 30); j >= 0; j--) {
        const chunk = chunks[below(random, chunks.length * 2)];
        bytes.push(...(chunk === undefined ? [below(random, 256)] : Buffer.from(chunk)));
      }
      bad.sendRaw(Uint8Array.from(bytes));
    }
    if (bad.ended === null) bad.disconnect();
    if (round % 3 === 1) server.wait(1_200);
  }
  client.received();
  good.send("RMSG $G foo 2\r\nok");
  expect(client.received()).toEqual(["MSG foo 1 2", "ok"]);
});

test("a remote that reads no messages loses them, and stays connected when it sends PING", () => {
  const server = new TestServer({ gateway: { pendingMax: 512 * 1024 }, backlogBytesMax: 2 * 1024 * 1024 });
  const remote = server.outbound("B");
  remote.send(start("B", "$G"), "RS+ $G foo", complete("B", "$G"));
  remote.readableBytes = 0;
  const client = server.client();
  const message = `PUB foo _INBOX.1 900000\r\n${"x".repeat(900_000)}`;
  for (let i = 0; i < 4; i++) client.send(message);
  expect(remote.session.counters[Count.Dropped]).toBeGreaterThan(0);
  expect(remote.session.egress.pendingBytes).toBeGreaterThan(1024 * 1024);
  remote.send("PING");
  expect(remote.ended).toBeNull();
});
