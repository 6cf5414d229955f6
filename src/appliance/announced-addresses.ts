// Determines the address at which other clusters reach this server.

import { networkInterfaces } from "node:os";
import { advertisedAddress, type ListenerAddresses } from "../config/blocks/listener.ts";
import type { BoundAddress } from "../config/schema/address.ts";

/**
 * Returns the advertised address. If none is configured, returns the listen address. The wildcard addresses
 * 0.0.0.0 and :: are replaced by the first address of this machine that other machines can use, if there is
 * one. Source: nats-server, setGatewayInfoHostPort.
 */
export function announcedAddress(
  { listen, advertise }: ListenerAddresses,
  interfaces = networkInterfaces(),
): BoundAddress {
  if (advertise !== null) return advertisedAddress({ listen, advertise });
  if (listen.host !== "0.0.0.0" && listen.host !== "::") return listen;
  const own = Object.values(interfaces)
    .flatMap((addresses) => addresses ?? [])
    .find(({ address, family, internal }) => {
      const isLinkLocal = /^169\.254\.|^fe[89ab][0-9a-f]:/i.test(address);
      return !internal && !isLinkLocal && (family === "IPv4" || listen.host === "::");
    });
  return own === undefined ? listen : { host: own.address, port: listen.port };
}
