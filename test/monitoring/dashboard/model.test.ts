// The dashboard's processing of the monitoring responses, without a browser.

import { describe, expect, test } from "bun:test";
import {
  bytes,
  count,
  duration,
  millisOf,
  NONE,
  perSecond,
  sentText,
  timeOf,
} from "../../../src/monitoring/api/format.ts";
import {
  busiestAccount,
  busiestOf,
  compressionText,
  type LinkSummary,
  linksOf,
  routeLinks,
} from "../../../src/monitoring/api/links.ts";
import type { Gatewayz } from "../../../src/monitoring/api/shapes/gatewayz.ts";
import type { Historyz } from "../../../src/monitoring/api/shapes/history.ts";
import type { Leaf, Leafz } from "../../../src/monitoring/api/shapes/leafz.ts";
import type { Routez } from "../../../src/monitoring/api/shapes/routez.ts";
import type { RegionStatus } from "../../../src/monitoring/api/shapes/statusz.ts";
import { type Card, cardsOf, cardsOnMap } from "../../../src/monitoring/dashboard/cards.ts";
import { languageOf } from "../../../src/monitoring/dashboard/clock.ts";
import { rowsOf } from "../../../src/monitoring/dashboard/link-rows.ts";
import { placesOf } from "../../../src/monitoring/dashboard/map-places.ts";
import { ratesOf } from "../../../src/monitoring/dashboard/rates.ts";

describe("figures", () => {
  test("have three digits and a unit", () => {
    const cases: [number, string][] = [
      [0, "0"],
      [7, "7"],
      [0.5, "0.5"],
      [12.345, "12.3"],
      [999, "999"],
      [999.7, "1 k"],
      [1_234, "1.23 k"],
      [45_678, "45.7 k"],
      [999_999, "1 M"],
      [5e13, "50 T"],
    ];
    for (const [value, text] of cases) expect(count(value)).toBe(text);
    expect([bytes(1_500), bytes(0), perSecond(null)]).toEqual(["1.5 kB", "0 B", NONE]);
  });

  test("durations are read as Go writes them and shown as people say them", () => {
    const cases: [string, number, string][] = [
      ["229µs", 0.229, "229 µs"],
      ["1.579402ms", 1.579402, "1.58 ms"],
      ["4s", 4_000, "4 s"],
      ["1h2m3.5s", 3_723_500, "1 h 2 min"],
      ["1y2d", 31_708_800_000, "367 d"],
    ];
    for (const [text, millis, shown] of cases) {
      expect(millisOf(text)).toBeCloseTo(millis, 5);
      expect(duration(millis)).toBe(shown);
    }
    expect([millisOf("0s"), millisOf(undefined), millisOf("<b>")]).toEqual([null, null, null]);
  });

  test("what was sent has the saved bytes and the cost, if there are any", () => {
    expect(sentText({ wire_bytes: 1_500_000, saved_bytes: 0 })).toBe("1.5 MB");
    expect(sentText({ wire_bytes: 1_500_000, saved_bytes: 3e6, cost: 0.031 })).toBe(
      "1.5 MB, 3 MB saved, cost 0.03 in your currency",
    );
    expect(sentText(undefined)).toBe("0 B");
  });

  test("are in English if the browser's language is none that Intl knows", () => {
    expect(["de-CH", "en-US@posix", "C", undefined].map(languageOf)).toEqual(["de-CH", "en", "en", "en"]);
  });

  test("Go's zero time and what is no time are none", () => {
    expect(timeOf("2026-01-02T03:04:05.678912345Z")).toBe(Date.UTC(2026, 0, 2, 3, 4, 5, 678));
    expect([timeOf("0001-01-01T00:00:00Z"), timeOf("soon"), timeOf(undefined)]).toEqual([null, null, null]);
  });
});

test("the rates of links are added sample by sample, and a shared series counts once", () => {
  const series = { "gateway:a/1": { out_msgs: [null, 1, 2] }, "hub:b": { out_msgs: [null, null, 10] } };
  const hub = { kind: "hub", cluster: "b" };
  const links = [
    { kind: "gateway", name: "a/1" },
    hub,
    hub,
    { kind: "spoke", cluster: "c" },
  ] as LinkSummary[];
  expect(ratesOf({ at: [1, 2, 3], series } as unknown as Historyz, links, "out_msgs")).toEqual([null, 1, 12]);
});

const NO_STATUS = { regions: [], problems: [] };
const CONNECTION = {
  cid: 3,
  rtt: "2ms",
  start: "2026-01-02T03:04:05Z",
  in_msgs: 0,
  out_msgs: 7,
  pending_bytes: 1,
};
const QUIET = { subscriptions: 0, refused: 0 };
const NO_LEAFS = { now: "", leafnodes: 0, leafs: [], remotes: [] } as unknown as Leafz;

const gateways = (outbound: object, inbound: object = {}): Gatewayz =>
  ({ now: "", outbound_gateways: outbound, inbound_gateways: inbound }) as unknown as Gatewayz;
const remote = (more: object): object => ({
  configured: true,
  state: "waiting",
  reconnects: 0,
  urls: [],
  usage: { days: {}, months: {} },
  ...more,
});

describe("a gateway", () => {
  const stateOf = (outbound: object | undefined, inbounds: object[] = []): Partial<LinkSummary> => {
    const [link] = linksOf(
      gateways(outbound === undefined ? {} : { X: outbound }, { X: inbounds }),
      NO_LEAFS,
    );
    return { state: link!.state, why: link!.why };
  };
  const up = remote({ state: "connected", connection: CONNECTION });
  const down = { connection: { ...CONNECTION, cid: 0 } };

  test("is connected when both directions are there, and one way when one is missing", () => {
    expect(stateOf(up, [{ connection: CONNECTION }])).toEqual({ state: "up", why: "" });
    expect(stateOf(up)).toMatchObject({ state: "oneway" });
    expect(stateOf(undefined, [{ connection: CONNECTION }])).toMatchObject({ state: "oneway" });
    const half = stateOf(remote({ ...down, last_error: "refused" }), [{ connection: CONNECTION }]);
    expect(half).toEqual({ state: "oneway", why: "no outbound connection: refused" });
  });

  test("is down with its reasons once it was there or was tried in vain, and connecting before", () => {
    expect(stateOf(remote(down))).toEqual({ state: "connecting", why: "no response yet" });
    const closed = { last_close: { reason: "Stale Connection", at: "2026-01-02T03:04:05Z" } };
    const reason = "Dial Failed";
    expect(stateOf(remote({ ...down, reason: "Not Connected Yet" })).state).toBe("connecting");
    const failed = { ...down, ...closed, reason, last_error: "connection refused" };
    expect(stateOf(remote(failed))).toEqual({ state: "down", why: "Dial Failed; connection refused" });
  });
});

test("the busiest link and account are those with the most messages, but not the system account", () => {
  const link = (name: string, state: string, out: number, back: number): LinkSummary =>
    ({ name, state, out: { messages: out }, in: { messages: back } }) as unknown as LinkSummary;
  const links = [link("a", "up", 5, 5), link("b", "up", 0, 20), link("c", "down", 99, 0)];
  expect([busiestOf(links)?.name, busiestOf([])]).toEqual(["b", null]);
  const accounts = [{ name: "$SYS" }, { name: "SHOP" }];
  const busiest = (listed: object[]) =>
    busiestAccount(gateways({ X: remote({ accounts: listed }) }), "X", "$SYS");
  expect([accounts, accounts.slice(0, 1), []].map(busiest)).toEqual(["SHOP", "$SYS", "$G"]);
});

test("a leaf remote that is disabled is off, and one whose link was not listed is up", () => {
  const leafz = (state: string): Leafz =>
    ({
      ...NO_LEAFS,
      remotes: [{ remote: 0, name: "hub", is_spoke: true, account: "A", loops: 0, ...remote({ state }) }],
    }) as unknown as Leafz;
  const states = ["disabled", "connected", "waiting"].map(
    (state) => linksOf(gateways({}), leafz(state))[0]!.state,
  );
  expect(states).toEqual(["off", "up", "connecting"]);
});

describe("a card of the map", () => {
  const leaf = (id: number, more: object = {}) =>
    ({
      ...QUIET,
      id,
      name: `edge-${id}`,
      remote_cluster: "edge",
      rtt: `${id}ms`,
      ...more,
    }) as unknown as Leaf;
  const hub = (index: number, more: object = {}) => ({
    ...remote({ state: "connected" }),
    ...{ remote: index, name: "hub:7422", is_spoke: true, account: `A${index}`, ...more },
  });
  const cards = (leafs: Leaf[], remotes: object[] = [], regions: RegionStatus[] = []) =>
    cardsOnMap(
      cardsOf(linksOf(gateways({}), { ...NO_LEAFS, leafs, remotes } as Leafz), { regions, problems: [] }),
    );

  test("stands for all servers of a cluster that are leaf nodes", () => {
    const [edge, other, ...more] = cards([leaf(1), leaf(2), leaf(3, { remote_cluster: "other" })]);
    expect(edge).toMatchObject({ name: "edge", state: "up", rttMillis: 2 });
    expect([edge!.links.length, other!.name, more]).toEqual([2, "edge-3", []]);
  });

  test("stands for all links to a hub, and tells how many of them are down", () => {
    const lost = hub(1, { state: "waiting", reason: "Read Error", remote_cluster: "east" });
    const all = cards([leaf(1, { remote: 0, is_spoke: true, remote_cluster: "east" })], [hub(0), lost]);
    expect(all).toHaveLength(1);
    expect(all[0]).toMatchObject({
      kind: "hub",
      name: "east",
      state: "degraded",
      why: "1 of 2 accounts down",
    });
  });

  test("counts all accounts, also those that are not listed or were never connected", () => {
    const lost = { state: "waiting", reason: "Read Error" };
    const remotes = [hub(0, lost), hub(1, { ...lost, remote_cluster: "east" })];
    const own = (accounts_up: number) => [{ report: { accounts: 500, accounts_up } } as RegionStatus];
    expect(cards([], remotes, own(350))).toMatchObject([{ name: "east", why: "150 of 500 accounts down" }]);
    expect(cards([], remotes, own(0))).toMatchObject([{ state: "down", why: "Read Error" }]);
  });

  test("stands for all other servers of this cluster", () => {
    const route = (name: string) => ({ remote_name: name, rtt: "1ms", subscriptions: 0 });
    const routes = { routes: [route("b"), route("c")] } as unknown as Routez;
    expect(cardsOf(routeLinks(routes), NO_STATUS)).toMatchObject([
      { name: "this cluster", links: { length: 2 } },
    ]);
  });

  test("is made for the five busiest clusters of leaf nodes", () => {
    const leafs = Array.from({ length: 9 }, (_, i) => leaf(i, { remote_cluster: `c${i}` }));
    expect(cards(leafs).map(({ name }) => name)).toEqual(["edge-0", "edge-1", "edge-2", "edge-3", "edge-4"]);
  });
});

test("the table of links has what was sent today and this month, and the largest figure first", () => {
  const sent = (day: number, month: number) => ({
    days: { "2026-12-20": { wire_bytes: day } },
    months: { "2026-12": { wire_bytes: month } },
  });
  const connection = { ...CONNECTION, cid: 0 };
  const outbound = {
    A: remote({ connection, usage: sent(1, 90) }),
    B: remote({ connection, usage: sent(2, 30) }),
  };
  const now = "2026-12-20T10:00:00Z";
  const leafs = [{ ...QUIET, id: 1, name: "edge" }] as unknown as Leaf[];
  const links = linksOf({ ...gateways(outbound), now }, { ...NO_LEAFS, leafs });
  const history = { at: [], series: {} } as unknown as Historyz;
  const rows = (order: "name" | "dayBytes" | "monthBytes") =>
    rowsOf(cardsOf(links, NO_STATUS), history, order).map(({ name, dayBytes }) => [name, dayBytes]);
  const [a, b, edge] = [
    ["A", 1],
    ["B", 2],
    ["edge", null],
  ];
  expect([rows("name"), rows("dayBytes"), rows("monthBytes")]).toEqual([
    [a, b, edge],
    [b, a, edge],
    [a, b, edge],
  ]);
});

test("cards of the map do not overlap with up to five in a row; more are shown as a list", () => {
  const card = (kind: LinkSummary["kind"], i: number): Card =>
    ({ kind, key: `${kind}${i}`, links: [] }) as unknown as Card;
  const many = (kind: LinkSummary["kind"], length: number) => Array.from({ length }, (_, i) => card(kind, i));
  // The size of a card and of Isthmus in the middle: in percent of the smallest map's width, which is
  // 930 pixels, and in pixels.
  const [width, height] = [20, 150];
  for (let above = 0; above <= 5; above++) {
    for (let below = 0; below <= 5; below++) {
      const { cards, centre } = placesOf([...many("gateway", above), ...many("spoke", below)])!;
      const places = [...cards, { x: 50, y: centre }];
      for (const [i, a] of places.entries()) {
        for (const b of places.slice(i + 1)) {
          const apart = Math.abs(a.x - b.x) >= width || Math.abs(a.y - b.y) >= height;
          expect(`${above}/${below} ${apart}`).toBe(`${above}/${below} true`);
        }
      }
    }
  }
  expect(placesOf(many("gateway", 6))).toBeNull();
});

test("routes are links, and so are servers of the cluster that are down", () => {
  const route = {
    remote_name: "east-2",
    rtt: "1ms",
    start: "2026-01-01T00:00:00Z",
    out_msgs: 7,
    out_bytes: 70,
    subscriptions: 0,
  };
  const remotes = [
    { url: "10.0.0.2:6222", configured: true, state: "connected" },
    {
      url: "10.0.0.3:6222",
      configured: true,
      state: "waiting",
      reason: "Dial Failed",
      last_error: "refused",
    },
  ];
  const links = routeLinks({ routes: [route], remotes } as unknown as Routez);
  expect(links).toMatchObject([
    { name: "east-2", state: "up", rttMillis: 1, out: { messages: 7, bytes: 70 } },
    { name: "10.0.0.3:6222", state: "down", why: "Dial Failed; refused" },
  ]);
});

test.each([
  ["s2_uncompressed", 0.9, "none while the round trip is short"],
  ["s2_fast", 0.9, "s2_fast"],
  ["s2_fast", 3.14, "s2_fast, 3.1 : 1"],
])("the compression %s with a ratio of %p is shown as %p", (compression, out_compression_ratio, text) => {
  expect(compressionText({ compression, out_compression_ratio } as Leaf)).toBe(text);
});
