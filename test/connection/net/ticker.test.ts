// Ticks of a server with little CPU time. Here the clock advances by the work itself.

import { expect, test } from "bun:test";
import { SYSTEM_SOCKETS } from "../../../src/connection/link/sockets.ts";
import { Driver } from "../../../src/connection/net/driver.ts";
import type { Millis } from "../../../src/lib/clock.ts";
import { ALL_CLEAR, FakeCore } from "./fake-core.ts";

/** An event loop like Bun's: it reads the ready sockets, and then runs the due timers and the immediates. */
class EventLoop {
  now: Millis = 0;
  readonly core = new FakeCore();
  readonly driver: Driver;
  #timers: { readonly at: Millis; readonly act: () => void }[] = [];
  readonly #immediates: (() => void)[] = [];

  constructor() {
    const after = (millis: Millis, act: () => void) => {
      this.#timers.push({ at: this.now + millis, act });
      return () => {};
    };
    const sockets = { ...SYSTEM_SOCKETS, afterReads: (act: () => void) => void this.#immediates.push(act) };
    this.driver = new Driver({ now: () => this.now, after }, ALL_CLEAR, sockets);
    this.driver.core = this.core;
    this.driver.start();
  }

  /** Each read takes a millisecond. Without any, the loop sleeps until the next timer. */
  iterate(readCount: number): void {
    if (readCount === 0) this.now = Math.max(this.now, Math.min(...this.#timers.map(({ at }) => at)));
    for (let i = 0; i < readCount; i++, this.now++) {
      this.driver.wake();
      this.driver.planTurn();
    }
    const due = this.#timers.filter(({ at }) => at <= this.now);
    this.#timers = this.#timers.filter((timer) => !due.includes(timer));
    for (const { act } of due) act();
    for (const act of this.#immediates.splice(0)) act();
  }
}

test("slow ticks that each ask for another do not keep the sockets unread", () => {
  const loop = new EventLoop();
  loop.core.tick = () => {
    loop.driver.wakeIn(100);
    loop.now += 200;
  };
  loop.iterate(0);
  for (let i = 0; i < 10; i++) {
    const from = loop.now;
    loop.iterate(1);
    expect(loop.now - from).toBe(201);
  }
});

test("each timer that becomes due after the last tick runs a tick of its own", () => {
  const loop = new EventLoop();
  const ticks: Millis[] = [];
  loop.core.tick = () => {
    if (ticks.push(loop.now) === 1) for (const millis of [0, 10]) loop.driver.wakeIn(millis);
  };
  for (let i = 0; i < 4; i++) loop.iterate(0);
  expect(ticks).toEqual([100, 100, 110, 200]);
});

test("after a long series of reads, only input from before its start is known to have been read", () => {
  const loop = new EventLoop();
  const ticks: string[] = [];
  loop.core.tick = () => void ticks.push(`${loop.driver.readUntil} at ${loop.now}`);
  loop.iterate(0);
  loop.now += 50;
  for (const readCount of [600, 0]) loop.iterate(readCount);
  expect(ticks).toEqual(["100 at 100", "100 at 351", "100 at 602", "150 at 750", "850 at 850"]);
});
