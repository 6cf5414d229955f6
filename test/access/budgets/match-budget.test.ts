// The match cost of an account is limited, whoever sends the interest. Ordinary interest costs little.

import { describe, expect, spyOn, test } from "bun:test";
import * as fc from "fast-check";
import { InterestKind, Source } from "../../../src/connection/session/kind.ts";
import { bytesOf } from "../../../src/lib/bytes.ts";
import { CACHED_GROUPS_MAX } from "../../../src/lib/limits.ts";
import { complete, start, TestServer, type TestServerOptions, url } from "../../support/test-server.ts";
import { traffic } from "../../support/traffic.ts";

const LIMIT = 1_024;

function serverOf(options: TestServerOptions = {}) {
  const remotes = ["B", "C"].map((name) => ({ name, urls: [url(name.toLowerCase())] }));
  const server = new TestServer({
    matchCostMax: LIMIT,
    ...options,
    gateway: { remotes, ...options.gateway },
  });
  const { core } = server;
  const account = core.accounts.idOf("$G");
  const [rows, cost] = [core.store.rows(account), core.interest.matchBudget.of(account)];
  return {
    server,
    account,
    rows: () => core.store.rows(account) - rows,
    cost: () => core.interest.matchBudget.of(account) - cost,
    refusals: () => core.refusals.recent(server.now),
    region(name: string) {
      const peer = server.outbound(name);
      peer.send(start(name, "$G"), complete(name, "$G"));
      return peer;
    },
  };
}

const numbered = (count: number, text: (i: number) => string): string[] =>
  Array.from({ length: count }, (_, i) => text(i));

/** Each has `*` in other places, and all match `public.x.x.…`. */
const shape = (i: number): string =>
  `public.${numbered(12, (at) => ((i >> at) & 1 ? "*" : "x")).join(".")}.>`;
const SHAPES = numbered(2_000, shape);
const GROUPS = numbered(2_000, (i) => `public.x q${i}`);

const weighted = (line: string): string => (line.includes(" ") ? `${line} 1` : line);
const ofRegion = (sign: string, lines: readonly string[]): string[] =>
  lines.map((line) => `RS${sign} $G ${sign === "+" ? weighted(line) : line}`);

const rule = [{ name: "rule", permission: { allow: ["public.>"], deny: [] } }];
const ALLOW = { others: { in: rule, out: rule, accounts: null, accountsName: "" }, remotes: new Map() };

describe.each([
  ["shapes of wildcards", SHAPES],
  ["queue groups of one subject", GROUPS],
])("of too many %s", (_, lines) => {
  test.each([
    ["without rules", {}],
    ["with an allow list", { gateway: { rules: ALLOW } }],
  ])("a region %s gets half of the limit, stays connected, and can remove them all", (_, options) => {
    const { region, rows, cost, refusals } = serverOf(options);
    const peer = region("B");
    peer.send(...ofRegion("+", lines));
    expect([rows(), cost(), peer.session.interestCount]).toEqual(Array(3).fill(LIMIT / 2));
    const count = lines.length - LIMIT / 2;
    expect(refusals()).toMatchObject([{ region: "B", account: "$G", key: "max_match_cost", count }]);
    peer.send(...ofRegion("-", lines));
    expect([rows(), cost(), peer.session.interestCount, peer.session.closing]).toEqual([0, 0, 0, null]);
  });

  test("names that share an entry leave room for the cluster and for other regions", () => {
    const { server, region, refusals } = serverOf();
    for (const name of ["X", "Y", "Z"]) region(name).send(...ofRegion("+", lines));
    const some = lines.slice(-100);
    region("C").send(...ofRegion("+", some));
    server.client().send(...some.map((line, i) => `SUB ${line} ${i}`));
    expect(refusals().map((refusal) => refusal.region)).toEqual(["*"]);
  });

  test("a hub gets half of the limit, and stays connected", () => {
    const { server, cost, refusals } = serverOf({ leaf: { remotes: [{}] } });
    const hub = server.hub("east");
    hub.send(...lines.map((line) => `LS+ ${weighted(line)}`));
    expect([cost(), refusals()]).toMatchObject([LIMIT / 2, [{ region: "", account: "$G" }]]);
    hub.send(...lines.map((line) => `LS- ${line}`));
    expect([cost(), hub.session.rows.count, hub.session.closing]).toEqual([0, 0, null]);
  });

  test("a route also gets half of the limit", () => {
    const { server, rows, cost } = serverOf({ route: {} });
    const route = server.route("other");
    route.send(...ofRegion("+", lines));
    expect([rows(), cost()]).toEqual([LIMIT / 2, LIMIT / 2]);
    route.send(...ofRegion("-", lines));
    expect([rows(), cost(), route.session.closing]).toEqual([0, 0, null]);
  });

  test("a client gets an error for each subscription over the limit, and other accounts are not affected", () => {
    const { server, region, rows, cost, refusals } = serverOf();
    const client = server.client();
    client.send(...lines.map((line, i) => `SUB ${line} ${i}`));
    const errors = Array(lines.length - LIMIT / 2).fill("-ERR 'maximum subscriptions exceeded'");
    expect(client.received()).toEqual(errors);
    const others = lines.slice(0, LIMIT / 2).map((line) => `RS+ ACC ${weighted(line)}`);
    region("B").send(start("B", "ACC"), ...others);
    expect(refusals()).toHaveLength(1);
    client.send(...lines.map((_, i) => `UNSUB ${i}`));
    expect([rows(), cost(), client.session.closing]).toEqual([0, 0, null]);
  });
});

test("accounts that import a stream have a separate share of the exporter's limit", () => {
  const streams = [{ account: "ACC", subject: "public.>", to: "public.>" }];
  const { server } = serverOf({ traffic: [traffic("$G", { streams })] });
  const { core } = server;
  const exporter = core.accounts.idOf("ACC");
  server.outbound("B").send(start("B", "ACC"), ...SHAPES.map((line) => `RS+ ACC ${line}`));
  const client = server.client();
  client.send(...SHAPES.map((line, i) => `SUB ${line} ${i}`));
  expect([core.traffic.shadows.count, core.interest.matchBudget.of(exporter)]).toEqual([128, 640]);
  client.send(...SHAPES.map((_, i) => `UNSUB ${i}`));
  expect([core.traffic.shadows.count, core.interest.matchBudget.of(exporter)]).toEqual([0, 512]);
});

test("one importer cannot use up the other importers' share, and pays once for equal subscriptions", () => {
  const streams = [{ account: "ACC", subject: "public.>", to: "public.>" }];
  const { server } = serverOf({ traffic: [traffic("$G", { streams }), traffic("ACC2", { streams })] });
  const cost = () => server.core.interest.matchBudget.of(server.account("ACC"));
  const [greedy, modest] = [server.client(), server.client({ user: "b", pass: "b" })];
  greedy.send(...SHAPES.map((line, i) => `SUB ${line} ${i}`));
  modest.send(`SUB ${SHAPES[0]} first`, ...numbered(1_000, (sid) => `SUB public.> workers ${sid}`));
  server.client({ user: "a", pass: "a" }).send("PUB public.x 1\r\na");
  expect(modest.received()).toContain("a");
  greedy.send(...SHAPES.map((_, i) => `UNSUB ${i}`));
  expect(cost()).toBe(3);
  modest.send("UNSUB first", ...numbered(1_000, (sid) => `UNSUB ${sid}`));
  expect(cost()).toBe(0);
});

test("the cost of importers does not grow with their number", () => {
  const names = numbered(LIMIT, (at) => `tenant${at}`);
  const streams = [{ account: "ACC", subject: "public.>", to: "public.>" }];
  const { core } = serverOf({ traffic: names.map((name) => traffic(name, { streams })) }).server;
  const rows = names.map((name) => {
    const buf = bytesOf(`public.${name}.>`);
    const pattern = { account: core.accounts.idOf(name), buf, from: 0, to: buf.length };
    return core.interest.add({
      ...pattern,
      queue: 0,
      holder: InterestKind.Spoke,
      owner: 1,
      tag: 0,
      weight: 1,
    });
  });
  const cost = () => core.interest.matchBudget.of(core.accounts.idOf("ACC"));
  expect([core.traffic.shadows.count, cost()]).toEqual([LIMIT, 1]);
  for (const row of rows) core.interest.remove(row);
  expect(cost()).toBe(0);
});

test("the cost of ordinary interest does not grow with its amount", () => {
  const ordinary = (i: number): string[] => [
    `orders.eu.${i}`,
    `_INBOX.${`${i}`.padStart(22, "0")}.*`,
    `$JS.ACK.stream.consumer${i}.*.*.*.*.*`,
    `devices.${i}.>`,
    ...numbered(10, (group) => `service.${i} workers${group}`),
    `events.${i}.* audit${i}`,
  ];
  const { server, region, cost, refusals } = serverOf();
  const [peer, client] = [region("B"), server.client()];
  const costs = [1, 2_000].map((count) => {
    const lines = Array.from({ length: count }, (_, i) => ordinary(i)).flat();
    peer.send(...ofRegion("+", lines));
    client.send(...lines.map((line, i) => `SUB ${line} ${i}`));
    return cost();
  });
  client.send(...numbered(2_000, (i) => `SUB service.0 workers0 member${i}`));
  expect([...costs, cost(), refusals()]).toEqual([28, 28, 28, []]);
});

test("a higher limit applies at once, and a lower one removes nothing", () => {
  const { server, region, rows } = serverOf();
  const peer = region("B");
  const counts = [LIMIT, 2 * LIMIT, LIMIT].map((matchCostMax) => {
    server.core.reconfigure({ ...server.core.options, matchCostMax });
    peer.send(...ofRegion("+", SHAPES));
    return rows();
  });
  expect(counts).toEqual([LIMIT / 2, LIMIT, LIMIT]);
});

/** The definition of the cost, for lines `pattern` or `pattern queue`. */
function costOf(lines: Iterable<string>): number {
  const unitsOf = (text: string): number => 1 + Math.floor(text.length / 64);
  const patterns = Map.groupBy(lines, (line) => line.split(" ")[0]!);
  const shapes = Map.groupBy(patterns, ([pattern]) =>
    /[*>]/.test(pattern) ? pattern.replace(/[a-z]+/g, "x") : "",
  );
  let cost = 0;
  for (const [key, all] of shapes) {
    if (key !== "") cost += Math.max(...all.map(([pattern]) => unitsOf(pattern)));
    const queues = all.map(([, own]) => own.flatMap((line) => line.split(" ").slice(1).map(unitsOf)));
    cost += Math.max(...queues.map((units) => units.reduce((sum, each) => sum + each, 0)));
  }
  return cost;
}

test("a shape is charged for its longest pattern and its most queue groups, after any changes", async () => {
  const token = fc.constantFrom("a", "*", "c".repeat(70));
  const tokens = fc.array(token, { minLength: 1, maxLength: 2 });
  const queue = fc.constantFrom("", " q", " r", ` ${"s".repeat(130)}`);
  const line = fc.tuple(tokens, fc.constantFrom("", ".>"), queue).map(([a, b, c]) => a.join(".") + b + c);
  const { server, region, cost } = serverOf();
  const bytes = server.core.store.bytes;
  const steps = fc.array(fc.tuple(line, fc.boolean()), { size: "large", maxLength: 200 });
  const peer = region("B");
  await fc.assert(
    fc.property(steps, (changes) => {
      const held = new Set<string>();
      for (const [each, isAdded] of changes) {
        peer.send(...ofRegion(isAdded ? "+" : "-", [each]));
        held[isAdded ? "add" : "delete"](each);
        expect(cost()).toBe(costOf(held));
      }
      peer.send(...ofRegion("-", [...held]), "PING");
      expect([cost(), server.core.store.bytes]).toEqual([0, bytes]);
    }),
    { numRuns: 50 },
  );
});

test("a disconnected region releases its share of the limit", () => {
  const { server, region, cost } = serverOf();
  const peer = region("B");
  peer.send(...ofRegion("+", [...SHAPES.slice(0, 200), ...GROUPS]));
  peer.disconnect();
  while (server.core.cleanup.step());
  expect(cost()).toBe(0);
});

test("subjects with thousands of queue groups cannot fill the caches", () => {
  const { server, account, region } = serverOf({ matchCostMax: 32_768 });
  const groups = numbered(8_000, (i) => `public.> q${i}`);
  region("B").send(...ofRegion("+", [...groups, ...numbered(100, (i) => `public.${i}.* w`)]));
  const { forwarder } = server.core;
  const lookup = (subject: string, hash: number) =>
    forwarder.lookup(account, Source.Local, hash, bytesOf(subject), 0, subject.length);
  const [ordinary, first] = [lookup("orders", 500), lookup("public.0.a", 0)];
  for (let i = 1; i < 100; i++) lookup(`public.${i}.a`, i);
  expect(forwarder.cache.count).toBeLessThanOrEqual(CACHED_GROUPS_MAX / 8_000 + 1);
  // It would have shared the first set.
  expect(lookup("public.0.b", 501) === first).toBe(false);
  expect(forwarder.cache.find(account, Source.Local, 500, bytesOf("orders"), 0, 6)).toBe(ordinary);
});

test("a long pattern is not stored once for each of many entries of an allow list", () => {
  const list = [{ name: "rule", permission: { allow: numbered(100, (i) => `t${i}.>`), deny: [] } }];
  const rules = { ...ALLOW, others: { ...ALLOW.others, in: list, out: list } };
  const { server, account, region, rows } = serverOf({ gateway: { rules } });
  const peer = region("B");
  const entry = bytesOf("t7.>");
  peer.send(`RS+ $G *${".x".repeat(5_000)}`);
  expect([rows(), server.core.store.node(account, entry, 0, entry.length) !== 0]).toEqual([100, true]);
  peer.send(`RS+ $G *${".x".repeat(100)}`, `RS- $G *${".x".repeat(5_000)}`);
  expect([rows(), server.core.store.node(account, entry, 0, entry.length) !== 0]).toEqual([100, false]);
});

// Each copy would enter and leave the table of copies, which becomes slow beside thousands of other groups.
test("the name of a refused queue group is not copied", () => {
  const { server, rows } = serverOf();
  const client = server.client();
  for (let sid = 0; sid < 2 * LIMIT; sid++) client.send(`SUB > q${sid} ${sid}`);
  const [before, copies] = [rows(), spyOn(server.core.queues, "bytes")];
  client.send("SUB > refused last");
  expect(rows()).toBe(before);
  expect(copies).not.toBeCalled();
});
