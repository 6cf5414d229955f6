// TLS handshakes share a part of each turn, in virtual time.

import { expect, test } from "bun:test";
import {
  HandshakeBudget,
  HandshakeStage,
  type PausableHandshake,
} from "../../../src/connection/net/handshake-budget.ts";

interface Handshake extends PausableHandshake {
  stage: HandshakeStage;
  isPaused: boolean;
  readonly name: string;
  /** The durations of its remaining steps. Its peer answers each step at once. */
  readonly steps: number[];
}

/** Plays Bun's part: in each turn, it runs a step of five handshakes that are not paused. */
class Loop {
  now = 0;
  cpuShare = 1;
  readonly budget = new HandshakeBudget({ now: () => this.now, cpuMillis: () => this.now * this.cpuShare });
  readonly greeted: string[] = [];
  readonly ended: string[] = [];
  /** In the order in which they were resumed, as the kernel reports them. */
  readonly #readable = new Set<Handshake>();

  /** A handshake fails if its name begins with "stranger". */
  add(name: string, ip: string, ...steps: number[]): Handshake {
    const handshake: Handshake = {
      name,
      ip,
      steps,
      stage: HandshakeStage.Begun,
      isPaused: true,
      pause: () => void this.#readable.delete(Object.assign(handshake, { isPaused: true })),
      resume: () => void this.#readable.add(Object.assign(handshake, { isPaused: false })),
    };
    this.budget.add(handshake);
    return handshake;
  }

  /** A new connection, whose handshake begins when it is greeted. Without steps, its peer stays silent. */
  connect(name: string, ip: string, ...steps: number[]): void {
    const greet = (): void => {
      this.greeted.push(name);
      if (steps.length > 0) this.add(name, ip, ...steps);
    };
    this.budget.add({ ip, stage: HandshakeStage.Waiting, pause() {}, resume: greet });
  }

  /** Returns the time that the turn has spent on handshakes. */
  turn(): number {
    const from = this.now;
    for (const handshake of [...this.#readable].slice(0, 5)) if (!handshake.isPaused) this.#step(handshake);
    this.budget.renew();
    return this.now - from;
  }

  #step(handshake: Handshake): void {
    expect(this.budget.beginStep(handshake)).toBe(true);
    handshake.stage = HandshakeStage.UnderWay;
    this.now += handshake.steps.shift()!;
    if (handshake.steps.length > 0) return;
    this.#readable.delete(handshake);
    this.budget.remove(handshake, handshake.name.startsWith("stranger"));
    this.ended.push(handshake.name);
  }

  turnsUntil(count: number): number[] {
    const millis: number[] = [];
    while (this.ended.length < count && millis.length < 10_000) millis.push(this.turn());
    return millis;
  }
}

test("cheap handshakes are never paused", () => {
  const loop = new Loop();
  for (let i = 0; i < 5; i++) loop.add(`edge${i}`, "10.0.0.1", 0.5, 0.25);
  expect(loop.turnsUntil(5)).toEqual([2.5, 1.25]);
});

test("a turn runs one slow step, and later turns make up for it", () => {
  const loop = new Loop();
  for (let i = 0; i < 20; i++) loop.add(`stranger${i}`, `10.0.1.${i}`, 40);
  const millis = loop.turnsUntil(20);
  expect(loop.ended).toHaveLength(20);
  expect(Math.max(...millis)).toBe(40);
  expect(loop.now / millis.length).toBeWithin(4, 6);
});

test("an address whose handshakes fail waits for all others, however many it has begun", () => {
  const loop = new Loop();
  loop.add("edge before", "10.0.0.1", 1, 1, 1, 1);
  for (let i = 0; i < 200; i++) loop.add(`stranger${i}`, `2001:db8::${i + 1}`, 0, 40);
  loop.turnsUntil(3);
  loop.add("edge after", "10.0.0.2", 1, 1);
  for (let i = 200; i < 400; i++) loop.add(`stranger${i}`, `2001:db8::${i + 1}`, 0, 40);
  loop.turnsUntil(10);
  expect(loop.ended).toContainValues(["edge before", "edge after"]);
});

test("under overload, the newest handshake begins first, and a begun one is finished before the next", () => {
  const loop = new Loop();
  loop.add("first", "10.0.0.1", 20, 1);
  loop.turn();
  loop.add("older", "10.0.0.2", 20, 1);
  loop.add("newer", "10.0.0.3", 20, 1);
  loop.turnsUntil(3);
  expect(loop.ended).toEqual(["first", "newer", "older"]);
});

test("a paused handshake gets no step, even if Bun reads its socket after a reset", () => {
  const loop = new Loop();
  loop.add("stranger", "10.0.0.1", 40);
  const paused = loop.add("stranger too", "10.0.0.2", 40);
  loop.turn();
  expect(loop.budget.beginStep(paused)).toBe(false);
  loop.budget.remove(paused, true);
  expect(loop.budget.isIdle).toBe(true);
});

test("a process that was stopped during a step does not hold up later handshakes", () => {
  const loop = new Loop();
  loop.add("stopped", "10.0.0.1", 60_000);
  loop.turn();
  loop.add("later", "10.0.0.2", 1);
  expect(loop.turnsUntil(2).length).toBeLessThan(25);
});

test("an address waits for others for 10 s after a failed handshake, but not after a health check", () => {
  const loop = new Loop();
  /** Whether a handshake from this address ends before an older one from elsewhere. */
  const goesFirst = (ip: string): boolean => {
    const count = loop.ended.length;
    loop.add("slow", "10.0.0.9", 20);
    loop.turn();
    loop.add("older", "10.0.0.8", 1);
    loop.add("newer", ip, 1);
    loop.turnsUntil(count + 3);
    return loop.ended.at(-1) === "older";
  };
  loop.add("stranger", "10.0.0.2", 1);
  loop.turn();
  const probe = loop.add("probe", "10.0.0.1", 1);
  probe.pause();
  loop.budget.remove(probe, true);
  expect([goesFirst("10.0.0.1"), goesFirst("10.0.0.2")]).toEqual([true, false]);
  loop.now += 10_000;
  expect(goesFirst("10.0.0.2")).toBe(true);
});

test.each([0.5, 4])("with steps of %d ms, an overload greets hardly more peers than can finish", (millis) => {
  const loop = new Loop();
  for (let turn = 0; turn < 200; turn++) {
    for (let i = 0; i < 10; i++) loop.connect("edge", "10.0.0.1", millis, millis);
    loop.turn();
    expect(loop.greeted.length - loop.ended.length).toBeLessThanOrEqual(64);
  }
  loop.turnsUntil(2_000);
  expect(loop.ended).toHaveLength(2_000);
});

test("silent connections do not use up the greetings of a turn", () => {
  const loop = new Loop();
  for (let i = 0; i < 20; i++) loop.connect("silent", "10.0.1.1");
  loop.connect("edge", "10.0.0.1", 0.5, 0.5);
  expect(loop.turnsUntil(1)).toHaveLength(2);
});

test("the time in which a CPU limit holds the server up does not pause handshakes", () => {
  const loop = new Loop();
  loop.cpuShare = 0.1;
  for (let i = 0; i < 5; i++) loop.add(`edge${i}`, "10.0.0.1", 5, 5);
  expect(loop.turnsUntil(5)).toEqual([25, 25]);
});
