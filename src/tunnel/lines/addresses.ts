// Rewrites the addresses in each forwarded INFO, so that nats-servers keep dialing through their tunnels. A
// nats-server dials any URL that it learns, and gossips it to the rest of its cluster. Source: gateway.md
// §5.2.

import { urlKey } from "../../connection/gateway/options.ts";
import { authority } from "../../lib/system-error.ts";
import { type Fields, gatewayInfo, text } from "../../protocol/documents.ts";
import { hopUrls, isOnHop, type LoopbackHop } from "../base/loopback.ts";
import type { TunnelOptions } from "../base/options.ts";

/** The two sides of a tunnel: towards the local cluster, and towards the other regions. */
export type Side = "cluster" | "wan";

export function hasAddresses(info: Fields): boolean {
  return info.has("gateway_urls") || info.has("gateway_url");
}

/** Returns the URLs in the INFO as `host:port`, except for the loopback addresses of co-located tunnels. */
export function realUrlsIn(info: Fields): string[] {
  return gatewayInfo(info).urls.filter((url) => !isOnHop(url));
}

/** Returns the fields to replace in an INFO that is sent to `side`. Returns null if the tunnel does not serve
 *  the region that the INFO names. */
export function addressesTowards(side: Side, info: Fields, options: TunnelOptions): object | null {
  if (options.hop !== null) return besideServer(side, info, options.hop, options);
  const urls = configuredUrls(side, text(info, "gateway"), options);
  // The list must not be empty: only a non-empty list makes a nats-server forget the URLs that it has
  // learned.
  return (
    urls && { gateway_urls: urls, ...(text(info, "gateway_url") === "" ? {} : { gateway_url: urls[0] }) }
  );
}

/** Rewrites the addresses for a co-located tunnel. Towards the cluster, the real URLs stay in the list,
 *  because the nats-server gossips it to other servers, which may have no tunnel. Towards the WAN, the INFO
 *  looks as it would without a tunnel. */
function besideServer(side: Side, info: Fields, hop: LoopbackHop, { identity }: TunnelOptions): object {
  const [region, real] = [text(info, "gateway"), realUrlsIn(info)];
  if (side === "cluster") return { gateway_urls: [...hopUrls(hop, region), ...real] };
  if (region !== identity.gateway) return { gateway_urls: real };
  const [tls, auth] = [identity.tlsRequired || undefined, identity.authRequired || undefined];
  return { gateway_urls: real, auth_required: auth, tls_required: tls, tls_verify: tls };
}

/** Returns the URLs that a tunnel on a dedicated host advertises for a region. Such a tunnel cannot stop the
 *  nats-servers from dialing, so they must never learn a URL that bypasses the tunnels. */
function configuredUrls(side: Side, region: string, options: TunnelOptions): string[] | null {
  const { ports, hosts, identity, ownUrls, remotes } = options;
  const port = ports.get(region);
  if (side === "cluster") return port === undefined ? null : hosts.map((host) => authority(host, port));
  const urls = region === identity.gateway ? ownUrls : remotes.find(({ name }) => name === region)?.urls;
  return urls?.map(urlKey) ?? null;
}
