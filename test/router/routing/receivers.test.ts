// The table of who gets what from which sender: the guide shows it, and a server does what it says.

import { expect, test } from "bun:test";
import { COLUMNS, RECEIVERS, type Receivers } from "../../../src/router/inter-server/receivers.ts";
import { readPage } from "../../lab/page.ts";
import { complete, start, TestServer } from "../../support/test-server.ts";

const SENDERS: Record<keyof typeof RECEIVERS, string> = {
  client: "client",
  spoke: "spoke",
  isolatedSpoke: "isolated spoke",
  hub: "hub",
  isolatedHub: "isolated hub",
  route: "route",
  region: "region",
};

const HEADINGS: Record<keyof typeof COLUMNS, string> = {
  local: "client",
  spoke: "spoke",
  hub: "hub",
  route: "client behind a route",
  routedLeaf: "leaf node behind a route",
  region: "region",
  service: "service import",
  hubImport: "hub of an importing account",
};

function cellOf({ messages, interest }: Receivers, column: number): string {
  if ((messages & column) === 0) return "no";
  return (interest & column) === 0 ? "hidden" : "yes";
}

test("the table of receivers in the documentation matches the code", () => {
  const columns = Object.keys(COLUMNS) as (keyof typeof COLUMNS)[];
  const head = ["from ↓ to →", ...columns.map((name) => HEADINGS[name])];
  const rows = Object.entries(RECEIVERS).map(([sender, row]) => [
    SENDERS[sender as keyof typeof RECEIVERS],
    ...columns.map((name) => cellOf(row, COLUMNS[name])),
  ]);
  const printed = [head, head.map(() => "---"), ...rows]
    .map((cells) => `| ${cells.join(" | ")} |`)
    .join("\n");
  const guide = readPage("docs/develop/receivers.md");
  expect(guide.split("\n\n").find((paragraph) => paragraph.startsWith(`| ${head[0]}`))).toBe(printed);
});

test("messages from leaf nodes and from clients have the same receivers, so they can share a cache", () => {
  const { client, spoke, isolatedSpoke, hub, isolatedHub } = RECEIVERS;
  for (const { messages } of [spoke, isolatedSpoke, hub, isolatedHub]) expect(messages).toBe(client.messages);
});

test.each([
  ["spoke", (server: TestServer) => server.spoke("FROM"), "LMSG"],
  ["isolatedSpoke", (server: TestServer) => server.spoke("FROM", { isolate: true }), "LMSG"],
  ["route", (server: TestServer) => server.route("FROM"), "RMSG $G"],
  ["region", (server: TestServer) => server.inbound("C", { gateway_iom: true }), "RMSG $G"],
] as const)("interest and messages follow the row %s of the table of receivers", (sender, connect, verb) => {
  const server = new TestServer({ route: {}, leaf: {} });
  const from = connect(server);
  const region = server.outbound("B", { gateway_iom: true });
  region.send(start("B", "$G"), complete("B", "$G"));
  const route = server.route("TO");
  for (const [column, to, subscription] of [
    ["local", server.client(), "SUB to.local 1"],
    ["spoke", server.spoke("TO"), "LS+ to.spoke"],
    ["route", route, "RS+ $G to.route"],
    ["routedLeaf", route, "LS+ EDGE $G to.routedLeaf"],
    ["region", region, "RS+ $G to.region"],
  ] as const) {
    to.send(subscription);
    const hasInterest = from.receivedRaw().includes(`to.${column}`);
    from.send(`${verb} to.${column} 5`, "hello");
    const cell = cellOf(RECEIVERS[sender], COLUMNS[column]);
    expect([column, hasInterest, to.received().includes("hello")]).toEqual([
      column,
      cell === "yes",
      cell !== "no",
    ]);
  }
});
