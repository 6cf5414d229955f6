// How often a server with a thousand accounts checks its connections to the cluster.

import { expect, test } from "bun:test";
import { Election } from "../../src/failover/election.ts";
import type { Sidecar } from "../../src/failover/failover.ts";
import { RegionHubs } from "../../src/failover/hubs.ts";
import type { HubSession } from "../../src/sessions/leaf/hub-session.ts";

test("few probes are sent while all are answered, and a lost hub is noticed in all accounts soon", () => {
  const election = new Election("A/1", 0);
  election.role = "active";
  const hubs = new RegionHubs({} as Sidecar, election, () => {});
  let [now, probes, lost] = [0, 0, ""];
  for (let i = 0; i < 1_000; i++) {
    const remoteServerId = i < 500 ? "one" : "two";
    const session = { remoteServerId, ready: true, lastActivity: 0, isProbing: false, probe };
    function probe(): void {
      probes++;
      session.isProbing = remoteServerId === lost;
    }
    hubs.add(session as unknown as HubSession, now);
  }
  const pass = (millis: number): void => {
    for (const until = now + millis; now < until; now += 100) {
      hubs.wait(100, now);
      hubs.probe(now);
    }
  };
  pass(21_000);
  expect(probes).toBeWithin(2_000, 2_500);
  lost = "two";
  pass(2_400);
  expect(hubs.answering).toHaveLength(500);
});
