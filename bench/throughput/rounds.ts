// Measures several paths over one network. All of them run at the same time and take turns round by round, so
// that a change in the machine's speed affects them alike.

import { join } from "node:path";
import { delayLine, type Network } from "../../test/lab/network.ts";
import { memoryOf, resetPeak } from "../../test/lab/usage.ts";
import { progress } from "../lib/progress.ts";
import { Worker } from "../lib/worker.ts";
import type { Round, RoundPlan, Traffic } from "./load.ts";
import { type Contender, type Path, startPath } from "./paths.ts";

export interface Method {
  readonly rounds: number;
  readonly millis: number;
}

export interface Sample extends Round {
  /** The bytes on the WAN per message; null without a delay, where they are not counted. */
  readonly wanBytes: number | null;
  /** The peak resident memory of the larger tunnel or relay; 0 without one. */
  readonly peakBytes: number;
}

/** Each sample lists the CPU time of the servers, and then that of the proxies. */
export interface Result {
  readonly name: string;
  readonly samples: readonly Sample[];
}

/** The TCP settings of the guide, with buffers for more than three times bandwidth × round trip. */
const TUNING = {
  tcp_wmem: "4096 16384 67108864",
  tcp_rmem: "4096 131072 67108864",
  tcp_slow_start_after_idle: "0",
};
/** A tunnel runs for weeks, but in its first seconds under load the JIT takes a tenth of its CPU time. */
const FIRST_WARM_UP_MILLIS = { gateways: 1_000, "leaf nodes": 1_000, relay: 2_500, tunnels: 12_000 };
const WARM_UP_MILLIS = 500;
const LEAD_MILLIS = 250;
const LEAD_ROUND_TRIPS = 5;

export class Rounds {
  readonly #warm = new Set<Path>();

  private constructor(
    private readonly roundTripMillis: number,
    private readonly network: Network,
    private readonly load: Worker<RoundPlan, Round>,
    private readonly paths: readonly Path[],
  ) {}

  /** Starts a path for each contender; `stack` stops them. */
  static async start(stack: AsyncDisposableStack, roundTripMillis: number, contenders: readonly Contender[]) {
    const line = stack.adopt(await delayLine(roundTripMillis), (each) => each.close());
    // The delay line handles each packet in user space, which favors the systems that compress. Without a
    // delay, the packets stay in the kernel.
    const direct = { ...line, across: (port: number) => ({ host: line.listenHost, port }) };
    const network = roundTripMillis === 0 ? direct : line;
    for (const [name, value] of Object.entries(TUNING)) {
      const written = Bun.spawnSync([...line.enter, "sh", "-c", `echo ${value} >/proc/sys/net/ipv4/${name}`]);
      if (!written.success) throw new Error(`cannot set ${name}: ${written.stderr}`);
    }
    const load = stack.use(new Worker<RoundPlan, Round>(join(import.meta.dir, "load.ts"), null, line.enter));
    const paths: Path[] = [];
    for (const contender of contenders) paths.push(await startPath(stack, network, contender));
    return new Rounds(roundTripMillis, network, load, paths);
  }

  /** Returns a result for each contender. Throws if a message is lost, duplicated, reordered or changed. */
  async measure(title: string, traffic: Traffic, { rounds, millis }: Method): Promise<Result[]> {
    const results = this.paths.map(({ contender }) => ({ name: contender.name, samples: [] as Sample[] }));
    for (const path of this.paths) {
      progress(`throughput: ${title}: warming up ${path.contender.name}`);
      const warmUpMillis = this.#warm.has(path) ? WARM_UP_MILLIS : FIRST_WARM_UP_MILLIS[path.contender.kind];
      await this.#sample(path, traffic, warmUpMillis);
      this.#warm.add(path);
    }
    for (let round = 1; round <= rounds; round++) {
      progress(`throughput: ${title}: round ${round} of ${rounds}`);
      for (const [at, path] of this.paths.entries())
        results[at]!.samples.push(await this.#sample(path, traffic, millis));
    }
    return results;
  }

  async #sample({ contender, servers, proxies }: Path, traffic: Traffic, millis: number): Promise<Sample> {
    const members = [...servers, ...proxies];
    for (const { process } of proxies) resetPeak(process.pid);
    const wanBefore = this.network.bytes();
    const plan: RoundPlan = {
      traffic,
      clientPorts: traffic.accounts.map(() => [servers[0]!.ports.client, servers[1]!.ports.client]),
      pids: members.map(({ process }) => process.pid),
      leadMillis: LEAD_MILLIS + LEAD_ROUND_TRIPS * this.roundTripMillis,
      millis,
    };
    const round = await this.load.ask(plan).catch(({ message }: Error) => {
      const logs = members.map(({ name, log }) => `--- ${name}\n${log.split("\n").slice(-8).join("\n")}`);
      throw new Error([`${contender.name}: ${message}`, ...logs].join("\n"));
    });
    return {
      ...round,
      wanBytes: this.roundTripMillis === 0 ? null : (this.network.bytes() - wanBefore) / round.messages,
      peakBytes: Math.max(0, ...proxies.map(({ process }) => memoryOf(process.pid).peak)),
    };
  }
}
