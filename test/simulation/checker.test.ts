// Tests of the simulation's checker: each invariant is violated deliberately, and the checker must report it.

import { expect, test } from "bun:test";
import type { Session } from "../../src/connection/session/session.ts";
import { bytesOf } from "../../src/lib/bytes.ts";
import { VirtualClock } from "./clock.ts";
import { Ledger, type SubscriptionPeriod, type User } from "./ledger.ts";
import { PlannedWorld } from "./planned-world.ts";
import { QUIET, region } from "./support.ts";

const party = (name: string, more: Partial<User> = {}): User => ({
  name,
  region: "a",
  account: "ONE",
  echo: true,
  headers: true,
  drops: [],
  notReading: [],
  ...more,
});

function ledger(): { clock: VirtualClock; book: Ledger } {
  const clock = new VirtualClock();
  return { clock, book: new Ledger(clock, () => {}) };
}

/** Delivers one message of `from` to each of these connections in turn; returns the reported violations. */
function complaints(book: Ledger, from: User, lives: readonly SubscriptionPeriod[], body?: string): string[] {
  const letter = book.published(from, "x", "plain", 10, "");
  for (const life of lives) book.delivered(life, "x", "", body ?? letter.body, "");
  return book.violations.map((what) => what.replace(/^[0-9.]+ ms: /, ""));
}

test("the ledger reports duplicates, echoes, wrong accounts, wrong subjects and changed payloads", () => {
  const said = (make: (book: Ledger) => SubscriptionPeriod[], from = party("p"), body?: string): string => {
    const { book } = ledger();
    return complaints(book, from, make(book), body).join("; ");
  };
  const other = party("q");
  const silent = party("p", { echo: false });
  expect(said((book) => [book.opened(other, "1", "x", null, 0)])).toBe("");
  const twice = (book: Ledger): SubscriptionPeriod[] => Array(2).fill(book.opened(other, "1", "x", null, 0));
  expect(said(twice)).toStartWith("a duplicate");
  const members = (book: Ledger): SubscriptionPeriod[] =>
    ["1", "2"].map((sid) => book.opened(other, sid, "x", "g", 0));
  expect(said(members)).toStartWith("a duplicate");
  expect(said((book) => [book.opened(silent, "1", "x", null, 0)], silent)).toStartWith("an echo");
  const elsewhere = party("q", { account: "TWO" });
  expect(said((book) => [book.opened(elsewhere, "1", "x", null, 0)])).toStartWith(
    "another account's message",
  );
  expect(said((book) => [book.opened(other, "1", "y", null, 0)])).toStartWith("a subject that was not");
  expect(said((book) => [book.opened(other, "1", "x", null, 0)], party("p"), "7 ?")).toStartWith("a damaged");
  expect(
    said((book) => {
      const once = book.opened(other, "1", "x", "g", 1);
      once.got = 1;
      return [once];
    }),
  ).toStartWith("more than the 1");
});

test("the ledger reports a message that arrives after a later one", () => {
  const { book } = ledger();
  const life = book.opened(party("q"), "1", "x", null, 0);
  const letters = [1, 2].map(() => book.published(party("p"), "x", "plain", 10, ""));
  for (const { body } of letters.reverse()) book.delivered(life, "x", "", body, "");
  expect(book.violations.join()).toContain("out of order");
});

const REGIONS = [region("isthmus", "a", ["ONE"]), region("isthmus", "b", ["ONE"])];

/** Runs a correct simulation in which `meddle` changes something in appliance a halfway. */
function meddled(meddle: (world: PlannedWorld) => void): string {
  const world = new PlannedWorld({ ...QUIET, watchers: false, seed: 2, regions: REGIONS });
  world.start();
  world.clock.after(6_000, () => meddle(world));
  world.act();
  return world.check().violations.join("\n");
}

const outboundOf = (world: PlannedWorld): Session => world.appliances.get("a")!.core.outbounds[0]!;

test("a simulation without mutations has no findings", () => {
  expect(meddled(() => {})).toBe("");
});

test("the checker finds messages that are lost without a fault", () => {
  const lossy = meddled((world) => {
    Object.defineProperty(outboundOf(world).egress, "refuses", { get: () => true });
    outboundOf(world).egress.full = true;
    world.appliances.get("a")!.process.beforeTurn = () => {
      outboundOf(world).egress.full = true;
    };
  });
  expect(lossy).toContain("lost: ");
});

test("the checker finds output that is not flushed", () => {
  const said = meddled((world) => {
    outboundOf(world).egress.mark = () => {};
  });
  expect(said).toContain("are not flushed");
});

test("the checker finds messages that arrive late without a fault", () => {
  const said = meddled((world) => {
    world.network.path("a", "b").stalledUntil = world.clock.now() + 2_000;
  });
  expect(said).toContain("late, after");
});

test("the checker finds wrong interest", () => {
  const said = meddled((world) => {
    const { core } = world.appliances.get("b")!;
    for (const inbound of core.inbounds) inbound.egress.text("RS+ ONE nobody.wants.this\r\n");
  });
  expect(said).toContain("has nobody.wants.this too many");
});

test("the tap finds messages without interest, duplicates, and messages sent back", () => {
  const line = (world: PlannedWorld, from: string, times: number): void => {
    const letter = world.ledger.published(world.actor(from).party, "nobody", "plain", 5, "");
    const words = `RMSG ONE nobody 5\r\n${letter.body}\r\n`;
    outboundOf(world).egress.bytes(bytesOf(words.repeat(times)));
  };
  const twice = meddled((world) => line(world, "aONE0", 2));
  expect(twice).toContain("nobody asked for it");
  expect(twice).toContain("twice on the wire");
  expect(meddled((world) => line(world, "bONE0", 1))).toContain("a message went back");
});

test("a simulation has the same result for the same seed", () => {
  const run = (seed: number): string => {
    const regions = [region("isthmus", "a"), region("old", "m")];
    const world = new PlannedWorld({ ...QUIET, faults: true, requests: true, queues: true, seed, regions });
    world.run();
    return world.trace.tail(Number.MAX_SAFE_INTEGER);
  };
  const [first, again, other] = [run(5), run(5), run(6)];
  expect(first === again).toBe(true);
  expect(first === other).toBe(false);
});
