// Runs mixes on one variant of the path. Every system has a path of its own, all are up at the same time, and
// they take turns round by round, so that a change of the machine's speed hits all alike.

import { join } from "node:path";
import { type Network, openNetwork } from "../../test/lab/network.ts";
import { World } from "../../test/lab/topology/world.ts";
import { memoryOf, resetPeak } from "../../test/lab/usage.ts";
import { jitShareOf, type WarmUp, warmUp, withoutJitLog } from "../lib/warm-up.ts";
import { Worker } from "../lib/worker.ts";
import type { Round } from "./load.ts";
import type { Question } from "./load-process.ts";
import type { Mix, Traffic, Variant } from "./mixes.ts";
import type { Middle, Path, Plan } from "./path.ts";
import { byRegion } from "./regions.ts";

export interface Method {
  readonly rounds: number;
  readonly millis: number;
}

export interface Sample extends Round {
  /** Peak resident memory of the larger of the two servers in the middle. */
  readonly peakBytes: number;
  readonly wanBytes: number;
  /** Share of the received messages that took the fast path; null if the server does not say. */
  readonly fastShare: number | null;
}

interface Side {
  readonly middle: Middle;
  readonly path: Path;
  readonly load: Worker<Question, unknown>;
}

const LOAD_SCRIPT = join(import.meta.dir, "load-process.ts");
const WARM_UP_ROUND_MILLIS = 1_000;
const OVERLOAD_MILLIS = 1_000;

export class Rounds {
  readonly #sides: Side[] = [];
  /** Loads and worlds, also those of a path whose start has failed. */
  readonly #started: AsyncDisposable[] = [];

  private constructor(
    private readonly variant: Variant,
    private readonly network: Network,
    private readonly pathOf: (plan: Plan) => Promise<Path>,
  ) {}

  static async start(
    variant: Variant,
    middles: readonly Middle[],
    pathOf: (plan: Plan) => Promise<Path>,
  ): Promise<Rounds> {
    const network = await openNetwork(variant.roundTripMillis);
    const rounds = new Rounds(variant, network, pathOf);
    try {
      const starts = middles.map((middle) => rounds.#startSide(middle));
      await Promise.allSettled(starts);
      rounds.#sides.push(...(await Promise.all(starts)));
      await Promise.all(rounds.#sides.map(connect));
      return rounds;
    } catch (error) {
      await rounds.stop();
      throw error;
    }
  }

  /** Returns null for a mix without messages. */
  async warmUp(mix: Mix, millisMax: number): Promise<WarmUp | null> {
    const sides = this.#sides.filter((side) => carries(side, mix));
    if (mix.traffic.perSecond === 0 || sides.length === 0) return null;
    const millis = Math.min(WARM_UP_ROUND_MILLIS, millisMax);
    return await warmUp(sides, millisMax, (side) =>
      jitShareOf(side.path.middles, () => this.#round(side, mix.traffic, 0, millis)),
    );
  }

  /** The samples of each system, in the order of `middles`. A system that cannot carry the mix has none. */
  async measure(mix: Mix, { rounds, millis }: Method): Promise<Sample[][]> {
    if (mix.traffic.perSecond === 0) return await this.#measureIdle(mix, { rounds, millis });
    const samples = this.#sides.map((): Sample[] => []);
    for (let round = 0; round < rounds; round++)
      for (const [at, side] of this.#sides.entries())
        if (carries(side, mix)) samples[at]!.push(await this.#sample(side, mix, millis));
    return samples;
  }

  async stop(): Promise<void> {
    await Promise.all(this.#started.map((one) => one[Symbol.asyncDispose]()));
    await this.network.close();
  }

  async #startSide(middle: Middle): Promise<Side> {
    const { variant, network } = this;
    // The load prepares its messages while the servers start.
    const load = new Worker<Question, unknown>(LOAD_SCRIPT, null, network.enter);
    const worlds = byRegion(() => new World());
    this.#started.push(load, worlds.east, worlds.west);
    return { middle, load, path: await this.pathOf({ worlds, variant, network, middle }) };
  }

  /** Idle systems do not disturb each other. A round is longer, to include what servers do now and then. */
  async #measureIdle(mix: Mix, { rounds, millis }: Method): Promise<Sample[][]> {
    await Bun.sleep(3 * millis);
    const measured = this.#sides.map(async (side) => {
      const samples: Sample[] = [];
      for (let round = 0; round < rounds; round++) samples.push(await this.#sample(side, mix, 2 * millis));
      return samples;
    });
    return await Promise.all(measured);
  }

  async #sample(side: Side, mix: Mix, millis: number): Promise<Sample> {
    const { traffic, overload } = mix;
    const pids = side.path.middles.slice(0, 2).map(({ process }) => process.pid);
    for (const pid of pids) resetPeak(pid);
    const earlier = overload && (await this.#round(side, overload, 0, Math.min(OVERLOAD_MILLIS, millis)));
    const [before, wanBefore] = [await received(side), this.network.bytes()];
    const { leadMillis, roundMillisMin = 0 } = this.variant;
    const round = await this.#round(
      side,
      traffic,
      leadMillis,
      Math.max(millis, roundMillisMin, mix.roundMillisMin ?? 0),
    );
    const wanBytes = this.network.bytes() - wanBefore;
    const after = await received(side);
    const fastShare = (after.fast - before.fast) / (after.all - before.all);
    return {
      ...round,
      lost: round.lost + (earlier?.lost ?? 0),
      duplicated: round.duplicated + (earlier?.duplicated ?? 0),
      changed: round.changed + (earlier?.changed ?? 0),
      peakBytes: Math.max(...pids.map((pid) => memoryOf(pid).peak)),
      wanBytes,
      fastShare: Number.isFinite(fastShare) ? fastShare : null,
    };
  }

  async #round(side: Side, traffic: Traffic, leadMillis: number, millis: number): Promise<Round> {
    return (await ask(side, { ask: "round", plan: { traffic, leadMillis, millis } })) as Round;
  }
}

function carries({ middle }: Side, { traffic }: Mix): boolean {
  return !middle.isPlain || (traffic.kind !== "stream" && traffic.kind !== "mirror");
}

async function connect(side: Side): Promise<void> {
  const { clusters, middles } = side.path;
  const clientPorts = { east: clusters[0]!.ports.client, west: clusters[1]!.ports.client };
  const middlePids = middles.map(({ process }) => process.pid);
  const pathPids = [...new Set([...middles, ...clusters])].map(({ process }) => process.pid);
  const setup = { clientPorts, middlePids, pathPids, hasJetStream: !side.middle.isPlain };
  await ask(side, { ask: "connect", setup });
}

/** The messages that both servers have received so far; `fast` is NaN if they do not count those. */
async function received(side: Side): Promise<{ all: number; fast: number }> {
  const sum = { all: 0, fast: 0 };
  for (const { ports } of side.path.middles) {
    const varz = (await ask(side, { ask: "varz", port: ports.monitor })) as Varz;
    sum.all += varz.in_msgs;
    sum.fast += varz.in_fast_path_msgs ?? Number.NaN;
  }
  return sum;
}

interface Varz {
  readonly in_msgs: number;
  readonly in_fast_path_msgs?: number;
}

/** An error includes the end of the servers' logs. */
async function ask({ middle, path, load }: Side, question: Question): Promise<unknown> {
  try {
    return await load.ask(question);
  } catch (error) {
    const logs = [...path.middles, ...path.clusters].map(
      ({ name, log }) => `--- ${name}\n${withoutJitLog(log).trimEnd().split("\n").slice(-8).join("\n")}`,
    );
    throw new Error([`${middle.title}: ${(error as Error).message}`, ...logs].join("\n"));
  }
}
