// Two regions with two sidecars each, and a region of nats-servers; for screenshots.

import { regionOf } from "../../src/lib/region-name.ts";
import { World } from "../lab/topology/world.ts";
import { Flow } from "../lab/traffic/flow.ts";
import { reaches } from "../lab/traffic/messages.ts";

const ACCOUNTS = ["ORDERS", "SYS"];
const SERVERS = ["frankfurt/1", "frankfurt/2", "singapore/1", "singapore/2"];
const COMMON = { accounts: ACCOUNTS, top: { system_account: "SYS" } };

export interface Scene {
  /** The dashboard. */
  readonly url: string;
  close(): Promise<void>;
}

/** The dashboard is that of the active server of frankfurt. The standby of singapore has stopped. */
export async function sidecarsUp(): Promise<Scene> {
  const gateways = ["frankfurt", "singapore", "virginia"];
  const world = await World.start({
    clusters: [
      { ...COMMON, name: "frankfurt-nats", kind: "2.15", servers: 3 },
      { ...COMMON, name: "singapore-nats", kind: "2.15" },
      { ...COMMON, name: "virginia", kind: "2.15", gateways: SERVERS },
      ...SERVERS.map(
        (name) => ({ ...COMMON, name, kind: "isthmus", gateways, stopped: name.endsWith("2") }) as const,
      ),
    ],
    links: ACCOUNTS.flatMap((account) =>
      SERVERS.map((from) => ({ from, to: `${regionOf(from)}-nats`, account })),
    ),
  });
  const [here, there] = await Promise.all(
    ["frankfurt-nats", "singapore-nats"].map((name) => world.client(name, { account: "ORDERS" })),
  );
  there!.subscribe("orders.>");
  await reaches(here!, there!, 60_000);
  for (const name of ["frankfurt/2", "singapore/2"]) await world.member(name).start();
  await world.member("singapore/2").process.logged(/Region "frankfurt" can be reached/, 60_000);
  await world.member("singapore/2").stop();
  const traffic = [Flow.steady(here!, there!), Flow.steady(there!, here!)];
  return {
    url: `${world.member("frankfurt/1").monitorUrl}/ui/`,
    async close() {
      for (const each of traffic) await each.stop();
      await world.close();
    },
  };
}
