// Which imports keep an account's own messages in their region. test/interop/sidecar/import-problems.test.ts
// shows the loss with real servers.

import { expect, test } from "bun:test";
import { trafficBlockedBy } from "../../../src/router/sidecar/inspector/wide-imports.ts";

test.each([
  ["stream", ">", "responses"],
  ["stream", "*.*.*", "responses"],
  ["stream", "_INBOX.app.>", "responses"],
  ["service", "_INBOX_app.*", "responses"],
  ["stream", "$JS.ACK.>", "acknowledgements"],
  ["service", "$JS.>", "acknowledgements"],
  ["stream", "$JS.FC.>", "flow control messages"],
  ["stream", "$JS.S.*", "messages to mirrors and sources"],
  ["service", "$O.*.M.>", "writes to object stores"],
] as const)("the %s import %s blocks the account's own %s", (type, subject, traffic) => {
  expect(trafficBlockedBy({ type, subject }, true)).toBe(traffic);
  expect(trafficBlockedBy({ type, subject }, false)).toBe(traffic === "responses" ? traffic : null);
});

test.each([
  ["stream", "*"],
  ["stream", "*.orders"],
  ["stream", "$JS.EVENT.>"],
  ["stream", "$JS.ACK.ORDERS.>"],
  ["service", "$JS.ACK.>"],
  ["service", "$JS.FC.>"],
  ["service", "$JS.API.>"],
  ["service", "$JS.*.API.>"],
  ["service", "$O.files.>"],
] as const)("the %s import %s blocks none of the account's own traffic", (type, subject) => {
  expect(trafficBlockedBy({ type, subject }, true)).toBeNull();
});
