// Search for a queue group's name in the groups of a message line.

import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { Frame } from "../../../src/protocol/frame.ts";
import { isListed, longListOf } from "../../../src/router/routing/receivers/queue-list.ts";
import { bytes } from "../../support/bytes.ts";

/** Whether the name is in the list, at any position of both in their buffers, and also in a longer list. */
function listed(list: string, name: string): boolean {
  const is = inList(list, name);
  expect(inList(`${list}${" other".repeat(50)}`, name)).toBe(is);
  return is;
}

function inList(list: string, name: string): boolean {
  const frame = new Frame();
  frame.buf = bytes(`LMSG a | ${list} 2\r\n`);
  frame.queuesFrom = 9;
  frame.queuesTo = 9 + list.length;
  const names = bytes(`x ${name} y`);
  return isListed(frame, names, 2, 2 + name.length, longListOf(frame));
}

test("only a group's whole name matches", () => {
  expect(["q1", "q2", "q10"].map((name) => listed("q1 q10", name))).toEqual([true, false, true]);
  expect(["q", "1", "0", "10"].some((name) => listed("q1 q10", name))).toBe(false);
  expect(listed("", "q")).toBe(false);
  expect(listed("workers", "workers2")).toBe(false);
});

test("tabs and several blanks separate names too", () => {
  expect(["q1", "q2", "q3", "q"].map((name) => listed("q1 \tq2\t q3", name))).toEqual([
    true,
    true,
    true,
    false,
  ]);
});

test("the result is the same as after splitting the list into words", async () => {
  const name = fc.stringMatching(/^[ab]{1,4}$/);
  await fc.assert(
    fc.property(fc.array(name, { maxLength: 5 }), name, (list, wanted) => {
      expect(listed(list.join(" "), wanted)).toBe(list.includes(wanted));
    }),
    { numRuns: 2_000 },
  );
});
