// Problems under which messages stay in the cluster are remembered after their end.

import { expect, test } from "bun:test";
import { routerLines } from "../../../src/cli/status-tables.ts";
import { isBrief, lossSummary } from "../../../src/monitoring/api/losses.ts";
import type { Problem } from "../../../src/monitoring/api/shapes/servers.ts";
import type { Statusz } from "../../../src/monitoring/api/shapes/statusz.ts";
import { IncidentLog } from "../../../src/monitoring/status/incidents/incident-log.ts";
import { ProblemLosses } from "../../../src/monitoring/status/incidents/problem-losses.ts";
import { lossesOfRegions } from "../../../src/monitoring/status/problems/region-losses.ts";
import { TestServer } from "../../support/test-server.ts";

/** Returns the log after a check every five seconds. */
function after(checks: readonly Partial<Problem>[][]) {
  const server = new TestServer();
  const log = new IncidentLog(server.core.environment.clock, "east/1");
  const losses = new ProblemLosses(log, server.core.environment.clock);
  for (const problems of checks) {
    server.now += 5_000;
    losses.check(
      problems.map((each) => ({ kind: "", reason: "", remedy: "", account: "APP", ...each })),
      server.now,
    );
  }
  return { server, log };
}

const REFUSED = { kind: "subscription refused" };
const SPLIT = { kind: "imports unknown", code: "Cluster Partitioned" };

test("refused subscriptions are one incident with an unknown number", () => {
  expect(after([[REFUSED], [REFUSED], [REFUSED], []]).log.all).toMatchObject([
    { causes: ["refused_interest"], accounts: ["APP"], isUncounted: true, gapMillis: 0 },
  ]);
});

test("a split cluster has its duration, which the summary puts beside the few counted messages", () => {
  const { server, log } = after([[SPLIT], [SPLIT], [SPLIT], [SPLIT], []]);
  expect(log.all).toMatchObject([{ causes: ["cluster_split"], gapMillis: 15_000 }]);
  log.add({ about: "west", cause: "closed", at: server.now, messages: 3 });
  expect(lossSummary(lossesOfRegions(server.core, log.recent))).toBe(
    "3 messages lost in the last hour, and an unknown number possibly lost in 15 s without a link",
  );
});

test.each([
  [
    { kind: "server missing", hop: "routes" },
    [{ about: "its other servers", causes: ["no_link"], gapMillis: 10_000 }],
  ],
  [{ kind: "edge missing" }, [{ about: "leaf nodes", causes: ["no_link"], gapMillis: 10_000 }]],
  [{ kind: "server down", hop: "routes" }, []],
  [{ kind: "edge unstable" }, []],
] as const)("the problem %j leaves these unknown losses: %j", (problem, records) => {
  expect(after([[problem], [problem], [problem], []]).log.all).toMatchObject(records);
});

test.each([
  ["disconnect", 1_500, undefined, true],
  ["disconnect", 4_000, undefined, false],
  ["crash", 0, undefined, false],
  ["closed", 0, 1, false],
] as const)(
  "three times %s for %d ms (%p messages) is a short interruption: %p",
  (cause, millis, messages, is) => {
    const { server, log } = after([]);
    for (let i = 0; i < 3; i++) {
      server.now += 10_000;
      const at = server.now;
      log.add({ about: "west", cause, at, gapSince: at - millis, ...(messages && { messages }) });
    }
    const losses = lossesOfRegions(server.core, log.recent);
    expect(losses.map(isBrief)).toEqual([is]);
    const status = { server_name: "gw-1", version: "1", now: "", regions: [], problems: [], losses };
    expect(routerLines(status as unknown as Statusz, 80, false)[1]!.includes("in the last hour")).toBe(!is);
  },
);

test("a problem that only one check finds is not recorded, and neither are other kinds of problem", () => {
  const other = { kind: "imports unknown" };
  expect(after([[SPLIT, other], [REFUSED, other], [other]]).log.all).toEqual([]);
});
