// Distant regions and tunnels that misuse a failover.

import { describe, expect, setDefaultTimeout, spyOn, test } from "bun:test";
import * as fc from "fast-check";
import { problemsOf } from "../../src/monitoring/status/problems/problems.ts";
import { type Notice, noticeLine } from "../../src/tunnel/lines/extensions.ts";
import { Failing } from "./failing.ts";
import { message } from "./tunneled.ts";

setDefaultTimeout(60_000);

const SMALL_BUDGET = { budget: { memory: "32MB" }, link: { compression: "off" } };

/** Also checks that the local tunnel has freed what the connection held. */
function reasonOf(world: Failing): string {
  expect(world.dialer.isClosed).toBe(true);
  world.toWest.stop();
  world.pass(3_000);
  const { cached, withheld, tables } = world.near.tunnel.budgets.of("west");
  expect([cached.used, withheld.used, tables.used, world.near.core.backlogBound.usedBytes]).toEqual([
    0, 0, 0, 0,
  ]);
  return world.history("closed").join();
}

test.each(["", " workers"])(
  "endless interest%s stays within the budget, and prevents a failover",
  (group) => {
    const world = new Failing({
      tunnels: "none",
      rate: 100_000,
      delayMillis: 1,
      gateway: SMALL_BUDGET,
    }).connect();
    const { peer } = [...world.peer.inbound][0]!;
    for (let i = 0; i < 12_000; i++)
      peer.send(`RS+ APP ${"x".repeat(1_000)}${i}${group && `${group} 1`}\r\n`);
    world.pass(3_000);
    const { used, max } = world.near.tunnel.budgets.of("west")[group === "" ? "cached" : "withheld"];
    expect(used).toBeWithin(max / 2, max + 1);
    expect(world.dialer.interest.length).toBeGreaterThan(12_000);
    world.cause("kill", 60_000);
    world.pass(500);
    expect(reasonOf(world)).toContain("its interest does not fit into gateway.budget.memory");
  },
);

test("a connection is reported as unable to fail over until the interest that did not fit is gone", () => {
  const world = new Failing({
    tunnels: "none",
    rate: 100_000,
    delayMillis: 1,
    gateway: SMALL_BUDGET,
  }).connect();
  const { peer } = [...world.peer.inbound][0]!;
  const names = Array.from({ length: 1_000 }, (_, i) => `APP ${"x".repeat(12_000)}${i}${i % 2 ? " q" : ""}`);
  const reasonsAfter = (lines: readonly string[]): string[] => {
    for (const line of lines) peer.send(`${line}\r\n`);
    world.pass(1_000);
    return problemsOf(world.near.core).flatMap(({ kind, reason }) => (kind === "no failover" ? reason : []));
  };
  const reported = [expect.stringContaining("its interest does not fit into gateway.budget.memory")];
  expect(reasonsAfter(names.map((name, i) => `RS+ ${name}${i % 2 ? " 1" : ""}`))).toEqual(reported);
  const [last, ...others] = names.map((name) => `RS- ${name}`).reverse();
  expect(reasonsAfter([...others, "RS+ APP meanwhile"])).toEqual(reported);
  expect(reasonsAfter([last!])).toEqual([]);
  world.cause("kill", 60_000);
  world.pass(2_000);
  expect([world.dialer.isClosed, world.dialer.interest]).toEqual([false, [...world.west.interest].sort()]);
});

describe.each(["paired", "none"] as const)("with tunnels: %s", (tunnels) => {
  test("a server that flaps is abandoned after ten failovers", () => {
    const world = new Failing({ tunnels }).connect();
    for (let i = 0; i < 11; i++) {
      expect(world.dialer.isClosed).toBe(false);
      world.cause("kill", 100);
      world.publish(1_000, 10);
    }
    expect(reasonOf(world)).toContain("it has failed over 10 times in 30 s");
  });

  test.each([
    [{ pass: "other" }, "Authorization Violation"],
    [{ gateway: "south" }, tunnels === "none" ? 'it leads to "south"' : "connection refused"],
  ])("a replacement with %j gets no message", (quirks, reason) => {
    const world = new Failing({ tunnels, servers: 2 }).connect();
    for (const server of world.others) server.quirks = quirks;
    // The dead peer refuses each dial after the replacement has answered.
    world.wan[world.current.host]!.delayMillis = 60;
    world.cause("kill", 60_000);
    world.publish(6_000, 10);
    expect(world.arrived.length).toBe(0);
    expect(reasonOf(world)).toContain(reason);
  });
});

describe("a remote tunnel", () => {
  const stopped = noticeLine("stopped");

  test.each([
    ["before it has stopped", message("APP 0")],
    ["more than it has got", stopped + message("APP 0", 1).repeat(4)],
    ["larger than those that it has got", stopped + message("APP 0", 100_000)],
  ])("that returns messages %s is closed", (_, text) => {
    const world = new Failing().connect();
    world.cause("busy", 60_000);
    world.publish(30);
    world.remoteEnd.accepted.egress.text(text);
    world.far[world.current.host]!.driver.turn();
    world.pass(500);
    expect(world.arrived.length).toBe(0);
    expect(reasonOf(world)).toContain("Protocol Violation");
  });

  function notify(world: Failing, notices: readonly Notice[]): void {
    world.remoteEnd.accepted.egress.text(notices.map(noticeLine).join(""));
    world.far[world.current.host]!.driver.turn();
  }

  test("that sends notices in any order causes no uncounted loss and no duplicate", async () => {
    const notice = fc.constantFrom<Notice>(
      "leaving",
      "stopped",
      "closed",
      "delivered",
      "release",
      "slow server",
    );
    const holds = (notices: Notice[]): void => {
      const world = new Failing({ servers: 2 }).connect();
      world.publish(100, 10);
      notify(world, notices);
      world.publish(500, 10);
      world.pass(1_000);
      expect(world.arrived).toEqual(Array.from({ length: world.sentCount }, (_, i) => i));
      expect([world.connection.failover!.state, world.dialer.isClosed]).toEqual(["Connected", false]);
    };
    await fc.assert(fc.property(fc.array(notice, { maxLength: 6 }), holds), { numRuns: 20 });
  });

  test("that sends endless notices causes few dials", () => {
    const world = new Failing().connect();
    using dial = spyOn(world.network, "dial");
    notify(world, Array<Notice[]>(2_000).fill(["leaving", "stopped"]).flat());
    world.pass(500);
    expect(dial.mock.calls.length).toBeLessThan(100);
  });
});

describe("a dialer", () => {
  test("that is a nats-server cannot release a connection", () => {
    const world = new Failing().connect();
    const { remoteEnd } = world;
    world.dialer.send(noticeLine("release"));
    world.publish(500);
    expect([remoteEnd.remoteEnd!.isReturning, world.history("paused")]).toEqual([false, []]);
  });

  test("that releases without a cause ends only its link, after its messages were delivered", () => {
    const world = new Failing().connect();
    world.publish(100);
    world.session.egress.text(noticeLine("release").repeat(100));
    world.near.driver.turn();
    world.pass(500);
    world.publish(100);
    world.pass(100);
    expect(world.arrived).toEqual(Array.from({ length: world.sentCount }, (_, i) => i));
    expect([world.history("moved").length, world.countedLost]).toEqual([1, 0]);
  });

  test("that floods and does not read what is returned is closed over its budget", () => {
    const world = new Failing({ rate: 100_000, delayMillis: 0.5, gateway: SMALL_BUDGET }).connect();
    const { remoteEnd } = world;
    const far = world.far[world.current.host]!;
    // The link takes no output, so the local tunnel never hears of the stop.
    Object.assign(remoteEnd.accepted.resumable!.sent!, { write: () => 0 });
    remoteEnd.remoteEnd!.stop(far.core.now());
    let most = 0;
    for (let i = 0; i < 100 && !remoteEnd.accepted.ended; i++) {
      world.publish(20, 250_000);
      most = Math.max(most, remoteEnd.accepted.egress.pendingBytes);
    }
    expect(most).toBeWithin(8 * 2 ** 20, 32 * 2 ** 20);
    expect(remoteEnd.accepted.closing).toBe("Over Budget");
  });
});
