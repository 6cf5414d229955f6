// A wide area network between servers of this machine. With privileges it is a network namespace with a delay
// line, in which TCP has a real round trip. Without them it is a proxy, which delays bytes but acknowledges
// them at once, so that no window or send buffer of TCP limits anything.

import { LinkTap } from "./faults/link-tap.ts";
import { Wan, whyNoWan } from "./wan/wan.ts";

export interface Network {
  readonly kind: "delay line" | "proxy";
  /** Put before a command to run it in this network. The process id stays that of the command. */
  readonly enter: readonly string[];
  /** The address on which a server listens that is to be reached across the WAN. */
  readonly listenHost: string;
  /** The address that reaches such a listener across the WAN; a new one for each call. */
  across(port: number): Address;
  /** Bytes that have crossed in both directions so far; on a delay line with the headers of TCP and IP. */
  bytes(): number;
  close(): Promise<void>;
}

export interface Address {
  readonly host: string;
  readonly port: number;
}

export async function openNetwork(roundTripMillis: number): Promise<Network> {
  return whyNoWan() === undefined ? await delayLine(roundTripMillis) : proxy(roundTripMillis);
}

/** All servers share one site. The load generator runs there too, and needs no forwarded port. */
export async function delayLine(roundTripMillis: number): Promise<Network> {
  const wan = await Wan.open(roundTripMillis, "all");
  const { enter, listenHost, run } = wan.sites.all;
  let hostCount = 1;
  return {
    kind: "delay line",
    enter,
    listenHost,
    across: (port) => ({ host: listenHost.replace(/\d+$/, `${++hostCount}`), port }),
    bytes: () => Number(/wan:\s*(\d+)/.exec(run("cat", "/proc/net/dev"))![1]),
    close: () => wan.close(),
  };
}

/** `bytesPerSecond` limits each connection by itself. */
export function proxy(roundTripMillis: number, bytesPerSecond = Number.POSITIVE_INFINITY): Network {
  const taps: LinkTap[] = [];
  return {
    kind: "proxy",
    enter: [],
    listenHost: "127.0.0.1",
    across(port) {
      const tap = new LinkTap(port, { delayMillis: roundTripMillis / 2, bytesPerSecond });
      tap.dialerAt = () => "anybody";
      taps.push(tap);
      return { host: "127.0.0.1", port: tap.port };
    },
    bytes: () => taps.reduce((sum, tap) => sum + tap.bytes("forth") + tap.bytes("back"), 0),
    async close() {
      for (const tap of taps) tap.close();
    },
  };
}
