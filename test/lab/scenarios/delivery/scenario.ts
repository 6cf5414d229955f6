// Two regions on a packet network, with a tunnel beside each nats-server, and messages from east-1 to west.

import { expect } from "bun:test";
import type { NatsConnection } from "@nats-io/transport-node";
import type { Delivery } from "../../../../src/monitoring/api/shapes/delivery.ts";
import type { RegionProblem, Statusz } from "../../../../src/monitoring/api/shapes/statusz.ts";
import { monitor } from "../../monitoring/endpoints.ts";
import { seededBytes } from "../../seed.ts";
import type { HostTunnel } from "../../topology/host-tunnel.ts";
import { SuperCluster, type SuperClusterLayout } from "../../topology/super-cluster.ts";
import { eventually } from "../../wait.ts";
import { type Site, Wan } from "../../wan/wan.ts";

const ROUND_TRIP_MILLIS = 80;
const PUBLISH_MILLIS = 20;

/** What the tunnel of east-1 says. */
export interface View {
  readonly delivery: Delivery;
  /** Its own problems. */
  readonly problems: readonly RegionProblem[];
}

export class DeliveryScenario {
  private constructor(
    private readonly stack: AsyncDisposableStack,
    readonly cluster: SuperCluster,
    readonly sites: Readonly<Record<"east" | "west", Site>>,
    private readonly publisher: NatsConnection,
  ) {}

  /** Waits until messages are known to arrive in time. */
  static async up(layout: SuperClusterLayout = {}): Promise<DeliveryScenario> {
    await using stack = new AsyncDisposableStack();
    const { sites } = stack.use(await Wan.open(ROUND_TRIP_MILLIS, "east", "west"));
    const cluster = stack.use(await SuperCluster.up({ tunnels: "beside", isSecure: true, sites, ...layout }));
    (await cluster.client("west", { index: 0 })).subscribe("far", { callback() {} });
    const publisher = await cluster.client("east");
    const scenario = new DeliveryScenario(stack.move(), cluster, sites, publisher);
    try {
      await scenario.untilCalm();
    } catch (error) {
      await scenario[Symbol.asyncDispose]();
      throw error;
    }
    return scenario;
  }

  get near(): HostTunnel {
    return this.cluster.hosts("east")[0]!;
  }

  /** The host to which east-1 is connected. */
  async far(): Promise<HostTunnel> {
    const { to_server: name } = (await this.view()).delivery;
    return this.cluster.hosts("west").find(({ server }) => server.name === name)!;
  }

  /** Publishes incompressible data to west, until the returned function is called or the scenario ends. */
  publish(bytesPerSecond: number, messageBytes = 200): () => void {
    const { publisher } = this;
    const noise = seededBytes(1 << 23);
    let [at, dueBytes, publishedAt] = [0, 0, performance.now()];
    const timer = setInterval(() => {
      const now = performance.now();
      dueBytes += (bytesPerSecond * Math.min(now - publishedAt, 1_000)) / 1_000;
      publishedAt = now;
      for (; dueBytes >= messageBytes && !publisher.isClosed(); dueBytes -= messageBytes) {
        at = (at + messageBytes) % (noise.length - messageBytes);
        publisher.publish("far", noise.subarray(at, at + messageBytes));
      }
    }, PUBLISH_MILLIS);
    this.stack.defer(() => clearInterval(timer));
    return () => clearInterval(timer);
  }

  async view(): Promise<View> {
    const { regions, problems } = await monitor<Statusz>(this.near.tunnel, "statusz");
    const [delivery] = regions.find(({ name }) => name === "west")!.deliveries!;
    return { delivery: delivery!, problems: problems.filter(({ reported }) => !reported) };
  }

  /** Waits until messages arrive in time and the tunnel has no problem, so that the next fault can begin. */
  async untilCalm(): Promise<void> {
    await eventually(async () => {
      const calm = { delivery: { state: "in time", delay_ms: expect.any(Number) }, problems: [] };
      expect(await this.view()).toMatchObject(calm);
    }, 60_000);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stack.disposeAsync();
  }
}
