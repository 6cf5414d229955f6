import { expect, setDefaultTimeout, test } from "bun:test";
import { PlannedWorld } from "./planned-world.ts";
import { GATEWAYS, LEAF_NODES } from "./scenarios.ts";
import { expectClean, QUIET, region, runAll, seeds, sum } from "./support.ts";

setDefaultTimeout(0);

test("two appliances deliver every message once and in order", () => {
  const reports = runAll(GATEWAYS.plain, [1, 2]);
  expect(sum(reports, ({ owed }) => owed.plain)).toBeGreaterThan(500);
  expect(sum(reports, ({ owed }) => owed.crossing)).toBeGreaterThan(200);
});

test("one member of each queue group receives a message, in whatever region it is", () => {
  const reports = runAll(GATEWAYS.queues, [4, 14]);
  expect(sum(reports, ({ owed }) => owed.groups)).toBeGreaterThan(100);
});

test("each request between appliances gets its reply although the interest in the inbox is sent at the same time", () => {
  const reports = runAll(GATEWAYS.requests, [5, 6]);
  expect(sum(reports, ({ owed }) => owed.answers)).toBeGreaterThan(100);
});

test("two appliances lose no messages because of closed connections, stalls, partitions, crashes and invalid clients", () => {
  const reports = runAll(GATEWAYS.faults, [7, 8, 9]);
  expect(sum(reports, ({ owed }) => owed.plain)).toBeGreaterThan(500);
});

test("three appliances connect to each other and forward no messages between the other two", () => {
  const reports = runAll(GATEWAYS.mesh, [3]);
  expect(sum(reports, ({ owed }) => owed.crossing)).toBeGreaterThan(200);
});

test("three appliances lose no messages because of faults", () => {
  const reports = runAll(GATEWAYS.meshFaults, [3, 10]);
  expect(sum(reports, ({ owed }) => owed.crossing)).toBeGreaterThan(200);
});

test("Isthmus and a server that sends all its interest have the same interest", () => {
  const reports = runAll(GATEWAYS.server, [11, 14]);
  reports.push(...runAll(GATEWAYS.serverFaults, [12]));
  expect(sum(reports, ({ owed }) => owed.crossing)).toBeGreaterThan(300);
  expect(sum(reports, ({ owed }) => owed.answers)).toBeGreaterThan(100);
});

test("Isthmus and an optimistic server have the same interest before, during and after the switch to interest-only", () => {
  const reports = runAll(GATEWAYS.oldServer, [13, 15]);
  reports.push(...runAll(GATEWAYS.oldServerFaults, [16]));
  expect(sum(reports, ({ switches }) => switches)).toBeGreaterThan(3);
  expect(sum(reports, ({ owed }) => owed.crossing)).toBeGreaterThan(100);
});

test("Isthmus and an optimistic server that sends A- for empty accounts have the same interest", () => {
  const reports = runAll(GATEWAYS.emptyAccounts, [17, 18]);
  expect(sum(reports, ({ owed }) => owed.crossing)).toBeGreaterThan(50);
});

test("messages stay in their account, also if only one end has the account", () => {
  const reports = runAll(GATEWAYS.accounts, [19]);
  expect(sum(reports, ({ owed }) => owed.plain)).toBeGreaterThan(100);
});

test("the results are the same without the fast path", () => {
  const reports = runAll({ ...GATEWAYS.faults, fastPath: false }, [22]);
  reports.push(...runAll({ ...LEAF_NODES.hybrid, fastPath: false }, [23]));
  expect(sum(reports, ({ owed }) => owed.crossing)).toBeGreaterThan(300);
});

test("the fast path forwards many of the messages", () => {
  const world = new PlannedWorld({ ...GATEWAYS.plain, fastPath: true, seed: 24 });
  expectClean(24, world.run());
  for (const { core } of world.appliances.values()) expect(core.fastPath?.messages).toBeGreaterThan(200);
});

test("a snapshot of interest longer than a slice agrees with the changes made while it is written", () => {
  const plan = {
    ...QUIET,
    users: 1,
    bulk: 1_000,
    queues: true,
    calmMillis: 9_000,
    faults: true,
    faultMillis: 0,
  };
  const regions = [region("isthmus", "a", ["ONE"]), region("isthmus", "b", ["ONE"])];
  for (const seed of seeds([20])) {
    const world = new PlannedWorld({ ...plan, regions, seed });
    world.start();
    const path = world.network.path("a", "b");
    for (let at = 500; at < plan.calmMillis; at += 1_700)
      world.clock.after(at, () => world.network.cut(path));
    world.act();
    expectClean(seed, world.check());
  }
});
