// The messages that the load sends and expects: the sink counts by size, so the sizes must be exact.

import { expect, test } from "bun:test";
import { forwardCases } from "../../bench/forward/cases.ts";
import {
  arrivingText,
  type LoadSpec,
  markOf,
  messagesOf,
  sentText,
  shareOf,
} from "../../bench/forward/frames.ts";

const spec = (more: Partial<LoadSpec>): LoadSpec => ({
  direction: "client-to-gateway",
  size: 2,
  subjects: 1,
  connections: 1,
  ...more,
});

const cases = forwardCases(false);

test("replies and headers are at their positions in the protocol", () => {
  const both = { reply: true, headers: true } as const;
  expect(sentText(spec(both), 0, 0)).toBe(
    'HPUB bench.orders.10000 _INBOX.bench.reply 29 31\r\nNATS/1.0\r\nBench: a header\r\n\r\n!"\r\n',
  );
  expect(arrivingText(spec({ reply: true }), 0, 0)).toBe(
    'RMSG $G bench.orders.10000 _INBOX.bench.reply 2\r\n!"\r\n',
  );
  expect(arrivingText(spec({ direction: "gateway-to-client", headers: true }), 0, 0)).toBe(
    'HMSG bench.orders.10000 10000 29 31\r\nNATS/1.0\r\nBench: a header\r\n\r\n!"\r\n',
  );
});

test("all messages of a case have the same size, and begin with its mark", () => {
  for (const { spec: one } of cases) {
    const last = one.subjects - 1;
    expect(sentText(one, last, 1).length).toBe(sentText(one, 0, 0).length);
    const arriving = arrivingText(one, last, 1);
    expect(arriving.length).toBe(arrivingText(one, 0, 0).length);
    expect(arriving.startsWith(markOf(one))).toBe(true);
  }
});

test("the cases have different names", () => {
  expect(new Set(cases.map(({ name }) => name)).size).toBe(cases.length);
});

test("connections share the subjects, and each repeats its messages in whole turns", () => {
  const many = spec({ subjects: 100, connections: 7 });
  const shares = Array.from({ length: 7 }, (_, at) => shareOf(many, at, 7));
  expect(shares.flat().sort((a, b) => a - b)).toEqual(Array.from({ length: 100 }, (_, at) => at));
  const turn = shares[0]!.length * sentText(many, 0, 0).length;
  expect(messagesOf(many, shares[0]!).length % turn).toBe(0);
});
