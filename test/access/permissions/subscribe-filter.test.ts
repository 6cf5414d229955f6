// Subscribe permissions with queue groups: client-and-auth.md §2.

import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { SubscribeFilter } from "../../../src/access/permissions/subscribe-filter.ts";
import { bytesOf } from "../../../src/lib/bytes.ts";
import { naiveCovers, naiveMatches, PATTERN, SUBJECT } from "./naive-subjects.ts";

const QUEUE = fc.constantFrom("q", "q.a", "q.b", "q.*", "r");
const ENTRY = fc.oneof(
  PATTERN,
  fc.tuple(PATTERN, QUEUE).map((words) => words.join(" ")),
);
const RULE = fc.record({
  allow: fc.option(fc.array(ENTRY, { maxLength: 6 })),
  deny: fc.array(ENTRY, { maxLength: 4 }),
});

const words = (entry: string): string[] => entry.split(" ");
const names = (wanted: string, queue: string): boolean => wanted === queue || naiveCovers(wanted, queue);

/** nats-server's rules, applied entry by entry. */
function naively(
  { allow, deny }: { allow: string[] | null; deny: string[] },
  subject: string,
  queue: string,
) {
  const hit = (entries: string[], grouped: boolean) =>
    entries.map(words).filter((of) => of.length === (grouped ? 2 : 1) && naiveCovers(of[0]!, subject));
  let allowed = allow === null || hit(allow, false).length > 0;
  const groups = hit(allow ?? [], true);
  if (queue !== "" && groups.length > 0) allowed = groups.some(([, group]) => names(group!, queue));
  if (!allowed || hit(deny, false).length > 0) return false;
  return queue === "" || !hit(deny, true).some(([, group]) => names(group!, queue));
}

test("a subscription is allowed if and only if a simple implementation allows it", async () => {
  await fc.assert(
    fc.property(
      RULE,
      fc.oneof(PATTERN, SUBJECT),
      fc.oneof(fc.constant(""), QUEUE),
      (rule, subject, queue) => {
        const buf = bytesOf(`x.${subject}.x`);
        const group = queue === "" ? null : bytesOf(queue);
        const allowed = new SubscribeFilter(rule).allowsSubscription(buf, 2, buf.length - 2, group);
        expect(allowed).toBe(naively(rule, subject, queue));
      },
    ),
    { numRuns: 10_000 },
  );
});

test("a message denied to one queue group reaches others, and one denied to all reaches none", async () => {
  await fc.assert(
    fc.property(RULE, SUBJECT, fc.oneof(fc.constant(""), QUEUE), ({ deny }, subject, queue) => {
      const buf = bytesOf(subject);
      const group = queue === "" ? null : bytesOf(queue);
      const denied = deny
        .map(words)
        .some(
          ([of, to]) =>
            naiveMatches(of!, subject) && (to === undefined || (queue !== "" && names(to, queue))),
        );
      const filter = new SubscribeFilter({ allow: null, deny });
      expect(filter.allowsMessage(buf, 0, buf.length, group)).toBe(!denied);
    }),
    { numRuns: 5_000 },
  );
});

describe("an invalid entry", () => {
  test.each(["", "a..b", "a b c", "a b..c"])("%p has no effect", (entry) => {
    const buf = bytesOf("a");
    const may = (rule: { allow: string[] | null; deny: string[] }) =>
      new SubscribeFilter(rule).allowsSubscription(buf, 0, 1, bytesOf("b"));
    expect(may({ allow: null, deny: [entry] })).toBe(true);
    expect(may({ allow: [entry], deny: [] })).toBe(false);
  });
});

test.each([
  ["a.*", false, true],
  ["*.b", false, true],
  ["c.*", false, true],
  ["c.d", true, true],
  ["e.f", true, true],
  ["e.*.g", false, true],
  ["a.*.c", false, false],
  ["a.c", true, false],
  ["x.>", false, false],
])(
  "after a subscription to %s (queue: %p), stored subjects are checked: %p",
  (subject, hasQueue, isChecked) => {
    const filter = new SubscribeFilter({ allow: null, deny: ["a.b", "c.d q", "e.>"] });
    filter.subscribed(bytesOf(subject), 0, subject.length, hasQueue);
    expect(filter.allowsStored(bytesOf("a.b"), 0, 3, null)).toBe(!isChecked);
  },
);
