// A pair of sidecars with many accounts, TLS to its cluster, and little CPU time.

import { Authority } from "../../certificates.ts";
import { limitCpu } from "../../faults/cpu-limit.ts";
import type { Repair } from "../../faults/faults.ts";
import { monitor } from "../../monitoring/endpoints.ts";
import { descriptionOf, type Layout, SMALLEST } from "../../topology/sidecars.ts";
import { World } from "../../topology/world.ts";
import { cpuMicros } from "../../usage.ts";
import type { Cost, Outcome } from "./outcome.ts";
import { Pair, type Step } from "./pair.ts";

/** A server that stands down resets its connection to the other region, unless a yield has drained it. */
const STOOD_DOWN = /Gateway connection closed: Standby - Remote: "WEST"/;

type Usage = Pick<Cost, "cpuMillis" | "connections">;

export class BusyPair extends Pair {
  /** By process id. */
  readonly #limits = new Map<number, Repair>();

  private constructor(
    world: World,
    layout: Layout,
    private readonly cores: number,
  ) {
    super(world, layout);
    this.#limit();
  }

  /** Each sidecar has `cores` from its first logins on. */
  static async limitedTo(cores: number, accounts: readonly string[]): Promise<BusyPair> {
    const layout: Layout = { ...SMALLEST, hubs: 3, accounts };
    const world = await World.start((dir) => {
      const authority = new Authority(dir, "east");
      const except = { EAST: { leafnodes: { tls: authority.tls("hub") } } };
      return descriptionOf({ ...layout, except, remote: { tls: { ca_file: authority.certificate } } });
    });
    return new BusyPair(world, layout, cores);
  }

  override async run(step: Omit<Step, "name">): Promise<Required<Outcome>> {
    let before = new Map<number, Usage>();
    let logs: (() => string)[] = [];
    let from = 0;
    const act = async (): Promise<void> => {
      before = await this.#usage();
      logs = this.servers.map((server) => server.logFromNow());
      from = performance.now();
      await step.act(this);
      this.#limit();
    };
    const outcome = await super.run({ ...step, act });
    const cost = { millis: Math.round(performance.now() - from), cpuMillis: 0, connections: 0 };
    for (const [pid, usage] of await this.#usage())
      for (const key of ["cpuMillis", "connections"] as const)
        cost[key] += Math.round(usage[key] - (before.get(pid)?.[key] ?? 0));
    return { ...outcome, cost: { ...cost, hasStoodDown: logs.some((read) => STOOD_DOWN.test(read())) } };
  }

  override async close(): Promise<void> {
    await super.close();
    for (const repair of this.#limits.values()) repair();
  }

  /** By process id. */
  async #usage(): Promise<Map<number, Usage>> {
    const usage = new Map<number, Usage>();
    for (const server of this.servers.filter(({ running }) => running)) {
      const { pid } = server.process;
      const varz = await monitor<{ total_connections: number }>(server, "varz");
      usage.set(pid, { cpuMillis: cpuMicros(pid) / 1_000, connections: varz.total_connections });
    }
    return usage;
  }

  /** Limits the processes that have started since the last call. */
  #limit(): void {
    for (const server of this.servers)
      this.#limits.getOrInsertComputed(server.process.pid, () => limitCpu(server, this.cores));
  }
}
