// A world of Isthmus servers from configuration files, with clients that exchange numbered messages.

import { coreOptions } from "../../src/appliance/core-options.ts";
import type { Configuration } from "../../src/config/blocks/config.ts";
import { readConfiguration } from "../../src/config/read/read.ts";
import type { Millis } from "../../src/lib/clock.ts";
import { below } from "../../src/lib/random.ts";
import type { CoreOptions } from "../../src/server/options.ts";
import type { Path } from "./network.ts";
import { Probes } from "./probes.ts";
import { SimulatedServer } from "./server.ts";
import { type ServerPlan, settingsOf } from "./server-plan.ts";
import { World } from "./world.ts";

const DAY_MILLIS = 86_400_000;
/** Small, because a search starts thousands of servers. */
export const MEMORY = { cacheSlots: 64, arenaBytes: 512 * 1024 } as const;
/** By the text of the file. */
const CONFIGURATIONS = new Map<string, Configuration>();

/** Reads the settings as a file of this host. Throws if they are invalid. */
export function configurationOf(settings: object, host: string): Configuration {
  const read = (text: string) => readConfiguration(text, { file: host, environment: {} }).configuration;
  return CONFIGURATIONS.getOrInsertComputed(JSON.stringify(settings), read);
}

export class Deployment extends World {
  readonly violations: string[] = [];
  readonly servers: readonly DeployedServer[];
  readonly probes: Probes;
  /** Called after each start of a server. */
  onStart: (server: DeployedServer) => void = () => {};

  /** `periodMillis`: time between two messages of one client. */
  constructor(
    seed: number,
    readonly plans: readonly ServerPlan[],
    periodMillis: Millis,
    Server = DeployedServer,
  ) {
    super(seed);
    this.servers = plans.map((plan) => new Server(this, plan));
    this.probes = new Probes(
      this,
      plans.filter(({ hasClients }) => hasClients),
      periodMillis,
    );
    for (const [i, one] of plans.entries()) {
      for (const other of plans.slice(i)) {
        const path = this.network.path(one.host, other.host);
        if (one !== other) path.delayMillis = one.region === other.region ? 0.5 : 5 + this.below(35);
        path.jitterMillis = path.delayMillis / 10;
        path.chunkBytes = [65_536];
      }
    }
  }

  fail(violation: string): void {
    this.violations.push(violation);
    this.trace.add(`VIOLATION ${violation}`);
  }

  /** Starts servers and clients. All ports are open at once; a pause makes their timers differ. */
  start(): void {
    for (const server of this.servers.filter(({ plan }) => !plan.isUnlisted)) {
      server.start();
      server.process.freeze(100 + this.below(100));
    }
    this.pass(200);
    this.probes.start();
  }

  named(host: string): DeployedServer {
    return this.servers.find((server) => server.host === host)!;
  }

  below(count: number): number {
    return below(this.random, count);
  }

  pick<T>(choices: readonly T[]): T {
    return choices[this.below(choices.length)]!;
  }

  /** The paths from a server to those of `others` that are not itself. */
  paths(one: DeployedServer, others = this.servers): Path[] {
    return others.filter((other) => other !== one).map(({ host }) => this.network.path(one.host, host));
  }

  /** Nothing arrives for this time, and connections stay open. */
  stall(one: DeployedServer, others: readonly DeployedServer[], millis: Millis): void {
    for (const path of this.paths(one, others)) this.network.stall(path, millis);
  }

  /** The links carry this many bytes a millisecond for this time. */
  throttle(one: DeployedServer, others: readonly DeployedServer[], rate: number, millis: Millis): void {
    for (const path of this.paths(one, others)) this.network.throttle(path, rate, millis);
  }

  /** Resets the connections, and prevents new ones for this time. */
  sever(one: DeployedServer, others: readonly DeployedServer[], millis: Millis): void {
    for (const path of this.paths(one, others)) this.network.partition(path, millis);
  }
}

export class DeployedServer extends SimulatedServer {
  constructor(
    protected override readonly world: Deployment,
    public plan: ServerPlan,
  ) {
    super(world, plan.host);
  }

  protected coreOptions(serverId: string): CoreOptions {
    const configuration = configurationOf(settingsOf(this.plan, this.world.plans), this.host);
    return { ...coreOptions(configuration, serverId), ...MEMORY, fastPath: this.plan.hasFastPath === true };
  }

  /** No two processes agree on the time: clocks differ by up to a day, and by two percent in speed. */
  override start(): void {
    const { world } = this;
    super.start({ offsetMillis: world.below(DAY_MILLIS), rate: 0.99 + world.below(21) / 1_000 });
    world.onStart(this);
  }

  /** Ends the process, and starts another one after this time. */
  restart(millis: Millis, politely = false): void {
    if (!this.isUp) return;
    this.world.trace.add(`${politely ? "restart" : "crash"} ${this.host} for ${millis}`);
    this.stop(politely);
    this.world.clock.after(millis, () => this.start());
  }

  /** Changes the configuration file, and reloads it. */
  reload(changes: Partial<ServerPlan>): void {
    this.plan = { ...this.plan, ...changes };
    this.command(() => this.core.reconfigure(this.coreOptions(this.core.options.client.serverId)));
  }

  /** Runs `act` inside the process, as soon as that runs. */
  command(act: () => void): void {
    this.process.after(0, () => {
      act();
      this.driver.planTurn();
    });
  }
}
