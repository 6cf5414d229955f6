import { expect, test } from "bun:test";
import { RECENT_COMPARED_MAX, RECENT_SUBSCRIPTION_MILLIS } from "../../src/lib/limits.ts";
import { ReplyWindow } from "../../src/routing/receivers/reply-window.ts";
import { bytes, joined } from "../support/bytes.ts";

function covers(window: ReplyWindow, reply: string, now: number): boolean {
  const around = joined([bytes("zz"), bytes(reply), bytes("zz")]);
  return window.covers(around, 2, around.length - 2, now);
}

function subscribed(window: ReplyWindow, pattern: Uint8Array, now: number): void {
  window.subscribed(pattern, 0, pattern.length, now);
}

test("a reply is routed while a matching subscription is younger than two seconds", () => {
  expect(RECENT_SUBSCRIPTION_MILLIS).toBe(2_000);
  const window = new ReplyWindow();
  expect(covers(window, "_INBOX.a.1", 0)).toBe(false);
  subscribed(window, bytes("_INBOX.a.*"), 1_000);
  expect(covers(window, "_INBOX.a.1", 1_000)).toBe(true);
  expect(covers(window, "_INBOX.b.1", 1_000)).toBe(false);
  expect(covers(window, "_INBOX.a.1.2", 1_000)).toBe(false);
  expect(covers(window, "_INBOX.a.1", 2_999)).toBe(true);
  expect(covers(window, "_INBOX.a.1", 3_000)).toBe(false);
});

test("each subscription counts for two seconds, and a new one starts them again", () => {
  const window = new ReplyWindow();
  subscribed(window, bytes("a.>"), 0);
  subscribed(window, bytes("b.>"), 1_500);
  expect([covers(window, "a.x", 1_999), covers(window, "b.x", 1_999)]).toEqual([true, true]);
  expect([covers(window, "a.x", 2_000), covers(window, "b.x", 2_000)]).toEqual([false, true]);
  subscribed(window, bytes("a.x"), 3_000);
  expect([covers(window, "a.x", 4_999), covers(window, "b.x", 3_500)]).toEqual([true, false]);
});

test("with too many recent subscriptions to compare, each reply is routed until they are old", () => {
  const window = new ReplyWindow();
  for (let n = 0; n < RECENT_COMPARED_MAX; n++) subscribed(window, bytes(`s.${n}`), 100);
  expect(covers(window, "other", 100)).toBe(false);
  subscribed(window, bytes("s.last"), 200);
  expect([covers(window, "other", 200), covers(window, "s.last", 2_199)]).toEqual([true, true]);
  expect([covers(window, "other", 2_200), covers(window, "s.last", 2_200)]).toEqual([false, false]);
});

test("old subscriptions are replaced by new ones", () => {
  const window = new ReplyWindow();
  for (let n = 0; n < 1_000; n++) subscribed(window, bytes(`s.${n}`), n * 500);
  const now = 999 * 500;
  expect([covers(window, "other", now), covers(window, "s.999", now), covers(window, "s.996", now)]).toEqual([
    false,
    true,
    true,
  ]);
  expect(covers(window, "s.995", now)).toBe(false);
});
