// Determines the addresses at which clients and other servers reach this server.

import { networkInterfaces } from "node:os";
import { advertisedAddress, type ListenerAddresses } from "../config/blocks/listener.ts";
import type { BoundAddress } from "../config/schema/address.ts";
import { isWildcard } from "../lib/host-name.ts";

/** Loopback and link-local addresses, which other machines cannot use. */
const LOCAL = /^(127\.|169\.254\.|::1$|fe[89ab][0-9a-f]:)/i;
/** A route's first INFO lists the addresses for clients and for WebSocket, and must fit UNKNOWN_LINE_BYTES. A
 *  Kubernetes node with IPVS has an address for each service of its cluster. */
const ADDRESSES_MAX = 100;

/**
 * Returns the addresses to announce to clients: the advertised address, or else the listen address. A
 * wildcard address is replaced by up to ADDRESSES_MAX of this machine's IPv4 and IPv6 addresses that other
 * machines can use, of which there may be none. Source: nats-server, getConnectURLs.
 */
export function announcedAddresses(
  listener: ListenerAddresses,
  interfaces = networkInterfaces(),
): BoundAddress[] {
  const { host, port } = listener.listen;
  if (listener.advertise !== null || !isWildcard(host)) return [advertisedAddress(listener)];
  return Object.values(interfaces)
    .flatMap((addresses) => addresses ?? [])
    .filter(({ address }) => !LOCAL.test(address))
    .slice(0, ADDRESSES_MAX)
    .map(({ address }) => ({ host: address, port }));
}

/** Returns the one address to announce to gateways: the first of `announcedAddresses`, or else the listen
 *  address. Source: nats-server, setGatewayInfoHostPort. */
export function announcedAddress(
  listener: ListenerAddresses,
  interfaces = networkInterfaces(),
): BoundAddress {
  return announcedAddresses(listener, interfaces)[0] ?? listener.listen;
}
