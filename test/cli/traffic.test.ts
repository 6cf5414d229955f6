// What `isthmus traffic` makes of the responses of servers: one screen, and sums.

import { afterEach, beforeEach, expect, test } from "bun:test";
import type { Trafficz } from "../../src/monitoring/api/shapes/trafficz.ts";
import { commandLine } from "../support/command-line.ts";
import { trafficzOf } from "../support/traffic-rows.ts";

/** Runs the command with one `--url` for each of these responses. */
async function traffic(responses: readonly Trafficz[], ...flags: string[]) {
  const fetch = ({ url }: Request) => Response.json(responses[Number(new URL(url).pathname.split("/")[1])]);
  await using server = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch });
  const urls = responses.flatMap((_, at) => ["--url", `${server.url}${at}`]);
  const { stdout, ...result } = await commandLine(["traffic", ...urls, ...flags]);
  return { ...result, stdout, lines: stdout.split("\n").slice(0, -1) };
}

// The tests themselves may run on a terminal or in a pipe.
const { isTTY, columns, rows } = process.stdout;
beforeEach(() => void Object.assign(process.stdout, { isTTY: false }));
afterEach(() => void Object.assign(process.stdout, { isTTY, columns, rows }));

const LONG = `${"very-long-".repeat(20)}.*`;
const CROWDED = trafficzOf("east-1", [
  ...Array.from({ length: 1_000 }, (_, i) => ({
    region: `region-${i % 20}`,
    account: `A${i}`,
    bytes: 1e6 + i,
  })),
  { pattern: LONG, bytes: 2e6 },
  { pattern: "secret.plan", verdict: "denied", bytes: 1 },
  { pattern: "logs.debug", verdict: "dropped", bytes: 2 },
]);

test("the head has each link's totals and savings, and the rows their share and cost", async () => {
  const { stdout } = await traffic([
    trafficzOf("east-1", [
      { direction: "inbound", pattern: "$JS.ACK.LOG.>", stream: "LOG", bytes: 40, share: 1 },
      { pattern: "orders.*.new", messages: 1_200, bytes: 240_000, share: 0.9995, cost: 0.0123 },
      { account: "", pattern: ">", bytes: 120, share: 0.0005, cost: 1e-9 },
    ]),
  ]);
  expect(stdout).toBe(`Traffic of the last 1 min at east-1
Costs are in the currency of your price per GB.
                                     ON THE               SAVED BY  SAVED BY
LINK       MESSAGES   BYTES  DENIED    WIRE      COST  COMPRESSION  INTEREST
from west         1    40 B       0
to west       1.2 k  240 kB       0    1 kB  0.000020         3 kB     500 B

LINK       ACCOUNT  SUBJECTS                    VERDICT  MESSAGES   BYTES    SHARE       COST
to west    SHOP     orders.*.new                sent        1.2 k  240 kB  100.0 %      0.012
to west             (other subjects)            sent            1   120 B   <0.1 %  <0.000001
from west  SHOP     $JS.ACK.LOG.> (stream LOG)  sent            1    40 B  100.0 %
`);
});

test("a pipe gets every row and link", async () => {
  const { lines, stdout } = await traffic([CROWDED]);
  expect(lines.filter((line) => / (sent|denied|dropped) /.test(line))).toHaveLength(1_003);
  expect(stdout).toContain(LONG);
  expect(stdout).not.toContain("more");
});

test("one denied and one dropped message are on the first screen, beside 1,000 larger rows", async () => {
  Object.assign(process.stdout, { isTTY: true, columns: 100, rows: 24 });
  const { lines, stdout } = await traffic([CROWDED]);
  expect(lines.length).toBeLessThan(24);
  expect(Math.max(...lines.map(({ length }) => length))).toBeLessThanOrEqual(100);
  expect(stdout).toMatch(/ A999 .*logs\.debug +dropped +1 .*secret\.plan +denied +1 /s);
  expect(lines).toContain("15 more links, which --all shows");
  expect(lines.at(-1)).toMatch(/^more rows, which --all shows: \d+ sent$/);
});

test("--all cuts nothing, and --limit and --sort apply to --json too", async () => {
  Object.assign(process.stdout, { isTTY: true, columns: 100, rows: 24 });
  const { lines, stdout } = await traffic([CROWDED], "--all");
  expect(lines.filter((line) => / (sent|denied|dropped) /.test(line))).toHaveLength(1_003);
  expect(stdout).toContain(LONG);
  const json = await traffic([CROWDED], "--json", "--limit", "2", "--sort", "account");
  expect(JSON.parse(json.stdout).rows).toMatchObject([{ account: "A0" }, { account: "A1" }]);
});

test("servers add up, each of them once", async () => {
  const one = trafficzOf("gw-1", [{ bytes: 100, cost: 1 }]);
  const rows = [{ bytes: 200, cost: 2 }, { verdict: "denied" } as const];
  const two = trafficzOf("gw-2", rows);
  expect(JSON.parse((await traffic([one, two, one], "--json")).stdout)).toMatchObject({
    links: [{ sent: { messages: 2, bytes: 300 }, wire_bytes: 2_000, interest_saved: { messages: 10 } }],
    totals: { sent: { rows: 1 }, denied: { rows: 1, messages: 1 } },
    rows: [
      { verdict: "sent", messages: 2, bytes: 300, share: 0.75, cost: 3 },
      { verdict: "denied", share: 0.25 },
    ],
  });
  expect((await traffic([one, two])).lines[0]).toBe("Traffic of the last 1 min at gw-1, gw-2");
});

test("a server that does not count is an error, also in a sum", async () => {
  const { exitCode, stderr } = await traffic([CROWDED, trafficzOf("east-2", [], { enabled: false })]);
  expect([exitCode, stderr]).toEqual([1, expect.stringContaining("/1: count_traffic is off")]);
});
