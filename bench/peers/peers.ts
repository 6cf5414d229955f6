// Measures each kind of work that a peer can choose, on a new server: what it costs, and how long a client of
// another account waits meanwhile. An idle server beside it shows the waits that the machine causes.

import { join } from "node:path";
import { freePort } from "../../test/lab/ports.ts";
import { machineNotes, machineText } from "../lib/machine.ts";
import { now } from "../lib/probe.ts";
import { memoryOf, quiet, resetPeak } from "../lib/proc.ts";
import { cpuMicros } from "../lib/process.ts";
import { type Bound, figureText } from "../lib/ratios.ts";
import { type Report, type SuiteOptions, selected } from "../lib/report.ts";
import { freePorts, isthmus, type Running, type System, startSystem } from "../lib/systems.ts";
import { grouped, table } from "../lib/table.ts";
import { Worker } from "../lib/worker.ts";
import type { PeerWork, ServerSetup } from "./loads.ts";
import { LOGIN, Peers } from "./peer.ts";
import type { Watch } from "./watcher.ts";
import { WORK } from "./work.ts";

/** Goal for the longest wait of another client, beside that at the idle server. */
const WAIT_MILLIS_MAX = 50;

const WATCHER = { user: "other", pass: "bench" };

interface WorkResult extends Omit<PeerWork, "prepare"> {
  /** Processor time of all threads for one unit. */
  readonly costMicros: number;
  readonly seconds: number;
  readonly waitMillis: number;
  readonly idleWaitMillis: number;
  /** Peak of resident memory, above that before the load. */
  readonly grownBytes: number;
}

interface PeersReport extends Report {
  readonly results: readonly WorkResult[];
}

/** One server after the other, with the client that watches it. */
class WatchedServer {
  readonly watcher = new Worker<Watch, number>(join(import.meta.dir, "watcher.ts"), null);
  running: Running | undefined;
  #peers: Peers | undefined;

  constructor(
    private readonly system: System,
    private readonly serverName: string,
  ) {}

  async start(setup: ServerSetup = {}): Promise<Peers> {
    const ports = { ...freePorts(), webSocket: freePort() };
    const accountOf = ({ user, pass }: typeof LOGIN) => ({ users: [{ user, password: pass }] });
    const keys = {
      gateway: undefined,
      accounts: {
        LOAD: { ...accountOf(LOGIN), ...setup.loadAccount },
        OTHER: accountOf(WATCHER),
        ...setup.accounts,
      },
      leafnodes: { listen: `127.0.0.1:${ports.leaf}`, ...setup.leafnodes },
      websocket: { listen: `127.0.0.1:${ports.webSocket}`, no_tls: true, compression: true },
      ...setup.keys,
    };
    const { system, serverName } = this;
    this.running = await startSystem(system, { serverName, gateway: "", remotes: {}, ports, keys });
    await this.watcher.ask({ port: ports.client, login: setup.watcher ?? WATCHER });
    this.#peers = new Peers(ports);
    return this.#peers;
  }

  async stop(): Promise<void> {
    this.#peers?.close();
    await this.running?.stop();
  }
}

export async function run({ only }: SuiteOptions): Promise<PeersReport> {
  const wanted = selected(WORK, only);
  const system = isthmus();
  const [loaded, idle] = [new WatchedServer(system, "loaded"), new WatchedServer(system, "idle")];
  const results: WorkResult[] = [];
  const failures: string[] = [];
  await idle.start();
  for (const [at, work] of wanted.entries()) {
    process.stderr.write(`[${at + 1}/${wanted.length}] ${work.name}\n`);
    try {
      results.push(await measure(work, loaded, idle));
    } catch (error) {
      failures.push(`${work.name}: ${(error as Error).message}`);
    }
    await loaded.stop();
  }
  await Promise.all([idle.stop(), idle.watcher.stop(), loaded.watcher.stop()]);
  const bounds = results.flatMap(boundsOf);
  return { suite: "peers", machine: machineNotes(null), ratios: [], bounds, failures, results };
}

async function measure(
  { prepare, ...work }: PeerWork,
  loaded: WatchedServer,
  idle: WatchedServer,
): Promise<WorkResult> {
  const [count] = work.amount;
  const load = await prepare((setup) => loaded.start(setup), count);
  const { pid } = loaded.running!;
  await quiet(pid);
  resetPeak(pid);
  const [from, cpuBefore, { resident }] = [now(), cpuMicros(pid), memoryOf(pid)];
  await load();
  const seconds = (now() - from) / 1_000;
  await quiet(pid);
  const span = { from, to: now() };
  return {
    ...work,
    costMicros: (cpuMicros(pid) - cpuBefore) / count,
    seconds,
    grownBytes: memoryOf(pid).peak - resident,
    waitMillis: await loaded.watcher.ask(span),
    idleWaitMillis: await idle.watcher.ask(span),
  };
}

function boundsOf({ name, seconds, secondsMax, waitMillis, idleWaitMillis }: WorkResult): Bound[] {
  const value = Math.max(0, waitMillis - idleWaitMillis);
  const wait = { name: `${name}: wait of another client`, unit: "ms", value, most: WAIT_MILLIS_MAX };
  if (secondsMax === undefined) return [wait];
  return [wait, { name: `${name}: all are in`, unit: "s", value: seconds, most: secondsMax }];
}

export function text({ machine, results, failures = [] }: PeersReport): string {
  const rows = results.map(({ name, amount: [count, unit], bound, ...result }) => [
    name,
    `${grouped(count)} × ${unit}`,
    ...[result.costMicros, result.seconds, result.waitMillis, result.idleWaitMillis].map(figureText),
    grouped(result.grownBytes / 2 ** 20),
    bound,
  ]);
  const head = ["work", "amount", "µs each", "done s", "wait ms", "idle ms", "MiB", "bound"];
  return [
    "",
    machineText(machine),
    "method   a new server for each row. µs each: processor time of all its threads, the compiler's too.",
    "         wait: the slowest PONG for a client of another account. idle: the same at an idle server,",
    "         at the same time. MiB: growth of the memory at its peak",
    'limit    The row "one message of 1 MB goes to 100 clients" cannot keep the target of 50 ms.',
    "         The server copies a message to all its receivers in one step, because the next line may change",
    "         them. The wait grows with size times receivers; max_payload and max_subscriptions limit it.",
    "",
    table(head, rows, ["left", "left", "right", "right", "right", "right", "right"]),
    ...failures.map((failure) => `FAILED ${failure}`),
  ].join("\n");
}
