// The process behind `Wan`. It makes a network namespace with a TUN device for each site, and passes each TCP
// packet on later, so that TCP itself sees delay and loss. (`tc netem` does that too, but many kernels lack
// it.) A packet to another address of its own site returns, as if that address had sent it.
//
//   bun delay-line.ts SITE_COUNT ONE_WAY_MILLIS
//
// It prints the descriptors of the namespaces, and reads lines `[site, change of its conditions]`. It ends
// when its standard input closes, so it does not outlive its parent.

import { dlopen, ptr } from "bun:ffi";
import { constants, openSync, readSync } from "node:fs";
import { INNER_HOST, Packet, PREFIX } from "./packet.ts";
import { type Conditions, Uplink } from "./uplink.ts";

const DEVICE = "wan";

// Source: linux/if_tun.h, sched.h, poll.h.
const TUNSETIFF = 0x400454ca;
const TUNSETOFFLOAD = 0x400454d0;
const IFF_TUN_NO_PI_VNET_HDR = 0x0001 | 0x1000 | 0x4000;
const [TUN_F_CSUM, TUN_F_TSO4] = [0x01, 0x02];
const CLONE_NEWNET = 0x40000000;
const POLLIN = 1;

/** Packets under way. Over it, new ones wait in the queue of their device. */
const PACKET_COUNT_MAX = 16_384;

interface Site {
  readonly index: number;
  readonly namespace: number;
  readonly device: number;
  readonly uplink: Uplink;
  /** The packets that have yet to reach this site's inbound buffer, in the order of their times. */
  readonly approaching: Packet[];
  /** The packets that are on the rest of their way to this site, in the order of their times. */
  readonly arriving: Packet[];
}

const { symbols: libc } = dlopen("libc.so.6", {
  unshare: { args: ["i32"], returns: "i32" },
  ioctl: { args: ["i32", "u64", "u64"], returns: "i32" },
  read: { args: ["i32", "ptr", "u64"], returns: "i32" },
  write: { args: ["i32", "ptr", "u64"], returns: "i32" },
  ppoll: { args: ["ptr", "u64", "ptr", "ptr"], returns: "i32" },
});

/** Moves this thread, and with it the commands that it starts, to a new namespace. */
function openSite(index: number): Site {
  if (libc.unshare(CLONE_NEWNET) !== 0) throw new Error("the kernel refuses a network namespace");
  const device = openSync("/dev/net/tun", constants.O_RDWR | constants.O_NONBLOCK);
  const request = Buffer.alloc(40);
  request.write(DEVICE);
  request.writeUInt16LE(IFF_TUN_NO_PI_VNET_HDR, 16);
  if (libc.ioctl(device, TUNSETIFF, ptr(request)) !== 0) throw new Error("the kernel refuses a TUN device");
  ip("link set lo up");
  ip(`link set ${DEVICE} up mtu 1500 txqueuelen ${PACKET_COUNT_MAX}`);
  ip(`address add ${PREFIX}.${index}.${INNER_HOST}/32 dev ${DEVICE}`);
  // Linux's default. Some kernels have BBR instead, which hides the effects of loss and of large buffers.
  ip(`route add ${PREFIX}.0.0/16 dev ${DEVICE} congctl cubic`);
  const namespace = openSync("/proc/thread-self/ns/net", "r");
  return { index, namespace, device, uplink: new Uplink(), approaching: [], arriving: [] };
}

function ip(command: string): void {
  const run = Bun.spawnSync(["ip", ...command.split(" ")], { stderr: "pipe" });
  if (!run.success) throw new Error(`ip ${command}: ${run.stderr}`);
}

function insertByTime(queue: Packet[], packet: Packet): void {
  queue.splice(queue.findLastIndex(({ dueMillis }) => dueMillis <= packet.dueMillis) + 1, 0, packet);
}

class DelayLine {
  readonly #spare: Packet[] = [];
  #underWayCount = 0;
  #input = "";

  constructor(
    private readonly sites: readonly Site[],
    private readonly delayMillis: number,
  ) {
    this.#setOffload();
  }

  run(): void {
    const { sites } = this;
    // A `struct pollfd` for standard input, and one for each device.
    const polled = new Int32Array([0, ...sites.map(({ device }) => device)].flatMap((fd) => [fd, POLLIN]));
    const timeout = new BigInt64Array(2);
    for (;;) {
      let waitMillis = 999;
      for (const site of sites) this.#receive(site);
      for (const site of sites) waitMillis = Math.min(waitMillis, this.#admit(site), this.#deliver(site));
      timeout[1] = BigInt(Math.round(waitMillis * 1e6));
      libc.ppoll(polled, this.#underWayCount < PACKET_COUNT_MAX ? 1 + sites.length : 1, timeout, null);
      if (polled[1]! >> 16 !== 0 && !this.#readChanges()) return;
    }
  }

  #receive(site: Site): void {
    while (this.#underWayCount < PACKET_COUNT_MAX) {
      const packet = this.#spare.pop() ?? new Packet();
      packet.length = libc.read(site.device, packet.bytes, packet.bytes.length);
      const to = packet.length > 0 && packet.isTcp ? this.#route(packet, site) : undefined;
      if (to === undefined) {
        this.#spare.push(packet);
        if (packet.length <= 0) return;
        continue;
      }
      packet.dueMillis += this.delayMillis;
      insertByTime(to === site || to.uplink.conditions.rate === null ? to.arriving : to.approaching, packet);
      this.#underWayCount++;
    }
  }

  /** Returns the site that gets the packet, or the reset that it has become. */
  #route(packet: Packet, from: Site): Site | undefined {
    const { toSite, toHost } = packet;
    const to = this.sites[toSite];
    packet.dueMillis = performance.now();
    if (to !== from) {
      if (to?.uplink.conditions.host !== toHost) return undefined;
      let verdict = from.uplink.pass(packet, "out");
      if (verdict === "pass") verdict = from.uplink.buffer(packet, "out");
      if (verdict === "pass") verdict = to.uplink.pass(packet, "in");
      if (verdict === "drop") return undefined;
      if (verdict === "pass") {
        packet.address(from.index, from.uplink.conditions.host, toSite);
        return to;
      }
      packet.becomeReset();
    }
    packet.address(toSite, toHost, from.index);
    return from;
  }

  /** Puts a packet into the site's inbound buffer once no packet from another site can get there first, which
   *  is one network delay before it is due. Returns the milliseconds until the next packet's turn. */
  #admit({ uplink, approaching, arriving }: Site): number {
    while (approaching.length > 0) {
      const waitMillis = approaching[0]!.dueMillis - this.delayMillis - performance.now();
      if (waitMillis > 0) return waitMillis;
      const packet = approaching.shift()!;
      if (uplink.buffer(packet, "in") === "pass") insertByTime(arriving, packet);
      else this.#release(packet);
    }
    return Number.POSITIVE_INFINITY;
  }

  /** Returns the milliseconds until the next packet is due. */
  #deliver({ device, arriving }: Site): number {
    while (arriving.length > 0) {
      const waitMillis = arriving[0]!.dueMillis - performance.now();
      if (waitMillis > 0) return waitMillis;
      const packet = arriving.shift()!;
      libc.write(device, packet.bytes, packet.length);
      this.#release(packet);
    }
    return Number.POSITIVE_INFINITY;
  }

  #release(packet: Packet): void {
    this.#spare.push(packet);
    this.#underWayCount--;
  }

  /** False at the end of the input. */
  #readChanges(): boolean {
    const chunk = Buffer.alloc(4_096);
    const length = readSync(0, chunk);
    const lines = (this.#input + chunk.toString("latin1", 0, length)).split("\n");
    this.#input = lines.pop()!;
    for (const line of lines) {
      const [index, change] = JSON.parse(line) as [number, Partial<Conditions>];
      this.sites[index]!.uplink.change(change);
    }
    this.#setOffload();
    return length > 0;
  }

  /** Large packets cost much less, but a wire does not lose or delay 64 KiB at once. */
  #setOffload(): void {
    const offload = TUN_F_CSUM | (this.sites.some(({ uplink }) => uplink.needsSegments) ? 0 : TUN_F_TSO4);
    for (const { device } of this.sites)
      if (libc.ioctl(device, TUNSETOFFLOAD, offload) !== 0) throw new Error("the kernel refuses offloads");
  }
}

const [siteCount, delayMillis] = process.argv.slice(2).map(Number);
const sites = Array.from({ length: siteCount! }, (_, index) => openSite(index));
const line = new DelayLine(sites, delayMillis!);
console.log(JSON.stringify(sites.map(({ namespace }) => namespace)));
line.run();
