// A TCP packet over IPv4 as a TUN device passes it: behind a virtio header, and without IP options.
// Source: RFC 791, RFC 9293, linux/virtio_net.h.

const IP_AT = 10;
const TCP_AT = IP_AT + 20;
const [SOURCE_AT, DESTINATION_AT] = [IP_AT + 12, IP_AT + 16];
const [SYN, RST, ACK] = [0x02, 0x04, 0x10];
const [IPV4_WITHOUT_OPTIONS, PROTOCOL_TCP] = [0x45, 6];
const VIRTIO_NEEDS_CSUM = 1;

/** Reserved for benchmarks (RFC 2544). The third byte of an address is its site, the fourth its host. */
export const PREFIX = "198.18";
/** The host that a site has on its own device. The other sites may know it as another one. */
export const INNER_HOST = 1;

export class Packet {
  /** With segmentation offload, as on a network card, TCP passes on up to 64 KiB at once. */
  readonly bytes = Buffer.allocUnsafe(IP_AT + 65_536);
  /** With the virtio header. */
  length = 0;
  dueMillis = 0;

  get isTcp(): boolean {
    return this.bytes[IP_AT] === IPV4_WITHOUT_OPTIONS && this.bytes[IP_AT + 9] === PROTOCOL_TCP;
  }

  get ipBytes(): number {
    return this.length - IP_AT;
  }

  get toSite(): number {
    return this.bytes[DESTINATION_AT + 2]!;
  }

  get toHost(): number {
    return this.bytes[DESTINATION_AT + 3]!;
  }

  /** The same number in both directions of a connection. */
  get ports(): number {
    const [from, to] = [this.bytes.readUInt16BE(TCP_AT), this.bytes.readUInt16BE(TCP_AT + 2)];
    return (Math.min(from, to) << 16) | Math.max(from, to);
  }

  get opensConnection(): boolean {
    return (this.bytes[TCP_AT + 13]! & (SYN | ACK)) === SYN;
  }

  get isReset(): boolean {
    return (this.bytes[TCP_AT + 13]! & RST) !== 0;
  }

  /** Addresses it to a site's own device. */
  address(fromSite: number, fromHost: number, toSite: number): void {
    const { bytes } = this;
    bytes.writeUInt16BE((fromSite << 8) | fromHost, SOURCE_AT + 2);
    bytes.writeUInt16BE((toSite << 8) | INNER_HOST, DESTINATION_AT + 2);
    bytes.writeUInt16BE(0, IP_AT + 10);
    let sum = 0;
    for (let at = IP_AT; at < TCP_AT; at += 2) sum += bytes.readUInt16BE(at);
    bytes.writeUInt16BE(0xffff - (sum % 0xffff || 0xffff), IP_AT + 10);
    // The kernel does not verify a checksum of TCP that is marked as left to the network card.
    bytes[0] = VIRTIO_NEEDS_CSUM;
    bytes.writeUInt16LE(TCP_AT - IP_AT, 6);
    bytes.writeUInt16LE(16, 8);
  }

  /** Turns it into the reset with which its receiver would answer; `address` must follow. */
  becomeReset(): void {
    const { bytes } = this;
    const [from, to] = [bytes.readUInt16BE(TCP_AT), bytes.readUInt16BE(TCP_AT + 2)];
    const acknowledged = bytes.readUInt32BE(TCP_AT + 8);
    this.length = TCP_AT + 20;
    bytes.fill(0, 0, IP_AT).fill(0, TCP_AT, this.length);
    bytes.writeUInt16BE(this.ipBytes, IP_AT + 2);
    bytes.writeUInt16BE(to, TCP_AT);
    bytes.writeUInt16BE(from, TCP_AT + 2);
    bytes.writeUInt32BE(acknowledged, TCP_AT + 4);
    bytes.set([5 << 4, RST], TCP_AT + 12);
  }
}
