// Pull requests that wait in a tunnel's queue during an outage.

import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { Failing } from "./failing.ts";

setDefaultTimeout(60_000);

const PULL = "$JS.API.CONSUMER.MSG.NEXT.ORDERS.A";
const SECOND = 1e9;
const BRIEF = JSON.stringify({ batch: 1, expires: SECOND });

class Pulling extends Failing {
  /** Connects, and returns the list in which the subjects of arriving requests are collected. */
  start(): string[] {
    const subjects: string[] = [];
    const { onMessage } = this.west;
    this.west.onMessage = (line, isLate) =>
      line.args[0] === "SHOP" ? subjects.push(line.args[1]!) : onMessage(line, isLate);
    this.west.toggle("SHOP >");
    this.connect();
    return subjects;
  }

  request(payload: string, subject = PULL): void {
    this.dialer.send(`RMSG SHOP ${subject} _INBOX.c ${payload.length}\r\n${payload}\r\n`);
  }
}

describe("a request that waits for 12 s after a connection reset", () => {
  test.each([
    ["dropped", PULL, BRIEF],
    ["dropped", "$JS.edge.API.CONSUMER.MSG.NEXT.ORDERS.A", BRIEF],
    ["dropped", PULL, JSON.stringify({ expires: 30 * SECOND, idle_heartbeat: 5 * SECOND })],
    ["dropped", PULL, JSON.stringify({ no_wait: true })],
    ["sent", PULL, JSON.stringify({ expires: 30 * SECOND, idle_heartbeat: 15 * SECOND })],
    ["sent", PULL, JSON.stringify({ expires: 30 * SECOND, no_wait: true })],
    ["sent", PULL, JSON.stringify({ batch: 1 })],
    ["sent", PULL, JSON.stringify({ expires: "soon", idle_heartbeat: -1 })],
    ["sent", PULL, "10"],
    ["sent", PULL, ""],
    ["sent", "coupons.create", BRIEF],
  ])("is %s, and the messages around it arrive in order: %s %s", (outcome, subject, payload) => {
    const world = new Pulling();
    const arrived = world.start();
    world.cause("partition", 12_000);
    world.publish(100);
    world.request(payload, subject);
    world.publish(100);
    world.pass(15_000);
    expect(arrived).toEqual(outcome === "sent" ? [subject] : []);
    expect(world.arrived).toEqual(Array.from({ length: 20 }, (_, i) => i));
    expect([world.countedLost, world.dialer.isClosed]).toEqual([0, false]);
  });
});

test.each([
  [1, []],
  [30, [PULL]],
])("the 8 s at a frozen server count for a returned request that expires after %d s", (seconds, expected) => {
  const world = new Pulling();
  const arrived = world.start();
  world.pass(40_000);
  world.cause("freeze", 60_000);
  // These messages fill the server's socket, so that the request stays in the remote tunnel.
  world.publish(100, 20_000);
  world.request(JSON.stringify({ expires: seconds * SECOND }));
  world.pass(8_000);
  world.cause("kill", 5_000);
  world.pass(5_000);
  expect([arrived, world.history("moved").length]).toEqual([expected, 1]);
});

test.each([10_000, 12_000, 14_000])("a planned failover after %d idle ms keeps a new request", (millis) => {
  const world = new Pulling();
  const arrived = world.start();
  world.pass(millis);
  world.cause("stop", 5_000);
  world.request(BRIEF);
  world.pass(1_000);
  expect([arrived, world.history("moved").length, world.countedLost]).toEqual([[PULL], 1, 0]);
});

describe("an expired pull request", () => {
  test.each([
    ["dropped if a gateway's write deadline would have passed", 60_000, []],
    ["sent if a gateway would have stayed connected", 10, [PULL]],
  ])("from a silent outage is %s", (_outcome, bytes, expected) => {
    const world = new Pulling();
    const arrived = world.start();
    world.cause("black hole", 27_000);
    world.publish(3_000, bytes);
    world.request(BRIEF);
    world.pass(50_000);
    expect([arrived, world.arrived.length, world.dialer.isClosed]).toEqual([expected, 300, false]);
  });

  test("is sent if it only waited behind the backlog of an earlier outage", () => {
    const world = new Pulling({ rate: 200 });
    const arrived = world.start();
    world.cause("partition", 3_000);
    for (let i = 0; i < 300; i++) world.request("x".repeat(10_000), "uploads");
    world.pass(6_000);
    world.request(BRIEF);
    world.pass(3_000);
    expect(arrived.at(-1)).toBe("uploads");
    world.pass(20_000);
    expect(arrived.at(-1)).toBe(PULL);
  });

  test("still arrives if it was in flight, because a resumed link repeats every unacknowledged byte", () => {
    const world = new Pulling();
    const arrived = world.start();
    world.request(BRIEF);
    world.pass(5);
    world.cause("partition", 5_000);
    world.pass(4_000);
    expect(arrived).toEqual([]);
    world.pass(4_000);
    expect(arrived).toEqual([PULL]);
  });
});
