import { expect, test } from "bun:test";
import { FAULTS, type FaultName, WireError } from "../../src/protocol/fault.ts";

test("the text of a fault names the peer, the byte offset and the input around it", () => {
  const error = new WireError("verb-unknown", { peer: "10.0.0.1:5 - gid:7", offset: 42, near: "GET /\r\n" });
  expect(error.message).toBe(
    '10.0.0.1:5 - gid:7 sent an unknown protocol operation at byte 42, near "GET /\\r\\n"',
  );
  expect([error.code, error.fault]).toEqual(["wire", "verb-unknown"]);
});

test("a fault is answered with one of nats-server's -ERR texts, or not at all", () => {
  const answers = new Set<string | null>(
    (Object.keys(FAULTS) as FaultName[]).map((name) => FAULTS[name].answer),
  );
  expect([...answers].sort()).toEqual([
    "Authorization Violation",
    "Maximum Payload Violation",
    "Unknown Protocol Operation",
    "maximum control line exceeded",
    null,
  ]);
});
