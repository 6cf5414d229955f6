// Invalid input of a client. It gets the standard -ERR and is disconnected, the log names the client, the
// place and the error, and no other connection is affected. Source: client-and-auth.md §1.4.

import { describe, expect, test } from "bun:test";
import { below, SeededRandom } from "../../../src/lib/random.ts";
import { TestServer } from "../../support/test-server.ts";

const UNKNOWN = "-ERR 'Unknown Protocol Operation'";
/** As in nats-server, the connection is closed without a response to invalid arguments. */
const SILENCE = "silence";
const TOO_LONG = "-ERR 'maximum control line exceeded'";

const BAD: [string, string, string, string][] = [
  ["an unknown word", "FOO bar", UNKNOWN, "FOO bar"],
  ["HTTP", "GET / HTTP/1.1", UNKNOWN, "GET / HTTP"],
  ["an empty line", "", UNKNOWN, ""],
  ["binary", "\u0001\u0002\u0003", UNKNOWN, "\\u0001"],
  ["a gateway's line", "RMSG $G foo 1\r\nx", UNKNOWN, "RMSG"],
  ["INFO", "INFO {}", UNKNOWN, "INFO {}"],
  ["SUB without a sid", "SUB foo", SILENCE, "SUB foo"],
  ["SUB with four arguments", "SUB foo q 1 2", SILENCE, "SUB foo q 1 2"],
  ["UNSUB without a sid", "UNSUB", SILENCE, "UNSUB"],
  ["UNSUB with three arguments", "UNSUB 1 2 3", SILENCE, "UNSUB 1 2 3"],
  ["PUB without a size", "PUB foo", SILENCE, "PUB foo"],
  ["PUB with four arguments", "PUB foo a b 1\r\nx", SILENCE, "PUB foo a b 1"],
  ["an invalid message size", "PUB foo 1x\r\nx", SILENCE, "1x"],
  ["a negative size", "PUB foo -1\r\nx", SILENCE, "-1"],
  ["a size of ten digits", "PUB foo 9999999999\r\nx", SILENCE, "9999999999"],
  ["a header size over the message size", "HPUB foo 14 13\r\nNATS/1.0\r\n\r\nx", SILENCE, "14 13"],
  ["HPUB with one size", "HPUB foo 12\r\nNATS/1.0\r\n\r\n", SILENCE, "HPUB foo 12"],
  ["a payload that is longer than its size", "PUB foo 1\r\nxyz", UNKNOWN, "yz"],
  ["a control line over max_control_line", `PUB ${"x".repeat(5_000)} 0\r\n`, TOO_LONG, "PUB xxxx"],
  ["a control line without an end", `SUB ${"x".repeat(5_000)}`, TOO_LONG, "SUB xxxx"],
];

for (const [what, line, answer, near] of BAD) {
  test(`${what} closes the client connection with ${answer}`, () => {
    const server = new TestServer();
    const [witness, bad] = [server.client(), server.client()];
    witness.send("SUB ok 1");
    bad.send("PING", "SUB quiet 9");
    bad.received();
    const offset = (
      'CONNECT {"verbose":false,"pedantic":false,"headers":true,"no_responders":true}\r\n' +
      "PING\r\nSUB quiet 9\r\n"
    ).length;
    bad.send(line);
    expect(bad.received()).toEqual(answer === SILENCE ? [] : [answer]);
    expect(bad.ended).not.toBeNull();
    const [logged] = server.logged(bad.session.name, "at byte ", "near ");
    expect(logged).toContain(near);
    const at = Number(/at byte (\d+)/.exec(logged!)![1]);
    expect(at).toBeGreaterThanOrEqual(offset);
    expect(at).toBeLessThanOrEqual(offset + Math.min(line.length + 1, 30));
    witness.send("PUB ok 2\r\nhi");
    expect(witness.received()).toEqual(["MSG ok 1 2", "hi"]);
    expect(server.core.store.rows()).toBe(1);
  });
}

test("operations before an error in the same chunk are processed, those after it are not", () => {
  const server = new TestServer();
  const [witness, bad] = [server.client(), server.client()];
  witness.send("SUB foo 1");
  bad.send("PUB foo 1\r\na", "WHAT", "PUB foo 1\r\nb");
  bad.send("PUB foo 1\r\nc");
  expect(witness.received()).toEqual(["MSG foo 1 1", "a"]);
});

describe("before a client has logged in", () => {
  const locked = { accounts: { noAuthUser: null } };

  test("the length of a control line is limited before CONNECT", () => {
    const server = new TestServer(locked);
    for (let i = 0; i < 20; i++) {
      const client = server.rawClient();
      for (let at = 0; at < 16; at++) client.sendRaw(`C${"x".repeat(999)}`);
      expect(client.ended).toBeNull();
      client.sendRaw("x".repeat(1_000));
      expect(client.received().at(-1)).toBe(TOO_LONG);
      expect(client.ended).toBe("Protocol Violation");
    }
  });

  test("a message is refused at its control line, before its payload is buffered", () => {
    const server = new TestServer(locked);
    const client = server.rawClient();
    client.received();
    client.sendRaw("PUB foo 1000000\r\n");
    expect(client.received()).toEqual(["-ERR 'Authorization Violation'"]);
    expect(client.ended).toBe("Authentication Failure");
  });
});

test("CONNECT may be longer than later control lines", () => {
  const server = new TestServer();
  const client = server.rawClient();
  client.received();
  client.send(`CONNECT {"verbose":false,"name":"${"n".repeat(10_000)}"}`, "PING");
  expect(client.received()).toEqual(["PONG"]);
});

test("random input closes only the client that sent it and never throws", () => {
  const random = new SeededRandom(3);
  const server = new TestServer();
  const witness = server.client();
  witness.send("SUB ok 1");
  const chunks = [
    "PUB",
    "HPUB",
    "SUB",
    "UNSUB",
    "CONNECT",
    "PING",
    " ",
    "\r\n",
    "{",
    "}",
    "9",
    "foo",
    ".",
    ">",
    "*",
  ];
  for (let round = 0; round < 500; round++) {
    const bad = round % 3 === 0 ? server.rawClient() : server.client();
    for (let i = 0; i < 20 && bad.ended === null; i++) {
      const bytes: number[] = [];
      for (let j = below(random, 30); j >= 0; j--) {
        const chunk = chunks[below(random, chunks.length * 2)];
        bytes.push(...(chunk === undefined ? [below(random, 256)] : Buffer.from(chunk)));
      }
      bad.sendRaw(Uint8Array.from(bytes));
    }
    if (bad.ended === null) bad.disconnect();
  }
  witness.send("PUB ok 2\r\nhi");
  expect(witness.received()).toEqual(["MSG ok 1 2", "hi"]);
  expect([server.core.clients.all.size, server.core.store.rows()]).toEqual([1, 1]);
});

test("a subject over the fixed length limit is refused even if max_control_line allows it", () => {
  const server = new TestServer({ client: { maxControlLine: 1_000_000 } });
  const client = server.client();
  client.send(`SUB ${"x".repeat(200_000)} 1`, "PING");
  expect(client.received()).toEqual(["-ERR 'Invalid Subject'", "PONG"]);
  client.send(`SUB ${"x".repeat(60_000)} 1`, "PING");
  expect(client.received()).toEqual(["PONG"]);
});
