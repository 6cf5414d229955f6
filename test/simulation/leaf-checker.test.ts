// Tests of the simulation's checker for leaf nodes: each invariant is violated deliberately, and the checker
// must report it.

import { expect, test } from "bun:test";
import { bytesOf } from "../../src/lib/bytes.ts";
import type { LeafSession } from "../../src/router/leaf/session.ts";
import { ExpectedInterest } from "./expected-interest.ts";
import { FLEET, HYBRID, link, SIDECARS, TWO } from "./leaf-worlds.ts";
import { Ledger } from "./ledger.ts";
import { PlannedWorld } from "./planned-world.ts";
import { QUIET, region } from "./support.ts";
import { Topology } from "./topology.ts";

const PLAN = { ...QUIET, users: 1, watchers: false, calmMillis: 3_000 };

/** Runs a correct simulation of two appliances in which `meddle` changes something halfway. */
function meddled(meddle: (world: PlannedWorld) => void): string {
  const world = new PlannedWorld({ ...PLAN, ...TWO, seed: 2 });
  world.start();
  world.clock.after(1_500, () => meddle(world));
  world.act();
  return world.check().violations.join("\n");
}

/** One end of the link of account ONE. */
function linkOf(world: PlannedWorld, place: string): LeafSession {
  const { core } = world.appliances.get(place)!;
  return [...core.leafsOf(core.accounts.idOf("ONE"))][0]!;
}

test("a simulation with leaf nodes and without mutations has no findings", () => {
  expect(meddled(() => {})).toBe("");
});

test("the tap of a leaf link finds unwanted, duplicated and returned messages, and wrong accounts", () => {
  const said = (publisher: string, at: string, times: number): string =>
    meddled((world) => {
      const letter = world.ledger.published(world.actor(publisher).party, "nobody", "plain", 5, "");
      linkOf(world, at).egress.bytes(bytesOf(`LMSG nobody 5\r\n${letter.body}\r\n`.repeat(times)));
    });
  const twice = said("aONE0", "a", 2);
  expect(twice).toContain("nobody asked for it");
  expect(twice).toContain("twice on the wire");
  expect(said("aONE0", "b", 1)).toContain("not on its way");
  expect(said("aTWO0", "a", 1)).toContain("another account on the wire");
});

test("the tap of a leaf node connection finds queue groups without interest, and malformed lines", () => {
  const lines = (text: string): string =>
    meddled((world) => {
      const letter = world.ledger.published(world.actor("aONE0").party, "nobody", "plain", 5, "");
      linkOf(world, "a").egress.bytes(bytesOf(text.replace("BODY", letter.body)));
    });
  expect(lines("LMSG nobody | g1 5\r\nBODY\r\n")).toContain("nobody asked for it");
  expect(lines("LS- a b c\r\n")).toContain("badly formed");
});

test("wrong interest is found at the end that stores it, also wrong weights of a queue group", () => {
  const told = (text: string): string => meddled((world) => linkOf(world, "a").egress.text(text));
  expect(told("LS+ nobody.wants.this\r\n")).toContain("belief of b of a in ONE: has nobody.wants.this");
  expect(told("LS+ jobs g 3\r\n")).toContain("has jobs g 3 too many");
});

test("a missing connection, and one that closed without a reason, are found", () => {
  const said = meddled((world) => {
    const session = linkOf(world, "a");
    session.close("Loop Detected");
    world.network.partition(world.network.path("a", "b"), 1_000_000);
  });
  expect(said).toContain("a of b in ONE: 0 leaf links");
  expect(said).toContain("Loop Detected");
});

test("the topology knows whose interest is advertised where, and where messages may go", () => {
  const fleet = new Topology(FLEET.regions, FLEET.links);
  expect(fleet.passes("s", "u", "ONE")).toBe(false);
  expect(fleet.owes("u", "s", "ONE")).toBe(false); // u is isolated: it gets no interest of s either,
  expect(fleet.passes("u", "s", "ONE")).toBe(true); // but messages that it sends anyway are forwarded there.
  expect(fleet.owes("s", "t", "ONE") || fleet.passes("s", "t", "ONE")).toBe(false);
  expect(fleet.owes("s", "w", "TWO")).toBe(true);
  expect(fleet.route("s", "v", "TWO")).toBe(null);
  const sidecars = new Topology(SIDECARS.regions, SIDECARS.links);
  expect(sidecars.route("x", "y", "ONE")).toEqual(["x", "a", "b", "y"]);
  expect(sidecars.owes("x", "y", "ONE")).toBe(true);
  const hybrid = new Topology(HYBRID.regions, HYBRID.links);
  expect(hybrid.route("t", "x", "TWO")).toEqual(["t", "e", "b", "a", "x"]);
  expect(hybrid.route("t", "x", "ONE")).toBe(null);
  const hubs = [region("leaf", "x"), region("leaf", "y"), region("isthmus", "a")];
  const between = new Topology(hubs, [link("a", "x"), link("a", "y")]);
  expect(between.passes("x", "y", "ONE")).toBe(true);
  expect(between.advertises("x", "y", "ONE")).toBe(false); // A hub gets no interest of another hub.
});

test("the expected interest has the members of a queue group in each place", () => {
  const topology = new Topology(SIDECARS.regions, SIDECARS.links);
  const ledger = new Ledger({ now: () => 0 }, () => {});
  const user = (name: string, place: string) => ({
    ...{ name, region: place, account: "ONE", echo: true, headers: true, drops: [], notReading: [] },
  });
  for (const name of ["p", "q"]) ledger.opened(user(name, "y"), "1", "jobs", "g", 0);
  ledger.opened(user("r", "b"), "1", "jobs", "g", 0);
  ledger.opened(user("r", "b"), "2", "news.*", null, 0);
  const truth = new ExpectedInterest(ledger, topology, (place) => [`$LDS.${place}`, "$SYS.REQ"]);
  expect(truth.advertised("y", "b", "ONE")).toEqual(
    new Map(Object.entries({ "jobs g": 2, "$LDS.y": 1, "$SYS.REQ": 1 })),
  );
  expect([...truth.toGateways("b", "ONE")].sort()).toEqual(["$LDS.y", "jobs g", "news.*"]);
  expect(truth.advertised("b", "y", "ONE").get("jobs g")).toBe(1);
  // A gateway announces that a queue group has members, not how many.
  expect([...truth.held("x", "a", "ONE")].sort()).toEqual([
    ["$LDS.a", 1],
    ["$LDS.y", 1],
    ["$SYS.REQ", 1],
    ["jobs g", 1],
    ["news.*", 1],
  ]);
});

test("a simulation with leaf nodes has the same result for the same seed", () => {
  const run = (seed: number): string => {
    const plan = { ...PLAN, faults: true, faultMillis: 3_000, queues: true, requests: true };
    const world = new PlannedWorld({ ...plan, ...HYBRID, compression: "s2_auto", seed });
    world.run();
    return world.trace.tail(Number.MAX_SAFE_INTEGER);
  };
  const [first, again, other] = [run(5), run(5), run(6)];
  expect(first === again).toBe(true);
  expect(first === other).toBe(false);
});
