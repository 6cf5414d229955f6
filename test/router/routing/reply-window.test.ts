import { expect, test } from "bun:test";
import { RECENT_SUBSCRIPTION_MILLIS, RECENT_SUBSCRIPTIONS_MAX } from "../../../src/lib/limits.ts";
import { ReplyWindow } from "../../../src/router/routing/receivers/reply-window.ts";
import { bytes } from "../../support/bytes.ts";

const SEED = 7;

function covers(window: ReplyWindow, reply: string, now: number, account = 1): boolean {
  return window.covers(account, bytes(`zz${reply}zz`), 2, reply.length + 2, now);
}

function subscribed(window: ReplyWindow, pattern: string, now: number, account = 1): void {
  window.subscribed(account, bytes(`zz${pattern}zz`), 2, pattern.length + 2, now);
}

test("a reply is routed while a matching subscription of its account is younger than two seconds", () => {
  expect(RECENT_SUBSCRIPTION_MILLIS).toBe(2_000);
  const window = new ReplyWindow(SEED);
  expect(covers(window, "_INBOX.a.1", 0)).toBe(false);
  subscribed(window, "_INBOX.a.*", 1_000);
  expect(covers(window, "_INBOX.a.1", 1_000)).toBe(true);
  expect(covers(window, "_INBOX.a.1", 1_000, 2)).toBe(false);
  expect(covers(window, "_INBOX.a.1", 2_999)).toBe(true);
  expect(covers(window, "_INBOX.a.1", 3_000)).toBe(false);
});

test.each([
  ["a.b", ["a.b"]],
  ["a.*", ["a.b", "a.bc", "a.b.c", "a.*b"]],
  ["a.*.c", ["a.b", "a.bc", "a.b.c", "a.*b"]],
  ["a.b.>", ["a.b.c"]],
  [">", ["a", "a.b", "a.bc", "a.b.c", "a.*b", "ab.c"]],
])("a recent subscription to %s is matched up to its first wildcard", (pattern, covered) => {
  const window = new ReplyWindow(SEED);
  subscribed(window, pattern, 0);
  const replies = ["a", "a.b", "a.bc", "a.b.c", "a.*b", "ab.c"];
  expect(replies.filter((reply) => covers(window, reply, 0))).toEqual(covered);
});

test("a subscription is recent for two seconds, and subscribing again restarts that time", () => {
  const window = new ReplyWindow(SEED);
  subscribed(window, "a.>", 0);
  subscribed(window, "b.>", 1_500);
  expect([covers(window, "a.x", 1_999), covers(window, "b.x", 1_999)]).toEqual([true, true]);
  expect([covers(window, "a.x", 2_000), covers(window, "b.x", 2_000)]).toEqual([false, true]);
  subscribed(window, "a.x", 3_000);
  expect([covers(window, "a.x", 4_999), covers(window, "b.x", 3_500)]).toEqual([true, false]);
});

test("with too many recent subscriptions, each reply of the account is routed until they are old", () => {
  const window = new ReplyWindow(SEED);
  for (let n = 0; n < RECENT_SUBSCRIPTIONS_MAX / 2; n++) subscribed(window, `s.${n}`, 100);
  expect(covers(window, "other", 100)).toBe(false);
  for (let n = 0; n < RECENT_SUBSCRIPTIONS_MAX; n++) subscribed(window, `t.${n}`, 200);
  expect([covers(window, "other", 2_199), covers(window, "other", 2_199, 2)]).toEqual([true, false]);
  subscribed(window, "last", 2_200);
  expect([covers(window, "other", 2_200), covers(window, "last", 2_200)]).toEqual([false, true]);
});
