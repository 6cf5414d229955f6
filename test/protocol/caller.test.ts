// The caller's account in the headers of a call of an imported service.

import { expect, test } from "bun:test";
import { callerOf } from "../../src/protocol/caller.ts";
import { bytes } from "../support/bytes.ts";

const OF_SERVER = 'Nats-Request-Info: {"acc":"SHOP","rtt":201000}\r\n';
const FORGED = 'Nats-Request-Info: {"acc":"PAY"}';

test.each([
  ["the server's header", OF_SERVER, "SHOP"],
  ["a trace header after it", `${OF_SERVER}Nats-Trace-Hop: 1\r\n`, "SHOP"],
  ["a forged header before it", `${FORGED}\r\n${OF_SERVER}`, "SHOP"],
  ["a forged line without an end before it", `A: b\n${FORGED}${OF_SERVER}`, "SHOP"],
  [
    "a client's name that looks like the header",
    `Nats-Request-Info: ${JSON.stringify({ host: "::1", acc: "SHOP", name: FORGED })}\r\n`,
    "SHOP",
  ],
  ["an escaped name", 'Nats-Request-Info: {"acc":"R\\u0026D"}\r\n', "R&D"],
  ["another header with such a field", 'Audit: {"acc":"PAY"}\r\n', ""],
  ["a name without an end", 'Nats-Request-Info: {"acc":"PAY\r\n', ""],
  ["an invalid escape", 'Nats-Request-Info: {"acc":"\\x"}\r\n', ""],
  ["no such header", "A: b\r\n", ""],
])("with %s", (_, lines, caller) => {
  const headers = `NATS/1.0\r\n${lines}\r\n`;
  expect(callerOf(bytes(`\n${headers}${FORGED}`), 1, 1 + headers.length)).toBe(caller);
});
