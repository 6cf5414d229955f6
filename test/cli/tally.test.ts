import { expect, test } from "bun:test";
import { countsOf, REMEMBERED_COUNT, Tally } from "../../src/cli/load/tally.ts";

function tallyOf(sentCount: number, arrivals: readonly number[], delayOf = (number: number) => number + 1) {
  const tally = new Tally();
  for (let i = 0; i < sentCount; i++) tally.send();
  for (const number of arrivals) tally.receive(number, delayOf(number));
  return tally;
}

test("each number is received, lost, duplicated or reordered, however many were sent", () => {
  const tally = tallyOf(20_000, [0, 2, 1, 2, 19_998, 20_000]);
  const counts = countsOf([tally.snapshot(false)]);
  expect(counts).toMatchObject({ received: 4, lost: 19_996, duplicated: 1, reordered: 1 });
  expect(counts.delayMillis!.p50).toBeCloseTo(2);
  expect(tally.inFlight).toBe(1);
});

test("after an interrupt, a message is lost only if a later one has arrived", () => {
  expect(countsOf([tallyOf(10, [0, 2]).snapshot(true)])).toMatchObject({ sent: 3, received: 2, lost: 1 });
});

test("the percentiles of several processes are those of all their messages", () => {
  const [fast, slow] = [tallyOf(9, [0, 1, 2, 3, 4, 5, 6, 7, 8], () => 1), tallyOf(1, [0], () => 60_000)];
  const { received, delayMillis } = countsOf([fast, slow, new Tally()].map((each) => each.snapshot(false)));
  expect([received, delayMillis!.p50, delayMillis!.p90]).toEqual([10, 1, 1]);
  expect(delayMillis!.p99 / 60_000).toBeCloseTo(1);
});

test.each<[string, number, (number: number) => number, number]>([
  ["a queue that grows", 100, (number) => 30 + 2 * number, 100],
  ["stalls that delay four messages of five", 100, (number) => 30 + 200 * (number % 5), 0],
  ["a queue that has drained", 100, (number) => 30 + Math.max(0, 800 - 10 * number), 0],
  ["a single late message", 2, (number) => 30 + 500 * number, 0],
])("the standing queue of %s", (_, count, delayOf, queueMillis) => {
  const tally = new Tally();
  for (let i = 0; i < count; i++) tally.receive(tally.send(i >= count / 2), delayOf(i));
  expect(tally.queueMillis).toBe(queueMillis);
});

test("a long test forgets old numbers, and does not mistake new ones for them", () => {
  const tally = tallyOf(1, [0]);
  while (tally.sent <= REMEMBERED_COUNT + 1) tally.send();
  expect([1, REMEMBERED_COUNT, REMEMBERED_COUNT].map((n) => tally.receive(n, 1))).toEqual([
    false,
    true,
    false,
  ]);
});
