// The path without sidecars: the two clusters are joined by their own gateways. It has no JetStream, because
// a super-cluster would share one, where the other paths have one in each region.

import { Authority } from "../../test/lab/certificates.ts";
import { freePorts } from "../../test/lab/ports.ts";
import { start } from "../lib/systems.ts";
import type { Path, Plan } from "./path.ts";
import { accountsIn, byRegion, otherOf, REGIONS, type Region } from "./regions.ts";

export async function startGateways({ worlds, variant, network, middle }: Plan): Promise<Path> {
  const ports = byRegion(freePorts);
  const addresses = byRegion((region) => network.across(ports[region].gateway));
  const addressOf = (region: Region): string => `${addresses[region].host}:${addresses[region].port}`;
  const authority = new Authority(worlds.east.dir, "bench");
  const system = { ...middle, command: [...network.enter, ...middle.command] };
  const clusters = [];
  for (const region of REGIONS) {
    const gateway = {
      name: region,
      listen: `${network.listenHost}:${ports[region].gateway}`,
      advertise: addressOf(region),
      gateways: [{ name: otherOf(region), url: `nats://${addressOf(otherOf(region))}` }],
      ...(variant.hasTls && { tls: authority.tls(region, { names: `IP:${addresses[region].host}` }) }),
    };
    const keys = { accounts: accountsIn(region), system_account: "SYS", gateway };
    clusters.push(await start(worlds[region], `nats-1.${region}`, system, keys, ports[region]));
  }
  return { middles: clusters, clusters };
}
