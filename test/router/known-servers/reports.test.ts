// What a box shows of the other boxes of its cluster, given the reports that they send over their routes.

import { describe, expect, test } from "bun:test";
import { statusLines } from "../../../src/cli/status.ts";
import { SERVER_LINE_BYTES } from "../../../src/lib/limits.ts";
import { PRODUCT_VERSION } from "../../../src/lib/version.ts";
import { findingsOf } from "../../../src/monitoring/api/status.ts";
import { METRICS } from "../../../src/monitoring/metrics/catalogue.ts";
import { scrapeProblems } from "../../../src/monitoring/metrics/regions.ts";
import { MetricsText } from "../../../src/monitoring/metrics/text.ts";
import { runAtOnce } from "../../../src/monitoring/query/slices.ts";
import { Incidents } from "../../../src/monitoring/status/incidents/incidents.ts";
import { ReportSender } from "../../../src/monitoring/status/problems/report-sender.ts";
import { type TestServerOptions, url } from "../../support/test-server.ts";
import { Box, WITH_B } from "./support.ts";

function pair(options: TestServerOptions = {}, ofSecond = options) {
  const [one, two] = [new Box("gw-1", options), new Box("gw-2", ofSecond)];
  return { one, two, route: one.join(two) };
}

const screenOf = (box: Box): string => statusLines(box.status, { columns: 80, rows: 40 }).join("\n");
const reportLine = (name: string, report: unknown): string =>
  `INFO ${JSON.stringify({ server_id: `N${name}`, isthmus_report: report })}`;

function seriesOf(box: Box): string[] {
  const text = new MetricsText(METRICS);
  scrapeProblems(text, { core: box.core, running: () => box.running });
  return new TextDecoder().decode(runAtOnce(text.bytes())).match(/^isthmus_problems.*/gm) ?? [];
}

describe("the status of a box", () => {
  test("lists each box with its connections, and has no columns for standbys", () => {
    const { one, two } = pair(WITH_B);
    for (const box of [one, two]) box.dialB(["n1.b"]);
    two.fromB("n1");
    two.edge("edge-1");
    one.client();
    one.pass(3);
    const facts = { state: "up", version: PRODUCT_VERSION, outbound: ["B"] } as const;
    for (const box of [one, two])
      expect(box.status.boxes).toEqual([
        { name: "gw-1", ...facts, clients: 1, edges: 0, inbound: [] },
        { name: "gw-2", ...facts, clients: 0, edges: 1, inbound: ["B"] },
      ]);
    expect(screenOf(one)).toMatch(/^no problems,.*\n\nREGION +LINK +RTT +PROBLEMS\n/);
    expect(screenOf(one)).toMatch(/^gw-1 +up +\S+ +1 +0 +B +-\ngw-2 +up +\S+ +0 +1 +B +B$/m);
  });

  test("shows a problem of the other box, and names that box", () => {
    const { one, two } = pair(WITH_B);
    one.core.start(one.now);
    one.failDial("B");
    two.dialB(["n1.b"]);
    two.fromB("n1");
    one.pass(10);
    for (const box of [one, two]) {
      expect(box.status.problems).toMatchObject([{ kind: "region down", critical: true, servers: ["gw-1"] }]);
      expect(screenOf(box)).toMatch(/^region down.*: B\n {2}at gw-1: /m);
      expect(seriesOf(box)).toEqual([
        'isthmus_problems{region="A",box="gw-1",kind="region down",severity="critical"} 1',
      ]);
    }
    one.dialB(["n1.b"]);
    one.pass(2);
    expect(two.problems).toEqual([]);
  });

  test("has one entry for a problem that all boxes have", () => {
    const { one } = pair(WITH_B);
    one.pass(10);
    expect(one.status.problems).toMatchObject([{ about: "B", critical: true, servers: ["gw-1", "gw-2"] }]);
  });

  test("is unknown before the other box's first report, while it is silent, and after it has left", () => {
    const { one, two, route } = pair();
    expect(screenOf(one)).toStartWith("no known problems");
    one.pass(60);
    expect(screenOf(one)).toStartWith("no problems");
    two.sendsReports = false;
    one.pass(15);
    expect(screenOf(one)).toMatch(/^no known problems[\s\S]*^\? gw-2: it has sent no recent report$/m);
    two.sendsReports = true;
    one.pass(1);
    expect(screenOf(one)).toStartWith("no problems");
    route.disconnect();
    expect(screenOf(one)).toMatch(/^no known problems[\s\S]*^gw-2 +missing /m);
  });

  test("is unknown beside a nats-server, which neither gets a report nor is believed", () => {
    const one = new Box();
    const route = one.route("nats-2", { gateway_url: "nats-2:7222" });
    route.send(reportLine("nats-2", { box: { version: "1" } }));
    one.pass(10);
    expect(route.received().join()).not.toContain("isthmus_report");
    expect(screenOf(one)).toMatch(/^no known problems[\s\S]*^\? nats-2: nats-servers send no report$/m);
    expect(screenOf(one)).toMatch(/^A +this region +\?$/m);
  });
});

describe("the report of another box", () => {
  test("neither hides a problem of this box nor adds one to it", () => {
    const { one, two, route } = pair(WITH_B);
    two.sendsReports = false;
    one.pass(10);
    const [before] = one.status.problems;
    const problems = [
      { kind: "region down", about: "B", code: "Not Connected Yet", reason: "all is well" },
      { kind: "server down", about: "B" },
      { kind: "loop", server: "gw-1", servers: ["gw-1"] },
    ];
    for (const active of ["", "A", "A/2", "/"]) {
      route.send(reportLine("gw-2", { active, standbys: 1, accounts: 9, problems, box: { name: "gw-1" } }));
      const { problems: shown, regions } = one.status;
      expect(shown).toMatchObject([
        { ...before, servers: ["gw-1", "gw-2"] },
        { kind: "loop", servers: ["gw-2"] },
      ]);
      expect(regions[0]!.report).toEqual({ active: "A", standbys: 0, accounts: 0, accounts_up: 0 });
    }
    expect(one.ownProblems.map(({ kind }) => kind)).toEqual(["region down"]);
  });

  test("cannot push this box's account out of an entry", () => {
    const { one, route } = pair({ leaf: { remotes: [{ account: "ACC" }] } }, {});
    const { kind, code } = one.ownProblems[0]!;
    const accounts = ["A1", "A2", "A3", "A4", "A5"];
    route.send(reportLine("gw-2", { problems: [{ kind, code, accounts, count: 5 }] }));
    expect(findingsOf(one.status)).toMatchObject([
      { kind: "account down", account_count: 6, accounts: expect.arrayContaining(["ACC"]) },
    ]);
  });

  test("is bounded and escaped, and a malformed one leaves the box unknown", () => {
    const { one, route } = pair();
    const many = Array.from({ length: 200 }, (_, at) => `\x1b${at}`);
    const problems = many.map((about) => ({ kind: about, about }));
    const settings = Object.fromEntries(many.map((part) => [part, "x"]));
    route.send(
      reportLine("gw-2", { problems, settings, box: { version: "\x1b".repeat(999), inbound: many } }),
    );
    expect(one.status.problems).toHaveLength(16);
    expect(one.status.boxes![1]!.inbound).toHaveLength(32);
    expect(screenOf(one)).not.toContain("\x1b");
    for (const report of [7, "text", [], {}, { settings: null, problems: 1 }]) {
      route.send(reportLine("gw-2", report));
      expect(screenOf(one)).toStartWith("no known problems");
    }
    expect(route.ended).toBeNull();
  });

  test("fits into a line, however long the names that peers have chosen", () => {
    const long = (at: number): string => `${at}${"€".repeat(300)}`;
    const remotes = Array.from({ length: 40 }, (_, at) => ({ name: long(at), urls: [url(`host-${at}`)] }));
    const { one, route } = pair({ gateway: { remotes } }, {});
    for (let at = 0; at < 40; at++) for (const way of ["inbound", "outbound"] as const) one[way](long(at));
    const problems = Array.from({ length: 40 }, (_, at) => {
      const text = long(at);
      return { kind: text, code: text, about: text, account: text, reason: text, remedy: "" };
    });
    route.received();
    new ReportSender(one.core, new Incidents(one.core).log).send(() => problems);
    const line = route.received().find((each) => each.includes("isthmus_report"))!;
    expect(Buffer.byteLength(line)).toBeWithin(40_000, SERVER_LINE_BYTES);
  });
});

describe("different settings", () => {
  const users = (...names: string[]) => ({
    accounts: { users: names.map((user) => ({ user, password: "secret", account: "ACC" })) },
  });

  test("are a notice during a rollout, and a problem within a minute, which both boxes word alike", () => {
    const { one, two } = pair(users("a"), users("a", "b"));
    const entry = {
      kind: "settings differ",
      about: "users",
      reason: "the users of gw-1 differ from those of gw-2",
    };
    one.pass(30);
    expect(two.status).toMatchObject({ problems: [], notices: [entry] });
    one.pass(25);
    for (const box of [one, two]) expect(box.status.problems).toMatchObject([entry]);
    one.core.reconfigure({ ...one.core.options, accounts: two.core.options.accounts });
    one.pass(2);
    for (const box of [one, two]) expect(screenOf(box)).toStartWith("no problems, as seen");
  });

  test("do not count while the box with the old ones is being drained", () => {
    const { one, two } = pair(users("a"), users("a", "b"));
    two.core.lameDuck({ durationMillis: 120_000, gracePeriodMillis: 10_000 }, two.now, () => {});
    one.pass(100);
    for (const box of [one, two]) expect([...box.everReported]).toEqual([]);
  });

  test("name the box that is the exception first", () => {
    const { one } = pair(users("a"));
    one.join(new Box("gw-3", users("b")));
    one.pass(2);
    expect(one.status.notices).toMatchObject([
      { reason: "the users of gw-3 differ from those of gw-1, gw-2" },
    ]);
  });

  test("are not compared with another region, which gets no digest", () => {
    const { one } = pair();
    const reader = one.inbound("B", { isthmus_reports: true });
    const sender = one.outbound("B", { isthmus_reports: true });
    sender.send(reportLine("B", { settings: { users: "other", rules: "other" } }));
    one.pass(2);
    const sent = reader.received().join();
    expect(sent).toContain('"isthmus_report"');
    expect(sent).not.toMatch(/"settings"|"box"/);
    expect(screenOf(one)).not.toContain("settings differ");
  });
});
