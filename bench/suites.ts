// All suites by name, and a run of some of them.

import { run as box } from "./box/box.ts";
import { run as capacity } from "./capacity/capacity.ts";
import { run as forward } from "./forward/forward.ts";
import { ifInterrupted, reportSoFar } from "./lib/interruption.ts";
import { busyCores, machineNotes } from "./lib/machine.ts";
import { endedBy, leaveOutIf, type Report, type SuiteOptions, type WholeReport } from "./lib/report.ts";
import { isthmus, natsServer, whyNoNats } from "./lib/systems.ts";
import { run as logins } from "./logins/logins.ts";
import { run as network } from "./network/network.ts";
import { run as scale } from "./scale/scale.ts";
import { run as shares } from "./shares/shares.ts";
import { run as sidecar } from "./sidecar/sidecar.ts";
import { run as throughput } from "./throughput/throughput.ts";
import { run as transition } from "./transition/transition.ts";
import { run as tunnel } from "./tunnel/tunnel.ts";

type Suite = readonly [run: (options: SuiteOptions) => Promise<Report>, summary: string];

export const SUITES: Readonly<Record<string, Suite>> = {
  transition: [transition, "accounts that switch to interest-only, with and without live traffic"],
  box: [box, "a gateway box with edge servers, clients and TLS, alone and in a cluster of three"],
  sidecar: [sidecar, "the whole path between two clusters, as it is deployed"],
  tunnel: [tunnel, "a super-cluster with and without tunnels: congested link, outages, cost; needs root"],
  shares: [shares, "a noisy tenant on a route, a noisy edge server, and an edge server on a thin link"],
  throughput: [throughput, "tunnels on a fast link, beside gateways, leaf nodes and a relay; needs root"],
  forward: [forward, "one hop between a gateway and clients or leaf nodes"],
  logins: [logins, "a stranger's TLS handshakes, a storm of edge servers, and a route that reconnects"],
  network: [network, "loss, a large buffer and outages of a packet network; needs root"],
  capacity: [capacity, "a million subscriptions, 10,000 leaf nodes, 1,000 accounts, 50 regions"],
  scale: [scale, "each process's share of the work with 1, 2 and 4 pairs of sidecars"],
};

/** The suites of the default run, in its order. */
export const DEFAULT_SUITES = ["box", "shares", "transition", "sidecar", "tunnel"];

/** The suites that can measure Isthmus without a nats-server. */
const STANDALONE_SUITES = ["transition", "forward"];

/** Throws for an unknown name. */
export function checkSuites(names: readonly string[]): void {
  const unknown = names.find((name) => !Object.hasOwn(SUITES, name));
  if (unknown !== undefined)
    throw new Error(`there is no suite "${unknown}"; there are ${Object.keys(SUITES).join(", ")}`);
}

export class Run {
  readonly #machine = machineNotes();
  readonly #startMillis = performance.now();
  readonly #systems: WholeReport["systems"];
  readonly #finished: WholeReport["suites"][number][] = [];
  #busyCores = 0;

  constructor(
    private readonly names: readonly string[],
    private readonly options: SuiteOptions,
  ) {
    const nats = whyNoNats() === undefined ? natsServer().title : null;
    this.#systems = { nats, isthmus: isthmus(options.isthmus[0]).title };
  }

  /** If a suite fails or is left out, the others go on. */
  async measure(): Promise<void> {
    this.#busyCores = await busyCores();
    for (const suite of this.names) {
      this.#finished.push({ suite, ...(await runSuite(suite, this.options)) });
      ifInterrupted(undefined);
      this.#busyCores = Math.max(this.#busyCores, await busyCores());
    }
  }

  /** Before the last suite has ended, this is the report of an interrupted run. */
  report(): WholeReport {
    const [current, soFar] = [this.names[this.#finished.length], reportSoFar()];
    return {
      machine: this.#machine,
      systems: this.#systems,
      busyCores: this.#busyCores,
      seconds: Math.round((performance.now() - this.#startMillis) / 1_000),
      isQuick: this.options.quick,
      isInterrupted: current !== undefined,
      suites: [...this.#finished, ...(soFar === undefined ? [] : [{ suite: current!, ...soFar }])],
    };
  }
}

async function runSuite(name: string, options: SuiteOptions): Promise<Report> {
  const [run] = SUITES[name]!;
  try {
    if (!STANDALONE_SUITES.includes(name)) leaveOutIf(whyNoNats());
    return await run(options);
  } catch (error) {
    return { text: "", figures: null, ...endedBy(`the suite ${name}`, error as Error) };
  }
}
