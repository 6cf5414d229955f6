// Which servers the map's cards name, and in which order.

import { expect, test } from "bun:test";
import type { LinkSummary } from "../../../src/monitoring/api/links.ts";
import type {
  BoxStatus,
  KnownServer,
  RegionProblem,
  Statusz,
} from "../../../src/monitoring/api/shapes/statusz.ts";
import {
  edgeMembersOf,
  membersOf,
  ownMembersOf,
  shareState,
} from "../../../src/monitoring/dashboard/members.ts";

const NOW = Date.UTC(2026, 0, 2, 3, 4, 0);

const ALONE = { server_name: "gw-1" };

function servers(length: number, prefix: string, state: KnownServer["state"]): KnownServer[] {
  const since = state === "up" ? {} : { since: "2026-01-02T03:00:30Z" };
  return Array.from({ length }, (_, i) => ({
    name: `${prefix}-${i + 1}`,
    host: "10.0.0.1",
    state,
    ...since,
  }));
}

function leafs(...names: string[]): LinkSummary[] {
  return names.map((name, id) => ({ key: `leaf:${id}`, name, cluster: name }) as LinkSummary);
}

test("a region's card names its broken servers first, and says in words what is wrong", () => {
  const all = [...servers(30, "a", "up"), ...servers(1, "y", "refused"), ...servers(1, "z", "missing")];
  const { named, rest } = membersOf(all, NOW, ({ name }) => (name === "a-2" ? "this server" : ""));
  expect(named.map(({ name, state, note }) => `${name} ${state} ${note}`.trim())).toEqual([
    "y-1 down refused for 3 min",
    "z-1 down missing for 3 min",
    "a-1 up",
    "a-2 up this server",
    "a-3 up",
    "a-4 up",
  ]);
  expect(rest).toBe("and 26 more");
});

test("broken servers that do not fit on the card are counted", () => {
  const all = [...servers(2, "a", "up"), ...servers(9, "z", "missing")];
  expect(membersOf(all, NOW, () => "").rest).toBe("and 5 more, 3 of them missing");
});

test("of thousands of edges, the card names a few and counts the others", () => {
  const edges = { connected: 2_000, absent: 1_500, absent_servers: servers(100, "gone", "missing") };
  const links = leafs(...servers(50, "shop", "up").map(({ name }) => name));
  const { absent, connected } = edgeMembersOf({ ...ALONE, edges }, links, NOW);
  expect([absent.named.length, absent.rest]).toEqual([5, "and 1,495 more missing or refused"]);
  expect([connected.named.length, connected.rest]).toEqual([12, "and 1,988 more connected"]);
});

test("an edge in several accounts is named with each, and a hub or a sidecar is no edge", () => {
  const others = [
    { key: "remote:0", name: "core", cluster: "core" },
    { key: "leaf:9", name: "east/1", cluster: "east/1(a1)" },
  ] as LinkSummary[];
  const shops = leafs("shop-10", "shop-9", "shop-10").map((link, i) => ({ ...link, account: `A${i}` }));
  const edges = { connected: 3, absent: 0, absent_servers: [] };
  expect(edgeMembersOf({ ...ALONE, edges }, [...others, ...shops], NOW)).toMatchObject({
    absent: { named: [], rest: "" },
    connected: { named: [{ name: "shop-9" }, { name: "shop-10 (A0)" }, { name: "shop-10 (A2)" }], rest: "" },
  });
});

test("each box gets a share of the named edges, which say where they are connected", () => {
  const boxes = ["gw-1", "gw-2"].map((name): BoxStatus => ({ name, state: "up" }));
  const elsewhere = servers(12, "far", "up").map((edge) => ({ ...edge, box: "gw-2" }));
  const edges = { connected: 100, absent: 0, absent_servers: [], elsewhere };
  const links = leafs(...servers(50, "near", "up").map(({ name }) => name));
  const { named, rest } = edgeMembersOf({ ...ALONE, boxes, edges }, links, NOW).connected;
  expect(named.map(({ name, note }) => `${name.split("-")[0]} ${note}`)).toEqual([
    ...Array(6).fill("far at gw-2"),
    ...Array(6).fill("near at gw-1"),
  ]);
  expect(rest).toBe("and 88 more connected");
});

test("a box whose route is up gets a tick only if it has sent a report and has no problem", () => {
  const figures = { state: "up", clients: 1, edges: 2 } as const;
  const status: Statusz = {
    ...{ ...ALONE, now: "", version: "" },
    regions: [
      { name: "east", link: "own", servers: [...servers(4, "gw", "up"), ...servers(1, "old", "missing")] },
    ],
    boxes: [
      { name: "gw-1", ...figures },
      { name: "gw-2", ...figures },
      { name: "gw-3", state: "unknown" },
      { name: "gw-4", ...figures },
      { name: "old-1", state: "missing" },
    ],
    // A server of another region may have the name of one of ours.
    problems: [
      { region: "east", servers: ["gw-2"], about: "gw-4" },
      { region: "west", servers: ["gw-1"], reported: true },
    ] as unknown as RegionProblem[],
  };
  expect(ownMembersOf(status, NOW).named).toEqual([
    { name: "old-1", state: "down", note: "missing for 3 min" },
    { name: "gw-2", state: "degraded", note: "1 problem" },
    { name: "gw-3", state: "connecting", note: "state unknown" },
    { name: "gw-4", state: "degraded", note: "1 problem" },
    { name: "gw-1", state: "up", note: "this box, 1 client, 2 edges" },
  ]);
});

test("a group is degraded if some of its members are missing, and down if all are", () => {
  expect([shareState(3, 3), shareState(2, 3), shareState(0, 3)]).toEqual(["up", "degraded", "down"]);
});

test("an edge whose name ends in parentheses is not mistaken for a sidecar", () => {
  const { connected } = edgeMembersOf(
    { ...ALONE, edges: { connected: 1, absent: 0, absent_servers: [] } },
    leafs("shop(7)"),
    NOW,
  );
  expect(connected).toMatchObject({ named: [{ name: "shop(7)" }], rest: "" });
});
