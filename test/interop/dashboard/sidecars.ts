// Two regions with two sidecars each, and a region of nats-servers.

import { regionOf } from "../../../src/lib/region-name.ts";
import type { JsonObject } from "../../lab/member.ts";
import { socketOf, withGateways } from "../../lab/topology/sidecars.ts";
import { World } from "../../lab/topology/world.ts";
import { reaches } from "../../lab/traffic/messages.ts";

const SERVERS = ["frankfurt/1", "frankfurt/2", "singapore/1", "singapore/2"];

/** In each region the first server is active. `more`: accounts beside ORDERS and SYS. `singapore`: keys
 *  for the entry of that region in frankfurt. */
export async function sidecarsUp(more: readonly string[], singapore?: JsonObject): Promise<World> {
  const accounts = ["ORDERS", "SYS", ...more];
  const common = { accounts, top: { system_account: "SYS" } };
  const gateways = ["frankfurt", "singapore", "virginia"];
  const world = await World.start({
    clusters: [
      { ...common, name: "frankfurt-nats", kind: "2.15", servers: 3 },
      { ...common, name: "singapore-nats", kind: "2.15" },
      { ...common, name: "virginia", kind: "2.15", gateways: SERVERS },
      ...SERVERS.map((name) => {
        const top = { ...common.top, admin: socketOf(name) };
        return { accounts, top, name, kind: "isthmus", gateways, stopped: name.endsWith("2") } as const;
      }),
    ],
    links: accounts.flatMap((account) =>
      SERVERS.map((from) => ({ from, to: `${regionOf(from)}-nats`, account })),
    ),
  });
  return world.orClose(startStandbys(world, singapore));
}

async function startStandbys(world: World, singapore?: JsonObject): Promise<void> {
  if (singapore !== undefined) {
    const change = withGateways((all) =>
      all.map((each) => (each["name"] === "singapore" ? { ...each, ...singapore } : each)),
    );
    await world.member("frankfurt/1").reload(change);
    await world.member("frankfurt/2").edit(change);
  }
  const [here, there] = await clientsAt(world, "frankfurt-nats", "singapore-nats");
  await reaches(here!, there!, 60_000);
  await world.startAll([world.member("frankfurt/2"), world.member("singapore/2")]);
}

/** A client of the account ORDERS in each of these clusters. */
export function clientsAt(world: World, ...clusters: readonly string[]) {
  return Promise.all(clusters.map((name) => world.client(name, { account: "ORDERS" })));
}

/** Throws the reason if the server refuses, because its standby is not ready. */
export async function yields(server: string): Promise<true> {
  const response = await fetch("http://isthmus/-/yield", { method: "POST", unix: socketOf(server) });
  if (!response.ok) throw new Error(await response.text());
  return true;
}
