// Measures the CPU time of several systems under load, in turn (A B A B) and bound to the same core. The
// suites choose what is compared and how it is shown.

import { copiesOf, type LoadSpec, peersOf } from "./frames.ts";
import { LOAD_GATEWAY } from "./handshakes.ts";
import { type ListenPorts, Load, type Round } from "./load.ts";
import type { Pinning } from "./machine.ts";
import { memoryOf, quiet } from "./proc.ts";
import { type Child, cpuMicros } from "./process.ts";
import type { Tls } from "./raw-end.ts";
import { type Spread, spread } from "./stats.ts";
import { freePorts, type System, startSystem } from "./systems.ts";
import { benchTls } from "./tls.ts";

/** A candidate: a load, and the processes that carry it. */
export interface Candidate {
  readonly name: string;
  readonly spec: LoadSpec;
  /** Minimum number of warm-up turns: more than one for code that is compiled while it runs, none for
   *  programs without a JIT compiler. */
  readonly warmTurns?: number;
  /** Starts the processes. `loadPort` is the port of their remote gateway or target. Returns null if the load
   *  needs no process. */
  start(loadPort: number, slot: number, cores: string | null): Promise<Processes>;
}

/** The started processes. */
export interface Processes {
  /** Empty if the load sends to itself. */
  readonly children: readonly Child[];
  readonly ports: ListenPorts;
}

export interface Method {
  readonly rounds: number;
  readonly roundMillis: number;
  readonly warmUpMillis: number;
  /** Time before each round that is not measured, so that the system recovers from its pause during the turns
   *  of others. */
  readonly leadMillis: number;
  readonly pinned: Pinning | null;
}

/** One round of one candidate. CPU time is user and system time of all its processes, divided by the number
 *  of messages that arrived. */
export interface Sample {
  readonly cpuMicros: number;
  /** The same for the load. */
  readonly loadMicros: number;
  /** Messages per second that arrived. */
  readonly rate: number;
  /** Share of one core used while the load ran. A value well below 1 means that the load was the limit. */
  readonly busy: number;
  /** Resident memory of all its processes after the round, in bytes. */
  readonly residentBytes: number;
  readonly round: Round;
}

/** Minimum number of messages for the warm-up. */
const WARM_MESSAGES = 50_000;
const WARM_TURNS_MAX = 3;
/** Warm-up time at low message rates, except if there is only one round. */
const PACED_WARM_MILLIS = 1_500;

/** One round of one load. */
export type Turn = (load: Load, candidate: Candidate) => Promise<Round>;

interface Run {
  readonly candidate: Candidate;
  readonly processes: Processes;
  readonly load: Load;
  readonly samples: Sample[];
}

/** Returns the samples of each candidate, in their order. `turn` runs a round; by default at full speed.
 *  Fails if a candidate doesn't start, or if a message is lost, duplicated or changed. */
export async function measure(
  candidates: readonly Candidate[],
  method: Method,
  turn: Turn = (load) => load.run(method.roundMillis),
): Promise<Sample[][]> {
  const runs: Run[] = [];
  try {
    // Every case gets new processes, so that earlier cases have no effect.
    const begun = await Promise.allSettled(candidates.map((one, slot) => startRun(one, slot, method)));
    for (const one of begun) if (one.status === "fulfilled") runs.push(one.value);
    for (const one of begun) if (one.status === "rejected") throw one.reason;
    // nats-server comes first and dials one second after its start, so the others are warmed up before it.
    for (const run of runs.toReversed()) await warmUp(run, method);
    for (let round = 0; round < method.rounds; round++) {
      for (const run of runs) run.samples.push(await sample(run, method.leadMillis, turn));
    }
    return runs.map(({ samples }) => samples);
  } finally {
    await Promise.all(
      runs.map(async ({ load, processes }) => {
        await load.stop();
        await Promise.all(processes.children.map((child) => child.stop()));
      }),
    );
  }
}

/** The same with `rate` messages per second for `millis` per round, each at its planned time. The first round
 *  of each candidate doesn't count: single messages run other code than a flood, which the JIT compiler has
 *  yet to compile. */
export async function measurePaced(
  candidates: readonly Candidate[],
  method: Method,
  rate: number,
  millis: number,
): Promise<Sample[][]> {
  const rounds = method.rounds + 1;
  const firstOf = ({ warmTurns }: Candidate): number =>
    method.rounds > 1 && warmTurns !== 0 ? PACED_WARM_MILLIS : millis;
  const warm = new Set<Load>();
  const turn = (load: Load, candidate: Candidate): Promise<Round> => {
    const isFirst = !warm.has(load);
    warm.add(load);
    return load.pace(rate, isFirst ? firstOf(candidate) : millis);
  };
  const samples = await measure(candidates, { ...method, rounds }, turn);
  return samples.map((ofOne) => ofOne.slice(1));
}

/** A system that speaks NATS, between the load's clients or leaf nodes and the load's gateway. */
export function natsCandidate(system: System, spec: LoadSpec): Candidate {
  return {
    name: system.name,
    spec,
    warmTurns: system.warmTurns ?? 1,
    async start(loadPort, slot, cores) {
      const tls = tlsOf(spec);
      const config = {
        serverName: `bench-${slot}`,
        gateway: "A",
        remotes: { [LOAD_GATEWAY]: loadPort },
        ports: freePorts(),
        ...(tls === null || spec.tls === undefined ? {} : { tls: { [spec.tls]: tls } }),
        // nats-server requires a named system account if it has leaf nodes and gateways.
        ...(hasLeaf(spec) ? { leafCompression: spec.compression ?? "off", systemAccount: "SYS" } : {}),
      };
      const running = await startSystem(system, config, cores);
      return { children: [running], ports: running.ports };
    },
  };
}

/** The spread of a figure over the rounds. */
export function spreadBy(samples: readonly Sample[], of: (sample: Sample) => number): Spread {
  return spread(samples.map(of));
}

/** The figure of the first divided by that of the second, round by round. */
export function ratioBy(
  over: readonly Sample[],
  under: readonly Sample[],
  of: (sample: Sample) => number,
): Spread {
  return spread(over.map((sample, round) => of(sample) / of(under[round]!)));
}

async function startRun(candidate: Candidate, slot: number, method: Method): Promise<Run> {
  const { pinned } = method;
  const load = new Load(pinned?.load ?? null);
  try {
    const loadPort = await load.listen(candidate.spec, tlsOf(candidate.spec));
    const processes = await candidate.start(loadPort, slot, pinned?.system ?? null);
    return { candidate, processes, load, samples: [] };
  } catch (error) {
    await load.stop();
    throw error;
  }
}

/** Connects the load, checks with an exact comparison that messages are forwarded, and warms the system up.
 *  During the warm-up each S2 block is decoded and its checksum verified. */
async function warmUp({ candidate, processes, load }: Run, method: Method): Promise<void> {
  const turns = candidate.warmTurns ?? 1;
  const turnsMax = turns === 0 ? 0 : WARM_TURNS_MAX;
  try {
    await load.connect(processes.ports);
    await load.verify();
    let sent = 0;
    for (let turn = 0; turn < turnsMax && (turn < turns || sent < WARM_MESSAGES); turn++) {
      sent += (await load.run(method.warmUpMillis, true)).sent;
      // Compilation that this turn has caused must not run into the rounds.
      if (turns > 1) for (const { pid } of processes.children) await quiet(pid);
    }
  } catch (error) {
    throw new Error(`${candidate.name}: ${(error as Error).message}`);
  }
}

async function sample({ candidate, processes, load }: Run, lead: number, turn: Turn): Promise<Sample> {
  if (lead > 0) await load.run(lead);
  const used = (): number[] => [load.pid, ...processes.children.map(({ pid }) => pid)].map(cpuMicros);
  const before = used();
  const round = await turn(load, candidate);
  const [loaded = 0, ...each] = used().map((micros, at) => micros - before[at]!);
  const micros = each.reduce((sum, one) => sum + one, 0);
  if (round.arrived !== round.sent * copiesOf(candidate.spec)) {
    throw new Error(`${candidate.name}: ${round.sent} messages sent, ${round.arrived} arrived`);
  }
  return {
    cpuMicros: micros / round.arrived,
    loadMicros: loaded / round.arrived,
    rate: (round.arrived * 1e9) / round.nanos,
    busy: (micros * 1e3) / round.nanos,
    residentBytes: processes.children.reduce((sum, { pid }) => sum + memoryOf(pid).resident, 0),
    round,
  };
}

function tlsOf(spec: LoadSpec): Tls | null {
  return spec.tls === undefined ? null : benchTls();
}

function hasLeaf(spec: LoadSpec): boolean {
  const { from, to } = peersOf(spec.direction);
  return from === "leaf" || to === "leaf";
}
