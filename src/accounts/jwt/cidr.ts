// CIDR blocks that limit the addresses from which a user may connect. Source: client-and-auth.md §4.2.

const IPV4_BYTES = 4;
const IPV6_BYTES = 16;
const MAPPED_BITS = 96;

export interface AddressBlock {
  readonly address: Uint8Array;
  readonly bits: number;
}

/** Parses "10.0.0.0/8" or "2001:db8::/32"; null if the text is not a block. */
export function parseBlock(text: string): AddressBlock | null {
  const [, ip = "", digits = ""] = /^([^/]+)\/(\d{1,3})$/.exec(text) ?? [];
  const address = parseIp(ip);
  if (address === null) return null;
  // The prefix length of an IPv4-mapped IPv6 address includes the 96 bits before the IPv4 address.
  const isMapped = ip.includes(":") && address.length === IPV4_BYTES;
  const bits = isMapped ? Math.max(0, Number(digits) - MAPPED_BITS) : Number(digits);
  return bits > address.length * 8 ? null : { address, bits };
}

/**
 * Reports whether the address is in the block. IPv4 and IPv6 never match each other; IPv4-mapped addresses
 * count as IPv4.
 */
export function isInBlock(block: AddressBlock, ip: Uint8Array): boolean {
  const { address, bits } = block;
  if (address.length !== ip.length) return false;
  const whole = bits >> 3;
  for (let i = 0; i < whole; i++) if (address[i] !== ip[i]) return false;
  const mask = 0xff00 >> (bits & 7);
  return (bits & 7) === 0 || ((address[whole]! ^ ip[whole]!) & mask & 0xff) === 0;
}

/** Returns the 4 or 16 bytes of an address; null if the text is not one. Ignores IPv6 zones. */
export function parseIp(text: string): Uint8Array | null {
  if (!text.includes(":")) return parseIpv4(text);
  const bytes = parseIpv6(text.replace(/%.*$/s, ""));
  if (bytes === null) return null;
  const isMapped =
    bytes.subarray(0, 10).every((byte) => byte === 0) && bytes[10] === 255 && bytes[11] === 255;
  return isMapped ? bytes.slice(IPV6_BYTES - IPV4_BYTES) : bytes;
}

function parseIpv4(text: string): Uint8Array | null {
  const parts = text.split(".");
  // Reject leading zeros, because some parsers read them as octal.
  const isRight = parts.length === IPV4_BYTES && parts.every((part) => /^(?:0|[1-9]\d{0,2})$/.test(part));
  if (!isRight || parts.some((part) => Number(part) > 255)) return null;
  return Uint8Array.from(parts, Number);
}

function parseIpv6(text: string): Uint8Array | null {
  const [head = "", tail, ...more] = text.split("::");
  if (more.length > 0) return null;
  const before = groups(head, tail === undefined);
  const after = groups(tail ?? "", true);
  if (before === null || after === null) return null;
  const missing = IPV6_BYTES - before.length - after.length;
  if (tail === undefined ? missing !== 0 : missing < 2) return null;
  return Uint8Array.from([...before, ...new Array<number>(missing).fill(0), ...after]);
}

/** Returns the bytes of groups separated by colons; the last group of an address may be an IPv4 address. */
function groups(text: string, isEnd: boolean): number[] | null {
  if (text === "") return [];
  const parts = text.split(":");
  const bytes: number[] = [];
  for (const [i, part] of parts.entries()) {
    const ipv4 = isEnd && i === parts.length - 1 && part.includes(".") ? parseIpv4(part) : null;
    if (ipv4 !== null) bytes.push(...ipv4);
    else if (/^[\da-fA-F]{1,4}$/.test(part)) {
      const value = Number.parseInt(part, 16);
      bytes.push(value >> 8, value & 255);
    } else return null;
  }
  return bytes.length > IPV6_BYTES ? null : bytes;
}
