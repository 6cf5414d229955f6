// Counts of what arrived over a link, and the outputs of its report.

import { expect, test } from "bun:test";
import { text } from "../../bench/link/link.ts";
import { docsText } from "../../bench/report/docs.ts";
import { type Flow, Sent } from "../lab/traffic/load.ts";
import { ratio, reportOf, wholeOf } from "./reports.ts";

const FLOW: Flow = { account: "A", subject: "s", perSecond: 10, body: 100, from: 0, to: 1 };

function sentAs(count: number, numbers: readonly number[]): Sent {
  const sent = new Sent(FLOW);
  sent.count = count;
  for (const number of numbers) sent.arrivals.push({ number, sentAt: number, at: 2 * number });
  return sent;
}

test("lost, duplicated and reordered messages are counted separately", () => {
  const counts = ({ lost, duplicated, reordered }: Sent): number[] => [lost, duplicated, reordered];
  expect(counts(sentAs(4, [0, 1, 2, 3]))).toEqual([0, 0, 0]);
  expect(counts(sentAs(4, [0, 3]))).toEqual([2, 0, 0]);
  expect(counts(sentAs(4, [0, 1, 1, 2, 3]))).toEqual([0, 1, 0]);
  expect(counts(sentAs(4, [0, 2, 1, 3]))).toEqual([0, 0, 1]);
});

test("an age is that of the arrived messages, and there is none without them", () => {
  const sent = sentAs(200, [...Array(101).keys()].reverse());
  expect([sent.age(0), sent.age(50), sent.age(99), sent.age(100)]).toEqual([0, 50, 99, 100]);
  expect(sentAs(5, []).age(50)).toBeNull();
});

test("a suite of its own has a page with its command, and its figures below their situation", () => {
  const report = reportOf("link", [ratio("urgent: age p50", 2)], {
    bounds: [{ name: "urgent: age p50", unit: "s", value: 1, most: 0.4 }],
  });
  const page = docsText(wholeOf([report]), ["link"]);
  expect(page).toContain("Written by `bun run bench link --write-docs`");
  expect(text(report)).toMatch(/urgent messages twice a second\n +age p50 +2\.00 +1\.00 +µs +≤ 0\.400/);
});
