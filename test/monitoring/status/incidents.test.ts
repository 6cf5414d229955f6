// What becomes an incident at a server with gateways and at a tunnel, and what other regions learn of it.
// simulation/region/election.test.ts has the failures of sidecars.

import { describe, expect, test } from "bun:test";
import type { RemoteRuleOptions } from "../../../src/access/border/rules.ts";
import { SERVER_LINE_BYTES } from "../../../src/lib/limits.ts";
import { About } from "../../../src/monitoring/status/incidents/incident-log.ts";
import { Incidents } from "../../../src/monitoring/status/incidents/incidents.ts";
import { incidentsFor, lossesOfRegions } from "../../../src/monitoring/status/problems/region-losses.ts";
import { REPORT_FIELD, REPORT_INCIDENTS_MAX, REPORTS_FIELD } from "../../../src/protocol/report.ts";
import { watchLosses } from "../../simulation/incidents.ts";
import { TestServer, type TestServerOptions } from "../../support/test-server.ts";
import { message, Tunneled } from "../../tunnel/tunneled.ts";

/** Server A, connected in both directions to region B. */
function linked(options: TestServerOptions = {}) {
  const server = new TestServer(options);
  const incidents = new Incidents(server.core);
  const [outbound, inbound] = [server.outbound("B"), server.inbound("B")];
  const after = (seconds: number) => {
    for (let i = 0; i < seconds; i++) {
      server.wait(1_000);
      incidents.check();
    }
    return incidents.log.all;
  };
  after(1);
  return { server, incidents, outbound, inbound, after };
}

describe("a server with gateways", () => {
  test("counts each invalid or oversized message of a region once", () => {
    const { inbound, after } = linked();
    inbound.send("RMSG ACC a\rb 0", "", `RMSG ACC ${"x".repeat(SERVER_LINE_BYTES)} 0`, "");
    const causes = expect.arrayContaining(["too_large", "invalid"]);
    expect(after(3)).toMatchObject([{ about: "B", causes, lost: 2, isUncounted: false }]);
  });

  test("has no incident for a denied message, or an invalid one that a client is told of", () => {
    const rules = { others: { accounts: new Map() } as unknown as RemoteRuleOptions, remotes: new Map() };
    const { server, inbound, after } = linked({ gateway: { rules } });
    server.client({ user: "a", pass: "a" }).send("SUB x 1", "PUB a\rb 0", "");
    inbound.send("RMSG ACC x 0", "");
    expect(after(3)).toEqual([]);
  });

  test("records a slow client", () => {
    const { server, after } = linked({ client: { pendingMax: 1_000 } });
    const slow = server.client({ user: "a", pass: "a" });
    slow.send("SUB x 1");
    slow.readableBytes = 0;
    const sender = server.client({ user: "a", pass: "a" });
    for (let i = 0; i < 9; i++) sender.send("PUB x 900", "x".repeat(900));
    expect(after(12)).toMatchObject([{ about: About.Clients, causes: ["slow_consumer"], accounts: ["ACC"] }]);
  });

  test("records the time without a link, which ends when the region is back", () => {
    const { server, outbound, after } = linked();
    outbound.disconnect();
    after(4);
    server.outbound("B");
    const causes = ["disconnect", "no_link"];
    expect(after(5)).toMatchObject([{ about: "B", causes, lost: 0, isUncounted: true, gapMillis: 5_000 }]);
  });

  test("records a nats-server that dials again, and not one that has restarted", () => {
    const { server, inbound, after } = linked();
    inbound.disconnect();
    const restarted = server.inbound("B", { server_id: "NEW" });
    expect(after(2)).toEqual([]);
    restarted.disconnect();
    server.wait(300);
    server.inbound("B", { server_id: "NEW" });
    expect(after(1)).toMatchObject([{ about: "B", causes: ["disconnect"], gapMillis: 300 }]);
  });

  test.each([
    ["none", false, []],
    ["shared", true, []],
    ["shared", false, [{ causes: ["crash"], gapMillis: 0 }]],
    ["sole", true, [{ causes: ["stop"], gapMillis: 9_000 }]],
    ["sole", false, [{ causes: ["crash"], gapMillis: 9_000 }]],
  ] as const)("whose previous process had the duty %s, stopped: %p", (duty, hasStopped, records) => {
    const { server, incidents } = linked();
    incidents.restarted({ duty, hasStopped, aliveAt: server.core.startedAt - 9_000 });
    expect(incidents.log.all).toMatchObject([...records]);
  });

  test.each<[string, Required<TestServerOptions>["leaf"], number]>([
    ["a sidecar's cluster", { remotes: [{}] }, 1],
    ["edge servers", {}, 1],
    ["no other server", null, 0],
  ])("records a clean stop only if something goes on publishing: %s", (_, leaf, count) => {
    const { server, incidents } = linked({ leaf });
    incidents.restarted({ duty: "sole", hasStopped: true, aliveAt: server.core.startedAt - 9_000 });
    expect(incidents.log.all).toHaveLength(count);
  });

  test("shares its duty with the other servers of its cluster", () => {
    const { server, incidents } = linked({ route: {} });
    const alone = incidents.duty;
    server.route("M");
    expect([alone, incidents.duty]).toEqual(["sole", "shared"]);
  });
});

describe("reports", () => {
  test("tell a region under rules only of its own link and of outages, in the accounts that it shares", () => {
    const others = { accounts: new Map([["ACC", {}]]) } as unknown as RemoteRuleOptions;
    const { core, now: at } = new TestServer({ gateway: { rules: { others, remotes: new Map() } } });
    const { log } = new Incidents(core);
    const accounts = ["ACC", "SECRET"];
    for (const about of ["B", "C", About.Leafs, About.Own])
      log.add({ about, cause: "closed", at, messages: 7, accounts });
    expect(incidentsFor(core, log, "B")).toMatchObject([{ about: "B", lost: 7, accounts: ["ACC"] }]);
    log.add({ about: About.Own, cause: "failover", at });
    expect(incidentsFor(core, log, "B")[1]).toMatchObject({ about: "", lost: 0, accounts: ["ACC"] });
  });

  test("of a hostile region are bounded and printable, and are attributed to that region", () => {
    const server = new TestServer();
    const peer = server.outbound("B", { [REPORTS_FIELD]: true });
    const evil = {
      about: "\x1b[2J".repeat(99),
      start: 2 ** 53 - 1,
      end: 2 ** 52,
      causes: ["\n"],
      lost: -1,
    };
    peer.send(
      `INFO ${JSON.stringify({ [REPORT_FIELD]: { incidents: [null, 7, ...Array(30).fill(evil)] } })}`,
    );
    const losses = lossesOfRegions(server.core, []);
    expect(losses.length).toBe(REPORT_INCIDENTS_MAX - 2);
    expect(losses[0]).toMatchObject({ region: "B", reported: true, causes: ["\\u000a"], lost_messages: 0 });
    expect(losses[0]!.about).toMatch(/^[ -~]{127}…$/);
  });
});

describe("a tunnel", () => {
  function tunneled() {
    const world = new Tunneled();
    const [east, west] = [watchLosses(world.east).log, watchLosses(world.west).log];
    const ends = world.connect();
    ends.dialer.send(message("APP x"));
    world.pass(2_000);
    return { world, east, west, ...ends };
  }

  test("records no incident when a nats-server stops, but records one if it only dials again", () => {
    const { world, east, west, dialer } = tunneled();
    dialer.end.end();
    world.pass(3_000);
    expect([east.all, west.all]).toEqual([[], []]);
    world.connect();
    world.pass(1_000);
    expect(east.all).toMatchObject([{ about: "west", causes: ["disconnect"], isUncounted: true }]);
    expect(east.all[0]!.gapMillis).toBeWithin(2_900, 3_100);
  });

  test("records no incident for an outage that its link survives, but records a longer outage", () => {
    const { world, east, dialer } = tunneled();
    world.network.partition(world.wan, 5_000);
    world.pass(9_000);
    expect(east.all).toEqual([]);
    world.network.partition(world.wan, 55_000);
    world.pass(100);
    dialer.send(message("APP x").repeat(40));
    world.pass(31_000);
    expect(dialer.isClosed).toBe(true);
    world.connect();
    world.pass(34_000);
    expect(east.all).toMatchObject([{ about: "west", lost: 40, isUncounted: true }]);
    expect(east.all[0]!.gapMillis).toBeWithin(53_000, 58_000);
  });

  test("counts the messages that still wait when a connection closes, except the servers' own", () => {
    const { world, east, dialer } = tunneled();
    world.network.partition(world.wan, 55_000);
    world.pass(100);
    dialer.send(message("APP x").repeat(3) + message("SYS $SYS.SERVER.A.STATSZ").repeat(5));
    world.pass(31_000);
    expect(east.all).toMatchObject([{ lost: 3, accounts: ["APP"] }]);
  });

  test("records its own stop, which closes the connections of nats-servers", () => {
    const { world, east } = tunneled();
    world.east.core.stop();
    world.east.driver.turn();
    world.pass(500);
    expect(east.all).toMatchObject([{ about: "west", causes: ["stop"], lost: 0, isUncounted: true }]);
  });
});
