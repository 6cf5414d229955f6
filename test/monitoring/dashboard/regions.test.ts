// The servers of a region make one card and one sentence of an explanation.

import { expect, test } from "bun:test";
import { regionOf } from "../../../src/lib/region-name.ts";
import { explanationOf } from "../../../src/monitoring/api/explanation.ts";
import type { LinkHealth, LinkKind, LinkSummary } from "../../../src/monitoring/api/links.ts";
import type { ExplainedRegion, Explainz } from "../../../src/monitoring/api/shapes/explainz.ts";
import type { OwnRegion } from "../../../src/monitoring/api/shapes/gatewayz.ts";
import { cardsOf } from "../../../src/monitoring/dashboard/cards.ts";
import { placesOf } from "../../../src/monitoring/dashboard/map-places.ts";

const EAST = { name: "east", active: "east/1" } as OwnRegion;

function link(name: string, state: LinkHealth, kind: LinkKind = "gateway"): LinkSummary {
  const counts = { messages: 3, bytes: 30 };
  return { key: name, kind, name, cluster: regionOf(name), state, out: counts, in: counts } as LinkSummary;
}

test("a region is one card with its best state and all its servers; our cluster is beside the centre", () => {
  const links = [
    link("east/2", "up"),
    link("west/1", "down"),
    link("west/2", "up"),
    link("east", "up", "hub"),
  ];
  const { cards, centre } = placesOf(cardsOf(links, { regions: [], problems: [] }, EAST), 2)!;
  expect(cards).toMatchObject([
    { card: { name: "west", state: "up", links: [{ name: "west/2" }, { name: "west/1" }] } },
    { card: { kind: "hub" }, y: centre },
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
