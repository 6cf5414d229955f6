// What the status concludes from the responses of all servers.

import { expect, test } from "bun:test";
import { superClusterLines } from "../../../src/cli/status-tables.ts";
import { findingsOfSuperCluster } from "../../../src/monitoring/super-cluster/findings.ts";
import { readLedgers } from "../../../src/monitoring/super-cluster/ledgers.ts";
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

const SECOND = { region: "east", name: "east-2", address: "east-2:7222" };
const ANSWERING = { ...east({}), ...SECOND };
const DOWN = { ...SECOND, failure: "connection refused", isSilent: false };

test.each([
  ["answers", ANSWERING, {}, "0 messages lost, 0 unconfirmed", "0"],
  ["is down", DOWN, {}, "unknown losses at 1 server", "?"],
  ["is silent", { ...DOWN, isSilent: true }, {}, "unknown losses at 1 server", "?"],
  [
    "has crashed before",
    ANSWERING,
    { unknown_loss_incidents: { "": 1 } },
    "unknown losses in 1 incident",
    "?",
  ],
  [
    "is down after a loss",
    DOWN,
    { lost_messages: { west: 7 } },
    "7 messages lost, unknown losses at 1 server",
    "≥7",
  ],
])("status shows 0 only for losses that are known, when a tunnel %s", (_, second, counts, total, cell) => {
  const month = "2026-12";
  const members = new Map<string, Member<Status>[]>([
    ["east", [east({}), second]],
    ["west", [{ ...east({}), region: "west", name: "west-1" }]],
  ]);
  const ledgers = readLedgers([
    { id: "e", region: "east", server: "east-2", month, wire: { west: 1 }, ...counts },
    { id: "w", region: "west", server: "west-1", month, wire: { east: 1 } },
  ]);
  const head = { now: "", server_name: "east-1", region: "east", version: "1", month, problems: [] };
  const lines = superClusterLines(
    { ...head, ...totalsOfSuperCluster(members, ledgers, month, () => 0) },
    80,
    true,
  );
  expect(lines).toContain(`all time: ${total}`);
  const lostIn = (row: RegExp) =>
    lines
      .find((line) => row.test(line))!
      .split(" ")
      .at(-1);
  expect([/^east → west/, /^east +east-2/, /^west → east/].map(lostIn)).toEqual([cell, cell, "0"]);
});
