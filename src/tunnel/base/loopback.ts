// Assigns the addresses of the loopback hop, which is the connection between a tunnel and the nats-server on
// the same host. Linux treats all of 127.0.0.0/8 as local, so each region gets its own address, derived from
// its name, and all regions share one port.

import type { ServerUrl } from "../../connection/dialing/server-url.ts";
import { digest } from "../../lib/digest.ts";

/** The default port of the tunnel's loopback listeners. Servers without a tunnel learn these addresses too,
 *  and dial them on their own hosts. The port is privileged so that no ordinary user can listen there. */
export const LOOPBACK_PORT = 722;

/** Ports below this number are privileged, and a nats-server may not be allowed to bind them. It then listens
 *  on SERVER_PORT instead. That is safe because it never advertises its loopback address. */
const PRIVILEGED_PORTS = 1_024;
const SERVER_PORT = 7219;

export interface LoopbackHop {
  /** A value that differs between the nats-servers on one machine, so that their addresses do not collide. */
  readonly salt: string;
  readonly port: number;
  /** The name of the nats-server's own region. */
  readonly own: string;
}

/** Addresses are taken from 127.192.0.0/10. The last one is left out, because it is the broadcast address of
 *  127.0.0.0/8. */
const ADDRESS_COUNT = 2 ** 22 - 1;
const IN_RANGE = /^127\.(?:19[2-9]|2\d\d)\.\d+\.\d+(?::\d+)?$/;

/** The number of URLs under which each loopback address is advertised. A nats-server picks one of a region's
 *  URLs at random. If it picks a real URL, the TLS handshake fails and it waits for a second. Listing the
 *  loopback address many times makes that unlikely, and adds 1.2 kB to each INFO. */
const SPELLING_COUNT = 32;

/** Returns the address at which the nats-server dials `region`. For the server's own region, it returns the
 *  address on which the server listens. */
export function hopAddress(
  { salt, port, own }: LoopbackHop,
  region: string,
): Pick<ServerUrl, "host" | "port"> {
  const index = Buffer.from(digest(salt, `${port}`, region), "base64url").readUInt32BE() % ADDRESS_COUNT;
  const host = `127.${192 + (index >> 16)}.${(index >> 8) & 0xff}.${index & 0xff}`;
  return { host, port: region === own && port < PRIVILEGED_PORTS ? SERVER_PORT : port };
}

/** Returns `count` different spellings of the region's `host:port`. They differ only in the port's leading
 *  zeros, which is enough because a nats-server compares URLs as strings. */
export function hopUrls(hop: LoopbackHop, region: string, count = SPELLING_COUNT): string[] {
  const { host, port } = hopAddress(hop, region);
  return Array.from({ length: count }, (_, zeros) => `${host}:${"0".repeat(zeros)}${port}`);
}

/** Whether an address, given as `host` or `host:port`, is in 127.192.0.0/10, from which all tunnels take
 *  their loopback addresses. */
export function isOnHop(address: string): boolean {
  return IN_RANGE.test(address);
}
