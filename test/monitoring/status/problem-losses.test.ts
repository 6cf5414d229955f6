// Problems under which messages stay in the cluster are remembered after their end.

import { expect, test } from "bun:test";
import { lossSummary } from "../../../src/monitoring/api/losses.ts";
import type { Problem } from "../../../src/monitoring/api/shapes/servers.ts";
import { IncidentLog } from "../../../src/monitoring/status/incidents/incident-log.ts";
import { ProblemLosses } from "../../../src/monitoring/status/incidents/problem-losses.ts";
import { lossesOfRegions } from "../../../src/monitoring/status/problems/region-losses.ts";
import { TestServer } from "../../support/test-server.ts";

/** Returns the log after a check every five seconds. */
function after(checks: readonly Partial<Problem>[][]) {
  const server = new TestServer();
  const log = new IncidentLog(server.core.environment.clock, "east/1");
  const losses = new ProblemLosses(log);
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

test("a problem that only one check finds is not recorded, and neither are other kinds of problem", () => {
  const other = { kind: "imports unknown" };
  expect(after([[SPLIT, other], [REFUSED, other], [other]]).log.all).toEqual([]);
});
