// Options of routes for the core, made from the configuration.

import type { Configuration } from "../config/config.ts";
import type { Ports } from "../config/running.ts";
import { ROUTE_PING_MILLIS_MAX } from "../lib/limits.ts";
import { authority } from "../lib/system-error.ts";
import type { RouteOptions } from "../sessions/route/options.ts";
import type { Identity } from "./build.ts";
import { gatewayAddress } from "./gateway-address.ts";

/** Null: this server has no routes. */
export function routeOptions(
  configuration: Configuration,
  identity: Identity,
  ports: Ports,
): RouteOptions | null {
  const { cluster, client, gateway, leaf, webSocket, identity: who } = configuration;
  if (cluster === null) return null;
  const { listen, advertise, tls, pingMillis, accounts, isBridge, ...rest } = cluster;
  const name = configuration.clusterName ?? identity.serverName;
  const urlOf = (of: Parameters<typeof gatewayAddress>[0], port: number): string => {
    const address = gatewayAddress({ ...of, listen: { ...of.listen, port } });
    return authority(address.host, address.port);
  };
  const { listener = null } = leaf ?? {};
  const bridge = isBridge && gateway !== null ? gateway.name : null;
  return {
    ...rest,
    dedicated: new Set([...accounts, who.systemAccount]),
    bridge,
    identity: {
      ...identity,
      cluster: name,
      host: advertise?.host ?? listen.host,
      port: advertise?.port ?? ports.route,
      isAdvertised: advertise !== null,
      maxPayload: client.maxPayload,
      authRequired: cluster.user !== null,
      tlsRequired: tls !== null,
      import: cluster.import,
      export: cluster.export,
      addresses: {
        clients: cluster.noAdvertise ? [] : [urlOf(client, ports.client)],
        webSocket: cluster.noAdvertise || webSocket === null ? [] : [urlOf(webSocket, ports.webSocket)],
        leafs: listener === null || listener.noAdvertise ? [] : [urlOf(listener, ports.leaf)],
        // The other servers have no part in the gateway of a bridge.
        gateway: gateway === null || bridge !== null ? "" : urlOf(gateway, ports.gateway),
      },
    },
    pingMillis: Math.min(pingMillis, ROUTE_PING_MILLIS_MAX),
    pendingMax: client.pendingMax,
  };
}
