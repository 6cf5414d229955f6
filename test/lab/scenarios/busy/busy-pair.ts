// A pair of sidecars with many accounts, TLS to its cluster, and little CPU time.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Authority } from "../../certificates.ts";
import { limitCpu } from "../../faults/cpu-limit.ts";
import type { Repair } from "../../faults/faults.ts";
import type { Member } from "../../member.ts";
import { monitor } from "../../monitoring/endpoints.ts";
import { cpuMicros } from "../../usage.ts";
import type { Outcome } from "../pair/outcome.ts";
import { Pair, type Step } from "../pair/pair.ts";
import { RETURN } from "../pair/steps.ts";

/** A server that stands down resets its connection to the other region, unless a yield has drained it. */
const STOOD_DOWN = /Gateway connection closed: Standby - Remote: "WEST"/;

/** What a step has cost both sidecars together, until they were settled and messages flowed again. */
export interface BusyOutcome extends Outcome {
  readonly millis: number;
  readonly cpuMillis: number;
  /** Connections of any kind that they have opened or accepted. */
  readonly connections: number;
  /** It counts as no change if the same server becomes active again. */
  readonly hasStoodDown: boolean;
}

interface Usage {
  readonly cpuMillis: number;
  readonly connections: number;
}

export class BusyPair {
  /** Follows a kill. */
  readonly comesBack: Step = {
    ...RETURN,
    act: ({ standby }) => standby.start().then(() => this.#limit(standby)),
  };
  readonly #limits = new Map<Member, Repair>();

  private constructor(
    readonly pair: Pair,
    private readonly cores: number,
    private readonly dir: string,
  ) {
    for (const server of pair.servers) this.#limit(server);
  }

  /** Each sidecar has `cores` from its first logins on. */
  static async start(accountCount: number, cores: number): Promise<BusyPair> {
    const dir = mkdtempSync(join(tmpdir(), "isthmus-busy-"));
    const authority = new Authority(dir, "east");
    const pair = await Pair.start({
      hubs: 3,
      accounts: Array.from({ length: accountCount }, (_, i) => `A${i}`),
      except: { EAST: { leafnodes: { tls: authority.tls("hub") } } },
      remote: { tls: { ca_file: authority.certificate } },
    });
    return new BusyPair(pair, cores, dir);
  }

  async run(step: Step): Promise<BusyOutcome> {
    let before = new Map<number, Usage>();
    let logs: (() => string)[] = [];
    let from = 0;
    const act = async (pair: Pair): Promise<void> => {
      before = await this.#usage();
      logs = pair.servers.map((server) => server.logFromNow());
      from = performance.now();
      await step.act(pair);
    };
    const outcome = await this.pair.run({ ...step, act });
    const cost = { millis: Math.round(performance.now() - from), cpuMillis: 0, connections: 0 };
    for (const [pid, usage] of await this.#usage())
      for (const key of ["cpuMillis", "connections"] as const)
        cost[key] += Math.round(usage[key] - (before.get(pid)?.[key] ?? 0));
    return { ...outcome, ...cost, hasStoodDown: logs.some((read) => STOOD_DOWN.test(read())) };
  }

  /** By process id. */
  async #usage(): Promise<Map<number, Usage>> {
    const usage = new Map<number, Usage>();
    for (const server of this.pair.servers.filter(({ running }) => running)) {
      const { pid } = server.process;
      const varz = await monitor<{ total_connections: number }>(server, "varz");
      usage.set(pid, { cpuMillis: cpuMicros(pid) / 1_000, connections: varz.total_connections });
    }
    return usage;
  }

  #limit(server: Member): void {
    this.#limits.get(server)?.();
    this.#limits.set(server, limitCpu(server, this.cores));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.pair.close();
    for (const repair of this.#limits.values()) repair();
    rmSync(this.dir, { recursive: true, force: true });
  }
}
