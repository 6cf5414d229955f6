// Two regions on a packet network, with a tunnel beside each nats-server, and messages from east-1 to west.

import type { NatsConnection } from "@nats-io/transport-node";
import type { Delivery } from "../../../../src/monitoring/api/shapes/delivery.ts";
import type { RegionProblem, Statusz } from "../../../../src/monitoring/api/shapes/statusz.ts";
import { monitor } from "../../monitoring/endpoints.ts";
import { seededBytes } from "../../seed.ts";
import type { HostTunnel } from "../../topology/host-tunnel.ts";
import { SuperCluster, type SuperClusterLayout } from "../../topology/super-cluster.ts";
import { until } from "../../wait.ts";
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

  /** Waits until the view has these parts. A problem must match one of its problems. */
  untilShown(
    delivery: Partial<Delivery>,
    problem: Partial<RegionProblem>,
    withinMillis = 40_000,
  ): Promise<View> {
    const isShown = (view: View): boolean =>
      Bun.deepMatch(delivery, view.delivery) && view.problems.some((each) => Bun.deepMatch(problem, each));
    return this.#until(JSON.stringify(problem), isShown, withinMillis);
  }

  untilCalm(withinMillis = 60_000): Promise<View> {
    const isCalm = ({ delivery, problems }: View): boolean =>
      delivery.state === "in time" && delivery.delay_ms !== undefined && problems.length === 0;
    return this.#until("messages arrive in time", isCalm, withinMillis);
  }

  #until(what: string, isWanted: (view: View) => boolean, withinMillis: number): Promise<View> {
    const probe = async (): Promise<View> => {
      const view = await this.view();
      if (!isWanted(view)) throw new Error(JSON.stringify(view));
      return view;
    };
    return until(what, probe, withinMillis);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stack.disposeAsync();
  }
}
