// Chooses the address to which a listener is bound, as Go does for nats-server. Bun would listen only on IPv4
// for 0.0.0.0, and only on ::1 for localhost.

import { isIP } from "node:net";
import { isWildcard } from "../../lib/host-name.ts";
import { addressesInHostsFile } from "../link/lookup.ts";

/**
 * Returns the host to pass to Bun.listen or Bun.serve. A wildcard address stands for both IPv4 and IPv6 if
 * the system has dual-stack sockets. A name in /etc/hosts stands for its first IPv4 address. Other names are
 * left to Bun, because listeners open synchronously. Source: Go's net/ipsock_posix.go, favoriteAddrFamily.
 */
export function bindAddress(host: string): string {
  if (isWildcard(host)) return hasDualStack() ? "::" : host;
  return isIP(host) === 0 ? (preferIpv4(addressesInHostsFile(host)) ?? host) : host;
}

/** Returns the one of a name's addresses on which Go listens; undefined if there are none. */
export function preferIpv4(addresses: readonly string[]): string | undefined {
  return addresses.find((address) => isIP(address) === 4) ?? addresses[0];
}

/** Only a dual-stack socket can be bound to an IPv4-mapped address. */
function hasDualStack(): boolean {
  try {
    Bun.listen({ hostname: "::ffff:127.0.0.1", port: 0, socket: { data() {} } }).stop(true);
    return true;
  } catch {
    return false;
  }
}
