// Finds leaf node connections that are all up although no messages pass between them. Both checks find
// configuration mistakes in the sidecar of a region that only dials out; see docs/how-to/regions.md.

import { NO_JETSTREAM } from "../../../protocol/leaf-writer.ts";
import type { Core } from "../../../server/router-core.ts";
import type { Found } from "./kinds.ts";

export const HUB_CHECKS = [hubsNotJoined, clusterPartlyReached];

/** Finds accounts in which this server is a spoke of two hubs; a spoke passes no interest between its hubs.
 *  Nothing is reported if this server has clients, leaf nodes or gateways, because two hubs are then
 *  intended. Nothing is reported either if all hubs are nats-servers, because this server is then probably an
 *  edge server that is waiting for clients. */
function* hubsNotJoined({ leafs, gateways, clients, accounts }: Core): Iterable<Found> {
  if (leafs === null || gateways !== null || clients.all.size > 0) return;
  for (const [account, links] of Map.groupBy(leafs.all, ({ account }) => account)) {
    // A tenant's leaf node can claim to be a hub, so only the links that we have dialed count.
    if (links.some(({ peer, solicited }) => peer.isSpoke || !solicited)) continue;
    const sidecar = links.find(({ peer }) => peer.domain === NO_JETSTREAM);
    const other = links.find(({ peer }) => peer.cluster !== sidecar?.peer.cluster);
    if (sidecar === undefined || other === undefined) continue;
    const reason = `"${other.peer.serverName}" and "${sidecar.peer.serverName}" are both hubs, so nothing passes between them`;
    yield { kind: "hubs not joined", account: accounts.text(account), reason };
  }
}

/** Finds clusters for which we are the hub (`hub: true`) but have fewer remotes than the cluster has servers.
 *  Every server needs its own connection to us, because a spoke does not pass messages between its hub and
 *  its routes. A remote that has never connected counts for every cluster, since it may lead to a missing
 *  server. Source: leafnode.md §13. */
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
