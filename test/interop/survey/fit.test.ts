// Which of the sampled subjects the survey takes for the traffic that crosses a link.

import { expect, test } from "bun:test";
import { bestPartialFit } from "../../../src/cli/survey/amount.ts";

const rate = (messages: number, size: number) => ({ messages, bytes: messages * size });

test.each([
  ["one subject crosses, and a local one has the same size", rate(105, 1_000), { orders: 100 }],
  ["a tenth of one subject crosses", rate(90, 100), { metrics: 90 }],
  [
    "one subject crosses, and half of another",
    { messages: 550, bytes: 145_000 },
    { orders: 100, metrics: 450 },
  ],
  ["what crosses has another size than any subject", rate(5, 5_000), {}],
])("%s", (_, crossing, expected) => {
  const subjects = [
    { name: "orders", rate: rate(100, 1_000) },
    { name: "logs", rate: rate(2_000, 1_000) },
    { name: "metrics", rate: rate(900, 100) },
  ];
  const { whole, partial } = bestPartialFit(subjects, crossing);
  const found = [...whole, ...partial].map(({ name, rate }) => [name, Math.round(rate.messages)]);
  expect(Object.fromEntries(found)).toEqual(expected);
});
