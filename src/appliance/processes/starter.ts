// The starter of `processes: N`: starts N ordinary servers, starts one again that has ended, and passes on
// signals. It serves no connections and answers no requests.

import { rmSync, writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import type { Configuration } from "../../config/blocks/config.ts";
import { type Millis, SystemClock } from "../../lib/clock.ts";
import type { Log } from "../../lib/log.ts";
import { PRODUCT_VERSION } from "../../lib/version.ts";
import { ServerLog } from "../log/output.ts";
import { type ChildProcess, spawnChild } from "./child.ts";
import { type Member, membersOf, serverNameOf } from "./member.ts";

/** Delay before an ended server starts again. It doubles each time, up to the maximum. */
const RESTART_MILLIS: Millis = 250;
const RESTART_MILLIS_MAX: Millis = 30_000;

/** A server that ran this long starts again after the shortest delay. */
const STEADY_MILLIS: Millis = 60_000;

/** Time for a server to flush its buffers and stop, before the starter kills it. */
const STOP_MILLIS: Millis = 10_000;

export class Starter {
  readonly #log: Log;
  readonly #children = new Set<ChildProcess>();
  /** Aborted when servers shall no longer start again. */
  readonly #ending = new AbortController();
  #isLame = false;
  /** Why the first start failed. */
  #failure: Error | null = null;

  constructor(private readonly configuration: Configuration) {
    // Standard error also has the last words of a server that crashes or cannot start.
    this.#log = new ServerLog({ ...configuration.log, file: null }, new SystemClock()).log;
  }

  /** Resolves when all servers have ended. Throws an Error if a port is taken or a server fails at its first
   *  start; no server runs then. */
  async run(): Promise<void> {
    const { pidFile } = this.configuration;
    const members = membersOf(this.configuration);
    this.#passOnSignals();
    if (pidFile !== null) writeFileSync(pidFile, `${process.pid}\n`);
    this.#log.info(`Starting isthmus v${PRODUCT_VERSION} with ${members.length} processes`);
    const starting = new Set(members);
    await Promise.all(members.map((member) => this.#keepRunning(member, starting)));
    if (pidFile !== null) rmSync(pidFile, { force: true });
    if (this.#failure !== null) throw this.#failure;
  }

  /** `starting`: the servers that have never been ready. */
  async #keepRunning(member: Member, starting: Set<Member>): Promise<void> {
    const { signal: ending } = this.#ending;
    const { clock } = this.#log;
    for (let delay = RESTART_MILLIS; !ending.aborted; delay = Math.min(2 * delay, RESTART_MILLIS_MAX)) {
      const startedAt = clock.now();
      const child = spawnChild(member);
      this.#children.add(child);
      void child.ready.then(() => {
        if (starting.delete(member) && starting.size === 0) this.#log.info("All servers are ready");
      });
      const what = `${serverNameOf(member)} ${await child.ended}`;
      this.#children.delete(child);
      if (ending.aborted) return;
      if (starting.has(member)) {
        this.#failure = new Error(`server ${what}`);
        return this.#stop("SIGINT");
      }
      if (clock.now() - startedAt >= STEADY_MILLIS) delay = RESTART_MILLIS;
      this.#log.error(`Server ${what}; it starts again in ${delay / 1_000}s`);
      await sleep(delay, null, { signal: ending }).catch(() => {});
    }
  }

  #passOnSignals(): void {
    for (const signal of ["SIGHUP", "SIGUSR1"] as const) {
      process.on(signal, () => {
        // A process that is still loading has no handler yet, and the signal would end it.
        for (const child of this.#children) void child.ready.then(() => child.signal(signal));
      });
    }
    for (const signal of ["SIGINT", "SIGQUIT"] as const) process.on(signal, () => this.#stop(signal));
    process.on("SIGTERM", () => {
      // As in a single server, it does not cut lame duck mode short.
      if (!this.#isLame) this.#stop("SIGTERM");
    });
    process.on("SIGUSR2", () => {
      this.#isLame = true;
      this.#ending.abort();
      for (const child of this.#children) void child.ready.then(() => child.signal("SIGUSR2"));
    });
  }

  #stop(signal: NodeJS.Signals): void {
    this.#ending.abort();
    for (const child of this.#children) {
      child.signal(signal);
      setTimeout(() => child.signal("SIGKILL"), STOP_MILLIS).unref();
    }
  }
}
