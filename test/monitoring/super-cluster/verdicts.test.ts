// What the status concludes from the responses of all servers.

import { expect, test } from "bun:test";
import { findingsOfSuperCluster } from "../../../src/monitoring/super-cluster/findings.ts";
import { readStatus, type Status } from "../../../src/monitoring/super-cluster/responses.ts";
import type { Member } from "../../../src/monitoring/super-cluster/roster.ts";
import { totalsOfSuperCluster } from "../../../src/monitoring/super-cluster/totals.ts";

function east(fields: object): Member<Status> {
  return { region: "east", name: "east-1", address: "east-1:7222", response: readStatus(fields) };
}

test.each([
  ["beside its server", "2.15.4", "unknown"],
  ["on a host of its own", "", "in time"],
])("with one tunnel in time and one dead, each %s", (_, serverVersion, state) => {
  const dead = { region: "east", name: "east-2", address: "east-2:7222", failure: "closed", isSilent: false };
  const all = [east({ serverVersion, deliveries: [{ to: "west", state: "in time" }] }), dead];
  const { links } = totalsOfSuperCluster(new Map([["east", all]]), [], "2026-12", () => 0);
  expect(links[0]).toMatchObject({ from: "east", to: "west", state });
});

test("a link that has not come up yet is a problem", () => {
  const findings = [{ kind: "region down", about: "west", code: "Not Connected Yet", severity: "notice" }];
  const { problems } = findingsOfSuperCluster(new Map([["east", [east({ findings })]]]), 0);
  expect(problems).toMatchObject([{ kind: "region down", about: "west", critical: false }]);
});
