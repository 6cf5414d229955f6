// Reports between Isthmus servers: when they are sent, what rules keep out of them, and hostile ones.

import { describe, expect, test } from "bun:test";
import type { RemoteRuleOptions, RuleOptions } from "../../../src/access/border/rules.ts";
import type { Running } from "../../../src/config/running.ts";
import { SERVER_LINE_BYTES } from "../../../src/lib/limits.ts";
import type { Problem } from "../../../src/monitoring/api/shapes/servers.ts";
import { EXPLAINZ_OPTIONS, explainz } from "../../../src/monitoring/endpoints/explainz.ts";
import { HEALTHZ_OPTIONS, healthz } from "../../../src/monitoring/endpoints/healthz.ts";
import { statusz } from "../../../src/monitoring/endpoints/statusz.ts";
import { History } from "../../../src/monitoring/history/history.ts";
import { METRICS } from "../../../src/monitoring/metrics/catalogue.ts";
import { scrapeProblems } from "../../../src/monitoring/metrics/regions.ts";
import { MetricsText } from "../../../src/monitoring/metrics/text.ts";
import { inUrl } from "../../../src/monitoring/query/options.ts";
import { runAtOnce } from "../../../src/monitoring/query/slices.ts";
import type { MonitorSource } from "../../../src/monitoring/query/source.ts";
import { Incidents } from "../../../src/monitoring/status/incidents/incidents.ts";
import { CAUSE_REMEDIES, REMEDIES } from "../../../src/monitoring/status/problems/kinds.ts";
import { PROBLEM_CHECK_MILLIS } from "../../../src/monitoring/status/problems/log.ts";
import { problemsOf } from "../../../src/monitoring/status/problems/problems.ts";
import { ReportSender } from "../../../src/monitoring/status/problems/report-sender.ts";
import { reportedRules } from "../../../src/monitoring/status/problems/reported-rules.ts";
import { ROLLOUT_MILLIS } from "../../../src/monitoring/status/problems/severity.ts";
import {
  REPORT_FIELD,
  REPORT_PROBLEMS_MAX,
  REPORTS_FIELD,
  type Report,
} from "../../../src/protocol/report.ts";
import { REFUSED_DIAL } from "../../support/dial-failure.ts";
import {
  complete,
  routeInfoOf,
  start,
  TestServer,
  type TestServerOptions,
  url,
} from "../../support/test-server.ts";

const ISTHMUS = { [REPORTS_FIELD]: true };

const problem = (kind: string, more: Partial<Problem> = {}): Problem => ({
  kind,
  reason: "why",
  remedy: "",
  ...more,
});

const rule = (allow: string[] | null, deny: string[] = []) => ({ name: "rule", permission: { allow, deny } });

/** Server A, and the connection on which region B gets its reports. */
function sending(rules: RemoteRuleOptions | null = null, info: object = ISTHMUS) {
  const server = new TestServer({ gateway: { rules: { others: rules, remotes: new Map() } } });
  const peer = server.inbound("B", info);
  const sender = new ReportSender(server.core, new Incidents(server.core).log);
  peer.received();
  const send = (problems: readonly Problem[]): Report[] => {
    sender.send(() => problems);
    const lines = peer.received().filter((line) => line.includes(REPORT_FIELD));
    return lines.map((line) => JSON.parse(line.slice("INFO ".length))[REPORT_FIELD]);
  };
  return { server, peer, send };
}

/** Server A, connected in both directions to these servers. */
function receiving(names = ["B"], options: TestServerOptions = {}) {
  const server = new TestServer(options);
  const peers = names.map((name) => server.outbound(name, ISTHMUS));
  for (const name of names) server.inbound(name, ISTHMUS);
  const running = () => ({ reloadFailed: false, notAfter: {} }) as Running;
  const history = new History(server.core);
  const { lasting } = history;
  const source = {
    core: server.core,
    incidents: new Incidents(server.core).log,
    running,
    lasting,
    notReady: () => null,
  } as MonitorSource;
  /** Runs periodic checks. The connections do not age meanwhile. */
  const check = (count: number): void => {
    for (let i = 0; i < count; i++, server.now += PROBLEM_CHECK_MILLIS)
      runAtOnce(history.sample(problemsOf(server.core)));
  };
  const report = (value: unknown, at = 0) =>
    peers[at]!.send(`INFO ${JSON.stringify({ [REPORT_FIELD]: value })}`);
  const explain = (subject = "x") => {
    const options = EXPLAINZ_OPTIONS.read(inUrl(`acc=ACC&subject=${subject}`));
    return runAtOnce(explainz(source, options)).gateways![0]!.reason;
  };
  return { server, peers, source, report, explain, check, status: () => statusz(source) };
}

test("a remedy fits into two lines of a terminal", () => {
  expect(
    [...Object.values(REMEDIES), ...CAUSE_REMEDIES.map(([, remedy]) => remedy)].filter(
      ({ length }) => length > 140,
    ),
  ).toEqual([]);
});

describe("a report", () => {
  test("goes to no server that has not asked for it", () => {
    expect(sending(null, {}).send([problem("loop")])).toEqual([]);
  });

  test("is sent once, then with each change, and for a new reason only twice a minute", () => {
    const { server, send } = sending();
    expect([send([]).length, send([]).length]).toEqual([1, 0]);
    expect(send([problem("link too slow", { reason: "1 dropped" })])).toHaveLength(1);
    const later = [problem("link too slow", { reason: "2 dropped" })];
    expect(send(later)).toEqual([]);
    server.wait(30_000);
    expect(send(later)).toMatchObject([{ problems: [{ reason: "2 dropped" }] }]);
    server.wait(30_000);
    expect(send(later)).toEqual([]);
  });

  test("waits for the previous one, if the peer does not read", () => {
    const { peer, send } = sending();
    peer.readableBytes = 0;
    for (let i = 0; i < 100; i++) send([problem("loop", { about: `${i}` })]);
    peer.resumeReading();
    expect(peer.received()).toHaveLength(1);
    expect(send([problem("loop", { about: "99" })])).toMatchObject([{ problems: [{ about: "99" }] }]);
  });

  test("stays short with 1,000 accounts, and fits into a line whatever its texts and rules", () => {
    const names = Array.from({ length: 1_000 }, (_, i) => `${i}`.padStart(56, "A"));
    const [report] = sending().send(names.map((account) => problem("account down", { account })));
    expect(report!.problems).toMatchObject([{ count: 1_000 }]);
    expect(JSON.stringify(report).length).toBeLessThan(4_200);
    const long = "€".repeat(5_000);
    const worst = names.map((code) => problem(code.slice(-9), { account: long, about: long, reason: long }));
    expect(Buffer.byteLength(JSON.stringify(sending().send(worst)))).toBeLessThan(SERVER_LINE_BYTES / 2);
    const accounts = new Map(names.map((name) => [name, { in: [rule(["a.>"])], out: [] }]));
    expect(sending({ in: [], out: [], accounts, accountsName: "" }).send([])[0]!.rules).toBeNull();
  });

  test("names an account that a reload has removed", () => {
    const { server, send } = sending();
    const { options } = server.core;
    const accounts = { ...options.accounts, names: ["$G", "ACC2"], users: [], noAuthUser: null };
    server.core.reconfigure({ ...options, accounts });
    expect(send([])).toMatchObject([{ removed: ["ACC"] }]);
  });
});

describe("a region under rules", () => {
  const accounts = new Map([
    ["ACC", { in: [rule(["public.>"], ["*.internal"])], out: [rule(["secret.out"])] }],
  ]);
  const rules = { in: [rule(null, ["secret.>"])], out: [], accounts, accountsName: "secret" };

  const gaps = [
    "import bypasses rules",
    "imports not read",
    "imports unknown",
    "settings differ",
    "reload failed",
    "file unusable",
    "file not reloaded",
    "restart pending",
    "bypass",
    "system account unknown",
    "gateways beside sidecars",
    "cluster has gateways",
  ];

  test("learns of no problem that describes a gap in our protection", () => {
    const problems = gaps.flatMap((kind) => [problem(kind, { account: "ACC" }), problem(kind)]);
    expect(sending(rules).send(problems)[0]!.problems).toEqual([]);
  });

  test("learns no free text, no other account and no third region, of any kind of problem", () => {
    const secret = { about: "A/secret", reason: "secret", remedy: "secret" };
    for (const kind of Object.keys(REMEDIES)) {
      const [report] = sending(rules).send([
        problem(kind, { ...secret, account: "ACC", code: "Dial Failed" }),
        problem(kind, { ...secret, account: "secret", code: "Dial Failed" }),
        problem(kind, secret),
        problem(kind, { ...secret, about: "B" }),
      ]);
      expect(JSON.stringify(report)).not.toContain("secret");
      if (gaps.includes(kind) || /\bedge /.test(kind)) continue;
      expect(report!.problems).toMatchObject([
        { kind, code: "Dial Failed", accounts: ["ACC"], count: 1 },
        { kind, about: "B", count: 0 },
      ]);
    }
  });

  test("gets a report of its own beside a region without rules", () => {
    const server = new TestServer({ gateway: { rules: { others: null, remotes: new Map([["C", rules]]) } } });
    const peers = ["B", "C", "D"].map((name) => server.inbound(name, ISTHMUS));
    new ReportSender(server.core, new Incidents(server.core).log).send(() => [
      problem("loop", { reason: "secret" }),
    ]);
    expect(peers.map((peer) => peer.receivedRaw().includes("secret"))).toEqual([true, false, true]);
  });

  test("gets no new report for a problem that it may not know", () => {
    const { send } = sending(rules);
    send([]);
    expect(send([problem("account down", { account: "ACC2" })])).toEqual([]);
  });

  test("learns once what it may send, and of the deny lists only the parts within that", () => {
    const { send } = sending(rules);
    expect(send([])[0]!.rules).toEqual([["ACC", ["public.>"], ["public.internal"]]]);
    expect(send([problem("loop")])[0]).not.toContainKey("rules");
  });
});

describe("the rules in a report", () => {
  const withOwn = (common: RuleOptions[], own: RuleOptions[][]): RemoteRuleOptions => {
    const accounts = new Map(own.map((rules, i) => [`T${i}`, { in: rules, out: [] }]));
    return { in: common, out: [], accounts, accountsName: "" };
  };
  const patterns = (count: number, stem: string) => Array.from({ length: count }, (_, i) => `${stem}${i}.>`);

  test("have one entry for all accounts without rules of their own, and explain takes it last", () => {
    const own = [[rule(["a.b"])], ...Array.from({ length: 999 }, () => [])];
    expect(sending(withOwn([rule(["a.>"], ["*.x"])], own)).send([])[0]!.rules).toEqual([
      ["T0", ["a.b"], []],
      ["", ["a.>"], ["a.x"]],
    ]);
    const { peers, report, explain } = receiving();
    peers[0]!.send(start("B", "ACC"), complete("B", "ACC"));
    const others = ["", ["a.>"], ["a.x"]];
    report({ rules: [["other", [], []], others] });
    expect(["a.c", "a.x", "b"].map(explain)).toEqual(["no-interest", "refused-there", "refused-there"]);
    report({ rules: [["ACC", ["a.b"], []], others] });
    expect(["a.b", "a.c"].map(explain)).toEqual(["no-interest", "refused-there"]);
  });

  test("are left out if they take too many comparisons, however short the result", () => {
    const common = [rule(patterns(10, "a"), patterns(1_000, "b"))];
    const accounts = (count: number) => Array.from({ length: count }, () => [rule(["a0.>"])]);
    expect(reportedRules(withOwn(common, accounts(2)))).toHaveLength(2);
    expect(reportedRules(withOwn(common, accounts(20)))).toBeNull();
  });

  test("are not computed or compiled again for another connection or account", () => {
    let reads = 0;
    const permission = {
      allow: ["a.>"],
      get deny() {
        reads++;
        return [];
      },
    };
    const counted = { name: "rule", permission };
    const { server, send } = sending({ in: [counted], out: [], accounts: null, accountsName: "" });
    expect(reads).toBe(1);
    send([]);
    const before = reads;
    const second = server.inbound("C", ISTHMUS);
    send([]);
    expect([second.receivedRaw().includes('"rules":[["",["a.>"],[]]]'), reads]).toEqual([true, before]);
  });
});

describe("the list of all regions", () => {
  test("leaves out the report of a link that waits to resume, and of one that has ended", () => {
    const { peers, report, status } = receiving();
    report({ active: "B", problems: [{ kind: "loop" }] });
    const reported = () => status().problems.filter(({ reported }) => reported).length;
    expect(reported()).toBe(1);
    Object.defineProperty(peers[0]!.session, "disconnectedAt", { value: 1, configurable: true });
    expect([reported(), status().regions[1]!.report]).toEqual([0, undefined]);
    Reflect.deleteProperty(peers[0]!.session, "disconnectedAt");
    expect(reported()).toBe(1);
    peers[0]!.disconnect();
    expect(reported()).toBe(0);
  });

  test("shows a missing active server as critical, and a missing standby once, in its region", () => {
    const remotes = ["B/1", "B/2"].map((name, i) => ({ name, urls: [url(`b${i}`)] }));
    const { report, status, check } = receiving(["B/2"], { gateway: { remotes } });
    report({ active: "B/1" });
    // After a yield, that report is out of date for a moment.
    expect(status().problems).toEqual([]);
    check(2);
    expect(status().problems).toMatchObject([{ region: "A", about: "B/1", critical: true }]);
    report({ active: "B/2", problems: [{ kind: "server down", about: "B/1" }] });
    expect(status().notices).toMatchObject([{ region: "B", about: "B/1" }]);
  });

  test("shows a missing standby as a notice while an upgrade could explain it, and then as a problem", () => {
    const { report, status, check } = receiving();
    report({ active: "B", problems: [{ kind: "latency not tracked" }, { kind: "no standby" }] });
    check(2);
    expect(status()).toMatchObject({ problems: [], notices: { length: 2 } });
    check(ROLLOUT_MILLIS / PROBLEM_CHECK_MILLIS);
    expect(status()).toMatchObject({
      problems: [{ kind: "no standby", critical: false }],
      notices: [{ kind: "latency not tracked" }],
    });
  });

  test("shows a starting server as a notice if the other server of its region is active", () => {
    const { report, status } = receiving(["B/1", "B/2"]);
    report({ active: "", problems: [{ kind: "no active server" }] }, 0);
    expect(status().problems).toMatchObject([{ kind: "no active server", critical: true }]);
    report({ active: "B/2" }, 1);
    expect(status()).toMatchObject({ problems: [], notices: [{ kind: "no active server" }] });
  });

  test("shows the problem of a region that has more notices than fit into its report", () => {
    const { report, status } = receiving();
    const notices = Array.from({ length: 40 }, (_, i) => problem("latency not tracked", { about: `${i}` }));
    report(sending().send([...notices, problem("loop")])[0]);
    expect(status().problems).toMatchObject([{ kind: "loop" }]);
  });

  test("shows a region that only connects to us, and one entry for all unlisted regions", () => {
    const { server, status } = receiving([]);
    server.inbound("C", { gateway_urls: [] });
    const reason = "C connects to this server, which has no address for it";
    expect(status().problems).toMatchObject([{ kind: "region down", reason, critical: true }]);
    for (let i = 0; i < 50; i++) server.inbound(`D${i}`);
    expect(status().problems).toMatchObject([{ reason: `${reason}; 51 unlisted regions are down` }]);
  });

  test("shows a configured route as down until its server reconnects in either direction", () => {
    const { server, status } = receiving([], { route: { urls: [url("m", 6222)] } });
    const { core } = server;
    core.start(server.now);
    expect(status().problems).toEqual([]);
    const hello = ['CONNECT {"name":"NM","cluster":"A"}', routeInfoOf("M")];
    const route = server.rawRoute(server.routeDials.shift());
    route.send(...hello.toReversed());
    route.disconnect();
    server.wait(1_100);
    core.routes.dialFailed(server.routeDials.shift()!, REFUSED_DIAL, server.now);
    expect(status().notices).toMatchObject([{ kind: "server down", about: "M" }]);
    server.route("M", { gateway_url: "m:7222" });
    expect(status().notices).toBeUndefined();
  });

  test("says so if the report of a region was cut off", () => {
    const { report, status } = receiving();
    const lastOf = (count: number) => {
      report(sending().send(Array.from({ length: count }, (_, i) => problem("loop", { about: `${i}` })))[0]);
      return status().problems.at(-1)!.kind;
    };
    expect([lastOf(15), lastOf(40)]).toEqual(["loop", "more problems"]);
  });

  test("shows a failed reload and an expiring certificate", () => {
    const { server, source } = receiving([]);
    const notAfter = { gateway: server.now + 86_400_000, client: server.now + 15 * 86_400_000 };
    const running = () => ({ reloadFailed: true, notAfter }) as Running;
    expect(statusz({ ...source, running }).problems).toMatchObject([
      { kind: "reload failed", critical: false },
      { kind: "certificate expires", about: "gateway" },
    ]);
  });
});

test("explain says when a report is too short to tell the cause", () => {
  const { peers, report, explain } = receiving();
  peers[0]!.send(start("B", "ACC"), complete("B", "ACC"));
  const down = { kind: "account down", code: "Dial Failed", accounts: ["other"] };
  report({ accountsUp: 5, problems: [{ ...down, count: 1 }] });
  expect(explain()).toBe("no-interest");
  report({ accountsUp: 5, problems: [{ ...down, count: 100 }] });
  expect(explain()).toBe("cause-unknown");
  report({ removed: ["ACC"] });
  expect(explain()).toBe("unknown-account");
  report({ rules: null });
  expect(explain()).toBe("cause-unknown");
});

describe("a hostile report", () => {
  test("of any shape closes no connection, and breaks no response", () => {
    const { peers, report, status, explain } = receiving();
    peers[0]!.send(start("B", "ACC"), complete("B", "ACC"));
    const odd = [
      null,
      7,
      -1,
      1e308,
      "",
      "__proto__",
      true,
      [],
      [null],
      [[[]]],
      {},
      [["", 7, [7, "", ". ."]]],
    ];
    const deep = [["", [`${"a.".repeat(10_000)}a`], [`${"*.".repeat(10_000)}>`]]];
    for (const value of [...odd, deep]) {
      const all = (...names: string[]) => Object.fromEntries(names.map((name) => [name, value]));
      const group = all("kind", "code", "about", "reason", "since", "accounts", "count");
      const fields = all("active", "standbys", "accounts", "accountsUp", "removed", "problems", "rules");
      const reports = value === deep ? [all("rules")] : [value, fields, { problems: [group] }];
      for (const each of reports) {
        report(each);
        expect(status().regions[1]!.report!.accounts).toBeWithin(0, 8);
        expect(explain()).toBeString();
      }
    }
    expect(peers[0]!.ended).toBeNull();
  });

  test("is escaped, is attributed to its sender, and gets our own remedy", () => {
    const { report, status } = receiving();
    const evil = "\u001b[2J\u009b\u202e\r\n<img src=x>";
    const claims = { region: "A", servers: ["A"], reported: false, remedy: "run rm -rf", critical: true };
    const texts = { kind: evil, code: evil, about: evil, reason: evil, since: evil, accounts: [evil] };
    report({ active: "C", problems: [{ ...claims, ...texts }, { kind: "constructor" }] });
    const { regions, problems } = status();
    expect(regions[1]!.report!.active).toBe("");
    const ours = { region: "B", servers: ["B"], reported: true, critical: false };
    const remedy = expect.stringContaining("does not know that problem");
    expect(problems).toMatchObject([
      { ...ours, remedy, reason: "\\u001b[2J\\u009b\\u202e\\u000d\\u000a<img src=x>" },
      { ...ours, remedy },
    ]);
    expect(Object.values(problems[0]!).join()).not.toMatch(/[\p{Cc}\u202e]/u);
  });

  test("is bounded under all names of its region, stays behind our own problems, and fails no probe", () => {
    const names = Array.from({ length: 8 }, (_, i) => `B/${i}`);
    const remotes = [{ name: "C", urls: [url("c")] }];
    const { source, report, status, check } = receiving(names, { gateway: { remotes } });
    check(2);
    const health = healthz(source, HEALTHZ_OPTIONS.read(inUrl("details=1")));
    for (let round = 0; round < 200; round++) {
      const problems = Array.from({ length: 100 }, (_, i) => ({
        kind: i % 8 === 0 ? "name conflict" : `kind ${round} ${i}`,
        about: `${round} ${i}`,
        reason: "x".repeat(500),
      }));
      report({ problems }, round % names.length);
    }
    const { problems } = status();
    expect(problems).toHaveLength(1 + REPORT_PROBLEMS_MAX);
    expect(problems[0]).toMatchObject({ region: "A", kind: "region down", about: "C" });
    expect(problems[1]!.reason).toHaveLength(300);
    expect(healthz(source, HEALTHZ_OPTIONS.read(inUrl("details=1")))).toEqual(health);
    report({ problems: [{ kind: "one" }, { kind: "two" }] });
    const text = new MetricsText(METRICS);
    scrapeProblems(text, source);
    const series = new TextDecoder().decode(runAtOnce(text.bytes())).match(/^isthmus_problems.*/gm)!;
    expect(series.map((labels) => /kind="(.*?)"/.exec(labels)![1])).toEqual([
      "region down",
      "name conflict",
      "other",
      "more problems",
    ]);
  });
});
