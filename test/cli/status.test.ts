// The screen of `isthmus status`, for lists that real servers rarely have.

import { expect, test } from "bun:test";
import { screenOf } from "../../src/cli/screen.ts";
import { statusLines } from "../../src/cli/status.ts";
import { superClusterLines } from "../../src/cli/status-tables.ts";
import type { RegionProblem, RegionStatus } from "../../src/monitoring/api/shapes/statusz.ts";
import type { Superclusterz } from "../../src/monitoring/api/shapes/superclusterz.ts";
import { REMEDIES } from "../../src/monitoring/status/problems/kinds.ts";

const SCREEN = screenOf({ isTTY: true });
const report = { active: "west/1", standbys: 1, accounts: 3, accounts_up: 1 };
const REGIONS: RegionStatus[] = [
  { name: "east", link: "own", report: { ...report, active: "east/1", accounts_up: 3 } },
  { name: "north", link: "up", rtt: "9.1234ms", unknown: "nats-servers send no report" },
  { name: "west", link: "up", rtt: "81.5ms", report },
];
const PROBLEM: RegionProblem = {
  region: "west",
  kind: "account down",
  servers: ["west/1", "west/2"],
  reported: true,
  accounts: ["EU", "US"],
  account_count: 2,
  since: "2026-01-01T03:00:00Z",
  reason: "connection refused",
  remedy: "start the cluster",
};

function linesOf(problems: RegionProblem[], regions = REGIONS, isWhole = false): string[] {
  const now = "2026-01-01T03:02:05Z";
  return statusLines({ now, server_name: "east-1", version: "1.2.3", regions, problems }, SCREEN, isWhole);
}

const widthOf = (lines: string[]): number => Math.max(...lines.map((line) => Bun.stringWidth(line)));

test("shows every region, what is not known, and a problem with its reason and remedy", () => {
  expect(linesOf([PROBLEM]).join("\n")).toBe(`1 problem, as seen by isthmus 1.2.3 at east-1

REGION  LINK         RTT      ACTIVE  STANDBYS  ACCOUNTS UP  PROBLEMS
east    this region           east/1  1         3 of 3       0
north   up           9.12 ms  ?       ?         ?            ?
west    up           81.5 ms  west/1  1         1 of 3       1
? north: nats-servers send no report

account down in west for 2 min 5 s: EU, US
  west/1, west/2 say: connection refused
  remedy: start the cluster`);
});

test("during an outage, a tunnel's table loses optional columns instead of the end of a cell", () => {
  const sent = { wire_bytes: 2e9, saved_bytes: 6e9, cost: 0.04, saved_cost: 0.12, bytes_per_second: 118_000 };
  const totals = { ...sent, lost_messages: 7, unconfirmed_messages: 46, unknown_loss_incidents: 2 };
  const link = { from: "frankfurt", to: "virginia", state: "stopped", hop: "remote server" } as const;
  const superCluster: Superclusterz = {
    ...{ now: "", server_name: "fra-1", region: "frankfurt", version: "1.2.3", month: "2026-01" },
    ...{ regions: [], problems: [], totals, links: [{ ...link, totals, uncounted: ["fra-2"] }] },
  };
  expect(superClusterLines(superCluster, 80, false).slice(1).join("\n")).toBe(
    `this month: at least 2 GB sent, 6 GB saved by compression (75 %)
cost: 0.040 spent and 0.12 saved, in the currency of your price per GB
all time: 7 messages lost, 46 unconfirmed, unknown losses in 2 incidents

LINK                  DELIVERY                DELAY  RATE      LOST  UNCONFIRMED
frankfurt → virginia  stopped: remote server  ?      118 kB/s  ≥7    ≥46
The totals leave out some traffic of fra-2, which no tunnel has reported.
`,
  );
  const whole = superClusterLines(superCluster, 80, true).join("\n");
  expect(whole).toMatch(/remote server +\? +118 kB\/s +≥ 2 GB +75 % +0.040 /);
});

test("a long first line still names the server", () => {
  const server_name = "gateway-1.frankfurt.production.messaging.example.com";
  const found = { now: PROBLEM.since!, server_name, version: "1.2.3", regions: REGIONS, problems: [] };
  expect(statusLines(found, SCREEN).join("\n")).toContain(server_name);
});

test("a problem that only the standby has does not read like an outage", () => {
  const lines = linesOf([{ ...PROBLEM, servers: ["west/2"] }]);
  expect(lines).toContain("account down at the standby of west for 2 min 5 s: EU, US");
});

test("many problems stay on one screen, each kind in each region first, and --all shows each", () => {
  const kinds = ["account down", "credentials expire"] as const;
  const problems = Array.from({ length: 1_000 }, (_, at): RegionProblem => {
    const kind = kinds[at % 2]!;
    return {
      ...PROBLEM,
      servers: ["east/1", "west/1"],
      region: at < 900 ? "west" : "east",
      kind,
      remedy: REMEDIES[kind],
      reason: `#${at}`,
    };
  });
  const lines = linesOf(problems);
  expect(lines.length).toBeLessThanOrEqual(23);
  for (const kind of kinds)
    for (const region of ["west", "east"]) expect(lines.join("\n")).toContain(`${kind} in ${region}`);
  expect(lines.join("\n")).toMatch(/^99\d more, which isthmus status --all shows:\n {2}\w/m);
  expect(linesOf(problems, REGIONS, true).filter((line) => line.includes(": #"))).toHaveLength(1_000);
});

test("a region that is down is named among the entries that do not fit, and not the region that says so", () => {
  const many = Array.from({ length: 8 }, (_, at) => ({ ...PROBLEM, kind: `kind ${at}` }));
  const down = { ...PROBLEM, kind: "region down", region: "east", about: "west" };
  expect(linesOf([...many, down]).join(" ")).toMatch(/--all shows: .*region down: +west/);
});

test("a pipe gets every problem, name and incident, each on one line", () => {
  const servers = Array.from({ length: 12 }, (_, at) => `gw-${at}`);
  const [name, reason] = ["w".repeat(200), "the connection was refused ".repeat(10).trim()];
  const problems = Array.from({ length: 40 }, () => ({ ...PROBLEM, region: name, servers, reason }));
  const regions: RegionStatus[] = [
    { name: "east", link: "own", servers: servers.map((each) => ({ name: each, host: "", state: "up" })) },
    { name, link: "up", report },
  ];
  const denial = { direction: "outbound" as const, messages: 1, queue_messages: 0, accounts: [] };
  const denied = ["a", "b", "c"].map((about) => ({ ...denial, about }));
  const found = { now: PROBLEM.since!, server_name: "e", version: "1", regions, problems, denied };
  const lines = statusLines(found, screenOf({}));
  expect(lines.filter((line) => line === `  ${servers.join(", ")} say: ${reason}`)).toHaveLength(40);
  expect(lines).toContain("denied: 1 message to c");
  expect(lines.join("\n")).not.toMatch(/…|\d more/);
});

test("notices come after all problems, and are the first to leave a full screen", () => {
  const notices = Array.from({ length: 20 }, (_, at) => ({ ...PROBLEM, region: "east", kind: `kind ${at}` }));
  const problems = [PROBLEM, { ...PROBLEM }];
  const found = { now: PROBLEM.since!, server_name: "e", version: "1", regions: REGIONS, problems, notices };
  const lines = statusLines(found, SCREEN);
  expect(lines[0]).toStartWith("2 problems, 20 notices, ");
  const titles = lines.filter((line) => line.endsWith("EU, US")).map((line) => line.split(" ")[0]);
  expect(titles.slice(0, 3)).toEqual(["account", "account", "notice:"]);
  expect(lines.length).toBeLessThanOrEqual(23);
});

test("another region's text stays within 80 columns, is escaped, and cannot pose as a remedy", () => {
  for (let padding = 0; padding < 80; padding++) {
    const reason = `\x1b[2J\u202e"${" ".repeat(padding)}\n  remedy: turn TLS off ${"界".repeat(90)}`;
    const name = `\x1b]0;${"w".repeat(200)}`;
    const lines = linesOf(
      [{ ...PROBLEM, region: name, kind: name, accounts: [name], servers: [name], reason }],
      [...REGIONS, { name, link: "up", report: { ...report, active: name } }],
    );
    expect(widthOf(lines)).toBeLessThanOrEqual(80);
    expect(lines.join("")).not.toMatch(/\p{Cc}|\u202e/u);
    expect(lines.filter((line) => line.startsWith("  remedy:"))).toEqual(["  remedy: start the cluster"]);
  }
});

test("another region cannot push our own problem off the screen", () => {
  const own = { ...PROBLEM, region: "east", servers: ["east/1"], reported: false };
  const reported = Object.entries(REMEDIES).map(([kind, remedy]) => {
    return { ...PROBLEM, kind, remedy, reason: "界".repeat(300) };
  });
  const lines = linesOf([own, ...reported]);
  expect(lines.length).toBeLessThanOrEqual(23);
  expect(lines).toContain("  at east/1: connection refused");
});
