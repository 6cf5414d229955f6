import { expect, test } from "bun:test";
import { TimeSlice } from "../../src/lib/time-slice.ts";

/** A slice of 100 units and 5 ms, and a function that returns how many steps of this cost still fit. */
function sliceOf() {
  let now = 0;
  const slice = new TimeSlice({ now: () => now }, 100, 5);
  const stepsOf = (units: number, millis: number, stepsMax = Number.POSITIVE_INFINITY): number => {
    let steps = 0;
    const isDone = slice.run(() => {
      now += millis;
      return ++steps < stepsMax ? units : null;
    });
    expect(isDone).toBe(steps === stepsMax);
    return steps;
  };
  return { slice, stepsOf, wait: (millis: number) => (now += millis) };
}

test("a slice ends when its units or its time are used up, whichever comes first", () => {
  expect([sliceOf().stepsOf(10, 0), sliceOf().stepsOf(10, 1), sliceOf().stepsOf(1, 60)]).toEqual([10, 5, 1]);
});

test("all work shares a slice until it is renewed, and the time in between does not count", () => {
  const { slice, stepsOf, wait } = sliceOf();
  stepsOf(1, 1, 2);
  wait(1_000);
  expect([stepsOf(1, 1), stepsOf(1, 1)]).toEqual([3, 0]);
  slice.renew();
  expect(stepsOf(1, 1)).toBe(5);
});

test("the time of nested work counts only once", () => {
  const { slice, stepsOf } = sliceOf();
  slice.run(() => (stepsOf(1, 1, 2) === 2 ? null : 0));
  expect(stepsOf(1, 1)).toBe(3);
});
