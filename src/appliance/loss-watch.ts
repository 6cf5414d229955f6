// Looks for lost messages once a second, and keeps the state file up to date.

import type { Configuration } from "../config/blocks/config.ts";
import type { Millis } from "../lib/clock.ts";
import type { AnyCore } from "../server/any-core.ts";
import { Incidents } from "../status/incidents/incidents.ts";
import { type StateFile, stateFileOf } from "./state-file.ts";

const CHECK_MILLIS: Millis = 1_000;
/** A quiet tunnel is checked only at every fifth time. */
const QUIET_TICKS = 5;

export class LossWatch {
  readonly incidents: Incidents;
  readonly #file: StateFile | null;
  readonly #timer: Timer;

  /** Reads the state file, and begins to check. */
  constructor(core: AnyCore, configuration: Configuration) {
    this.incidents = new Incidents(core);
    this.#file = stateFileOf(configuration, core, this.incidents);
    this.#file?.restore();
    let ticks = 0;
    this.#timer = setInterval(() => {
      if (++ticks % QUIET_TICKS !== 0 && core.isQuiet) return;
      this.incidents.check();
      void this.#file?.check();
    }, CHECK_MILLIS).unref();
  }

  /** Calls `closeConnections`, and then saves the state including the messages lost by closing. */
  async stop(closeConnections: () => Promise<void>): Promise<void> {
    clearInterval(this.#timer);
    this.incidents.check();
    const { duty } = this.incidents;
    await closeConnections();
    await this.#file?.close(duty);
  }
}
