// The load of the sidecar suite does not hide a backlog behind its window.

import { expect, test } from "bun:test";
import { Schedule } from "../../bench/sidecar/load.ts";

test("messages that wait for the window keep their planned times, and are still sent after the round", async () => {
  const planned: number[] = [];
  const sender = {
    index: 0,
    publish: (_: string, millis: number) => void planned.push(millis),
    request: () => {},
  };
  const ledger = { underWay: [1, 0] };
  const schedule = new Schedule(
    sender,
    ledger,
    "event",
    { kind: "event", perSecond: 1_000, windowCount: 1 },
    1,
  );
  await Bun.sleep(20);
  schedule.publishDue();
  schedule.end();
  const endMillis = performance.now();
  expect(planned).toEqual([]);
  await Bun.sleep(5);
  ledger.underWay[0] = 0;
  schedule.publishDue();
  expect(planned.length).toBeGreaterThan(10);
  expect(planned.map((millis) => Math.round(millis - planned[0]!))).toEqual([...planned.keys()]);
  expect(planned.at(-1)).toBeLessThanOrEqual(endMillis);
});
