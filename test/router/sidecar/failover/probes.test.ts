// How often a server with a thousand accounts checks its connections to the cluster.

import { expect, test } from "bun:test";
import { NO_LINK } from "../../../../src/connection/session/session-link.ts";
import { Cluster } from "../../../../src/router/sidecar/failover/cluster.ts";
import { Election } from "../../../../src/router/sidecar/failover/election.ts";
import type { Hub } from "../../../../src/router/sidecar/failover/hub.ts";

test("few PINGs are sent while all are answered, and a lost hub is noticed in all accounts soon", () => {
  const election = new Election("A/1", 0);
  election.role = "active";
  const cluster = new Cluster(election, () => {});
  let [now, pings, lost] = [0, 0, ""];
  const egress = { sentBytes: 0, bytesBeforeLines: 0, pendingBytes: 0 };
  const entry = { stallMillis: 0 };
  for (let i = 0; i < 1_000; i++) {
    const serverId = i < 500 ? "one" : "two";
    const session = {
      peer: { serverId },
      ready: true,
      lastActivity: 0,
      isChecking: false,
      egress,
      entry,
      check,
      link: NO_LINK,
    };
    function check(): void {
      pings++;
      session.isChecking = serverId === lost;
    }
    cluster.add({ session } as unknown as Hub, now);
  }
  const pass = (millis: number): void => {
    for (const until = now + millis; now < until; now += 100) {
      cluster.advanceTimers(100, now);
      cluster.send(now);
    }
  };
  pass(81_000);
  expect(pings / 81).toBeWithin(30, 40);
  lost = "two";
  pass(2_400);
  expect(cluster.responding).toHaveLength(500);
});
