// Two JetStream domains with a narrow packet network between them, and TLS between all servers. Each cluster
// is one nats-server, with the accounts SHOP and PAY.
//
//   EAST ── leaf nodes ── east/1, east/2 ══ gateways ══ west ── leaf nodes ── WEST

import { join } from "node:path";
import { narrow } from "../faults/packet-faults.ts";
import type { JsonObject } from "../member.ts";
import { reaches } from "../traffic/messages.ts";
import type { ClusterSpec, Description, LeafLink } from "./description.ts";
import { socketOf } from "./sidecars.ts";
import { NATS, type Sites, WanWorld } from "./wan-world.ts";

const CONGESTED_LINK_ACCOUNTS = ["SHOP", "PAY"] as const;
const ROUND_TRIP_MILLIS = 50;
const BUFFER_MILLIS = 50;

export interface CongestedLinkLayout {
  readonly bytesPerSecond: number;
  /** Added to the top level of the sidecars. */
  readonly top: JsonObject;
  /** Added to the leafnodes block of the nats-servers. */
  readonly leafnodes: JsonObject;
}

/** Starts the servers, and waits until messages of both accounts cross in both directions. */
export async function startCongestedLink(layout: CongestedLinkLayout): Promise<WanWorld> {
  const regions = await WanWorld.start({
    roundTripMillis: ROUND_TRIP_MILLIS,
    prepare: ({ east }) => narrow(east, layout.bytesPerSecond, BUFFER_MILLIS),
    describe: (sites, tls, dir) =>
      describe(layout, sites, { east: tls(sites.east), west: tls(sites.west) }, dir),
  });
  try {
    for (const account of CONGESTED_LINK_ACCOUNTS) {
      const [east, west] = [await regions.client("EAST", account), await regions.client("WEST", account)];
      await Promise.all([reaches(east, west, 60_000), reaches(west, east, 60_000)]);
    }
    return regions;
  } catch (error) {
    await regions[Symbol.asyncDispose]();
    throw error;
  }
}

function describe(
  { top, leafnodes }: CongestedLinkLayout,
  sites: Sites,
  tls: Readonly<Record<keyof Sites, JsonObject>>,
  dir: string,
): Description {
  const accounts = CONGESTED_LINK_ACCOUNTS;
  const cluster = (region: keyof Sites): ClusterSpec => ({
    name: region.toUpperCase(),
    kind: NATS,
    site: sites[region],
    accounts,
    jetstream: true,
    top: { jetstream: { domain: region, store_dir: join(dir, region), max_file: 2e9, max_mem: 1e9 } },
    leafnodes: { tls: tls[region], ...leafnodes },
  });
  const links = (from: string, to: string, region: keyof Sites): LeafLink[] =>
    accounts.map((account) => ({ from, to, account, remote: { tls: tls[region] } }));
  const clusters = [cluster("east"), cluster("west")];
  const sidecars = [
    ["east/1", "east"],
    ["east/2", "east"],
    ["west", "west"],
  ] as const;
  const sidecar = (name: string, region: keyof Sites): ClusterSpec => ({
    name,
    kind: "isthmus",
    site: sites[region],
    accounts,
    gateways: ["east", "west"].filter((other) => other !== name),
    gateway: { tls: tls[region] },
    top: { admin: socketOf(name), ...top },
  });
  return {
    clusters: [...clusters, ...sidecars.map(([name, region]) => sidecar(name, region))],
    links: sidecars.flatMap(([name, region]) => links(name, region.toUpperCase(), region)),
  };
}
