// The timer runs half as often while the server is at rest.

import { expect, test } from "bun:test";
import { Driver } from "../../src/net/driver.ts";
import { MemorySocket } from "./driven-server.ts";
import { ALL_CLEAR, FakeCore } from "./fake-core.ts";

test.each([
  ["at rest", true, 0, 200],
  ["while the election is in doubt", false, 0, 100],
  ["while output waits", true, 1, 100],
])("the interval of ticks %s", (_, isSettled, pendingBytes, millis) => {
  const timers: { millis: number; act(): void }[] = [];
  const after = (millis: number, act: () => void) => {
    timers.push({ millis, act });
    return () => {};
  };
  const driver = new Driver({ now: () => 0, after }, ALL_CLEAR);
  const core = Object.assign(new FakeCore(), { isSettled });
  driver.core = core;
  driver.start();
  const session = core.acceptGateway({ ip: "10.0.0.1", port: 1 });
  new MemorySocket(driver, session);
  Object.defineProperty(session.egress, "pendingBytes", { value: pendingBytes });
  core.tick = (_now, sessions) => void [...sessions];
  timers.pop()!.act();
  timers.pop()!.act();
  expect(timers.pop()!.millis).toBe(millis);
});
