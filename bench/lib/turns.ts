// Runs Isthmus and an unmodified nats-server in turn (A B A B), for suites with their own load scripts.
// Each sample gets a new process. A minimal gateway can take part as the upper limit for any server.

import { bareGateway, type SentInterest } from "./bare-gateway.ts";
import { type Machine, machineNotes, type Pinning, pinning } from "./machine.ts";
import { freePorts, type System, startSystem, pair as systemsOf, titleOf } from "./systems.ts";

export type SystemName = "nats" | "isthmus" | "bare";

export interface Pair {
  readonly systems: Readonly<Record<"nats" | "isthmus", System>>;
  readonly pinned: Pinning | null;
}

/** Samples of the systems that took part; a failure is a text for the reader. */
export interface Turns<Sample> {
  readonly nats: readonly Sample[];
  readonly isthmus: readonly Sample[];
  readonly bare: readonly Sample[];
  readonly failures: Readonly<Record<SystemName, string | null>>;
}

/** nats-server with its best settings for one core, and Isthmus; with `self`, nats-server twice. */
export function pair(self: boolean): Pair {
  return { systems: systemsOf(self), pinned: pinning() };
}

export interface Heading {
  readonly machine: Machine;
  readonly systems: Readonly<Record<"nats" | "isthmus", string>>;
}

export function headingOf({ systems, pinned }: Pair): Heading {
  const titles = { nats: titleOf(systems.nats), isthmus: titleOf(systems.isthmus) };
  return { machine: machineNotes(pinned), systems: titles };
}

/** Takes `rounds` samples of each system in turn. After its first failure a system takes no further turns. */
export async function inTurn<Sample>(
  systems: readonly SystemName[],
  rounds: number,
  sample: (name: SystemName) => Promise<Sample>,
): Promise<Turns<Sample>> {
  const samples: Record<SystemName, Sample[]> = { nats: [], isthmus: [], bare: [] };
  const failures: Record<SystemName, string | null> = { nats: null, isthmus: null, bare: null };
  for (let round = 0; round < rounds; round++) {
    for (const name of systems) {
      if (failures[name] !== null) continue;
      try {
        samples[name].push(await sample(name));
      } catch (error) {
        failures[name] = (error as Error).message;
      }
    }
  }
  return { ...samples, failures };
}

/** What a case needs from the system besides connections. */
export interface SystemOptions {
  /** Names of the accounts; the user of each has the same name. */
  readonly accounts: readonly string[];
  /** The port of the far region's gateway. */
  readonly farGateway: number;
  readonly farName: string;
  readonly gatewayKeys?: Readonly<Record<string, unknown>>;
  /** Further top-level keys of the configuration. */
  readonly keys?: Readonly<Record<string, unknown>>;
  /** The interest that the minimal gateway sends, because it can't learn any. */
  readonly interest?: SentInterest;
}

/** The system's process and ports, for the process that simulates its peers. */
export interface TestedSystem {
  readonly pid: number;
  readonly client: number;
  readonly gateway: number;
  /** null: it has no monitoring and no state to inspect. */
  readonly monitor: number | null;
  /** Minimum duration of the warm-up with the measured operation, because a gateway runs for weeks. */
  readonly warmMillis: number;
}

/** How long the JIT compiler continues to compile under load. */
const COMPILING_MILLIS = 500;

const NO_INTEREST: SentInterest = { accounts: 0, subjects: 0 };

/** Starts a new process with its accounts, and stops it after `use`. */
export async function withSystem<Result>(
  { systems, pinned }: Pair,
  name: SystemName,
  { accounts, farGateway, farName, gatewayKeys, keys = {}, interest }: SystemOptions,
  use: (system: TestedSystem) => Promise<Result>,
): Promise<Result> {
  const system = name === "bare" ? bareGateway(interest ?? NO_INTEREST) : systems[name];
  if (system === null) throw new Error("there is no C compiler for it");
  const login = (name: string) => ({ user: name, password: "bench" });
  const config = {
    serverName: `bench-${name}`,
    gateway: "A",
    remotes: { [farName]: farGateway },
    accounts: Object.fromEntries(accounts.map((name) => [name, login(name)])),
    ports: freePorts(),
    keys,
    ...(gatewayKeys === undefined || name === "nats" ? {} : { gatewayKeys }),
  };
  const running = await startSystem(system, config, pinned?.system ?? null);
  try {
    const { client, gateway, monitor } = running.ports;
    return await use({
      pid: running.pid,
      client,
      gateway,
      monitor: name === "bare" ? null : monitor,
      warmMillis: (system.warmTurns ?? 1) > 1 ? COMPILING_MILLIS : 0,
    });
  } finally {
    await running.stop();
  }
}
