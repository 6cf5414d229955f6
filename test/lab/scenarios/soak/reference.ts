// The reference of the soak with tunnels: the same regions and traffic with plain gateways. It gets the
// faults of each round's links at the same time. A fault of a server has no counterpart here: plain gateways
// have no tunnel, and chance decides which of their connections pass a nats-server.

import { deliveryOf } from "../../traffic/delivery.ts";
import type { Planned } from "./plan.ts";
import { actAll, bulkOf, type GatewayLosses, recover, warmUp } from "./round.ts";
import { Traffic } from "./traffic.ts";
import { Tunnels } from "./tunnels.ts";

export class Reference {
  private constructor(
    private readonly topology: Tunnels,
    private readonly traffic: Traffic,
  ) {}

  static async start(isSecure: boolean): Promise<Reference> {
    const topology = await Tunnels.start(null, isSecure);
    try {
      const traffic = await Traffic.connect(topology);
      await warmUp(topology, traffic);
      return new Reference(topology, traffic);
    } catch (error) {
      await topology[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** Throws if the plain gateways do not recover, because their losses would then excuse anything. */
  async run(planned: readonly Planned[]): Promise<GatewayLosses> {
    const { topology, traffic } = this;
    const ofLinks = planned.filter(({ fault }) => !fault.isOfConnections && fault.effect !== "nothing");
    if (ofLinks.length === 0) return { flows: traffic.flows.map(() => 0), bulk: 0 };
    traffic.start();
    const events = await actAll(topology, ofLinks);
    const [, stuck] = await recover(topology, traffic);
    if (stuck.length > 0) throw new Error(`with plain gateways: ${stuck.join("\n")}`);
    const flows = traffic.flows.map(([, flow]) => deliveryOf(flow.take().fates).lost);
    return { flows, bulk: bulkOf(events)?.delivery.lost ?? 0 };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.traffic.stop();
    await this.topology[Symbol.asyncDispose]();
  }
}
