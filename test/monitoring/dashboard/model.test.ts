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
import type { RegionProblem, RegionStatus } from "../../../src/monitoring/api/shapes/statusz.ts";
import { cardsOf, worstFirst } from "../../../src/monitoring/dashboard/cards.ts";
import { languageOf } from "../../../src/monitoring/dashboard/clock.ts";
import { rowsOf } from "../../../src/monitoring/dashboard/link-rows.ts";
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

  test("Go's zero time and invalid times count as missing", () => {
    expect(timeOf("2026-01-02T03:04:05.678912345Z")).toBe(Date.UTC(2026, 0, 2, 3, 4, 5, 678));
    expect([timeOf("0001-01-01T00:00:00Z"), timeOf("soon"), timeOf(undefined)]).toEqual([null, null, null]);
  });
});

test("the rates of links are added sample by sample, and a shared series counts once", () => {
  const series = { "gateway:a/1": { out_msgs: [null, 1, 2] }, "hub:b": { out_msgs: [null, null, 10] } };
  const links = ["gateway:a/1", "hub:b", "hub:b", "spoke:c"].map((key) => ({ series: key }) as LinkSummary);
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
  /** `link` is the state that /statusz gives the region X. */
  const stateOf = (link: RegionStatus["link"], outbound?: object, inbounds: object[] = [], name = "X") => {
    const gatewayz = gateways(outbound === undefined ? {} : { [name]: outbound }, { [name]: inbounds });
    const [{ state, why }] = linksOf(gatewayz, NO_LEAFS, [{ name: "X", link }]) as [LinkSummary];
    return { state, why };
  };
  const up = remote({ state: "connected", connection: CONNECTION });
  const down = { connection: { ...CONNECTION, cid: 0 } };

  const inbound = [{ connection: CONNECTION }];

  test("is connected if /statusz says so, even if the region dials only another box", () => {
    expect(stateOf("up", up, inbound)).toEqual({ state: "up", why: "" });
    expect(stateOf("up", up)).toEqual({ state: "up", why: "" });
  });

  test("is one way if /statusz says so, with the direction that is missing", () => {
    expect(stateOf("one way", up)).toEqual({
      state: "oneway",
      why: "no inbound connection from this region",
    });
    expect(stateOf("one way", undefined, inbound)).toEqual({
      state: "oneway",
      why: expect.stringMatching(/^inbound only/),
    });
    const half = stateOf("one way", remote({ ...down, last_error: "refused" }), inbound);
    expect(half).toEqual({ state: "oneway", why: "no outbound connection: refused" });
  });

  test("is down if /statusz says so, even if its stalled connections are still open", () => {
    expect(stateOf("down", up, inbound).state).toBe("down");
  });

  test("is shown as connecting at first, and as down with its reasons after a disconnect or a failed dial", () => {
    expect(stateOf("down", remote(down))).toEqual({ state: "connecting", why: "no response yet" });
    const closed = { last_close: { reason: "Stale Connection", at: "2026-01-02T03:04:05Z" } };
    const reason = "Dial Failed";
    expect(stateOf("down", remote({ ...down, reason: "Not Connected Yet" })).state).toBe("connecting");
    const failed = remote({ ...down, ...closed, reason, last_error: "connection refused" });
    expect(stateOf("down", failed)).toEqual({ state: "down", why: "Dial Failed; connection refused" });
  });

  test("to a stopped standby is down, although its region is connected", () => {
    expect(stateOf("up", remote({ ...down, last_error: "refused" }), [], "X/2").state).toBe("down");
  });

  test("is listed if only /statusz knows its region", () => {
    const regions = [
      { name: "home", link: "own" },
      { name: "X", link: "one way" },
    ] as const;
    expect(linksOf(gateways({}), NO_LEAFS, regions)).toMatchObject([{ name: "X", state: "oneway" }]);
  });
});

test("a leaf node or route without a server_name is called by its host, and keeps its history", () => {
  const id = "NBWKZ5MNCOHH3V2FXGZ7QJ4TLY6RDUAEPS2I3KW5BM7NCOHH3V2FXGZ7";
  const leafs = [{ ...QUIET, id: 1, name: id, ip: "10.0.0.7" }] as unknown as Leaf[];
  const routes = [{ remote_name: id, ip: "10.0.0.8", subscriptions: 0 }];
  const links = [
    ...linksOf(gateways({}), { ...NO_LEAFS, leafs }, []),
    ...routeLinks({ routes } as unknown as Routez, NO_STATUS),
  ];
  expect(links).toMatchObject([
    { name: "10.0.0.7", cluster: "10.0.0.7", series: `spoke:${id}` },
    { name: "10.0.0.8", series: `route:${id}` },
  ]);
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
    (state) => linksOf(gateways({}), leafz(state), [])[0]!.state,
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
    cardsOf(linksOf(gateways({}), { ...NO_LEAFS, leafs, remotes } as Leafz, []), { regions, problems: [] });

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

  test("comes first if it is broken", () => {
    const remotes = ["connected", "disabled", "waiting"].map((state, i) =>
      hub(i, { name: state, state, reason: "Read Error" }),
    );
    expect(worstFirst(cards([], remotes)).map(({ state }) => state)).toEqual(["down", "up", "off"]);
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
  const links = linksOf({ ...gateways(outbound), now }, { ...NO_LEAFS, leafs }, []);
  const history = { at: [], series: {} } as unknown as Historyz;
  const rows = (order: "name" | "dayBytes" | "monthBytes") =>
    rowsOf(cardsOf(links, NO_STATUS), [], history, order).map(({ name, dayBytes }) => [name, dayBytes]);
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

test("routes are links, and so are servers of the cluster that /statusz lists as missing", () => {
  const route = {
    remote_name: "east-2",
    rtt: "1ms",
    start: "2026-01-01T00:00:00Z",
    out_msgs: 7,
    out_bytes: 70,
    subscriptions: 0,
  };
  const servers = [
    { name: "east-2", host: "10.0.0.2", state: "up" },
    { name: "east-3", host: "10.0.0.3", state: "missing" },
  ] as const;
  const problems = [{ about: "east-3", reason: "Dial Failed; refused" } as RegionProblem];
  // This route keeps failing, but its server was dismissed.
  const remotes = [{ url: "10.0.0.4:6222", configured: true, state: "waiting", reason: "Dial Failed" }];
  // east-3 has a part of its pool.
  const routez = { routes: [route, { ...route, remote_name: "east-3" }], remotes } as unknown as Routez;
  const links = routeLinks(routez, { regions: [{ name: "east", link: "own", servers }], problems });
  expect(links).toMatchObject([
    { name: "east-2", state: "up", rttMillis: 1, out: { messages: 7, bytes: 70 } },
    { name: "east-3", state: "down", why: "Dial Failed; refused" },
  ]);
});

test.each([
  ["s2_uncompressed", 0.9, "none while the round trip is short"],
  ["s2_fast", 0.9, "s2_fast"],
  ["s2_fast", 3.14, "s2_fast, 3.1 : 1"],
])("the compression %s with a ratio of %p is shown as %p", (compression, out_compression_ratio, text) => {
  expect(compressionText({ compression, out_compression_ratio } as Leaf)).toBe(text);
});
