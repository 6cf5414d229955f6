// The caller's account in the headers of a call of an imported service.

import { expect, test } from "bun:test";
import { callerOf } from "../../src/protocol/caller.ts";
import { bytes } from "../support/bytes.ts";

const OF_SERVER = 'Nats-Request-Info: {"acc":"SHOP","rtt":201000}\r\n';
const FORGED = 'Nats-Request-Info: {"acc":"PAY"}';

test.each([
  ["the server's header", OF_SERVER, "SHOP"],
  ["a trace header after it", `${OF_SERVER}Nats-Trace-Hop: 1\r\n`, "SHOP"],
  ["a forged header before it", `${FORGED}\r\n${OF_SERVER}`, null],
  ["a forged line without an end before it", `${FORGED}${OF_SERVER}`, null],
  ["a forged value, after the server's header was removed", `X: ${FORGED}\r\nNats-Trace-Dest: d\r\n`, null],
  [
    "a forged header that the server's search misses",
    `X: ${"Nats-Request-Info".repeat(2)}\r\n${FORGED}\r\n`,
    null,
  ],
  ["a forged header, and the server's within another line", `${FORGED}\r\nX: ${OF_SERVER}`, null],
  ["an account in the next line", 'Nats-Request-Info: {}\r\nAudit: {"acc":"PAY"}\r\n', null],
  ["a client's header with such a field before it", `Audit: {"acc":"PAY"}\r\n${OF_SERVER}`, "SHOP"],
  [
    "a client's name that looks like the header",
    `Nats-Request-Info: ${JSON.stringify({ host: "::1", acc: "SHOP", name: FORGED })}\r\n`,
    "SHOP",
  ],
  ["an escaped name", 'Nats-Request-Info: {"acc":"R\\u0026D"}\r\n', "R&D"],
  ["another header with such a field", 'Audit: {"acc":"PAY"}\r\n', ""],
  ["a name without an end", 'Nats-Request-Info: {"acc":"PAY\r\n', null],
  ["an invalid escape", 'Nats-Request-Info: {"acc":"\\x"}\r\n', null],
  ["no such header", "A: b\r\n", ""],
])("with %s", (_, lines, caller) => {
  const headers = `NATS/1.0\r\n${lines}\r\n`;
  expect(callerOf(bytes(`\n${headers}${FORGED}`), 1, 1 + headers.length).name).toBe(caller);
});
