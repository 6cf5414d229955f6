// Which losses are one incident, and how long and how many are kept.

import { expect, test } from "bun:test";
import { LOSS_COUNTS } from "../../../src/monitoring/api/losses.ts";
import { INCIDENTS_MAX, IncidentLog, joined } from "../../../src/monitoring/status/incidents/incident-log.ts";

const START = 1_800_000_000_000;
const HOUR = 3_600_000;

function logOf(server = "east/1") {
  const clock = { at: START, now: () => clock.at };
  return { clock, log: new IncidentLog(clock, server) };
}

test("the losses of one link within a minute of each other are one record", () => {
  const { log } = logOf();
  log.add({ about: "west", cause: "closed", at: START, messages: 7, accounts: ["APP"] });
  log.add({ about: "north", cause: "max_age", at: START, messages: 1 });
  log.add({ about: "west", cause: "no_link", gapSince: START, at: START + 55_000 });
  log.add({ about: "west", cause: "closed", at: START + 115_000, messages: 2 });
  expect(log.all).toMatchObject([
    { about: "west", lost: 2, isUncounted: false },
    { causes: ["closed", "no_link"], accounts: ["APP"], lost: 7, isUncounted: true, gapMillis: 55_000 },
    { about: "north" },
  ]);
});

test("lost and unconfirmed messages are counted separately, and each unknown loss once", () => {
  const { log } = logOf();
  log.add({ about: "west", cause: "closed", at: START, messages: 7 });
  log.add({ about: "west", cause: "unconfirmed", at: START, messages: 46 });
  for (const at of [START, START + 1_000, START + HOUR]) log.add({ about: "west", cause: "no_link", at });
  expect(log.all.at(-1)).toMatchObject({ lost: 7, unconfirmed: 46, isUncounted: true });
  expect(LOSS_COUNTS.map((name) => log.totals[name].get("west"))).toEqual([7, 46, 2]);
});

test("gaps that overlap count once, and an outage of hours has a record for each hour", () => {
  const { clock, log } = logOf();
  for (clock.at = START; clock.at <= START + 2.5 * HOUR; clock.at += 10_000)
    log.add({ about: "west", cause: "no_link", gapSince: START, at: clock.at });
  expect(log.all.map(({ gapMillis }) => gapMillis)).toEqual([HOUR / 2, HOUR, HOUR]);
  expect(joined(log.recent).length).toBe(2);
  clock.at += HOUR;
  expect(log.recent).toEqual([]);
});

test("the records of two servers are one incident, whose gap is no longer than the incident", () => {
  const [one, two] = [logOf("gw-1"), logOf("gw-2")];
  for (const { log } of [one, two]) {
    log.add({ about: "west", cause: "no_link", gapSince: START - 9_000, at: START });
    log.add({ about: "west", cause: "closed", at: START, messages: 5 });
  }
  for (let i = 0; i < 2; i++) one.log.learn(two.log.all);
  two.log.learn(one.log.all);
  for (const { log } of [one, two])
    expect(joined(log.all)).toMatchObject([{ servers: ["gw-1", "gw-2"], lost: 10, gapMillis: 9_000 }]);
});

test("an old copy does not replace a record, and one from the future ends now", () => {
  const { clock, log } = logOf();
  log.add({ about: "west", cause: "closed", at: START, messages: 1 });
  const [copy] = log.all;
  log.add({ about: "west", cause: "closed", at: START, messages: 1 });
  log.learn([copy!, { ...copy!, server: "east/2", end: START + 9 * HOUR }]);
  expect(log.all.map(({ lost }) => lost)).toEqual([2, 1]);
  clock.at += HOUR;
  expect(log.recent).toEqual([]);
});

test("after the clock is set back, further losses are one new record", () => {
  const { log } = logOf();
  for (const at of [START, START - HOUR, START - HOUR + 1_000])
    log.add({ about: "west", cause: "closed", at, messages: 1 });
  expect(log.all.map(({ lost }) => lost)).toEqual([1, 2]);
});

test("the number of records and their texts are bounded", () => {
  const { log } = logOf();
  const accounts = Array.from({ length: 99 }, (_, i) => `${i}\x1b${"x".repeat(999)}`);
  for (let i = 0; i < 2 * INCIDENTS_MAX; i++)
    log.add({ about: `r${i}`, cause: "closed", at: START + i, accounts });
  expect([log.all.length, log.all.at(-1)!.about]).toEqual([INCIDENTS_MAX, `r${INCIDENTS_MAX}`]);
  expect(log.all[0]!.accounts.map((name) => [name.length, name.includes("\x1b")])).toEqual(
    Array(5).fill([128, false]),
  );
});
