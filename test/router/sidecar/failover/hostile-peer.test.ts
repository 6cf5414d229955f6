// The election's assertions hold whatever other servers claim, and whenever their claims arrive.

import { expect, test } from "bun:test";
import { Election } from "../../../../src/router/sidecar/failover/election.ts";
import type { Heartbeat } from "../../../../src/router/sidecar/failover/heartbeat.ts";
import { seededInteger } from "../../../lab/seed.ts";

const pick = <const T>(...items: T[]): T => items[seededInteger(items.length)]!;
const anyFlag = () => pick(false, true);
const anyName = () => pick("A/1", "A/1", "A/1", "A/3");
const anyTerm = () => pick(0, 1, 2, Number.MAX_SAFE_INTEGER);
const anyTime = (now: number) => pick(now, now, now - 1_500, 0, -Number.MAX_VALUE, Number.MAX_VALUE);
const anyReach = () => ({
  reaches: pick([], ["B"]),
  missing: pick([], ["B"]),
  accountsUp: pick(0, 1, 1, Number.MAX_SAFE_INTEGER),
  accountsDown: pick(0, 1),
});
const LOGIN = { name: "other", cluster: "A/1(x)" };

function anyHeartbeat(now: number): Heartbeat {
  return {
    ...LOGIN,
    ...anyReach(),
    role: pick("candidate", "standby", "active"),
    term: anyTerm(),
    cause: pick("start", "gone", "degraded", "stop"),
    peer: pick("A/2", "A/2", "", "A/3", null),
    isYielding: anyFlag(),
    rules: "",
    key: pick("one", "two"),
    time: anyTime(now),
    echo: pick(now, anyTime(now), null),
  };
}

function giveAnyInput(election: Election, now: number): void {
  const input = pick("heartbeat", "heartbeat", "presence", "probe read", "yield");
  if (input === "heartbeat") election.onHeartbeat(anyName(), anyHeartbeat(now), now);
  else if (input === "probe read") election.onProbeRead();
  else if (input === "yield") election.yield("stop", anyReach(), now);
  else {
    const term = pick(null, anyTerm());
    const presence = { ...LOGIN, hub: "hub", term, regions: [], nonce: "n", repliesTo: "" };
    election.onPresence(
      { gateway: anyName(), presence, isAuthentic: anyFlag(), at: now - pick(0, 900) },
      now,
    );
  }
}

test("no heartbeats, probes, yields or stalls break an invariant of the election", () => {
  const events = new Set<string | null>();
  for (let run = 0; run < 200; run++) {
    const election = new Election("A/2", 0);
    for (let now = 0; now < 20_000; now += pick(0, 100, 200, 200, 200, 2_500)) {
      for (let inputs = seededInteger(4); inputs > 0; inputs--) giveAnyInput(election, now);
      const event = election.step({
        now,
        readUntil: now,
        reach: anyReach(),
        lastingReach: anyReach(),
        isForwarding: anyFlag(),
        isDraining: anyFlag(),
        loginsAdvancedAt: 0,
        downAccounts: () => ["APP"],
        isPresenceGone: anyFlag,
        hasPresence: anyFlag,
      });
      events.add(event);
    }
  }
  expect(events).toEqual(new Set([null, "superseded", "noLeader", "uncertain", "yielded"]));
});
