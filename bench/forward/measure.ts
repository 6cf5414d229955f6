// Runs one load through Isthmus and through nats-server, in alternating rounds on the same core.

import { Authority } from "../../test/lab/certificates.ts";
import type { JsonObject, Member } from "../../test/lab/member.ts";
import { freePorts, loopback, type Ports } from "../../test/lab/ports.ts";
import { type Keys, World } from "../../test/lab/topology/world.ts";
import { cpuMicros, quiet } from "../../test/lab/usage.ts";
import type { Packed } from "../lib/histogram.ts";
import { pinning } from "../lib/machine.ts";
import { type System, startGateway } from "../lib/systems.ts";
import type { Tls } from "../lib/tls.ts";
import { jitShareOf, type WarmUp, warmUp } from "../lib/warm-up.ts";
import { Worker } from "../lib/worker.ts";
import { copiesOf, type LoadSpec } from "./frames.ts";
import type { Question, Round } from "./generator.ts";

export interface Method {
  readonly rounds: number;
  readonly roundMillis: number;
  readonly warmUpMillisMax: number;
  /** Rounds at a fixed rate, for the latency. */
  readonly pacedRounds: number;
}

/** One round at full speed. */
export interface Sample {
  /** User and system time of the process for each message that arrived. */
  readonly cpuMicros: number;
  readonly perSecond: number;
  /** Share of its core that the system used. Well below 1, the load was the limit. */
  readonly busyShare: number;
}

export interface Samples {
  readonly flatOut: Sample[];
  readonly latencies: Packed[];
}

export interface Measured {
  /** In the order of the systems. */
  readonly samples: readonly Samples[];
  readonly warmUp: WarmUp;
  readonly pacedWarmUp: WarmUp | null;
}

export const PACED_PER_SECOND = 20_000;
const PACED_MILLIS = 300;
/** Not measured before each round, so that the system recovers from its pause during the other's turn. */
const LEAD_MILLIS = 40;
const WARM_UP_ROUND_MILLIS = 500;
const GENERATOR = new URL("generator.ts", import.meta.url).pathname;

/** Returns the samples of each system. Fails if one does not start, or if a message is lost, duplicated or
 *  changed. `keys` are added to the configuration of each. */
export async function measure(
  systems: readonly System[],
  spec: LoadSpec,
  method: Method,
  keys: Keys = {},
): Promise<Measured> {
  await using stack = new AsyncDisposableStack();
  // Every case gets new processes, so that earlier cases have no effect.
  const runs = systems.map((system) => stack.use(new Run(system, spec)));
  for (const run of runs) await run.start(keys);
  for (const run of runs) await run.connect();
  const millis = Math.min(WARM_UP_ROUND_MILLIS, method.warmUpMillisMax);
  const warmUpWith = (question: Question): Promise<WarmUp> =>
    warmUp(runs, method.warmUpMillisMax, (run) => run.warmUp(question));
  const first = await warmUpWith({ ask: "run", millis, decode: true });
  for (let round = 0; round < method.rounds; round++)
    for (const run of runs) await run.flatOut(method.roundMillis);
  // Single messages run other code than a flood, which the JIT has yet to compile.
  const pacedWarmUp =
    method.pacedRounds === 0 ? null : await warmUpWith({ ask: "pace", rate: PACED_PER_SECOND, millis });
  for (let round = 0; round < method.pacedRounds; round++)
    for (const run of runs) run.samples.latencies.push(await run.paced(PACED_MILLIS));
  return { samples: runs.map(({ samples }) => samples), warmUp: first, pacedWarmUp };
}

/** One system with a load of its own. */
class Run {
  readonly samples: Samples = { flatOut: [], latencies: [] };
  readonly #world = new World();
  readonly #load = new Worker<Question, unknown>(GENERATOR, pinning()?.load);
  readonly #ports = freePorts();
  #server!: Member;

  constructor(
    readonly system: System,
    private readonly spec: LoadSpec,
  ) {}

  async start(keys: Keys): Promise<void> {
    const { spec } = this;
    const tls = spec.tls === undefined ? null : new Authority(this.#world.dir, "bench").tls("both");
    const loadPort = (await this.#ask({ ask: "listen", spec, tls: tls as Tls | null })) as number;
    const config = { ...keysOf(spec, tls, this.#ports), ...keys };
    this.#server = await startGateway(this.#world, this.system, loadPort, config, this.#ports);
  }

  /** Also compares a pass of messages byte by byte. Each S2 block is decoded and its checksum verified. */
  async connect(): Promise<void> {
    await this.#ask({ ask: "connect", ports: this.#ports });
    await this.#ask({ ask: "verify" });
  }

  warmUp(question: Question): Promise<number> {
    return jitShareOf([this.#server], async () => {
      await this.#round(question);
      // Compilation that this round has caused must not run into the next system's round.
      await quiet(this.#server.process.pid);
    });
  }

  async flatOut(millis: number): Promise<void> {
    await this.#round({ ask: "run", millis: LEAD_MILLIS, decode: false });
    const before = cpuMicros(this.#server.process.pid);
    const { arrived, nanos } = await this.#round({ ask: "run", millis, decode: false });
    const micros = cpuMicros(this.#server.process.pid) - before;
    const [perSecond, busyShare] = [(arrived * 1e9) / nanos, (micros * 1e3) / nanos];
    this.samples.flatOut.push({ cpuMicros: micros / arrived, perSecond, busyShare });
  }

  async paced(millis: number): Promise<Packed> {
    return (await this.#round({ ask: "pace", rate: PACED_PER_SECOND, millis })).late!;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#load.stop();
    await this.#world.close();
  }

  async #round(question: Question): Promise<Round> {
    const round = (await this.#ask(question)) as Round;
    if (round.arrived === round.sent * copiesOf(this.spec)) return round;
    throw new Error(`${this.system.title}: ${round.sent} messages sent, ${round.arrived} arrived`);
  }

  #ask(question: Question): Promise<unknown> {
    return this.#load.ask(question).catch((error: Error) => {
      throw new Error(`${this.system.title}: ${error.message}`);
    });
  }
}

/** Both kinds of TLS begin with the first byte. */
function keysOf(spec: LoadSpec, tls: JsonObject | null, ports: Ports) {
  const leafnodes = { listen: loopback(ports.leaf), compression: spec.compression ?? "off" };
  return {
    ...(spec.tls === "client" ? { tls: { ...tls, handshake_first: true } } : {}),
    ...(spec.tls === "gateway" ? { gateway: { tls } } : {}),
    // nats-server requires a named system account if it has leaf nodes and gateways.
    ...(spec.direction.includes("leaf") ? { leafnodes, accounts: { SYS: {} }, system_account: "SYS" } : {}),
  };
}
