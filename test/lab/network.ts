// A wide area network between servers of this machine. With privileges it is a network namespace with a delay
// line, in which TCP has a real round trip. Without them it is a proxy, which delays bytes but acknowledges
// them at once, so that no window or send buffer of TCP limits anything.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { LinkTap } from "./faults/link-tap.ts";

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

/** Reserved for benchmarks (RFC 2544). */
const SUBNET = "198.18.0";

export async function openNetwork(roundTripMillis: number): Promise<Network> {
  return whyNoDelayLine() === undefined ? await delayLine(roundTripMillis) : proxy(roundTripMillis);
}

/** Why this machine has only the proxy; undefined if it has the delay line. */
export function whyNoDelayLine(): string | undefined {
  const missing = ["unshare", "nsenter", "ip"].find((tool) => Bun.which(tool) === null);
  if (missing !== undefined) return `there is no \`${missing}\``;
  const trial = Bun.spawnSync(["unshare", "--net", "ip", "tuntap", "add", "mode", "tun"]);
  return trial.success ? undefined : "a network namespace with a TUN device needs root";
}

/** The namespace has no name, so the kernel removes it with its last process. */
export async function delayLine(roundTripMillis: number): Promise<Network> {
  const script = join(import.meta.dir, "delay-line.ts");
  const command = [process.execPath, script, `${SUBNET}.1/24`, `${roundTripMillis / 2}`];
  const child = Bun.spawn(["unshare", "--net", ...command], { stdin: "pipe", stderr: "pipe" });
  const { done } = await child.stdout.getReader().read();
  if (done) throw new Error(`the delay line did not start: ${await child.stderr.text()}`);
  let hostCount = 1;
  return {
    kind: "delay line",
    enter: ["nsenter", `--net=/proc/${child.pid}/ns/net`],
    listenHost: `${SUBNET}.1`,
    across: (port) => ({ host: `${SUBNET}.${++hostCount}`, port }),
    bytes: () => Number(/wan:\s*(\d+)/.exec(readFileSync(`/proc/${child.pid}/net/dev`, "utf8"))![1]),
    async close() {
      await child.stdin.end();
      await child.exited;
    },
  };
}

export function proxy(roundTripMillis: number): Network {
  const taps: LinkTap[] = [];
  return {
    kind: "proxy",
    enter: [],
    listenHost: "127.0.0.1",
    across(port) {
      const tap = new LinkTap(port);
      tap.delay(roundTripMillis / 2);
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
