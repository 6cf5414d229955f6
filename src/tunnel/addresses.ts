// Rewrites the addresses in each INFO that passes. A nats-server dials whatever URL it learns, and spreads it
// in its cluster, so it must never learn a URL that bypasses the tunnels. Source: gateway.md §5.2.

import { authority } from "../lib/system-error.ts";
import { type Fields, text } from "../protocol/documents.ts";
import { urlKey } from "../sessions/gateway/options.ts";
import { lineOf } from "./known-fields.ts";
import type { TunnelOptions } from "./options.ts";

/** The side of the tunnel that a line goes to. */
export type Side = "cluster" | "wan";

/** Returns the URLs of a region, as `host:port`, for an INFO that goes to our cluster or to the WAN. Our
 *  cluster gets the URLs of our tunnels. Returns null if the region has no entry in `gateway.gateways`.
 *  For an INFO that goes to our cluster, it also returns null for our own region. */
export function urlsTowards(side: Side, region: string, options: TunnelOptions): string[] | null {
  const { ports, hosts, identity, ownUrls, remotes } = options;
  const port = ports.get(region);
  if (side === "cluster") return port === undefined ? null : hosts.map((host) => authority(host, port));
  const urls = region === identity.gateway ? ownUrls : remotes.find(({ name }) => name === region)?.urls;
  return urls?.map(urlKey) ?? null;
}

export function hasAddresses(info: Fields): boolean {
  return info.has("gateway_urls") || info.has("gateway_url");
}

/** Returns the INFO with these URLs. The list must not be empty: only a non-empty list makes a nats-server
 *  forget the URLs that it has learned before. `more`: our own fields for the next tunnel. */
export function infoWith(info: Fields, urls: readonly string[], more: object = {}): string {
  const own = text(info, "gateway_url") === "" ? {} : { gateway_url: urls[0] };
  return lineOf("INFO", info, { gateway_urls: urls, ...own, ...more });
}
