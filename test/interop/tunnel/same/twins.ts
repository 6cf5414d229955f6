// The same two regions twice: with plain gateways, and with tunnels. Both have the same slow link, so one
// program of clients can run in both, and what it sees through plain gateways is the expectation.

import { expect } from "bun:test";
import { SuperCluster, type SuperClusterLayout } from "../../../lab/topology/super-cluster.ts";
import { WAIT_MILLIS } from "./deployment.ts";

export class Twins {
  readonly #clusters: readonly [plain: SuperCluster, tunneled: SuperCluster];

  /** Starts nothing. */
  constructor(layout: SuperClusterLayout, bytesPerSecond: number) {
    const tapped = { ...layout, isTapped: true };
    this.#clusters = [new SuperCluster({ ...tapped, tunnels: 0 }), new SuperCluster(tapped)];
    for (const tap of this.#clusters.flatMap((cluster) => cluster.taps())) {
      // It then keeps no lines.
      tap.dialerAt = () => "";
      tap.throttle("forth", bytesPerSecond);
    }
  }

  async start(): Promise<void> {
    await this.inBoth(async (cluster) => {
      await cluster.start();
      await cluster.linked(WAIT_MILLIS);
    });
  }

  /** Runs the program in both at once. */
  inBoth<T>(program: (cluster: SuperCluster) => Promise<T>): Promise<T[]> {
    return Promise.all(this.#clusters.map(program));
  }

  /** Expects the same outcome through tunnels as through plain gateways, and returns it. */
  async expectSame<T>(program: (cluster: SuperCluster) => Promise<T>): Promise<T> {
    try {
      const [plain, tunneled] = await this.inBoth(program);
      expect(tunneled).toEqual(plain!);
      return plain!;
    } finally {
      await this.inBoth(({ world }) => world.closeClients());
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.inBoth((cluster) => cluster[Symbol.asyncDispose]());
  }
}
