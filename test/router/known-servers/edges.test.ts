// Which edge servers a box reports, and what strangers and tenants can do to that list, in virtual time.

import { describe, expect, test } from "bun:test";
import type { RemoteRuleOptions } from "../../../src/access/border/rules.ts";
import { statusLines } from "../../../src/cli/status.ts";
import { METRICS } from "../../../src/monitoring/metrics/catalogue.ts";
import { scrapeServers } from "../../../src/monitoring/metrics/servers.ts";
import { MetricsText } from "../../../src/monitoring/metrics/text.ts";
import { runAtOnce } from "../../../src/monitoring/query/slices.ts";
import { ownReport } from "../../../src/monitoring/status/problems/own-report.ts";
import { problemsOf } from "../../../src/monitoring/status/problems/problems.ts";
import { EdgeServers } from "../../../src/router/known-servers/edge-servers.ts";
import { readPrometheus } from "../../monitoring/prometheus.ts";
import { Box, NO_ROUTE } from "./support.ts";

const MISSING = "edge missing: 1 edge server left and did not return: edge-1 (10.0.0.7)";
const REFUSED = "edge refused: 1 edge server cannot log in: edge-1 (10.0.0.7)";
const unnamed = (id: string) => ({ server_id: id, name: id });

/** Lets edge servers stay for two seconds, and disconnects them. */
function visit(box: Box, ...edges: { disconnect(): void }[]): void {
  box.pass(2);
  for (const edge of edges) edge.disconnect();
}

/** Calls `attempt` once a second. */
function repeat(box: Box, seconds: number, attempt: (i: number) => unknown): void {
  for (let i = 0; i < seconds; i++) {
    attempt(i);
    box.pass(1);
  }
}

describe("an edge server", () => {
  test("that has left is reported within a minute in every view, until it returns", () => {
    const box = new Box();
    box.edge("edge-2", "10.0.0.8");
    visit(box, box.edge("edge-1"));
    box.pass(30);
    expect([box.problems, box.status.edges]).toEqual([[], { connected: 1, absent: 0, absent_servers: [] }]);
    box.pass(20);
    const edge = { host: "10.0.0.7", state: "missing", account: "ACC" } as const;
    expect(box.problems).toEqual([MISSING]);
    expect(box.status.edges).toMatchObject({ absent: 1, absent_servers: [{ ...edge, name: "edge-1" }] });
    const screen = statusLines(box.status, { columns: 100, rows: 24 }, true).join("\n");
    expect(screen).toMatch(
      /^edge servers: 1 connected, 1 absent\n\nEDGE.*\nedge-1 +10.0.0.7 +ACC +missing$/m,
    );
    const text = new MetricsText(METRICS);
    scrapeServers(text, box.core);
    const metrics = readPrometheus(Buffer.from(runAtOnce(text.bytes())).toString());
    expect(metrics.get("isthmus_edges")!.samples.map(({ value }) => value)).toEqual([1, 1, 0]);
    expect(metrics.get("isthmus_edge_absent_info")!.samples).toMatchObject([
      { labels: { ...edge, edge: "edge-1" } },
    ]);
    box.edge("edge-1", "10.9.9.9", { server_id: "NEW" });
    box.pass(1);
    expect(box.problems).toEqual([]);
  });

  test("that moves to another box is not missing, and a dismissal applies to both", () => {
    const [box, other] = [new Box(), new Box("gw-2")];
    box.join(other);
    visit(box, box.edge("edge-1"));
    const moved = other.edge("edge-1");
    box.pass(300);
    expect([box.status.edges!.connected, [...box.everReported, ...other.everReported]]).toEqual([1, []]);
    expect(statusLines(box.status, { columns: 80, rows: 24 })).toContain("edge servers: 1 connected");
    moved.disconnect();
    box.pass(50);
    expect([box.problems, other.problems]).toEqual([[MISSING], [MISSING]]);
    expect(box.core.knownServers.dismiss("edge-1")).toBe("");
    // The dismissal takes a second to arrive, and the other box's next report another.
    box.pass(2);
    expect([box.problems, other.problems]).toEqual([[], []]);
  });

  test("counts as connected while any of its connections is open, and as gone when its box leaves", () => {
    const [box, other] = [new Box(), new Box("gw-2")];
    const route = box.join(other);
    other.edge("edge-1");
    visit(box, box.edge("edge-1"));
    box.pass(60);
    expect([box.status.edges!.connected, box.problems]).toEqual([1, []]);
    route.disconnect();
    box.pass(50);
    expect([box.status.edges!.connected, box.problems]).toEqual([0, [`${NO_ROUTE} edge-1`]]);
    box.core.knownServers.dismiss("gw-2");
    expect(box.problems).toEqual([MISSING]);
  });

  test("is made known to a box that joins later, even in a large fleet with the longest names", () => {
    const [box, other] = [new Box(), new Box("gw-2")];
    const long = "€".repeat(200);
    for (let i = 0; i < 100; i++) box.edge(`${i}${long}`, "10.0.0.7", { server_id: long, cluster: `c${i}` });
    box.pass(1);
    const route = box.join(other);
    box.pass(3);
    expect([other.status.edges!.connected, route.ended]).toEqual([100, null]);
  });

  test.each([
    ["the same address", "10.0.0.7", unnamed("NNEW")],
    ["another address", "10.0.0.8", unnamed("NNEW")],
    ["a name", "10.0.0.7", {}],
  ])("without a name is not missing after it restarts with %s", (_, ip, names) => {
    const box = new Box();
    box.edge("neighbor", "10.0.0.9", unnamed("NOTHER"));
    box.pass(2);
    visit(box, box.edge("old", "10.0.0.7", unnamed("NOLD")));
    box.pass(50);
    expect(box.problems).toEqual(["edge missing: 1 edge server left and did not return: 10.0.0.7"]);
    box.edge("new", ip, names);
    box.pass(1);
    expect([box.problems, box.status.edges!.connected]).toEqual([[], 2]);
  });

  test.each([
    [10, []],
    [60, ["edge missing"]],
  ])("without a name is replaced only by one that started just before it left (%d s)", (seconds, kinds) => {
    const box = new Box();
    const old = box.edge("old", "10.0.0.7", unnamed("NOLD"));
    box.pass(60);
    box.edge("new", "10.0.0.8", unnamed("NNEW"));
    box.pass(seconds);
    old.disconnect();
    box.pass(60);
    expect([...box.everReported]).toEqual(kinds);
  });

  test("without a name is not replaced by one that started along with it", () => {
    const box = new Box();
    const first = box.edge("first", "10.0.0.7", unnamed("NFIRST"));
    box.pass(5);
    box.edge("second", "10.0.0.8", unnamed("NSECOND"));
    visit(box, first);
    box.pass(50);
    expect([...box.everReported]).toEqual(["edge missing"]);
  });

  test("without a name may return from another address before its old connection is found stale", () => {
    const box = new Box("gw-1", { leaf: { limits: { pingMillis: 10_000 } } });
    const old = box.edge("old", "10.0.0.7", unnamed("NOLD"));
    box.pass(15);
    old.answersPings = false;
    box.pass(5);
    box.edge("new", "10.0.0.8", unnamed("NNEW"));
    box.pass(120);
    expect([old.ended, [...box.everReported]]).toEqual(["Stale Connection", []]);
  });

  test.each([true, false])(
    "with a wrong password is reported without that password (known: %p)",
    (isKnown) => {
      const box = new Box();
      if (isKnown) visit(box, box.edge("edge-1"));
      repeat(box, 50, () => box.edge("edge-1", "10.0.0.7", { pass: "hunter2" }));
      expect(box.problems).toEqual([REFUSED]);
      expect(JSON.stringify(box.status)).not.toContain("hunter2");
      box.edge("edge-1");
      box.pass(1);
      expect(box.problems).toEqual([]);
    },
  );

  test("is expected again after the box restarts", () => {
    const [box, restarted] = [new Box(), new Box()];
    for (const name of ["edge-1", "edge-2"]) box.edge(name);
    box.pass(2);
    const saved = JSON.parse(JSON.stringify(box.core.knownServers.edges.saved));
    restarted.core.knownServers.edges.restore([null, 7, [{}], ...saved], restarted.now);
    restarted.edge("edge-2");
    repeat(restarted, 50, () => restarted.edge("edge-1", "10.0.0.7", { user: "removed" }));
    expect(restarted.problems).toEqual([REFUSED]);
  });

  test.each<[string, (box: Box) => unknown]>([
    ["the cluster has a nats-server", (box) => box.route("M", { gateway_url: "m:1" })],
    [
      "report_missing is turned off",
      ({ core, core: { options } }) => {
        const leaf = { ...options.leaf!, listen: { ...options.leaf!.listen!, reportsMissing: false } };
        core.reconfigure({ ...options, leaf });
      },
    ],
    [
      "its account is removed",
      ({ core, core: { options } }) =>
        core.reconfigure({
          ...options,
          accounts: { ...options.accounts, names: ["$G"], users: [], noAuthUser: null },
        }),
    ],
  ])("is forgotten when %s", (_, change) => {
    const box = new Box();
    visit(box, box.edge("edge-1"));
    box.pass(50);
    change(box);
    box.pass(1);
    expect([box.problems, box.core.knownServers.edges.saved]).toEqual([[], []]);
  });

  test("is not confused with a sidecar that logs in", () => {
    const box = new Box();
    visit(box, box.edge("west-1", "10.0.0.7", { cluster: "west/1(abcdef)" }));
    box.pass(60);
    expect(box.problems).toEqual([]);
  });

  test("may have a name that ends like a sidecar's cluster name", () => {
    const box = new Box();
    visit(box, box.edge("shop(berlin)"));
    box.pass(50);
    expect(box.problems).toEqual([MISSING.replace("edge-1", "shop(berlin)")]);
  });

  test("is not mentioned to a region under rules, whatever its name", () => {
    const remotes = new Map([["B", { accounts: new Map([["ACC2", {}]]) } as unknown as RemoteRuleOptions]]);
    const box = new Box("gw-1", { gateway: { rules: { others: null, remotes } } });
    visit(box, box.edge("B"));
    box.pass(50);
    const kindsFor = (reader: string) =>
      ownReport(box.core, problemsOf(box.core), reader).problems.map(({ kind }) => kind);
    expect([kindsFor("B"), kindsFor("C")]).toEqual([[], ["edge missing"]]);
  });
});

describe("bad input", () => {
  test("port scanners, health checks, clients and a few failed logins are not reported", () => {
    const box = new Box();
    for (let i = 0; i < 5; i++) box.edge("edge-1", "10.0.0.6", { pass: "x" });
    box.ip = "10.0.0.7";
    repeat(box, 90, () => {
      box.rawLeaf().disconnect();
      box.rawLeaf().send("GET / HTTP/1.1");
      box.rawLeaf().send('CONNECT {"user":"a","pass":"x","lang":"go"}');
    });
    expect([[...box.everReported], box.status.notices]).toEqual([[], undefined]);
  });

  test("strangers get one notice and 100 entries, and hide no real problem", () => {
    const box = new Box();
    visit(box, box.edge("edge-1"));
    for (let round = 0; round < 6; round++) {
      for (let i = 0; i < 150; i++)
        box.edge(i === 0 ? "edge-1" : `x${round}-${i}`, `10.6.6.${i}`, { user: "x" });
      box.edge("edge-2", "10.0.0.8", { pass: "x" });
      box.pass(10);
    }
    expect(box.problems).toEqual([MISSING, "edge refused: 1 edge server cannot log in: edge-2 (10.0.0.8)"]);
    expect(box.status.notices).toMatchObject([
      { reason: expect.stringMatching(/^100 edge servers cannot log in/) },
    ]);
    box.pass(60);
    expect([box.problems, box.status.notices]).toEqual([[MISSING], undefined]);
  });

  test.each([false, true])(
    "names that are invented in passing leave no problem (restart: %p)",
    (restarts) => {
      const first = new Box();
      const real = first.edge("edge-1");
      for (let i = 0; i < 11; i++) {
        visit(first, first.edge("again"), first.edge(`invented-${i}`));
        first.pass(58);
      }
      visit(first, real);
      first.pass(1);
      const box = restarts ? new Box() : first;
      if (restarts) box.core.knownServers.edges.restore(first.core.knownServers.edges.saved, box.now);
      box.pass(610);
      expect([box.problems, box.core.knownServers.edges.saved.length]).toEqual([[MISSING], 1]);
    },
  );

  test("a thousand missing edge servers are reported in one line, which also names another tenant's", () => {
    const box = new Box();
    visit(box, ...Array.from({ length: 1_000 }, (_, i) => box.edge(`shop-${i}`)));
    visit(box, box.edge("till", "10.0.0.8", { user: "b", pass: "b" }));
    box.wait(50_000);
    expect(box.problems).toEqual([
      expect.stringMatching(/^edge missing: .*, till \(10.0.0.8\), .* and 998 more$/),
    ]);
    const { absent, absent_servers: shown } = box.status.edges!;
    expect([absent, shown.length, shown[0]!.name]).toEqual([1_001, 100, "till"]);
  });

  test("a tenant who invents names fills at most 10,000 entries, and displaces no other tenant's", () => {
    const edges = new EdgeServers();
    const peer = (scope: string, name: string) =>
      ({ connection: 1, kind: "edge", scope, id: name, name, address: "10.0.0.7" }) as const;
    const invented = (round: number) =>
      Array.from({ length: 6_000 }, (_, i) => peer("EVIL", `${round}-${i}`.padEnd(128)));
    const rounds = [
      [peer("GOOD", "early")],
      invented(1),
      invented(2),
      [peer("GOOD", "late")],
      invented(3),
      [],
    ];
    for (const [i, peers] of rounds.entries())
      edges.update({ joined: peers, left: rounds[i - 1] ?? [] }, i * 1_000);
    const { absent } = edges.states(60_000);
    const good = absent.slice(0, 4).filter(({ account }) => account === "GOOD");
    expect([absent.length, good.map(({ name }) => name)]).toEqual([10_000, ["early", "late"]]);
    expect(edges.saved.filter(([account]) => account === "GOOD")).toHaveLength(2);
    expect(JSON.stringify(edges.saved).length).toBeLessThan(1024 * 1024);
  });

  test("an edge server that keeps reconnecting causes no work for the others", () => {
    const box = new Box();
    let reads = 0;
    box.core.knownServers.peers.add({
      connection: 1e9,
      kind: "edge",
      scope: "ACC",
      id: "NCALM",
      address: "10.0.0.8",
      get name() {
        reads++;
        return "calm";
      },
    });
    box.pass(1);
    reads = 0;
    for (let i = 0; i < 5; i++) visit(box, box.edge("restless"));
    box.pass(1);
    expect([reads, box.status.edges!.connected]).toEqual([0, 1]);
  });

  test("a malformed list from another box changes nothing", () => {
    const box = new Box();
    const route = box.join(new Box("gw-2"));
    for (const list of [
      null,
      7,
      { joined: [null, 7, { name: {} }], left: [null, [{}]], dismissed: [null] },
      { routes: [null, 7, [{}]] },
    ])
      route.send(`INFO ${JSON.stringify({ server_id: "Ngw-2", isthmus_peers: list })}`);
    box.pass(60);
    expect([route.ended, box.problems]).toEqual([null, []]);
  });
});
