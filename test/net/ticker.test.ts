// The timer runs half as often while a server of a pair is at rest.

import { expect, test } from "bun:test";
import { Driver } from "../../src/net/driver.ts";
import { MemorySocket } from "./driven-server.ts";
import { ALL_CLEAR, FakeCore } from "./fake-core.ts";

function ticking(isSettled: boolean, pendingBytes: number) {
  const timers = new Set<{ millis: number; act(): void }>();
  const clock = {
    time: 0,
    now: () => clock.time,
    after(millis: number, act: () => void) {
      const timer = { millis, act };
      timers.add(timer);
      return () => void timers.delete(timer);
    },
  };
  const driver = new Driver(clock, ALL_CLEAR);
  const core = Object.assign(new FakeCore(), { isSettled });
  driver.core = core;
  driver.start();
  const session = core.acceptGateway({ ip: "10.0.0.1", port: 1 });
  const { link } = new MemorySocket(driver, session);
  Object.defineProperty(session.egress, "pendingBytes", { value: pendingBytes });
  core.tick = (_now, sessions) => void [...sessions];
  for (let ticks = 0; ticks < 2; ticks++) {
    const [timer] = timers;
    timers.clear();
    timer!.act();
  }
  return { clock, driver, link, planned: () => [...timers].map(({ millis }) => millis) };
}

test.each([
  ["at rest", true, 0, 200],
  ["while the election is in doubt", false, 0, 100],
  ["while output waits", true, 1, 100],
])("the interval of ticks %s", (_, isSettled, pendingBytes, millis) => {
  expect(ticking(isSettled, pendingBytes).planned()).toEqual([millis]);
});

test("a lost connection is dialed again as early as without the rest", () => {
  const { clock, driver, link, planned } = ticking(true, 0);
  clock.time += 30;
  driver.linkClosed(link, "Read Error");
  expect(planned()).toEqual([70]);
});
