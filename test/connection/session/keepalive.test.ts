import { expect, test } from "bun:test";
import { Keepalive } from "../../../src/connection/session/keepalive.ts";
import { NEVER } from "../../../src/lib/clock.ts";

const INTERVAL = 100;

/** A keepalive whose first PING is due immediately. */
function started(): Keepalive {
  const keepalive = new Keepalive(INTERVAL, 2);
  keepalive.start(0, 0);
  return keepalive;
}

/** One PING that is sent immediately and answered after `rtt`. */
function roundTrip(keepalive: Keepalive, at: number, rtt: number): boolean {
  expect(keepalive.due(at)).toBe("ping");
  keepalive.sent();
  keepalive.flushed(at);
  return keepalive.pong(at + rtt);
}

test("the first PING is sent after its delay, the next after the interval", () => {
  const keepalive = new Keepalive(INTERVAL, 2);
  expect([keepalive.deadline, keepalive.due(1e12)]).toEqual([NEVER, "none"]);
  keepalive.start(1_000, 50);
  expect([keepalive.due(1_049), keepalive.due(1_050), keepalive.due(1_050), keepalive.deadline]).toEqual([
    "none",
    "ping",
    "none",
    1_150,
  ]);
  keepalive.stop();
  expect([keepalive.deadline, keepalive.due(1e12)]).toEqual([NEVER, "none"]);
});

test("a connection is stale when two PINGs are unanswered and a third is due", () => {
  const keepalive = started();
  for (const at of [0, 100]) {
    expect(keepalive.due(at)).toBe("ping");
    keepalive.sent();
  }
  expect(keepalive.due(199)).toBe("none");
  expect(keepalive.due(200)).toBe("stale");
  expect([keepalive.deadline, keepalive.due(1e9)]).toEqual([NEVER, "none"]);
});

test("a connection that still receives data is not stale, however late its PONG is", () => {
  const keepalive = started();
  for (const at of [0, 100, 200, 300]) {
    expect(keepalive.due(at, at - 99)).toBe("ping");
    keepalive.sent();
  }
  expect(keepalive.due(400, 300)).toBe("stale");
});

test("a PONG in time resets the count of unanswered PINGs", () => {
  const keepalive = started();
  for (const at of [0, 100]) {
    expect(keepalive.due(at)).toBe("ping");
    keepalive.sent();
  }
  keepalive.pong(150);
  for (const at of [200, 300]) {
    expect(keepalive.due(at)).toBe("ping");
    keepalive.sent();
  }
  expect(keepalive.due(400)).toBe("stale");
});

test("the round-trip time does not include output queued before the PING", () => {
  const keepalive = started();
  expect(keepalive.due(0)).toBe("ping");
  keepalive.sent();
  keepalive.flushed(70);
  keepalive.flushed(74);
  expect(keepalive.pong(75)).toBe(true);
  expect(keepalive.rttMillis).toBe(5);
});

test("a PONG without a PING is not measured", () => {
  const keepalive = started();
  expect([keepalive.pong(5), keepalive.rttMillis, keepalive.distanceMillis]).toEqual([false, 0, 0]);
  expect(keepalive.due(10)).toBe("ping");
  keepalive.sent();
  expect(keepalive.pong(11)).toBe(false);
  keepalive.flushed(12);
  expect([keepalive.pong(13), keepalive.rttMillis]).toEqual([false, 0]);
  expect(roundTrip(keepalive, 200, 7)).toBe(true);
  expect(keepalive.pong(500)).toBe(false);
  expect(keepalive.rttMillis).toBe(7);
});

test("a PONG that arrives after the next PING is not matched to it", () => {
  const keepalive = started();
  expect(keepalive.due(0)).toBe("ping");
  keepalive.sent();
  keepalive.flushed(0);
  expect(keepalive.due(100)).toBe("ping");
  keepalive.sent();
  keepalive.flushed(100);
  expect([keepalive.pong(101), keepalive.rttMillis]).toEqual([false, 0]);
  expect(keepalive.pong(201)).toBe(false);
  expect([roundTrip(keepalive, 300, 90), keepalive.rttMillis]).toEqual([true, 90]);
});

test("the round-trip time is the shortest of the last four", () => {
  const keepalive = started();
  const trips = [30, 10, 40, 50, 60, 70];
  const distances = trips.map((rtt, i) => {
    roundTrip(keepalive, i * 100, rtt);
    return [keepalive.rttMillis, keepalive.distanceMillis];
  });
  expect(distances).toEqual([
    [30, 30],
    [10, 10],
    [40, 10],
    [50, 10],
    [60, 10],
    [70, 40],
  ]);
});

test("the round-trip time is not negative if the clock stands still", () => {
  const keepalive = started();
  expect([roundTrip(keepalive, 100, -5), keepalive.rttMillis]).toEqual([true, 0]);
});
