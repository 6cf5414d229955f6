// A tunnel at rest ticks seldom, and still keeps its times.

import { expect, spyOn, test } from "bun:test";
import { ACKNOWLEDGE_MILLIS, SUSPECT_MILLIS } from "../../src/wan/resumption/timeouts.ts";
import { message, Tunneled } from "./tunneled.ts";

/** The interval of regular ticks, and the delay of the simulated paths. */
const SLACK_MILLIS = 150;

/** Rests until the middle between two heartbeats. `phaseMillis` moves what follows against the ticks. */
function resting(phaseMillis = 0) {
  const world = new Tunneled();
  const ends = world.connect();
  world.pass(17_000 + phaseMillis);
  const { dialed } = world.east.tunnel.connectionsOf("west", "outbound")[0]!;
  return { world, ends, dialed: dialed! };
}

function ticksIn(world: Tunneled, millis: number): number {
  using tick = spyOn(world.east.tunnel, "tick");
  world.pass(millis);
  return tick.mock.calls.length;
}

test("it ticks once a second at rest, and ten times while its link is lost", () => {
  const { world, ends } = resting();
  // Each of the two heartbeats may add a tick.
  expect(ticksIn(world, 10_000)).toBeWithin(9, 14);
  expect(world.east.core.isQuiet).toBe(true);
  world.network.stall(world.wan, 60_000);
  ends.dialer.send(message("APP x"));
  world.pass(SUSPECT_MILLIS + SLACK_MILLIS);
  expect(ticksIn(world, 1_000)).toBeGreaterThanOrEqual(10);
  expect(world.east.core.isQuiet).toBe(false);
});

test.each([0, 250, 500, 750])("a silent link is found in time, at phase %d ms", (phaseMillis) => {
  const { world, ends, dialed } = resting(phaseMillis);
  world.network.stall(world.wan, 60_000);
  ends.dialer.send(message("APP x"));
  world.pass(SUSPECT_MILLIS - SLACK_MILLIS);
  expect(dialed.disconnectedAt).toBe(Number.POSITIVE_INFINITY);
  world.pass(2 * SLACK_MILLIS);
  expect(dialed.disconnectedAt).toBeFinite();
});

test.each([0, 250, 500, 750])("messages are acknowledged in time, at phase %d ms", (phaseMillis) => {
  const { world, ends, dialed } = resting(phaseMillis);
  for (const millis of [SLACK_MILLIS, ACKNOWLEDGE_MILLIS]) {
    ends.dialer.send(message("APP x"));
    world.pass(millis);
    expect(dialed.resumable!.sent!.confirmedMessages).toBe(dialed.sentMessages);
  }
});
