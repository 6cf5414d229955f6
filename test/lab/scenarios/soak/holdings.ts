// What each Isthmus server holds while no client is busy, and whether that returns to where it was.

import { join } from "node:path";
import type { Member } from "../../member.ts";
import { descriptorsOf } from "../../sockets.ts";
import { socketOf } from "../../topology/sidecars.ts";
import { memoryOf } from "../../usage.ts";
import { until } from "../../wait.ts";
import type { Topology } from "./topology.ts";

export interface Holding {
  readonly descriptors: number;
  readonly rows: number;
  readonly timers: number;
  /** After a full garbage collection. Without WebAssembly memory, which only counts as resident. */
  readonly heapBytes: number;
  readonly residentBytes: number;
}

const MIB = 2 ** 20;

/** Memory has room for the bounded tables of memory.md, and for resumable links that begin to compress: 2 MB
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
/** A leak shows in every sample, unlike a login probe's connection, which lingers for two seconds. */
const SAMPLES = 4;
const PROBE_MILLIS = 15_000;
const REST_MILLIS = 90_000;

/** The command that runs an executable of Isthmus with probe.ts, and with the variable of the image. */
export function withProbe(executable: string): string[] {
  const preload = `BUN_OPTIONS=--preload=${join(import.meta.dir, "probe.ts")}`;
  return ["env", "BUN_GC_TIMER_INTERVAL=10000", preload, executable];
}

export class Holdings {
  /** An active server holds more than its standby. */
  readonly byRole: Record<string, readonly [first: Holding, last: Holding]> = {};

  constructor(private readonly topology: Topology) {}

  /** The first call finds out where the servers are. Returns a sentence for all that has not returned. */
  async check(): Promise<string[]> {
    let grown = await this.#grown();
    for (let samples = 1; samples < SAMPLES && grown.size > 0; samples++)
      grown = new Map([...(await this.#grown())].filter(([what]) => grown.has(what)));
    return [...grown.values()];
  }

  /** The keys name servers and not roles, because a failover may come between two samples. */
  async #grown(): Promise<Map<string, string>> {
    const grown = (await this.#atRest()).flatMap(([role, now, name]) => {
      const first = this.byRole[role]?.[0] ?? now;
      this.byRole[role] = [first, now];
      return (Object.keys(now) as (keyof Holding)[])
        .filter((of) => now[of] > first[of] + GROWTH_MAX[of])
        .map(
          (of) =>
            [`${name} ${of}`, `${role} has not returned: ${of} grew by ${now[of] - first[of]}`] as const,
        );
    });
    return new Map(grown);
  }

  /** Looks again if a server has changed a connection or its role meanwhile, as a busy machine can cause. */
  #atRest(): Promise<(readonly [role: string, Holding, name: string])[]> {
    const { topology } = this;
    const look = async () => {
      await topology.whole(REST_MILLIS);
      const logs = topology.isthmuses.map((server) => server.logFromNow());
      await Bun.sleep(FORGET_MILLIS);
      const servers = [...topology.roles()].filter(([, { kind }]) => kind === "isthmus");
      const all = await Promise.all(
        servers.map(async ([role, one]) => [role, await holdingOf(one), one.name] as const),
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
  const [, heapBytes, timers] = await until(`${server.name} has answered the probe`, probed, PROBE_MILLIS);
  return { heapBytes: Number(heapBytes), timers: Number(timers) };
}

async function holdingOf(server: Member): Promise<Holding> {
  const probed = await probe(server);
  // The runtime reads its own files in /proc now and then, and closes them at once.
  const descriptors = descriptorsOf(server).filter((name) => !name.startsWith("/proc/")).length;
  const answer = await fetch("http://isthmus/-/state", { unix: socketOf(server.name), keepalive: false });
  const { interest } = (await answer.json()) as { interest: { rows: number } };
  return {
    ...probed,
    descriptors,
    rows: interest.rows,
    residentBytes: memoryOf(server.process.pid).resident,
  };
}
