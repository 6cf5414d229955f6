// What one region learns of the problems of another: /statusz, the metric and `isthmus explain`.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { type ExplanationLine, explanationOf } from "../../../src/monitoring/api/explanation.ts";
import type { Explainz } from "../../../src/monitoring/api/shapes/explainz.ts";
import type { Statusz } from "../../../src/monitoring/api/shapes/statusz.ts";
import { findingsOf } from "../../../src/monitoring/api/status.ts";
import { REPORT_FIELD, REPORT_NAMES_MAX, REPORT_PROBLEMS_MAX } from "../../../src/protocol/report.ts";
import { cut, gatewayCables } from "../../lab/faults/faults.ts";
import type { JsonObject, Member } from "../../lab/member.ts";
import { monitor } from "../../lab/monitoring/endpoints.ts";
import { guardProcesses } from "../../lab/process.ts";
import { RawAcceptor } from "../../lab/raw/raw-gateway.ts";
import { firedAlerts, PROMTOOL } from "../../lab/tools/promtool.ts";
import { descriptionOf, SMALLEST, withGateways, withLogin } from "../../lab/topology/sidecars.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(90_000);
guardProcesses();

const statusOf = (server: Member) => monitor<Statusz>(server, "/statusz");

function linesOf(status: Statusz): string[] {
  return findingsOf(status).map(({ region, critical, kind, code, accounts, account_count }) => {
    const of = account_count > accounts.length ? `${account_count} accounts` : accounts.join();
    return [`${region}${critical ? "!" : ":"}`, kind, code, of].filter(Boolean).join(" ");
  });
}

/** Waits until the server lists exactly these problems. */
async function lists(server: Member, lines: readonly string[], withinMillis = 20_000): Promise<Statusz> {
  return eventually(async () => {
    const status = await statusOf(server);
    expect(linesOf(status)).toEqual([...lines]);
    return status;
  }, withinMillis);
}

/** Waits until the text of `isthmus explain` has these words. */
async function explains(server: Member, acc: string, subject: string, words: RegExp): Promise<void> {
  const textOf = ({ text, below = [] }: ExplanationLine): string => [text, ...below.map(textOf)].join("\n");
  const path = `/explainz?${new URLSearchParams({ acc, subject })}`;
  const ask = async () => textOf(explanationOf(await monitor<Explainz>(server, path)));
  await eventually(async () => expect(await ask()).toMatch(words), 20_000);
}

describeWith("two pairs of sidecars", ["isthmus", "2.15"], () => {
  const [EAST, WEST] = [
    ["east/1", "east/2"],
    ["west/1", "west/2"],
  ];
  let world: World;
  let east: Member;
  let active: Member;
  let standby: Member;
  const scrapes = async () => {
    const scrape = async (name: string) => (await fetch(`${world.member(name).monitorUrl}/metrics`)).text();
    return Object.fromEntries(await Promise.all(EAST.map(async (name) => [name, await scrape(name)])));
  };

  beforeAll(async () => {
    const spelt = { accounts: ["APP", "BILLING", "Shop"] };
    const except = Object.fromEntries(EAST.map((name) => [name, spelt]));
    world = await World.start(
      descriptionOf({ ...SMALLEST, west: WEST, accounts: ["APP", "BILLING"], except }),
    );
    east = world.member("east/1");
    await until(
      "both regions are complete",
      async () => {
        const { regions } = await statusOf(east);
        return regions.every(({ report }) => report?.standbys === 1 && report.active !== "");
      },
      30_000,
    );
    const name = (await lists(east, [])).regions[1]!.report!.active;
    active = world.member(name);
    standby = world.member(WEST.find((each) => each !== name)!);
  });
  afterAll(() => world?.close());

  test("each server knows who is active in both regions", async () => {
    await eventually(async () => {
      const { regions } = await statusOf(east);
      const report = { standbys: 1, accounts: 2, accounts_up: 2 };
      expect(regions).toMatchObject([
        { name: "east", link: "own", report },
        { name: "west", link: "up", report },
      ]);
      expect((await statusOf(standby)).regions[0]!.report).toEqual(regions[1]!.report!);
    }, 20_000);
  });

  test("explain tells an account that west does not have from one without subscribers", async () => {
    await explains(east, "APP", "orders.eu", /west does not get the message \(no interest\)/);
    await explains(east, "Shop", "orders.eu", /that region does not have this account/);
  });

  test("a standby's wrong password shows on all servers, and stops no message", async () => {
    const before = standby.config;
    await standby.reload(withLogin("BILLING", { user: "BILLING-user", password: "wrong-secret" }));
    for (const server of [east, active, standby]) {
      const status = await lists(server, ["west: account down Authentication Failure BILLING"]);
      expect(status.notices![0]).toMatchObject({ servers: [standby.name], reported: server === east });
      expect(JSON.stringify(status)).not.toContain("wrong-secret");
    }
    await explains(east, "BILLING", "orders.eu", /\(no interest\)/);
    await standby.reload(() => before);
    await lists(east, []);
  });

  test("a login that the cluster refuses is one entry for both servers", async () => {
    const cluster = world.member("WEST");
    const before = cluster.config;
    const users = [{ user: "BILLING-user", password: "changed" }];
    const accounts = { ...(before["accounts"] as JsonObject), BILLING: { users } };
    await cluster.reload(() => ({ ...before, accounts }));
    await cluster.restart();
    const { problems } = await lists(east, ["west! account down Authentication Failure BILLING"]);
    await explains(east, "BILLING", "orders.eu", /refuses the login of this account: Authentication Failure/);
    expect(problems[0]!.reason).toContain("Authorization Violation");
    await cluster.reload(() => before);
    await lists(east, []);
  });

  test("a failed reload shows in the other region", async () => {
    const before = standby.config;
    await standby.reload((config) => ({ ...config, no_such_key: 1 }));
    await lists(east, ["west: reload failed"]);
    await standby.reload(() => before);
    await lists(east, []);
  });

  test("a dead cluster shows in the other region within seconds, and fires its alert there", async () => {
    const well = await scrapes();
    await world.member("WEST").kill();
    const { regions } = await lists(east, ["west! account down Dial Failed APP,BILLING"], 10_000);
    expect(regions[1]).toMatchObject({ link: "up", report: { accounts: 2, accounts_up: 0 } });
    await explains(
      east,
      "APP",
      "orders.eu",
      /that region is disconnected from its cluster in this account: Dial Failed/,
    );
    await explains(active, "APP", "orders.eu", /the link to the cluster is down/);
    if (PROMTOOL !== undefined) {
      // Whether the cluster's restart in an earlier test was long enough for an alert is a matter of timing.
      const fired = await firedAlerts(well, await scrapes());
      const others = fired.filter((alert) => alert !== "warning IsthmusLossUnknown west");
      expect(others).toEqual(["critical IsthmusOutage west"]);
    }
    await world.member("WEST").start();
    await lists(east, []);
  });

  test("under rules, explain names them, and a region learns only of its accounts", async () => {
    const accounts = { APP: { import: { deny: ["payroll.>"] } } };
    const limited = withGateways((all) =>
      all.map((each) => (each["name"] === "east" ? { ...each, accounts } : each)),
    );
    for (const name of WEST) await world.member(name).reload(limited);
    await explains(east, "APP", "payroll.eu", /a rule of that region denies it/);
    await explains(east, "APP", "orders.eu", /\(no interest\)/);
    await explains(east, "BILLING", "orders.eu", /does not have this account, or does not share it/);
    await world.member("WEST").kill();
    const status = await lists(east, ["west! account down Dial Failed APP"]);
    expect(status.regions[1]!.report).toMatchObject({ accounts: 1, accounts_up: 0 });
    // The sidecars' hosts are those that east dials, and do not come from the report.
    expect(status.regions[1]!.servers!.map(({ name }) => name)).toEqual([...WEST]);
    const regions = status.regions.map((region) => ({ ...region, servers: [] }));
    expect(JSON.stringify({ ...status, regions })).not.toMatch(/BILLING|127\.0\.0\.1/);
  });

  test("the report of a region ends with its connections", async () => {
    await Promise.all(WEST.map((name) => world.member(name).kill()));
    const { regions } = await lists(world.member((await statusOf(east)).regions[0]!.report!.active), [
      "east! region down Dial Failed",
    ]);
    expect(regions[1]).toEqual({
      name: "west",
      link: "down",
      servers: WEST.map((name) => expect.objectContaining({ name, state: "missing" })),
      unknown: "not connected, so its state is unknown",
    });
  });
});

describeWith("a region of nats-servers", ["isthmus", "2.15"], () => {
  test("gets no report while its neighbours exchange theirs, and status says what it cannot know", async () => {
    const names = ["east", "north", "west"];
    const world = await World.start({
      clusters: names.map((name) => ({
        name,
        kind: name === "north" ? "2.15" : "isthmus",
        gateways: names.filter((other) => other !== name),
        ...(name === "north" ? { top: { trace: true } } : {}),
      })),
    });
    try {
      const regionsAt = async (name: string) => (await statusOf(world.member(name))).regions;
      await eventually(async () => expect((await regionsAt("east"))[2]?.report).toBeDefined());
      await eventually(async () => expect((await regionsAt("west"))[1]?.report).toBeDefined());
      const { regions } = await lists(world.member("east"), []);
      expect(regions[1]).toMatchObject({
        name: "north",
        link: "up",
        unknown: "nats-servers send no report, so only the link is known",
      });
      // It would close a connection for an INFO without a gateway name.
      expect(world.member("north").log).not.toMatch(/isthmus_report"|wrong port|Gateway connection closed/i);
    } finally {
      await world.close();
    }
  });
});

describeWith("a report", ["isthmus"], () => {
  test("does not count while its link is down, and is up to date when the link has resumed", async () => {
    const common = { kind: "isthmus", cabled: true } as const;
    const world = await World.start({
      clusters: [
        { ...common, name: "east", gateways: ["west"] },
        { ...common, name: "west", gateways: ["east"] },
      ],
    });
    try {
      const [east, west] = [world.member("east"), world.member("west")];
      const before = west.config;
      await west.reload((config) => ({ ...config, no_such_key: 1 }));
      await lists(east, ["west: reload failed"]);
      const repair = cut("sever", gatewayCables(world, [east], [west]));
      await eventually(async () => {
        const { regions, problems } = await statusOf(east);
        expect(regions[1]!.report).toBeUndefined();
        expect(problems).toMatchObject([{ region: "east", about: "west" }]);
      });
      await west.reload(() => before);
      repair();
      await eventually(() => expect(east.log).toMatch(/Connection to gateway "west" resumed/), 20_000);
      await eventually(async () => expect((await statusOf(east)).regions[1]!.report).toBeDefined());
      await lists(east, []);
    } finally {
      await world.close();
    }
  });

  test("in a flood of 5,000 replaces the one before, and the server goes on", async () => {
    const acceptor = new RawAcceptor({ gateway: "RAW" });
    const gateways = [{ name: "RAW", urls: [`nats://127.0.0.1:${acceptor.port}`] }];
    const world = await World.start({
      clusters: [{ name: "east", kind: "isthmus", gateways: [], gateway: { gateways } }],
    });
    try {
      const east = world.member("east");
      const link = await acceptor.dialed();
      const line = (kind: string) => {
        const problems = Array.from({ length: 50 }, (_, about) => ({ kind, about: `${about}` }));
        return `INFO ${JSON.stringify({ [REPORT_FIELD]: { problems } })}\r\n`;
      };
      link.send(Array.from({ length: 5_000 }, (_, i) => line(`kind ${i}`)).join(""));
      const shown = Array(REPORT_PROBLEMS_MAX - 1).fill("RAW: kind 4999");
      await lists(east, ["east! region down", ...shown, "RAW: more problems"]);
      expect((await fetch(`${east.monitorUrl}/healthz`)).status).toBe(200);
      expect(east.log).not.toContain("kind 4");
    } finally {
      await world.close();
      acceptor.close();
    }
  });
});

describeWith("a sidecar with more accounts than a report names", ["isthmus", "2.15"], () => {
  test("reports its dead cluster as one entry, and explain knows it of the last account too", async () => {
    const accounts = Array.from({ length: 2 * REPORT_NAMES_MAX }, (_, i) => `TENANT_${1_000 + i}`);
    const world = await World.start({
      clusters: [
        { name: "WEST", kind: "2.15", accounts },
        { name: "west/1", kind: "isthmus", accounts, gateways: ["east"] },
        { name: "east", kind: "isthmus", accounts, gateways: ["west"] },
      ],
      links: accounts.map((account) => ({ from: "west/1", to: "WEST", account })),
    });
    try {
      const east = world.member("east");
      const accountsUp = async () => (await statusOf(east)).regions[1]?.report?.accounts_up;
      await eventually(async () => expect(await accountsUp()).toBe(accounts.length), 60_000);
      await world.member("WEST").kill();
      await lists(east, [`west! account down Dial Failed ${accounts.length} accounts`]);
      await explains(east, accounts.at(-1)!, "orders.eu", /that region is disconnected from its cluster/);
    } finally {
      await world.close();
    }
  });
});
