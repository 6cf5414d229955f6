// Looks for lost messages once a second, and keeps the recorded totals and the state file up to date.

import type { Millis } from "../lib/clock.ts";
import type { MonitorSource } from "../monitoring/query/source.ts";
import { TimeBudget } from "../monitoring/query/time-budget.ts";
import type { Incidents } from "../monitoring/status/incidents/incidents.ts";
import { SuperClusterMonitor } from "../monitoring/super-cluster/super-cluster.ts";
import { type StateFile, stateFileOf } from "./state-file.ts";

const CHECK_MILLIS: Millis = 1_000;
/** An idle tunnel is checked only once in this many intervals. */
const QUIET_TICKS = 5;

export class LossWatch {
  /** It is null in a router. */
  readonly superCluster: SuperClusterMonitor | null;
  readonly #file: StateFile | null;
  readonly #timer: Timer;

  /** Reads the state file and starts the checks. `flush` must send the output that was written to
   *  connections. */
  constructor(
    source: MonitorSource,
    private readonly incidents: Incidents,
    flush: () => void,
  ) {
    const { core } = source;
    const { configuration } = source.running();
    const share = new TimeBudget();
    const superCluster = core.isTunnel
      ? new SuperClusterMonitor({ ...source, core }, (work) => share.run(work), flush)
      : null;
    this.superCluster = superCluster;
    this.#file = stateFileOf(configuration, core, incidents, superCluster);
    this.#file?.restore();
    let ticks = 0;
    this.#timer = setInterval(() => {
      if (++ticks % QUIET_TICKS !== 0 && core.isQuiet) return;
      this.incidents.check();
      superCluster?.check();
      void this.#file?.check();
    }, CHECK_MILLIS).unref();
  }

  /** Calls `closeConnections`, and then saves the state including the messages lost by closing. */
  async stop(closeConnections: () => Promise<void>): Promise<void> {
    clearInterval(this.#timer);
    this.incidents.check();
    const { duty } = this.incidents;
    this.superCluster?.stop();
    await closeConnections();
    await this.#file?.close(duty);
  }
}
