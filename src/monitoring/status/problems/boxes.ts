// Lists the boxes of our cluster, from the reports that they send over their routes.

import { PRODUCT_VERSION } from "../../../lib/version.ts";
import { type BoxFigures, readBox } from "../../../protocol/report.ts";
import { peerText } from "../../../protocol/route-peers.ts";
import { connectedRegions } from "../../../router/peers/region-states.ts";
import type { Core } from "../../../server/router-core.ts";
import type { BoxStatus } from "../../api/shapes/statusz.ts";

export function figuresOfBox({ clients, knownServers, gateways }: Core): BoxFigures {
  const counts = { clients: clients.all.size, edges: knownServers.peers.ownEdgeCount };
  return readBox({ version: PRODUCT_VERSION, ...counts, ...(gateways && connectedRegions(gateways)) });
}

/** Returns this box and the other servers of its cluster, sorted by name. */
export function boxesOf(core: Core): BoxStatus[] {
  const { knownServers, routes } = core;
  const all: BoxStatus[] = [{ name: core.regions.reporter, state: "up", ...figuresOfBox(core) }];
  for (const route of routes.servers) {
    const [name, figures] = [peerText(route.peer.serverName), knownServers.links.statusOf(route)?.box];
    const unknown = route.peer.isIsthmus ? "it has sent no recent report" : "nats-servers send no report";
    all.push(figures === undefined ? { name, state: "unknown", unknown } : { name, state: "up", ...figures });
  }
  for (const { name, state } of knownServers.cluster.states(core.now()))
    if (state !== "up" && !all.some((box) => box.name === name)) all.push({ name, state: "missing" });
  return all.sort((one, other) => one.name.localeCompare(other.name, "en", { numeric: true }));
}
