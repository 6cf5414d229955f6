// Two pairs beside one cluster, each with accounts and a configuration of its own.
//
//           ┌─ ORDERS ── east-a/1, east-a/2 ══ west-a/1 ─┐
//   EAST ───┤                                            ├─── WEST
//           └─ BILLING ─ east-b/1, east-b/2 ══ west-b/1 ─┘
//
// Or WEST has gateways itself. Its gossip then connects the two pairs to each other as well.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { rmSync } from "node:fs";
import { regionOf } from "../../../src/lib/region-name.ts";
import type { JsonObject } from "../../lab/member.ts";
import { problemsAt } from "../../lab/monitoring/endpoints.ts";
import { guardProcesses } from "../../lab/process.ts";
import { Pair, regionAt } from "../../lab/scenarios/pair/pair.ts";
import { KILL, RETURN, YIELD } from "../../lab/scenarios/pair/steps.ts";
import { expectKept } from "../../lab/scenarios/pair/suite.ts";
import { accountsOf, type ClusterSpec, type LeafLink } from "../../lab/topology/description.ts";
import { SMALLEST, socketOf } from "../../lab/topology/sidecars.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { Flow } from "../../lab/traffic/flow.ts";
import { collect, reaches } from "../../lab/traffic/messages.ts";
import { eventually } from "../../lab/wait.ts";

setDefaultTimeout(90_000);
guardProcesses();

const WITHIN_MILLIS = 20_000;
const SERVERS = { ORDERS: ["east-a/1", "east-a/2"], BILLING: ["east-b/1", "east-b/2"] };
const FACING = { ORDERS: "west-a/1", BILLING: "west-b/1" };
const CROSSING = ["ORDERS", "BILLING"] as const;

/** BILLING imports from ORDERS, in both clusters. Its sidecars deny one of the two streams. */
const USERS = accountsOf(["SYS", "ORDERS", "BILLING"]) as Record<string, JsonObject>;
const SHARED = [
  ["stream", "events"],
  ["stream", "denied"],
  ["service", "price"],
] as const;
const ACCOUNTS = {
  ...USERS,
  ORDERS: { ...USERS["ORDERS"], exports: SHARED.map(([type, subject]) => ({ [type]: subject })) },
  BILLING: {
    ...USERS["BILLING"],
    imports: SHARED.map(([type, subject]) => ({ [type]: { account: "ORDERS", subject } })),
  },
};

let world: World;
let orders: Pair;
let billing: Pair;

function startWorld(west: "sidecars" | "gateways"): Promise<World> {
  const top = { accounts: ACCOUNTS, system_account: "SYS" };
  const gateways = west === "gateways" ? { gateways: Object.values(SERVERS).flat() } : {};
  const clusters: ClusterSpec[] = [
    { name: "EAST", kind: "2.15", top },
    { name: "WEST", kind: "2.15", top, ...gateways },
  ];
  const links: LeafLink[] = [];
  for (const account of CROSSING) {
    const names = [...SERVERS[account], ...(west === "sidecars" ? [FACING[account]] : [])];
    const gateways = [...new Set(names.map(regionOf)), ...(west === "gateways" ? ["WEST"] : [])];
    const remote = account === "BILLING" ? { deny_imports: ["denied"] } : {};
    for (const name of names) {
      clusters.push({ name, kind: "isthmus", accounts: [account], gateways, top: { admin: socketOf(name) } });
      const link = { from: name, to: name === FACING[account] ? "WEST" : "EAST" };
      links.push({ ...link, login: "SYS-user:SYS-pass", remote: { inspect: true } });
      links.push({ ...link, account, login: `${account}-user:${account}-pass`, remote });
    }
  }
  return World.start({ clusters, links });
}

const client = (cluster: string, account: string) => world.client(cluster, { account });

/** Waits until earlier interest and messages have passed both pairs, in both directions. */
async function drained(): Promise<void> {
  for (const account of CROSSING) {
    const [east, west] = [await client("EAST", account), await client("WEST", account)];
    await reaches(east, west);
    await reaches(west, east);
  }
}

for (const west of ["sidecars", "gateways"] as const) {
  describeWith(`two pairs beside one cluster, and a region with ${west}`, ["2.15"], () => suite(west));
}

function suite(west: "sidecars" | "gateways"): void {
  beforeAll(async () => {
    world = await startWorld(west);
    orders = new Pair(world, { ...SMALLEST, east: SERVERS.ORDERS, accounts: ["ORDERS"] });
    billing = new Pair(world, { ...SMALLEST, east: SERVERS.BILLING, accounts: ["BILLING"] });
    await Promise.all([orders.settled(), billing.settled()]);
    await drained();
  });
  afterAll(async () => {
    for (const { name } of world?.members() ?? []) {
      await world.member(name).kill();
      rmSync(socketOf(name), { force: true });
    }
    await world?.close();
  });

  test("each elects its own active server, and none lists a problem", async () => {
    for (const pair of [orders, billing]) {
      const { servers } = await regionAt(pair.active);
      expect(servers.map(({ name }) => name)).toEqual(pair.servers.map(({ name }) => name));
    }
    for (const server of [...orders.servers, ...billing.servers])
      await eventually(async () => expect(await problemsAt(server)).toEqual([]), WITHIN_MILLIS);
  });

  test("a yield, a kill and a restart in one pair leave the other one alone", async () => {
    const { active } = billing;
    const [east, west] = [await client("EAST", "BILLING"), await client("WEST", "BILLING")];
    const flows = [Flow.steady(east, west), Flow.steady(west, east)];
    try {
      await Promise.all(flows.map((flow) => flow.flows(10, WITHIN_MILLIS)));
      const { since } = await regionAt(active);
      for (const step of [YIELD, KILL, RETURN]) await expectKept(orders, step);
      for (const flow of flows)
        expect(await flow.stop()).toMatchObject({ lost: 0, duplicated: 0, reordered: 0 });
      expect(await regionAt(active)).toMatchObject({ active: active.name, since });
    } finally {
      for (const flow of flows) flow.stopPublishing();
    }
  });

  testImports(west === "sidecars");
}

function testImports(hasWestSidecars: boolean): void {
  for (const [from, to] of [
    ["EAST", "WEST"],
    ["WEST", "EAST"],
  ] as const) {
    test(`a service of the other pair's account runs once, from ${from} to ${to}`, async () => {
      const service = await collect(await client(to, "ORDERS"), "price");
      await drained();
      const response = (await client(from, "BILLING")).request("price", "", { timeout: WITHIN_MILLIS });
      await service.has(1);
      service.messages[0]!.respond("7");
      expect((await response).string()).toBe("7");
      await drained();
      expect(service.count).toBe(1);
      await world.closeClients();
    });

    test(`a stream of the other pair's account needs deny_imports, from ${from} to ${to}`, async () => {
      const importer = await client(to, "BILLING");
      const [events, denied] = [await collect(importer, "events"), await collect(importer, "denied")];
      await drained();
      const exporter = await client(from, "ORDERS");
      for (const subject of ["events", "denied"]) exporter.publish(subject);
      await exporter.flush();
      await drained();
      await importer.flush();
      // Sidecars forward the importer's copy, since they see no exporter that crosses. Gateways do not.
      expect([events.count, denied.count]).toEqual([from === "EAST" || hasWestSidecars ? 2 : 1, 1]);
      await world.closeClients();
    });
  }
}
