// A process that was stopped checks its deadlines first: another server may have taken over from it.

import { expect, test } from "bun:test";
import { SYSTEM_SOCKETS } from "../../../src/connection/link/sockets.ts";
import { Driver } from "../../../src/connection/net/driver.ts";
import { MemorySocket } from "./driven-server.ts";
import { ALL_CLEAR, FakeCore } from "./fake-core.ts";

test.each([
  [10, "old\r\n"],
  [3_000, ""],
])("a process that is stopped for %d ms between a read and its flush sends %j", (millis, sent) => {
  let now = 0;
  const planned: (() => void)[] = [];
  const sockets = { ...SYSTEM_SOCKETS, afterReads: (act: () => void) => void planned.push(act) };
  const timers: (() => void)[] = [];
  const after = (_: number, act: () => void) => {
    timers.push(act);
    return () => {};
  };
  const driver = new Driver({ now: () => now, after }, ALL_CLEAR, sockets);
  const core = new FakeCore();
  driver.core = core;
  driver.start();
  timers.pop()!();
  const session = core.acceptGateway({ ip: "10.0.0.1", port: 1 });
  const socket = new MemorySocket(driver, session);
  core.tick = () => session.close("Standby", null, true);
  session.says("old");
  now += millis;
  planned.pop()!();
  expect(socket.take()).toBe(sent);
});

test.each([
  [400, 1],
  [1_400, 2],
])("if a read follows a tick of %d ms, %d ticks run in total", (millis, count) => {
  let [now, ticks] = [0, 0];
  const timers: (() => void)[] = [];
  const after = (_: number, act: () => void) => {
    timers.push(act);
    return () => {};
  };
  const driver = new Driver({ now: () => now, after }, ALL_CLEAR);
  const core = new FakeCore();
  driver.core = core;
  driver.start();
  core.tick = () => {
    now += millis;
    ticks++;
  };
  timers.pop()!();
  driver.wake();
  expect(ticks).toBe(count);
});

test("a tick between two reads sends its heartbeats at once, and leaves other output to the turn", () => {
  let now = 0;
  const timers: (() => void)[] = [];
  const after = (_: number, act: () => void) => {
    timers.push(act);
    return () => {};
  };
  const driver = new Driver({ now: () => now, after }, ALL_CLEAR, { ...SYSTEM_SOCKETS, afterReads() {} });
  const core = new FakeCore();
  driver.core = core;
  driver.start();
  timers.pop()!();
  const sessions = [1, 2].map((port) => core.acceptGateway({ ip: "10.0.0.1", port }));
  const sockets = sessions.map((session) => new MemorySocket(driver, session));
  sessions[0]!.carryHeartbeats();
  core.tick = () => {
    for (const session of sessions) session.says("alive");
  };
  now += 500;
  driver.wake();
  expect(sockets.map((socket) => socket.take())).toEqual(["alive\r\n", ""]);
});
