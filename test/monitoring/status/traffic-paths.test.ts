// What the slow path, the fast path and the traffic classes report to the traffic meter.

import { describe, expect, test } from "bun:test";
import { complete, start } from "../../support/test-server.ts";
import { maps, traffic } from "../../support/traffic.ts";
import { CountingServer } from "./traffic-support.ts";

const DENY = [{ name: "rule", permission: { allow: null, deny: ["secret.>"] } }];
const RULES = { others: { in: DENY, out: DENY, accounts: null, accountsName: "" }, remotes: new Map() };

/** A client, and a region B that wants `orders.>`. */
function box(fastPath: boolean, backlogBytesMax = 64 << 20) {
  const mappings = [traffic("$G", { mappings: [maps("old.*", ["orders.$1", 100])] })];
  const server = new CountingServer({
    fastPath,
    backlogBytesMax,
    gateway: { rules: RULES },
    traffic: mappings,
  });
  const region = server.outbound("B", { gateway_iom: true });
  region.send(start("B", "$G"), "RS+ $G orders.>", complete("B", "$G"));
  return { server, region, client: server.client() };
}

const lines = (count: number, lineOf: (at: number) => string) =>
  Array.from({ length: count }, (_, at) => `${lineOf(at)} 5\r\nhello\r\n`).join("");

const rowsOf = (server: CountingServer) =>
  server.messages({}, ({ direction, verdict, pattern }) => `${direction} ${verdict} ${pattern}`);

describe.each([
  ["slow", false],
  ["fast", true],
])("the %s path", (_name, fastPath) => {
  test("counts what is sent, mapped, denied and not wanted", () => {
    const { server, client } = box(fastPath);
    for (const subject of ["orders", "old", "secret", "clicks"])
      client.sendRaw(lines(200, (at) => `PUB ${subject}.${at % 4}`));
    expect(rowsOf(server)).toEqual({ "outbound sent orders.*": 400, "outbound denied secret.*": 200 });
    expect(server.report().links).toMatchObject([
      { region: "B", sent: { bytes: 2_000 }, interest_saved: { messages: 200, bytes: 1_000 } },
    ]);
    expect((server.core.fastPath?.messages ?? 0) > 700).toBe(fastPath);
  });

  test("counts what is received and denied", () => {
    const { server, client } = box(fastPath);
    client.send("SUB > 1");
    const inbound = server.inbound("B", { gateway_iom: true });
    for (const subject of ["orders", "secret"])
      inbound.sendRaw(lines(200, (at) => `RMSG $G ${subject}.${at % 4}`));
    expect(rowsOf(server)).toEqual({
      "inbound sent orders.*": 200,
      "inbound denied secret.*": 200,
    });
  });

  test("counts a region with two sidecars once, and no saving for its standby", () => {
    const server = new CountingServer({ fastPath, gateway: { rules: RULES } });
    for (const [name, interest] of [
      ["B/1", []],
      ["B/2", ["RS+ $G orders"]],
    ] as const)
      server.outbound(name, { gateway_iom: true }).send(start(name, "$G"), ...interest, complete(name, "$G"));
    expect(server.core.outbounds).toHaveLength(2);
    const client = server.client();
    for (const subject of ["orders", "secret.x", "clicks"]) client.sendRaw(lines(50, () => `PUB ${subject}`));
    const [sent, denied, interest_saved] = [{ messages: 50 }, { messages: 50 }, { messages: 50 }];
    expect(server.report().links).toMatchObject([{ region: "B", sent, denied, interest_saved }]);
  });
});

test("the messages of both sidecars of a region are in one row", () => {
  const server = new CountingServer();
  for (const name of ["B/1", "B/2"]) server.inbound(name).sendRaw(lines(10, () => "RMSG $G orders"));
  expect(rowsOf(server)).toEqual({ "inbound sent orders": 20 });
});

test("a message that an allow list denies for its reply is counted under its subject", () => {
  const allow = [{ name: "rule", permission: { allow: ["orders.>"], deny: [] } }];
  const rules = { ...RULES, others: { ...RULES.others, in: allow } };
  const server = new CountingServer({ gateway: { rules } });
  server.inbound("B").sendRaw(lines(1, () => "RMSG $G orders.new payments.send"));
  expect(rowsOf(server)).toEqual({ "inbound denied orders.new": 1 });
});

test("what a congested link drops is not counted as sent", () => {
  const { server, region, client } = box(true, 256 * 1024);
  region.readableBytes = 0;
  for (let round = 0; round < 10; round++) {
    client.sendRaw(lines(1_000, (at) => `PUB orders.${at}`));
    server.wait(100);
  }
  const { dropped } = server.report().totals;
  const lost = region.session.egress.queue!.drops.losses.messages;
  expect([lost > 5_000, dropped]).toEqual([true, { messages: lost, bytes: 5 * lost, rows: 1 }]);
  region.disconnect();
  const all = region.session.egress.queue!.drops.losses.messages;
  expect(all).toBeGreaterThan(lost);
  expect(rowsOf(server)["outbound dropped orders.*"]).toBe(all);
  expect(server.report().totals.sent.messages).toBe(10_000 - all);
});

test("what a new rule removes from the traffic classes is counted as denied, not as sent", () => {
  const { server, region, client } = box(true);
  region.readableBytes = 0;
  client.sendRaw(lines(10_000, (at) => `PUB orders.${at}`));
  server.advance(10_000);
  const deny = [{ name: "rule", permission: { allow: null, deny: ["orders.>"] } }];
  const { options } = server.core;
  const rules = { ...RULES, others: { ...RULES.others, out: deny } };
  server.core.reconfigure({ ...options, gateway: { ...options.gateway!, rules } });
  const { deniedMessages } = region.session.egress.queue!.drops;
  const { sent, denied } = server.report().totals;
  expect(deniedMessages).toBeGreaterThan(5_000);
  expect([sent.messages, denied.messages]).toEqual([10_000 - deniedMessages, deniedMessages]);
});

test("sampling a million messages estimates a 1 % subject to within 10 %, and counts every denied message", () => {
  const { server, region, client } = box(true);
  const batch = lines(2_000, (at) => (at % 100 === 0 ? "PUB orders.rare" : `PUB orders.bulk.${at % 10}`));
  const bytes = Buffer.from(batch + lines(1, () => "PUB secret.x"));
  for (let round = 0; round < 500; round++) {
    client.sendRaw(bytes);
    region.receivedRaw();
  }
  const rows = rowsOf(server);
  const rare = rows["outbound sent orders.rare"]!;
  expect([Math.abs(rare - 10_000) < 1_000, rare === 10_000]).toEqual([true, false]);
  expect(rows["outbound denied secret.x"]).toBe(500);
});
