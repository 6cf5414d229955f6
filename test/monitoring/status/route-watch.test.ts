import { expect, test } from "bun:test";
import type { ListedConnection } from "../../../src/connection/linux/socket-diag.ts";
import { RouteWatch } from "../../../src/monitoring/status/delivery/route-watch.ts";

const IDLE = { queuedBytes: 0, unsentBytes: 0, rttMillis: 1, acknowledgedBytes: 0, busyMillis: 0 };

/** Looks at one route every 4 s. Each look costs `costMillis` of processor time. */
function watched(looks: readonly Partial<ListedConnection>[], pendingBytes = 0, costMillis = 0) {
  let [now, count] = [0, 0];
  const list = () => [{ id: 1n, remoteIp: "10.0.0.2", ...IDLE, ...looks[count++] }];
  const clock = { now: () => now, date: () => now, cpuMillis: () => count * costMillis };
  const watch = new RouteWatch(list, () => pendingBytes, clock);
  for (; now < looks.length * 4_000; now += 4_000) watch.check();
  return { delays: watch.faults.map(({ delayMillis }) => delayMillis), count };
}

const FULL = { queuedBytes: 1e5, unsentBytes: 5e4 };
const SENT = { acknowledgedBytes: 4e6, busyMillis: 4_000 };

test.each([
  ["is idle", [{}, {}], 0, []],
  ["has just been written to", [{}, FULL], 0, []],
  ["has had nothing acknowledged", [FULL, FULL], 0, [null]],
  ["is full, and keeps up", [FULL, { ...FULL, ...SENT }], 0, []],
  ["is full, with more waiting in the server", [FULL, { ...FULL, ...SENT }], 4.9e6, [5_000]],
  ["has a burst at each look", [FULL, { ...FULL, ...SENT, busyMillis: 50 }], 4.9e6, []],
  ["has a long round trip", [{ queuedBytes: 9 }, { queuedBytes: 9, ...SENT, rttMillis: 3_000 }], 0, [3_000]],
  ["has recovered", [FULL, FULL, SENT], 0, []],
] as const)("a route that %s", (_what, looks, pendingBytes, delays) => {
  expect(watched(looks, pendingBytes).delays).toEqual([...delays]);
});

test("costly looks are rarer", () => {
  expect(watched(Array(25).fill({}), 0, 100).count).toBe(2);
});
