// Responses allowed by allow_responses in addition to the permissions: client-and-auth.md §2.

import { expect, test } from "bun:test";
import { ResponsePermissions } from "../../../src/access/permissions/response-permissions.ts";

function granted(max: number, expiresMillis: number, bound?: number) {
  const time = { now: 1_000 };
  return { time, answers: new ResponsePermissions({ max, expiresMillis }, () => time.now, bound) };
}

test("a request can be answered up to the maximum number of times, and only after it arrived", () => {
  const { answers } = granted(2, 1_000);
  expect(answers.use("r")).toBe(false);
  answers.grant("r");
  expect([1, 2, 3].map(() => answers.use("r"))).toEqual([true, true, false]);
  answers.grant("r");
  expect(answers.use("r")).toBe(true);
  expect(answers.use("other")).toBe(false);
});

test("a request can be answered until the permission expires", () => {
  const { answers, time } = granted(-1, 1_000);
  answers.grant("r");
  time.now += 999;
  expect([answers.use("r"), answers.use("r")]).toEqual([true, true]);
  time.now += 1;
  expect(answers.use("r")).toBe(false);
});

test("without an expiration a request can always be answered", () => {
  const { answers, time } = granted(-1, -1);
  answers.grant("r");
  time.now += 1e12;
  expect(answers.use("r")).toBe(true);
});

test("only a limited number of reply subjects is stored, and the newest ones are kept", () => {
  const { answers } = granted(-1, -1, 2);
  for (const reply of ["a", "b", "c"]) answers.grant(reply);
  expect(["a", "b", "c"].map((reply) => answers.use(reply))).toEqual([false, true, true]);
});

test("fewer reply subjects are stored if their average length is over 256 bytes", () => {
  const { answers } = granted(-1, -1, 100);
  const replies = Array.from({ length: 100 }, (_, i) => `${i}.${"x".repeat(2_558 - String(i).length - 1)}`);
  for (const reply of replies) answers.grant(reply);
  expect(replies.filter((reply) => answers.use(reply))).toEqual(replies.slice(-10));
});

test("another request with the same reply does not prolong the permission", () => {
  const { answers, time } = granted(-1, 1_000);
  answers.grant("r");
  time.now += 999;
  answers.grant("r");
  time.now += 1;
  expect(answers.use("r")).toBe(false);
  answers.grant("r");
  expect(answers.use("r")).toBe(true);
});
