// Runs mixes on one variant of the path. Every system has a path of its own, all are up at the same time, and
// they take turns round by round, so that a change of the machine's speed hits all alike.

import { join } from "node:path";
import { type Network, openNetwork } from "../../test/lab/network.ts";
import { World } from "../../test/lab/topology/world.ts";
import { memoryOf, resetPeak } from "../../test/lab/usage.ts";
import { Worker } from "../lib/worker.ts";
import type { Round } from "./load.ts";
import type { Question } from "./load-process.ts";
import { MIXES, type Mix, type Traffic, type Variant } from "./mixes.ts";
import { type Middle, type Path, type Plan, startPath } from "./path.ts";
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
/** A server runs for weeks, and the JIT needs seconds to compile what runs once for each read. */
const FIRST_WARM_UP_COUNT = 150_000;
const FIRST_WARM_UP_ROUNDS_MAX = 10;
const WARM_UP_MILLIS = 1_000;
const NATS_WARM_UP_MILLIS = 250;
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

  static async start(variant: Variant, middles: readonly Middle[], pathOf = startPath): Promise<Rounds> {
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

  async warmUp({ millis }: Method): Promise<void> {
    const { traffic } = MIXES[this.variant.mixes[0]!];
    for (const side of this.#sides) {
      const wanted = side.middle.isNats ? 1 : FIRST_WARM_UP_COUNT;
      for (let [count, round] = [0, 0]; count < wanted && round < FIRST_WARM_UP_ROUNDS_MAX; round++)
        count += (await this.#round(side, traffic, 0, Math.min(WARM_UP_MILLIS, millis))).messages;
    }
  }

  /** The samples of each system, in the order of `middles`. */
  async measure(mix: Mix, { rounds, millis }: Method): Promise<Sample[][]> {
    if (mix.traffic.perSecond === 0) return await this.#measureIdle(mix, { rounds, millis });
    const samples = this.#sides.map((): Sample[] => []);
    for (const side of this.#sides) {
      const warmUpMillis = side.middle.isNats ? NATS_WARM_UP_MILLIS : WARM_UP_MILLIS;
      await this.#round(side, mix.traffic, 0, Math.min(warmUpMillis, millis));
    }
    for (let round = 0; round < rounds; round++)
      for (const [at, side] of this.#sides.entries())
        samples[at]!.push(await this.#sample(side, mix, millis));
    return samples;
  }

  /** In the order of `middles`. */
  get paths(): Path[] {
    return this.#sides.map(({ path }) => path);
  }

  /** One round of each system, without a warm-up. */
  async once({ traffic }: Mix, millis: number): Promise<Round[]> {
    const rounds: Round[] = [];
    for (const side of this.#sides) rounds.push(await this.#round(side, traffic, 0, millis));
    return rounds;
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

  async #sample(side: Side, { traffic, overload }: Mix, millis: number): Promise<Sample> {
    const pids = side.path.middles.slice(0, 2).map(({ process }) => process.pid);
    for (const pid of pids) resetPeak(pid);
    const earlier = overload && (await this.#round(side, overload, 0, Math.min(OVERLOAD_MILLIS, millis)));
    const [before, wanBefore] = [await received(side), this.network.bytes()];
    const { leadMillis, roundMillisMin = 0 } = this.variant;
    const round = await this.#round(side, traffic, leadMillis, Math.max(millis, roundMillisMin));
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

async function connect(side: Side): Promise<void> {
  const { clusters, middles } = side.path;
  const clientPorts = { east: clusters[0]!.ports.client, west: clusters[1]!.ports.client };
  await ask(side, {
    ask: "connect",
    setup: { clientPorts, middlePids: middles.map(({ process }) => process.pid) },
  });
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
      ({ name, log }) => `--- ${name}\n${log.trimEnd().split("\n").slice(-8).join("\n")}`,
    );
    throw new Error([`${middle.title}: ${(error as Error).message}`, ...logs].join("\n"));
  }
}
