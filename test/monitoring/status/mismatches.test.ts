// Configurations that do not fit those of other servers: when that is certain, and who learns of it.

import { expect, test } from "bun:test";
import type { RemoteRuleOptions } from "../../../src/access/border/rules.ts";
import { Incidents } from "../../../src/monitoring/status/incidents/incidents.ts";
import { problemsOf } from "../../../src/monitoring/status/problems/problems.ts";
import { ReportSender } from "../../../src/monitoring/status/problems/report-sender.ts";
import { REPORT_FIELD, REPORTS_FIELD } from "../../../src/protocol/report.ts";
import { digestOfRules } from "../../../src/router/peers/rules-digest.ts";
import { start, TestServer } from "../../support/test-server.ts";

const ISTHMUS = { [REPORTS_FIELD]: true, gateway_iom: true };

function sharing(accounts: string[], deny: string[] = [], way = "out"): RemoteRuleOptions {
  const rules = { in: [], out: [], [way]: [{ name: "rule", permission: { allow: null, deny } }] };
  return { in: [], out: [], accounts: new Map(accounts.map((name) => [name, rules])), accountsName: "" };
}

/** A server that connects an account to its cluster, and has these rules for some regions. */
function sidecar(rules: Record<string, RemoteRuleOptions> = {}, account = "ACC") {
  const gateway = { rules: { others: null, remotes: new Map(Object.entries(rules)) } };
  const server = new TestServer({ gateway, leaf: { remotes: [{ account }] } });
  const connect = (name: string, info: object = ISTHMUS) => {
    const [peer, reader] = [server.outbound(name, info), server.inbound(name, ISTHMUS)];
    const report = (more: object = {}) =>
      peer.send(`INFO ${JSON.stringify({ [REPORT_FIELD]: { active: name, accounts: 1, ...more } })}`);
    return { peer, reader, report };
  };
  const unmatched = () =>
    problemsOf(server.core).flatMap(({ kind, account }) => (kind === "account unmatched" ? [account] : []));
  return { server, connect, unmatched };
}

test("the digest of rules depends on what they mean, not on their order", () => {
  const of = (rules: Record<string, RemoteRuleOptions>) =>
    digestOfRules(sidecar(rules).server.core.gateways!.options);
  const [ab, ba] = [sharing(["A", "B"], ["a", "b"]), sharing(["B", "A"], ["b", "a"])];
  expect(of({ B: ab, C: ba })).toBe(of({ C: ab, B: ba }));
  const others = [ab, sharing([]), sharing(["A"]), sharing(["A"], ["a"]), sharing(["A"], ["a"], "in")];
  expect(new Set([of({}), of({ C: ab }), ...others.map((B) => of({ B }))]).size).toBe(7);
});

test("another region does not get the digest", () => {
  const { server, connect } = sidecar();
  const { reader } = connect("B");
  new ReportSender(server.core, new Incidents(server.core).log).send(() => []);
  const sent = reader.received().join();
  expect(sent).toContain(`"${REPORT_FIELD}"`);
  expect(sent).not.toContain("settings");
});

test("an account is unmatched only while the active servers of all other regions lack it", () => {
  const { connect, unmatched } = sidecar();
  expect(unmatched()).toEqual([]);
  const [b, c] = [connect("B"), connect("C/1")];
  b.report();
  expect(unmatched()).toEqual([]);
  c.report({ active: "C/2" });
  expect(unmatched()).toEqual([]);
  c.report();
  expect(unmatched()).toEqual(["ACC"]);
  b.peer.send(start("B", "ACC"));
  expect(unmatched()).toEqual([]);
});

test("a region with which an account is not shared does not count", () => {
  const { connect, unmatched } = sidecar({ B: sharing([]) });
  connect("B").report();
  expect(unmatched()).toEqual([]);
  connect("C").report();
  expect(unmatched()).toEqual(["ACC"]);
});

test("a region in optimistic mode, or a box with an operator, may yet have the account", () => {
  const optimistic = sidecar();
  optimistic.connect("B", { ...ISTHMUS, gateway_iom: false }).report();
  expect(optimistic.unmatched()).toEqual([]);
  const key = "A".repeat(56);
  const { connect, unmatched } = sidecar({}, key);
  const { report } = connect("B");
  report({ accounts: 0 });
  expect(unmatched()).toEqual([]);
  report();
  expect(unmatched()).toEqual([key]);
});

test("an account whose name differs only in case is a problem while each region lacks the other's", () => {
  const differing = (theirs: string[], rules = {}, removed: string[] = []) => {
    const { server, connect } = sidecar(rules);
    const { peer, report } = connect("B", { gateway_iom: true });
    peer.send(...theirs.map((name) => start("B", name)));
    if (removed.length > 0) report({ removed });
    return problemsOf(server.core).flatMap(({ kind, reason }) =>
      kind === "account name differs" ? reason : [],
    );
  };
  expect(differing(["Acc", "acc"])).toEqual([
    'it is "ACC" here, but "Acc" in B, so its messages do not cross',
  ]);
  expect(differing(["Acc"], { B: sharing(["ACC"]) })).toHaveLength(1);
  expect(differing(["Acc"], { B: sharing([]) })).toEqual([]);
  expect(differing(["Acc", "ACC"])).toEqual([]);
  expect(differing(["Acc"], {}, ["Acc"])).toEqual([]);
  expect(differing(["UNRELATED"])).toEqual([]);
});

test("a region may keep an account at home, unless our rules name it for that region", () => {
  const found = [sidecar(), sidecar({ B: sharing(["ACC"]) })].map(({ connect, unmatched }) => {
    connect("B").report({ listsAccounts: true });
    return unmatched();
  });
  expect(found).toEqual([[], ["ACC"]]);
});
