// The process behind `Network`: a TUN device that returns each IP packet later, with its two addresses
// exchanged. A connection to any other address of the device's subnet so reaches a listener of this
// namespace, and TCP itself sees the delay. (`tc netem` does the same, but many kernels lack it.)
//
//   unshare --net bun delay-line.ts ADDRESS/PREFIX ONE_WAY_MILLIS
//
// It ends when its standard input closes, so it does not outlive its parent.

import { dlopen, ptr } from "bun:ffi";
import { constants, openSync } from "node:fs";

const DEVICE = "wan";

// Source: linux/if_tun.h, linux/virtio_net.h, poll.h.
const TUNSETIFF = 0x400454ca;
const TUNSETOFFLOAD = 0x400454d0;
const IFF_TUN_NO_PI_VNET_HDR = 0x0001 | 0x1000 | 0x4000;
const TUN_F_CSUM_TSO4 = 0x01 | 0x02;
const VNET_HEADER_BYTES = 10;
const POLLIN = 1;
const SOURCE_AT = VNET_HEADER_BYTES + 12;
const DESTINATION_AT = VNET_HEADER_BYTES + 16;

/** With segmentation offload, as on a network card, TCP passes on up to 64 KiB at once. */
const PACKET_BYTES_MAX = VNET_HEADER_BYTES + 65_536;
/** Packets under way. Over it, new ones wait in the device's queue. */
const PACKET_COUNT_MAX = 16_384;

interface Packet {
  readonly bytes: Buffer;
  length: number;
  dueMillis: number;
}

const { symbols: libc } = dlopen("libc.so.6", {
  ioctl: { args: ["i32", "u64", "u64"], returns: "i32" },
  read: { args: ["i32", "ptr", "u64"], returns: "i32" },
  write: { args: ["i32", "ptr", "u64"], returns: "i32" },
  ppoll: { args: ["ptr", "u64", "ptr", "ptr"], returns: "i32" },
});

function openDevice(address: string): number {
  const fd = openSync("/dev/net/tun", constants.O_RDWR | constants.O_NONBLOCK);
  const request = Buffer.alloc(40);
  request.write(DEVICE);
  request.writeUInt16LE(IFF_TUN_NO_PI_VNET_HDR, 16);
  if (libc.ioctl(fd, TUNSETIFF, ptr(request)) !== 0 || libc.ioctl(fd, TUNSETOFFLOAD, TUN_F_CSUM_TSO4) !== 0)
    throw new Error("the kernel refuses a TUN device");
  ip("link set lo up");
  ip(`link set ${DEVICE} up mtu 1500 txqueuelen ${PACKET_COUNT_MAX}`);
  ip(`address add ${address} dev ${DEVICE} noprefixroute`);
  // Linux's default. Some kernels have BBR instead, which hides the effects of loss and of large buffers.
  ip(`route add ${address.replace(/\d+\//, "0/")} dev ${DEVICE} congctl cubic`);
  return fd;
}

function ip(command: string): void {
  const run = Bun.spawnSync(["ip", ...command.split(" ")], { stderr: "pipe" });
  if (!run.success) throw new Error(`ip ${command}: ${run.stderr}`);
}

/** The checksums of IP and TCP are sums, so they stay valid. */
function exchangeAddresses(bytes: Buffer): void {
  const source = bytes.readInt32LE(SOURCE_AT);
  bytes.writeInt32LE(bytes.readInt32LE(DESTINATION_AT), SOURCE_AT);
  bytes.writeInt32LE(source, DESTINATION_AT);
}

function relay(fd: number, delayMillis: number): void {
  const underWay: Packet[] = [];
  const spare: Packet[] = [];
  // Two `struct pollfd`: standard input, and the device.
  const polled = new Int32Array([0, POLLIN, fd, POLLIN]);
  const timeout = new BigInt64Array(2);
  for (;;) {
    while (underWay.length > 0 && underWay[0]!.dueMillis <= performance.now()) {
      const packet = underWay.shift()!;
      libc.write(fd, packet.bytes, packet.length);
      spare.push(packet);
    }
    while (underWay.length < PACKET_COUNT_MAX) {
      const packet = spare.at(-1) ?? { bytes: Buffer.allocUnsafe(PACKET_BYTES_MAX), length: 0, dueMillis: 0 };
      if (spare.length === 0) spare.push(packet);
      packet.length = libc.read(fd, packet.bytes, PACKET_BYTES_MAX);
      if (packet.length <= 0) break;
      if (packet.bytes[VNET_HEADER_BYTES]! >> 4 !== 4) continue;
      exchangeAddresses(packet.bytes);
      packet.dueMillis = performance.now() + delayMillis;
      underWay.push(spare.pop()!);
    }
    const waitMillis = (underWay[0]?.dueMillis ?? Number.POSITIVE_INFINITY) - performance.now();
    timeout[1] = BigInt(Math.round(Math.min(999, Math.max(0, waitMillis)) * 1e6));
    libc.ppoll(polled, underWay.length < PACKET_COUNT_MAX ? 2 : 1, timeout, null);
    if (polled[1]! >> 16 !== 0) return;
  }
}

const [address, delayMillis] = process.argv.slice(2);
const device = openDevice(address!);
console.log("ready");
relay(device, Number(delayMillis));
