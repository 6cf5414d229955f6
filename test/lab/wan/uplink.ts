// What lies between a site and the rest of the WAN: a NAT, a stateful firewall, and a line that can be slow
// and can lose packets. It does no I/O and reads no clock.

import { INNER_HOST, type Packet } from "./packet.ts";

/** Each holds in both directions, except `mute`. */
export interface Conditions {
  /** The share of packets that are lost, from 0 to 1. The seed decides which. */
  readonly loss: number;
  readonly seed: number;
  /** All packets in this direction vanish. */
  readonly mute: Direction | null;
  readonly delayMillis: number;
  /** Packets wait for this rate in a buffer, which drops new ones when it is full. Null: no limit. */
  readonly rate: { readonly bytesPerSecond: number; readonly bufferBytes: number } | null;
  /** Larger packets vanish, and no ICMP says so. Null: no limit. */
  readonly mtuBytes: number | null;
  /** The firewall forgets all connections when this is set, and treats their packets so. */
  readonly forgotten: "drop" | "reset" | null;
  /** The firewall drops the first packet of a connection to the site. */
  readonly dialsOnly: boolean;
  /** The last byte of the address that the NAT has outside. */
  readonly host: number;
}

export const SOUND: Conditions = {
  loss: 0,
  seed: 1,
  mute: null,
  delayMillis: 0,
  rate: null,
  mtuBytes: null,
  forgotten: null,
  dialsOnly: false,
  host: INNER_HOST,
};

export type Direction = "out" | "in";

export class Uplink {
  conditions = SOUND;
  readonly #connections = new Set<number>();
  /** When the line has sent all that is in its buffer. */
  readonly #idleMillis = { out: 0, in: 0 };
  readonly #random = { out: 1, in: 1 };

  change(change: Partial<Conditions>): void {
    this.conditions = { ...this.conditions, ...change };
    if (change.forgotten) this.#connections.clear();
    if (change.seed !== undefined) [this.#random.out, this.#random.in] = [change.seed, ~change.seed];
  }

  /** Whether packets must have the size that they have on a wire. */
  get needsSegments(): boolean {
    const { loss, rate, mtuBytes } = this.conditions;
    return loss > 0 || rate !== null || mtuBytes !== null;
  }

  /** Applies all conditions except the rate, and adds the line's delay to the packet's time. */
  pass(packet: Packet, direction: Direction): "pass" | "drop" | "reset" {
    const { loss, mtuBytes, forgotten, dialsOnly, mute, delayMillis } = this.conditions;
    if (direction === mute) return "drop";
    packet.dueMillis += delayMillis;
    if (mtuBytes !== null && packet.ipBytes > mtuBytes) return "drop";
    if (loss > 0 && this.#next(direction) < loss) return "drop";
    if (packet.opensConnection) {
      if (dialsOnly && direction === "in") return "drop";
      this.#connections.add(packet.ports);
    } else if (forgotten !== null && !this.#connections.has(packet.ports))
      return packet.isReset ? "drop" : forgotten;
    return "pass";
  }

  /** Adds the packet's wait in the buffer to its time, or drops the packet if the buffer is full. Packets
   *  must be given in the order of their times, or an earlier one would wait behind a later one. */
  buffer(packet: Packet, direction: Direction): "pass" | "drop" {
    const { rate } = this.conditions;
    if (rate === null) return "pass";
    const bytesPerMilli = rate.bytesPerSecond / 1_000;
    const waitMillis = Math.max(0, this.#idleMillis[direction] - packet.dueMillis);
    if (waitMillis * bytesPerMilli > rate.bufferBytes) return "drop";
    packet.dueMillis += waitMillis + packet.ipBytes / bytesPerMilli;
    this.#idleMillis[direction] = packet.dueMillis;
    return "pass";
  }

  /** From 0 to 1. Source: the linear congruential generator of Numerical Recipes. */
  #next(direction: Direction): number {
    this.#random[direction] = (Math.imul(this.#random[direction], 1_664_525) + 1_013_904_223) >>> 0;
    return this.#random[direction] / 2 ** 32;
  }
}
