// The list of other servers in the system account: of regions, and of a cluster behind one of them.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { PRODUCT_VERSION } from "../../../src/lib/version.ts";
import { type Reply, SYSTEM_ACCOUNTS, shown } from "../../lab/monitoring/system.ts";
import { guardProcesses } from "../../lab/process.ts";
import { findNatsServer } from "../../lab/tools/nats-server.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { World } from "../../lab/topology/world.ts";
import { until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

describeWith("/serversz", ["isthmus", "2.15"], () => {
  let world: World;
  beforeAll(async () => {
    world = await World.up({
      clusters: [
        { ...SYSTEM_ACCOUNTS, name: "east", kind: "isthmus", gateways: ["west-gw", "north"] },
        { ...SYSTEM_ACCOUNTS, name: "west-gw", kind: "isthmus", gateways: ["east", "north"] },
        { ...SYSTEM_ACCOUNTS, name: "north", kind: "2.15", gateways: ["east", "west-gw"] },
        { ...SYSTEM_ACCOUNTS, name: "west", kind: "2.15" },
      ],
      links: [{ from: "west-gw", to: "west", account: "SYS" }],
    });
  });
  afterAll(() => world?.close());

  const servers = async (): Promise<Reply[]> =>
    (await shown(world, "east", "serversz"))["servers"] as Reply[];

  test("has the servers of all regions, and those behind them, with their software and state", async () => {
    await until("all are known", async () => (await servers()).length === 3, 30_000);
    const { version } = findNatsServer("2.15")!;
    const isthmus = { product: "isthmus", product_version: PRODUCT_VERSION };
    expect(await servers()).toMatchObject([
      { name: "north", version, state: "running", connections: 0 },
      { name: "west", version, state: "running", connections: 0 },
      { name: "west-gw", cluster: "west-gw", ...isthmus, state: "running", connections: 0 },
    ]);
  });

  test("has no server that stopped in order", async () => {
    await world.member("north").stop();
    await until("it is gone", async () => (await servers()).every(({ name }) => name !== "north"));
  });
});
