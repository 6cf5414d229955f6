// The servers of a region make one card and one sentence of an explanation.

import { expect, test } from "bun:test";
import { regionOf } from "../../../src/lib/region-name.ts";
import { explanationOf } from "../../../src/monitoring/api/explanation.ts";
import type { LinkHealth, LinkKind, LinkSummary } from "../../../src/monitoring/api/links.ts";
import type { ExplainedRegion, Explainz } from "../../../src/monitoring/api/shapes/explainz.ts";
import type { OwnRegion } from "../../../src/monitoring/api/shapes/gatewayz.ts";
import { cardsOf } from "../../../src/monitoring/dashboard/cards.ts";

const EAST = { name: "east", active: "east/1" } as OwnRegion;

function link(name: string, state: LinkHealth, kind: LinkKind = "gateway"): LinkSummary {
  const counts = { messages: 3, bytes: 30 };
  return { key: name, kind, name, cluster: regionOf(name), state, out: counts, in: counts } as LinkSummary;
}

test("a region is one card with its best state and all its servers", () => {
  const links = [
    link("east/2", "up"),
    link("west/1", "down"),
    link("west/2", "up"),
    link("east", "up", "hub"),
  ];
  expect(cardsOf(links, { regions: [], problems: [] }, EAST)).toMatchObject([
    { name: "west", state: "up", links: [{ name: "west/2" }, { name: "west/1" }] },
    { kind: "hub" },
  ]);
});

test.each([
  ["up", "up"],
  ["missing", "degraded"],
  ["refused", "degraded"],
] as const)("a connected region with a server that is %s is shown as %s", (state, shown) => {
  const regions = [{ name: "west", link: "up", servers: [{ name: "w1", host: "w1", state }] }] as const;
  expect(cardsOf([link("west", "up")], { regions, problems: [] })[0]!.state).toBe(shown);
});

test("a region that works at this box is degraded if another box has a problem with it", () => {
  const boxes = ["gw-1", "gw-2"].map((name) => ({ name, state: "up" }) as const);
  const down = {
    kind: "region down",
    servers: ["gw-2"],
    reason: "",
    remedy: "",
    accounts: [],
    account_count: 0,
  };
  const problems = [
    { ...down, region: "east", about: "west", reported: false },
    { ...down, region: "south", about: "north", reported: true },
  ];
  const links = [link("north", "up"), link("west", "up")];
  expect(cardsOf(links, { regions: [], problems, boxes })).toMatchObject([
    { name: "north", state: "up" },
    { name: "west", state: "degraded", why: "At gw-2: region down" },
  ]);
});

test("an explanation has one sentence for a region", () => {
  const said = (...servers: Partial<ExplainedRegion>[]) => {
    const gateways = servers.map((server, i) => ({ name: `west/${i + 1}`, sends: false, ...server }));
    return explanationOf({ gateways } as unknown as Explainz).below![0]!.below!.map(({ text }) => text);
  };
  const [idle, down] = [{ says: "no interest" }, { reason: "down", says: "not connected" }];
  expect(said(idle, { sends: true, says: "interest", by: ["a.>"] })).toEqual([
    "west gets the message (interest: a.>; through west/2).",
  ]);
  expect(said(down, idle)).toEqual(["west does not get the message (no interest; no connection to west/1)."]);
  expect(said(down, down)).toEqual(["west does not get the message (not connected)."]);
});
