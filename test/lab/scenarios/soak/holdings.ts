// What each Isthmus server holds while no client is busy, and whether that returns to where it was.

import { join } from "node:path";
import type { Member } from "../../member.ts";
import { descriptorsOf } from "../../sockets.ts";
import { memoryOf } from "../../usage.ts";
import { until } from "../../wait.ts";
import type { Setup } from "./setup.ts";

export interface Holding {
  /** Without the two sockets of each connection that passes a tunnel: faults move these between tunnels. Also
   *  without those on which tunnels ask each other, which come and go: at most two for each other tunnel. */
  readonly descriptors: number;
  /** Without those that a tunnel needs: JetStream's interest changes with its leaders. */
  readonly rows: number;
  readonly timers: number;
  /** After a full garbage collection. Without WebAssembly memory, which only counts as resident. */
  readonly heapBytes: number;
  readonly residentBytes: number;
}

/** Of /-/state. */
interface State extends Record<"connections" | "inbound_gateways" | "outbound_gateways", number> {
  readonly interest: { readonly rows: number };
}

const MIB = 2 ** 20;

/** Memory has room for the bounded tables of limits.md, and for resumable links that begin to compress: 2 MB
 *  each. */
const GROWTH_MAX: Holding = {
  descriptors: 0,
  rows: 0,
  timers: 0,
  heapBytes: 40 * MIB,
  residentBytes: 128 * MIB,
};
/** Replies are remembered for 4 seconds. */
const FORGET_MILLIS = 4_500;
/** A closed connection may linger. */
const RETURN_MILLIS = 15_000;
const REST_MILLIS = 90_000;

/** The command that runs an executable of Isthmus with probe.ts, and with the variable of the image. */
export function withProbe(executable: string): string[] {
  const preload = `BUN_OPTIONS=--preload=${join(import.meta.dir, "probe.ts")}`;
  return ["env", "BUN_GC_TIMER_INTERVAL=10000", preload, executable];
}

export class Holdings {
  /** An active server holds more than its standby. */
  readonly byRole: Record<string, readonly [first: Holding, last: Holding]> = {};

  constructor(private readonly topology: Setup) {}

  /** The first call finds out where the servers are. Returns a sentence for all that has not returned. */
  async check(): Promise<string[]> {
    for (const end = performance.now() + RETURN_MILLIS; ; ) {
      const grown = (await this.#atRest()).flatMap(([role, now]) => {
        const first = this.byRole[role]?.[0] ?? now;
        this.byRole[role] = [first, now];
        return (Object.keys(now) as (keyof Holding)[])
          .filter((of) => now[of] > first[of] + GROWTH_MAX[of])
          .map((of) => `${role} has not returned: ${of} grew by ${now[of] - first[of]}`);
      });
      if (grown.length === 0 || performance.now() > end) return grown;
    }
  }

  /** Looks again if a server has changed a connection or its role meanwhile, as a busy machine can cause. */
  #atRest(): Promise<(readonly [role: string, Holding])[]> {
    const { topology } = this;
    const look = async () => {
      await topology.whole(REST_MILLIS);
      const logs = topology.isthmuses.map((server) => server.logFromNow());
      const servers = [...topology.roles()].filter(([, { kind }]) => kind === "isthmus");
      const all = await Promise.all(
        servers.map(async ([role, one]) => [role, await lowestHoldingOf(one, topology)] as const),
      );
      return logs.every((read) => !/connection|is active/i.test(read())) && all;
    };
    return until("the servers are at rest", look, REST_MILLIS);
  }
}

export async function probe(server: Member): Promise<Pick<Holding, "heapBytes" | "timers">> {
  const from = server.log.length;
  server.process.signal("SIGWINCH");
  const probed = () => /probe: (\d+) bytes, (\d+) timers/.exec(server.log.slice(from)) ?? undefined;
  const [, heapBytes, timers] = await until(`${server.name} has answered the probe`, probed, RETURN_MILLIS);
  return { heapBytes: Number(heapBytes), timers: Number(timers) };
}

/** The last sample is taken after FORGET_MILLIS. */
async function lowestHoldingOf(server: Member, topology: Setup): Promise<Holding> {
  const samples: Holding[] = [];
  while (samples.length < topology.samples) {
    await Bun.sleep(FORGET_MILLIS / topology.samples);
    samples.push(await holdingOf(server, topology));
  }
  const lowest = (of: keyof Holding) => [of, Math.min(...samples.map((sample) => sample[of]))];
  return Object.fromEntries((Object.keys(GROWTH_MAX) as (keyof Holding)[]).map(lowest));
}

async function holdingOf(server: Member, topology: Setup): Promise<Holding> {
  const probed = await probe(server);
  // The runtime reads its own files in /proc now and then, and closes them at once.
  const open = descriptorsOf(server).filter((name) => !name.startsWith("/proc/"));
  const descriptors = open.length - 2 * (topology.connectionsAt?.(server).length ?? 0);
  const answer = await fetch("http://isthmus/-/state", {
    unix: server.config["admin"] as string,
    keepalive: false,
  });
  const state = (await answer.json()) as State;
  const others = state.connections - 2 * (state.inbound_gateways + state.outbound_gateways);
  const asking = topology.connectionsAt ? Math.min(others, 2 * (topology.isthmuses.length - 1)) : 0;
  return {
    ...probed,
    descriptors: descriptors - asking,
    rows: Math.max(0, state.interest.rows - ((await topology.rowsNeededBy?.(server)) ?? 0)),
    residentBytes: memoryOf(server.process.pid).resident,
  };
}
