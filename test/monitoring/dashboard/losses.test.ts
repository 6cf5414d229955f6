// The texts of the tile for lost messages.

import { expect, test } from "bun:test";
import type { RegionLoss } from "../../../src/monitoring/api/shapes/statusz.ts";
import { incidentsOf, lossFigure, noLossFigure } from "../../../src/monitoring/dashboard/loss-texts.ts";

const NOW = "2026-01-02T03:05:00Z";

function loss(more: Partial<RegionLoss>): RegionLoss {
  const times = { start: "2026-01-02T03:00:00Z", end: "2026-01-02T03:00:00Z", no_link_ms: 0 };
  const counts = { lost_messages: 0, unconfirmed_messages: 0, uncounted: false };
  const place = { region: "east", about: "", accounts: [], servers: [], reported: false };
  return { ...times, ...counts, ...place, causes: ["stop"], ...more };
}

test.each([
  [{ lost_messages: 3_316 }, ["down", "3,316", ""]],
  [{ lost_messages: 3_316, unconfirmed_messages: 46 }, ["down", "3,316", "46 unconfirmed"]],
  [{ lost_messages: 3_316, uncounted: true }, ["down", "≥\u00a03,316", "not all could be counted"]],
  [{ uncounted: true }, ["degraded", "Unknown", "some may have been lost"]],
  [{ unconfirmed_messages: 46 }, ["degraded", "Unknown", "46 unconfirmed"]],
])("the tile for %j shows %j", (counts, shown) => {
  const { state, text, more } = lossFigure([loss(counts)]);
  expect<string[]>([state, text, more]).toEqual(shown);
});

test("the incidents do not repeat the tile's amount", () => {
  const cut = { about: "west", causes: ["no_link"], no_link_ms: 55_000, accounts: ["APP"], lost_messages: 7 };
  expect(incidentsOf([loss(cut), loss({ uncounted: true, reported: true })], NOW)).toEqual([
    {
      head: "5 min ago between east and west",
      text: "the link was down · 55 s without a link · account APP",
    },
    { head: "5 min ago in east, says east", text: "Isthmus was stopped or restarted" },
  ]);
});

test("several incidents with counts each show their share", () => {
  const losses = [7, 1_200].map((lost_messages) => loss({ lost_messages, causes: ["invalid"] }));
  expect(incidentsOf(losses, NOW).map(({ text }) => text)).toEqual([
    "messages were invalid · 7 lost",
    "messages were invalid · 1,200 lost",
  ]);
});

test("a sidecar or box says that no loss was recorded only if every region has reported", () => {
  const west = { name: "west", link: "up" } as const;
  const report = { active: "west/1", standbys: 0, accounts: 1, accounts_up: 1 };
  expect(noLossFigure([west])).toMatchObject({ text: "0 here", more: "unknown in 1 region" });
  expect(noLossFigure([{ ...west, report }])).toMatchObject({ text: "0", more: "none recorded" });
});
