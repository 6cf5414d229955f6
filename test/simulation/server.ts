// An Isthmus server in the simulated world: the real core and the real driver in a simulated process.

import { allOf } from "../../src/access/accounts/passwords.ts";
import { callsOf, Driver } from "../../src/connection/net/driver.ts";
import { Log } from "../../src/lib/log.ts";
import { makeServerId, type Random } from "../../src/lib/random.ts";
import { NoErrors } from "../../src/lib/unexpected.ts";
import type { AnyCore } from "../../src/server/any-core.ts";
import type { CoreOptions } from "../../src/server/options.ts";
import { Core } from "../../src/server/router-core.ts";
import { TunnelCore } from "../../src/server/tunnel-core.ts";
import { ALL_CLEAR } from "../connection/net/fake-core.ts";
import { type ClockError, SimulatedProcess } from "./process.ts";
import type { World } from "./world.ts";

export const CLIENT_PORT = 4222;
export const ROUTE_PORT = 6222;
export const GATEWAY_PORT = 7222;
export const LEAF_PORT = 7422;

export abstract class SimulatedServer<Of extends AnyCore = Core> {
  core!: Of;
  process!: SimulatedProcess;
  driver!: Driver;
  isUp = false;
  readonly #random: Random;

  constructor(
    protected readonly world: World,
    readonly host: string,
  ) {
    this.#random = world.fork();
  }

  protected abstract coreOptions(serverId: string): CoreOptions;

  protected callsOf(driver: Driver) {
    return callsOf(driver);
  }

  start(clockError?: ClockError): void {
    const { world, host } = this;
    const random = this.#random;
    const process = new SimulatedProcess(world, random, host, clockError);
    const driver = new Driver(process, ALL_CLEAR, process);
    const sink = { write: (_: string, _at: number, text: string) => world.trace.add(`${host}: ${text}`) };
    const options = this.coreOptions(makeServerId(random));
    const core = new (options.tunnel ? TunnelCore : Core)(options, {
      clock: process,
      random,
      log: new Log(sink, process, "info", new NoErrors()),
      ...this.callsOf(driver),
      passwordMatches: (given, wanted) => allOf(wanted).includes(given),
    });
    driver.core = core;
    if (!core.isTunnel) driver.listeners.listen("client", host, CLIENT_PORT);
    if (core.regions.options !== null) driver.listeners.listen("gateway", host, GATEWAY_PORT);
    if (!core.isTunnel && core.acceptsLeafs) driver.listeners.listen("leaf", host, LEAF_PORT);
    if (core.options.route != null) driver.listeners.listen("route", host, ROUTE_PORT);
    this.core = core as Of;
    this.process = process;
    this.driver = driver;
    this.isUp = true;
    driver.start();
  }

  stopListening(): void {
    this.driver.stopListening();
  }

  /** Stops the server: `politely` shuts it down, otherwise it crashes. */
  stop(politely: boolean): void {
    this.isUp = false;
    this.stopListening();
    if (politely) {
      this.core.stop();
      this.driver.turn();
    }
    this.process.kill();
  }
}
