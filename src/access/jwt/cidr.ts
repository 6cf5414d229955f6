// Parses and matches the CIDR blocks that limit the addresses from which a user may connect.
// Source: client-and-auth.md §4.2.

import { BlockList, isIP } from "node:net";

/** Reports whether an address is in a block. Returns false if the text is not an address. */
export type AddressBlock = (ip: string) => boolean;

/** The length of the prefix of IPv4-mapped IPv6 addresses, `::ffff:0:0`. */
const MAPPED_BITS = 96;

/** Parses a block such as "10.0.0.0/8" or "2001:db8::/32", and returns null if it is invalid. As in
 *  nats-server, IPv4 and IPv6 never match each other, IPv4-mapped addresses count as IPv4, and a block has no
 *  zone. */
export function parseBlock(text: string): AddressBlock | null {
  const [, network = "", digits = ""] = /^([^/%]+)\/(\d{1,3})$/.exec(text) ?? [];
  const [version, bits] = [isIP(network), Number(digits)];
  if (version === 0 || bits > (version === 4 ? 32 : 128)) return null;
  const isOfIpv4 = version === 4 || (bits >= MAPPED_BITS && isIpv4(network));
  return (ip) => isIpv4(ip) === isOfIpv4 && subnet(network, bits)(ip);
}

/** Reports whether an address is IPv4 or IPv4-mapped IPv6. */
const isIpv4 = subnet("0.0.0.0", 0);

/** Returns a matcher based on the runtime's BlockList, for which `::/0` also contains all IPv4 addresses. */
function subnet(network: string, bits: number): AddressBlock {
  const familyOf = (ip: string) => (isIP(ip) === 4 ? "ipv4" : "ipv6");
  const list = new BlockList();
  list.addSubnet(network, bits, familyOf(network));
  return (ip) => list.check(ip, familyOf(ip));
}
