// The addresses of the loopback hop, on which a tunnel and the nats-server of its host dial each other. Linux
// has all of 127/8, so each region gets an address of its own from its name, and all share one port.

import { digest } from "../../lib/digest.ts";
import type { ServerUrl } from "../../sessions/dialing/server-url.ts";

/** The default port of the tunnel's listeners. It is privileged, because servers without a tunnel learn
 *  these addresses too, and dial them on their own hosts, where no user must be able to listen. */
export const LOOPBACK_PORT = 722;

/** A nats-server may lack the right to a privileged port. It tells nobody of its own address. */
const PRIVILEGED_PORTS = 1_024;
const SERVER_PORT = 7219;

export interface LoopbackHop {
  /** Differs between the nats-servers of one machine, so that their addresses do not collide. */
  readonly salt: string;
  readonly port: number;
  /** The name of the nats-server's own region. */
  readonly own: string;
}

/** The addresses are those of 127.192.0.0/10, except the last, which is the broadcast address of 127/8. */
const ADDRESS_COUNT = 2 ** 22 - 1;
const IN_RANGE = /^127\.(?:19[2-9]|2\d\d)\.\d+\.\d+(?::\d+)?$/;

/** A nats-server picks one of a region's URLs at random. It also knows the region's real URLs, from which it
 *  gets no further than the TLS handshake, and then waits a second. This many URLs of the tunnel make that
 *  rare. They take 1.2 kB of each INFO. */
const SPELLINGS = 32;

/** Returns where the nats-server dials `region`. For its own region, returns where it listens. */
export function hopAddress(
  { salt, port, own }: LoopbackHop,
  region: string,
): Pick<ServerUrl, "host" | "port"> {
  const index = Buffer.from(digest(salt, `${port}`, region), "base64url").readUInt32BE() % ADDRESS_COUNT;
  const host = `127.${192 + (index >> 16)}.${(index >> 8) & 0xff}.${index & 0xff}`;
  return { host, port: region === own && port < PRIVILEGED_PORTS ? SERVER_PORT : port };
}

/** Returns the region's address as `count` different texts `host:port`. They differ in the leading zeros of
 *  the port, because a nats-server compares URLs as texts. */
export function hopUrls(hop: LoopbackHop, region: string, count = SPELLINGS): string[] {
  const { host, port } = hopAddress(hop, region);
  return Array.from({ length: count }, (_, zeros) => `${host}:${"0".repeat(zeros)}${port}`);
}

/** Whether `host` or `host:port` is on the loopback hop of this or of another host. */
export function isOnHop(address: string): boolean {
  return IN_RANGE.test(address);
}
