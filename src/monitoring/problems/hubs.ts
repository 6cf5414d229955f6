// Leaf node connections that are all up, while messages do not pass between them. Both are mistakes in the
// sidecar of a region that only dials out: docs/guide/networks.md.

import type { Core } from "../../server/core.ts";
import type { Found } from "./kinds.ts";

export const HUB_CHECKS = [hubsNotJoined, clusterPartlyReached];

/** A spoke passes no interest from one hub to another. Two hubs are right for a server with clients, leaf
 *  nodes or gateways, and nats-servers alone are probably the hubs of an edge server that awaits clients. */
function* hubsNotJoined({ leafs, gateways, clients, accounts }: Core): Iterable<Found> {
  if (leafs === null || gateways !== null || clients.all.size > 0) return;
  for (const [account, links] of Map.groupBy(leafs.all, ({ account }) => account)) {
    if (links.some(({ isHub }) => isHub)) continue;
    const sidecar = links.find(({ isIsthmus }) => isIsthmus);
    const other = links.find(({ cluster }) => cluster !== sidecar?.cluster);
    if (sidecar === undefined || other === undefined) continue;
    const reason = `"${other.remoteName}" and "${sidecar.remoteName}" are both hubs, so nothing passes between them`;
    yield { kind: "hubs not joined", account: accounts.text(account), reason };
  }
}

/** A spoke does not pass messages between its hub and its routes, so each server of a cluster needs its own
 *  connection. A remote that has never connected may be the missing one. Source: leafnode.md §13. */
function* clusterPartlyReached({ leafs }: Core): Iterable<Found> {
  const asHub = leafs?.remotes.all.filter(({ options }) => options.hub && !options.disabled) ?? [];
  for (const [account, remotes] of Map.groupBy(asHub, ({ options }) => options.account)) {
    const byCluster = Map.groupBy(remotes, ({ cluster }) => cluster);
    for (const [about, own] of byCluster) {
      const reached = own.length + (byCluster.get("")?.length ?? 0);
      const servers = Math.max(...own.map(({ urls }) => urls.announcedCount));
      if (about === "" || reached >= servers) continue;
      const reason = `only ${reached} of the ${servers} servers of cluster "${about}" exchange messages with this one`;
      yield { kind: "cluster partly reached", account, about, reason };
    }
  }
}
