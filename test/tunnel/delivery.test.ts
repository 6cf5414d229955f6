// The judgement of delivery, in virtual time. The simulated network has no TCP statistics; the hops that
// depend on them are in test/interop/tunnel/delivery.test.ts.

import { expect, spyOn, test } from "bun:test";
import { deliveriesOf } from "../../src/monitoring/status/delivery/delivery.ts";
import { problemsOf } from "../../src/monitoring/status/problems/problems.ts";
import { routePeersIn } from "../../src/tunnel/server-probe.ts";
import type { Layout } from "../simulation/tunnel/failover/regions.ts";
import { Failing } from "./failing.ts";
import { message, Tunneled } from "./tunneled.ts";

const WANTED_MILLIS = 15_000;

class Judged extends Failing {
  get delivery() {
    return deliveriesOf(this.near.core).find(({ to }) => to === "west")!;
  }

  get problems() {
    return problemsOf(this.near.core).filter(({ notice }) => notice === undefined);
  }

  /** Each problem as `hop: kind`. */
  get shown(): string[] {
    return this.problems.map(({ hop, kind }) => `${hop}: ${kind}`);
  }

  /** Sends these lines ten times a second, and returns all that was shown meanwhile. */
  watch(millis: number, lines = ""): string[] {
    const seen = new Set<string>();
    for (let passed = 0; passed < millis; passed += 100) {
      if (lines !== "") this.dialer.send(lines);
      this.pass(100);
      for (const each of this.shown) seen.add(each);
    }
    return [...seen];
  }
}

function calm(layout: Partial<Layout> = {}): Judged {
  const world = new Judged(layout).connect();
  world.pass(6_000);
  return world;
}

const EVENT = message("APP 0", 100);

test("a healthy link is reported as in time, with its delay, round trip and last arrival", () => {
  const world = calm({ delayMillis: 40 });
  expect(world.watch(600_000)).toEqual([]);
  const { state, hop, delay_ms, rtt_ms, last_arrival_ms } = world.delivery;
  expect([state, hop]).toEqual(["in time", undefined]);
  expect(delay_ms).toBeWithin(40, 50);
  expect(rtt_ms).toBeWithin(80, 95);
  expect(last_arrival_ms).toBeWithin(0, 5_200);
});

test.each([
  ["black hole", 3_500],
  ["partition", 3_500],
  ["reset", 0],
  ["stop", 2_000],
  ["stop tunnel", 2_000],
  ["lame duck", 2_000],
] as const)("one %s of %d ms is no problem", (kind, millis) => {
  const world = calm();
  world.cause(kind, millis);
  expect(world.watch(30_000, EVENT)).toEqual([]);
});

test.each([EVENT, ""])(
  "an outage is reported as a problem until it ends, even after the link is given up",
  (lines) => {
    const world = calm();
    world.cause("black hole", 90_000);
    world.watch(11_000, lines);
    for (let second = 11; second < 89; second++) {
      expect(world.delivery).toMatchObject({ state: "stopped", hop: "WAN" });
      expect(world.delivery.last_arrival_ms).toBeGreaterThanOrEqual(second * 1_000);
      expect(world.shown).toEqual([expect.stringMatching(/^WAN: (no progress|region down)$/)]);
      world.pass(1_000);
    }
    world.pass(20_000);
    expect([world.delivery.state, world.shown]).toEqual(["in time", []]);
  },
);

test.each([EVENT, ""])("a link with a round trip of seconds is reported as late", (lines) => {
  const world = calm();
  for (const path of world.wan) Object.assign(path, { delayMillis: 1_300 });
  world.watch(WANTED_MILLIS, lines);
  expect(world.shown).toEqual(["WAN: slow round trip"]);
  expect(world.delivery.state).toBe("late");
  expect(world.delivery.rtt_ms).toBeGreaterThanOrEqual(2_600);
});

test.each([
  ["freeze", "remote server: server not responding"],
  ["busy", "remote server: server not responding"],
  ["freeze tunnel", "remote tunnel: tunnel not responding"],
] as const)("during a %s, the process that does not answer is named, and not the WAN", (kind, problem) => {
  const world = calm();
  world.cause(kind, 20_000);
  world.watch(WANTED_MILLIS, EVENT);
  expect([world.delivery.state, world.shown]).toEqual(["stopped", [problem]]);
});

test("a failover after a crash is no problem, and is logged with the length of its pause", () => {
  const world = calm();
  world.cause("kill tunnel", 200_000);
  expect(world.watch(WANTED_MILLIS, EVENT)).toEqual([]);
  expect(world.delivery.state).toBe("in time");
  const [, seconds] = /failed over to "\w+" after ([\d.]+) s/.exec(world.trace.tail(1, ["failed over to"]))!;
  expect(Number(seconds)).toBeWithin(0.1, 1);
});

test("a failover names neither a healthy peer that has given up on us, nor the next one", () => {
  const world = calm({ delayMillis: 100 });
  world.cause("black hole", 8_000);
  world.watch(7_000, EVENT);
  world.cause("close at tunnel", 0);
  const seen = world.watch(8_000, EVENT);
  expect(world.history("moved")).toHaveLength(1);
  expect(seen.filter((each) => each.startsWith("far"))).toEqual([]);
});

test("a tunnel that was frozen blames itself, and none of its peers", () => {
  const world = calm();
  world.near.process.freeze(12_000);
  world.pass(12_001);
  expect(world.watch(50_000, EVENT)).toEqual(["local tunnel: tunnel was frozen"]);
  expect(world.problems[0]).not.toHaveProperty("since");
  world.pass(11_000);
  expect(world.shown).toEqual([]);
});

test("a tunnel is also to blame if its server has given it up during the freeze", () => {
  const world = calm();
  world.near.process.freeze(12_000);
  world.pass(11_900);
  world.dialer.end.terminate();
  world.pass(101);
  expect(world.watch(10_000)).toEqual(["local tunnel: tunnel was frozen"]);
});

test("a tunnel that hardly ever runs is reported as late, although no single pause lasts 5 s", () => {
  const world = calm();
  const states = [0, 1, 2].map(() => {
    world.near.process.freeze(2_850);
    world.pass(3_000);
    return world.delivery.state;
  });
  expect([states, world.shown]).toEqual([["in time", "late", "late"], ["local tunnel: tunnel was frozen"]]);
});

test("one heartbeat to the local server checks all of its connections", () => {
  const world = calm();
  const asks = world.connection.siblings.map(({ relay }) => spyOn(relay!.toDialer, "sendHeartbeat"));
  world.pass(50_000);
  expect(asks.map(({ mock }) => mock.calls.length)).toEqual([10, 0]);
  world.dialer.onLine = world.toNorth.history[0]!.onLine = () => {};
  world.watch(11_000);
  expect(world.shown).toEqual(["local server: server not responding"]);
  expect(deliveriesOf(world.near.core).map(({ state }) => state)).toEqual(["stopped", "stopped"]);
});

const ACK = "$JS.ACK.ORDERS.C.1.1.1.1.0";

test.each([
  ["a client's messages", "APP 0", ["WAN: link too slow"], ["WAN: link too slow"]],
  ["a consumer's deliveries", `APP inbox ${ACK}`, [], ["WAN: link too slow"]],
  ["a mirror's", `APP $JS.M.x ${ACK}`, [], []],
])("on a congested link, %s", (_what, words, early, later) => {
  const world = calm({ rate: 200 });
  const lines = message(words, 4_000).repeat(10);
  expect(world.watch(WANTED_MILLIS, lines)).toEqual(early);
  expect(world.watch(WANTED_MILLIS, lines)).toEqual(later);
  expect(world.delivery.delay_ms).toBeWithin(13_000, 18_000);
});

test("a link that fills max_backlog holds up all accounts, also for a mirror", () => {
  const world = calm({ rate: 200, top: { max_backlog: "2MB" } });
  world.watch(WANTED_MILLIS, message(`APP $JS.M.x ${ACK}`, 4_000).repeat(20));
  expect(world.delivery).toMatchObject({ state: "late", hop: "local tunnel" });
  expect(world.shown).toContain("local tunnel: backlog full");
  expect(deliveriesOf(world.near.core).find(({ to }) => to === "north")!.state).toBe("in time");
});

test("refused connections are not blamed on the WAN", () => {
  const world = calm();
  for (const host of [0, 1, 2]) world.cause("kill tunnel", 60_000, { server: host, host });
  expect(world.watch(10_000)).toEqual(["remote tunnel: region down"]);
});

test("refusals that follow a silence are blamed on no hop", () => {
  const world = calm();
  world.cause("black hole", 15_000);
  world.watch(8_000, EVENT);
  world.dialer.end.terminate();
  world.pass(100);
  for (const host of [0, 1, 2]) world.cause("kill tunnel", 60_000, { server: host, host });
  world.pass(20_000);
  expect([world.delivery.state, world.delivery.hop]).toEqual(["stopped", undefined]);
});

test("a cluster is not reported as down if one of its three servers has failed", () => {
  const world = calm();
  world.cause("kill", 60_000, { server: 1, host: 1 });
  world.pass(3_000);
  expect(problemsOf(world.far[1]!.core)).toMatchObject([{ kind: "local server down", about: "west2" }]);
});

test("a cluster that refuses another region's login is not down", () => {
  const world = new Tunneled({}, { gateway: { authorization: undefined } });
  world.connect({ pass: "wrong" }, "gw.west", 7222);
  expect(world.west.tunnel.cluster.refusal).not.toBeNull();
  expect(problemsOf(world.west.core).map(({ kind }) => kind)).toEqual(["server down"]);
});

test.each([
  ["{", []],
  ["null", []],
  ['{"statsz":{"routes":7}}', []],
  ['{"statsz":{"routes":[null,{"name":3},{"name":"a\\u001b"},{"name":"b"}]}}', ["a\\u001b", "b"]],
])("the routes in the statistics %s", (statsz, routes) => {
  expect(routePeersIn(statsz)).toEqual(routes);
});
