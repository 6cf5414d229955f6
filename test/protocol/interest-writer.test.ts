// The parser reads the interest lines that the writer writes, and their bytes are those of nats-server.

import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { type InterestLine, interestLineBytes, writeInterest } from "../../src/protocol/interest-writer.ts";
import { byteByByte, bytes, latin } from "../support/bytes.ts";
import { Desk, readAll, takeServer } from "../support/readings.ts";

/** Returns the line, after checking that it keeps to its calculated room. */
function written(parts: Partial<InterestLine>, subject = "a.*"): string {
  const line: InterestLine = { verb: "RS", origin: null, account: null, queue: null, weight: 1, ...parts };
  const target = new Uint8Array(200).fill(0x7e);
  const end = writeInterest(line, bytes(`xx${subject}yy`), 2, 2 + subject.length, target, 10);
  expect(end - 10).toBeLessThanOrEqual(interestLineBytes(line, subject.length));
  expect(latin(target, 0, 10) + latin(target, end)).toBe("~".repeat(200 - (end - 10)));
  return latin(target, 10, end);
}

const word = fc.stringMatching(/^[!-~]{1,40}$/);
const weights = fc.oneof(fc.constant(0), fc.integer({ min: 1, max: 999_999_999 }));

test.each(["gateway", "leaf"] as const)(
  "lines for a %s are parsed back to their fields",
  async (protocol) => {
    await fc.assert(
      fc.property(word, word, fc.option(word, { freq: 2 }), weights, (name, subject, queue, members) => {
        const isLeaf = protocol === "leaf";
        const weight = isLeaf ? members : Math.min(members, 1);
        const head = isLeaf ? ({ verb: "LS" } as const) : { account: bytes(name) };
        const line = bytes(
          written({ ...head, queue: queue === null ? null : bytes(queue), weight }, subject),
        );
        for (const chunks of [[line], byteByByte(line)]) {
          expect(readAll(new Desk()[protocol](), takeServer, chunks)).toEqual([
            {
              op: weight > 0 ? "Subscribe" : "Unsubscribe",
              accountText: isLeaf ? "" : name,
              subject,
              queue: queue ?? "",
              weight: weight > 0 && queue !== null ? weight : 1,
            },
          ]);
        }
      }),
    );
  },
);

const [origin, account, queue] = [bytes("edge"), bytes("$G"), bytes("q")];

test.each<[string, Partial<InterestLine>]>([
  ["RS+ $G a.*", { account }],
  ["RS- $G a.*", { account, weight: 0 }],
  ["RS+ $G a.* q 1", { account, queue }],
  ["RS- $G a.* q", { account, queue, weight: 0 }],
  ["RS+ a.*", { account: bytes("") }],
  ["LS+ a.*", { verb: "LS" }],
  ["LS- a.*", { verb: "LS", weight: 0 }],
  ["LS+ a.* q 2", { verb: "LS", queue, weight: 2 }],
  ["LS- a.* q", { verb: "LS", queue, weight: 0 }],
  ["LS+ edge $G a.* q 2", { verb: "LS", origin, account, queue, weight: 2 }],
])("%s is written as nats-server writes it", (line, parts) => {
  expect(written(parts)).toBe(`${line}\r\n`);
});

test("the weight ends at the largest number that nats-server parses", () => {
  for (const weight of [999_999_999, 1_000_000_000, 2 ** 52])
    expect(written({ verb: "LS", origin, account, queue, weight })).toBe("LS+ edge $G a.* q 999999999\r\n");
});
