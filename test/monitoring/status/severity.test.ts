// Findings whose severity depends on how long they have lasted.

import { expect, test } from "bun:test";
import { severityOf } from "../../../src/monitoring/status/problems/severity.ts";

/** Returns the severity when a finding is new, and after two checks have found it. */
function severitiesOf(kind: string, code = "", isAtStandby = false) {
  return [null, 5_000].map((lastedMillis) =>
    severityOf(kind, { isAtStandby, isAboutActive: false, code, lastedMillis }),
  );
}

test("equal JetStream domains are a problem only once they have outlasted an upgrade's failovers", () => {
  expect(severitiesOf("equal JetStream domains")).toEqual(["notice", "notice"]);
  const lasting = { isAtStandby: false, isAboutActive: false, lastedMillis: 15_000 };
  expect(severityOf("equal JetStream domains", lasting)).toBe("warning");
});

test("a region is down at once after a failure, and during the first dial only if that lasts", () => {
  expect(severitiesOf("region down")).toEqual(["critical", "critical"]);
  expect(severitiesOf("region down", "Not Connected Yet")).toEqual(["notice", "critical"]);
});

test("a connection that a sidecar opens again for its new role is down only if that lasts", () => {
  expect(severitiesOf("account down", "Standby")).toEqual(["notice", "critical"]);
});

test("a standby gets the time of a rollout to connect, unless its path is broken", () => {
  expect(severitiesOf("region down", "Dial Failed", true)).toEqual(["notice", "notice"]);
  for (const code of ["Slow Consumer (Write Deadline)", "Stale Connection", "TLS Handshake Failure"])
    expect(severitiesOf("region down", code, true)).toEqual(["warning", "warning"]);
});
