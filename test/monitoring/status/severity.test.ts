// Findings whose severity depends on how long they have lasted.

import { expect, test } from "bun:test";
import { severityOf } from "../../../src/monitoring/status/problems/severity.ts";

/** Returns the severity when a finding is new, and after two checks have found it. */
function severitiesOf(kind: string, isFirstAttempt = false) {
  return [null, 5_000].map((lastedMillis) =>
    severityOf(kind, { isAtStandby: false, isAboutActive: false, isFirstAttempt, lastedMillis }),
  );
}

test("equal JetStream domains are a problem only once two checks have found them", () => {
  expect(severitiesOf("equal JetStream domains")).toEqual(["notice", "warning"]);
});

test("a region is down at once after a failure, and during the first dial only if that lasts", () => {
  expect(severitiesOf("region down")).toEqual(["critical", "critical"]);
  expect(severitiesOf("region down", true)).toEqual(["notice", "critical"]);
});
