// Advertises the addresses of this cluster's servers. The other servers of the cluster need them to form a
// full mesh of routes. Clients, leaf nodes and regions need them to fail over. Source: route.md §5.

import { currentOf } from "../../access/accounts/passwords.ts";
import type { Millis } from "../../lib/clock.ts";
import { NO_ADDRESSES, type RouteInfo, type ServerAddresses } from "../../protocol/route-documents.ts";
import { routeGossipLine, routeInfoLine, routeUrl } from "../../protocol/route-writer.ts";
import { parseRouteUrl } from "../route/options.ts";
import type { RouteRemote } from "../route/remotes.ts";
import type { RouteSession } from "../route/session.ts";
import type { Routes } from "./routes.ts";
import type { RoutesCore } from "./routes-core.ts";

export class ClusterGossip {
  #isLame = false;

  constructor(
    private readonly core: Pick<RoutesCore, "clients" | "leafs" | "gateways">,
    private readonly routes: Routes,
  ) {}

  /** Advertises a new server to the others, so that they dial it. Source: nats-server 2.15,
   *  forwardNewRouteInfoToKnownServers. */
  introduce({ solicited, remote, peer }: RouteSession, info: RouteInfo): void {
    const isLearned = solicited !== null && !solicited.isExplicit;
    if (info.gossipMode === 1 || (isLearned && solicited.gossipMode !== 2)) return;
    const url = info.url === "" ? routeUrl(remote.ip, info.port) : info.url;
    for (const other of this.routes.servers) {
      const { isExplicit } = solicited ?? other.solicited ?? { isExplicit: false };
      const mode = isExplicit ? 2 : solicited === null ? 1 : 0;
      if (other.peer.serverId === peer.serverId) continue;
      other.egress.text(routeGossipLine(info, url, mode));
      if (other.share.size === 0) continue;
      for (const account of this.routes.options!.dedicated)
        other.egress.text(routeGossipLine(info, url, mode, account));
    }
  }

  /** Dials a server that another one has introduced. Returns undefined if that is not needed or possible. */
  learn({ serverId, url: text, authRequired, gossipMode }: RouteInfo, now: Millis): RouteRemote | undefined {
    const { identity, user, password } = this.routes.options!;
    const url = parseRouteUrl(text);
    if (url === null || serverId === identity.serverId || this.routes.isConnected(serverId)) return undefined;
    const login = authRequired ? { user, password: password && currentOf(password) } : {};
    return this.routes.remotes.learn({ ...url, ...login }, gossipMode, now);
  }

  /** Returns the client URLs of this cluster's servers. The list is empty if they are not advertised. */
  clientUrls(webSocket: boolean): readonly string[] {
    if (this.routes.options === null || this.routes.options.noAdvertise) return [];
    const own = this.#isLame ? [] : [this.routes.options.identity];
    const servers = [...own, ...this.routes.ready.map(({ peer }) => peer)];
    return [...new Set(servers.flatMap(({ addresses }) => addresses[webSocket ? "webSocket" : "clients"]))];
  }

  /** Sends new URL lists to regions, leaf nodes and clients, after a server with these addresses joined or
   *  left. */
  addressesChanged({ clients, webSocket, leafs, gateway }: ServerAddresses, now: Millis): void {
    if (gateway !== "") this.core.gateways?.announceUrls();
    if (leafs.length + webSocket.length > 0) this.core.leafs?.announceUrls();
    if (clients.length + webSocket.length > 0) this.core.clients.renew(now);
  }

  /** Tells the other servers that this one is about to stop, so that they no longer send clients here. */
  announceLameDuck(now: Millis): void {
    if (this.routes.options === null) return;
    this.#isLame = true;
    for (const session of this.routes.servers) this.announceIfLame(session);
    this.core.clients.renew(now);
  }

  /** Call it for a new route too, because its server has missed the announcement or has forgotten it. */
  announceIfLame({ egress }: RouteSession): void {
    if (this.#isLame) egress.text(routeInfoLine(this.routes.options!.identity, { isLameDuck: true }));
  }

  /** Stops advertising another server to clients, because that server is about to stop. */
  lameDuckReceived({ peer }: RouteSession, now: Millis): void {
    // Only client URLs are removed: leaf nodes and gateways may still connect. A repeated INFO is harmless.
    const { clients, webSocket } = peer.addresses;
    for (const each of this.routes.poolTo(peer.serverId))
      each.identified({ addresses: { ...each.peer.addresses, clients: [], webSocket: [] } });
    this.addressesChanged({ ...NO_ADDRESSES, clients, webSocket }, now);
  }
}
