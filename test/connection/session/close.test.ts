import { expect, test } from "bun:test";
import { reasonOfError } from "../../../src/connection/session/close.ts";

test.each([
  ["'Authorization Violation'", "Authentication Failure"],
  ["'Authentication Timeout'", "Authentication Timeout"],
  ["'User Authentication Expired'", "Authentication Expired"],
  ["'User Authentication Revoked'", "Credentials Revoked"],
  ["'Stale Connection'", "Stale Connection"],
  ["'remote server has a duplicate name: \"east-1\"'", "Duplicate Server Name"],
  ["'Connection to gateway \"B\" rejected'", "Wrong Gateway"],
  ["'Attempt to connect to gateway \"B\" using wrong port'", "Wrong Gateway"],
  ['\'Connection from "A" rejected, wanted to connect to "B", this is "C"\'', "Wrong Gateway"],
  ["'attempted to connect to gateway port'", "Incorrect Port"],
  ["'remote leafnode has same cluster name'", "Cluster Names Identical"],
  ["'Loop detected for leafnode account=\"$G\". Delaying attempt to reconnect for 30s'", "Loop Detected"],
  ["'connection rejected since minimum version required is \"2.10.0\"'", "Minimum Version Required"],
  ["'maximum account active connections exceeded'", "Maximum Account Connections Exceeded"],
] as const)("-ERR %s gives the close reason %s", (text, reason) => {
  expect(reasonOfError(text)).toBe(reason);
});

test("an -ERR that does not close the connection has no close reason", () => {
  const said = [
    "'Permissions Violation for Publish to \"foo\"'",
    "'maximum subscriptions exceeded'",
    "",
    "''",
  ];
  expect(said.map(reasonOfError)).toEqual([null, null, null, null]);
});
