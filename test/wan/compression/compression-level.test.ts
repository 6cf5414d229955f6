// The choice of the zstd level, with a thread whose load follows from that level.

import { expect, test } from "bun:test";
import { SystemClock } from "../../../src/lib/clock.ts";
import { CompressionLevel, type LinkState } from "../../../src/wan/compression/compression-level.ts";
import { ThreadLoad } from "../../../src/wan/compression/thread-load.ts";

const TICK_MILLIS = 100;
const FAR = { compression: "auto", isMetered: false, rttMillis: 80, isBlocked: false } as const;
/** Processor time of the whole thread at each level, relative to no compression. */
const COST: Readonly<Record<number, number>> = { 0: 1, 1: 2, 3: 2.5, 9: 5, 19: 100 };

class Link {
  #now = 0;
  #busyMillis = 0;
  readonly #level = new CompressionLevel();
  readonly #load = new ThreadLoad(0);

  /** Returns the levels in their order. `plainLoad`: the thread's load without compression. */
  run(
    seconds: number,
    plainLoad: number,
    state: (level: number) => Partial<LinkState> = () => ({}),
  ): number[] {
    const levels: number[] = [];
    for (const until = this.#now + seconds * 1_000; this.#now < until; this.#now += TICK_MILLIS) {
      const load = this.#load.at(this.#now, this.#busyMillis);
      this.#level.update({ ...FAR, load, ...state(this.#level.value) }, this.#now);
      const { value } = this.#level;
      if (levels.at(-1) !== value) levels.push(value);
      this.#busyMillis += TICK_MILLIS * Math.min(1, plainLoad * COST[value]!);
    }
    return levels;
  }
}

const full = () => ({ isBlocked: true });

test("auto does not compress low-latency links unless they have a price, and a fixed setting applies to every link", () => {
  const levelsOf = (state: Partial<LinkState>) => new Link().run(5, 0.01, () => state);
  expect(levelsOf({ rttMillis: 0.3 })).toEqual([0]);
  expect(levelsOf({ rttMillis: 0.3, isMetered: true })).toEqual([9]);
  expect(levelsOf({ compression: "off", isMetered: true })).toEqual([0]);
  expect(levelsOf({ compression: 3, rttMillis: 0.3 })).toEqual([3]);
});

test("a link that keeps up stays at level 1, even if it is briefly blocked", () => {
  const link = new Link();
  for (let i = 0; i < 20; i++) {
    expect(link.run(0.4, 0.01, full)).toEqual([1]);
    expect(link.run(0.1, 0.01)).toEqual([1]);
  }
  expect(link.run(200, 0.4)).toEqual([1]);
});

test("a congested link gets level 9 until it has been uncongested for a minute", () => {
  const link = new Link();
  expect(link.run(5, 0.05, full)).toEqual([1, 9]);
  expect(link.run(55, 0.05)).toEqual([9]);
  expect(link.run(10, 0.05)).toEqual([9, 1]);
});

test("a congested link stays at level 1 if the thread has no time for more, and is never uncompressed", () => {
  const link = new Link();
  link.run(5, 0.2);
  expect(link.run(200, 0.2, full)).toEqual([1]);
  expect(link.run(200, 0.9, full)).toEqual([1]);
});

test("a level that takes too much time is lowered, and tried again after a minute", () => {
  expect(new Link().run(100, 0.02, () => ({ compression: 19 }))).toEqual([19, 1, 19, 1]);
});

test("a metered link with repeated bursts stays at level 1 in the pauses between them", () => {
  const [link, metered] = [new Link(), () => ({ isMetered: true })];
  expect(link.run(5, 0.6, metered)).toEqual([9, 1]);
  for (let burst = 0; burst < 10; burst++)
    expect([link.run(20, 0, metered), link.run(5, 0.6, metered)]).toEqual([[1], [1]]);
});

test("compression stops while the CPU is the bottleneck, but not during a short burst", () => {
  const link = new Link();
  expect(link.run(2, 1)).toEqual([1]);
  expect(link.run(200, 0.6)).toEqual([1, 0]);
  expect(link.run(5, 0.2)).toEqual([0, 1]);
});

test("compression resumes on a link that is congested without it, even if the CPU becomes the bottleneck", () => {
  const link = new Link();
  expect(link.run(50, 0.6, (level) => ({ isBlocked: level === 0 }))).toEqual([1, 0, 1]);
});

test("the thread's processor time grows while it computes, and not while it waits", () => {
  const clock = new SystemClock();
  const before = clock.cpuMillis();
  Bun.sleepSync(100);
  expect(clock.cpuMillis() - before).toBeLessThan(50);
  const begun = clock.now();
  while (clock.cpuMillis() - before < 70);
  expect(clock.now() - begun).toBeGreaterThan(10);
});
