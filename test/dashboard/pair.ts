// Two Isthmus servers beside a cluster, other regions, and a cluster behind one of them; for screenshots.

import { join } from "node:path";
import type { Pair } from "../../src/documents/shapes/gatewayz.ts";
import { gatewayz } from "../support/gatewayz.ts";
import { type LeafClusterSpec, LeafWorld } from "../support/leaf-world.ts";
import { SteadyTraffic } from "../support/steady-traffic.ts";
import { until } from "../support/wait.ts";

const ACCOUNTS = ["ORDERS", "BILLING", "SYS"];
const SERVERS = ["frankfurt-gw-1", "frankfurt-gw-2"] as const;
const COMMON = { accounts: ACCOUNTS, top: { system_account: "SYS" } };

export interface Scene {
  /** The dashboard. */
  readonly url: string;
  close(): Promise<void>;
}

/** `dir`: for the admin socket. The active server has taken over from the other one. */
export async function pairUp(dir: string): Promise<Scene> {
  const socketOf = (name: string): string => join(dir, `${name}.sock`);
  const beside = (name: string, other: string): LeafClusterSpec => ({
    ...COMMON,
    name,
    kind: "isthmus",
    gateways: [other, "virginia", "singapore-gw"],
    top: { ...COMMON.top, admin: socketOf(name) },
  });
  const world = await LeafWorld.start({
    clusters: [
      { ...COMMON, name: "frankfurt", kind: "2.15", servers: 3 },
      { ...COMMON, name: "singapore", kind: "2.15", servers: 3 },
      { ...COMMON, name: "virginia", kind: "2.15", gateways: [...SERVERS, "singapore-gw"] },
      { ...COMMON, name: "singapore-gw", kind: "isthmus", gateways: [...SERVERS, "virginia"] },
      beside(SERVERS[0], SERVERS[1]),
      beside(SERVERS[1], SERVERS[0]),
    ],
    links: ACCOUNTS.flatMap((account) => [
      ...SERVERS.map((from) => ({ from, to: "frankfurt", account })),
      { from: "singapore-gw", to: "singapore", account },
    ]),
  });
  // Started together, both would be active for a moment, and links of other regions be taken for loops.
  for (const name of SERVERS) await world.member(name).stop();
  await world.leafLinked({ from: "singapore-gw", to: "singapore", account: "SYS" }, 60_000);
  await world.member(SERVERS[0]).start();
  for (const account of ACCOUNTS) await world.leafLinked({ from: SERVERS[0], to: "frankfurt", account });
  await world.member(SERVERS[1]).start();
  const activeIn = async (account: string): Promise<string> => {
    let name = "";
    await until(`there is a standby in ${account}`, async () => {
      for (const server of SERVERS) {
        const { pair } = (await gatewayz(world.member(server))) as { pair?: Pair };
        const found = pair?.accounts[account];
        if (found?.active === server && found.standbys?.length === 1) name = server;
      }
      return name !== "";
    });
    return name;
  };
  for (const account of ACCOUNTS) await activeIn(account);
  const before = await activeIn("ORDERS");
  await fetch("http://isthmus/-/yield", { unix: socketOf(before), method: "POST" });
  const [here, there] = await Promise.all(
    ["frankfurt", "virginia"].map((name) => world.client(name, { account: "ORDERS" })),
  );
  const traffic = new SteadyTraffic(here!, there!);
  return {
    url: `${world.member(await activeIn("ORDERS")).monitorUrl}/ui/`,
    async close() {
      await traffic.stop();
      await world.close();
    },
  };
}
