// A gateway connection of a super-cluster, with numbered events, queue messages and requests on it. A
// nats-server has one outbound connection to each other region, so the messages of its client show that
// connection's state.

import type { Member } from "../member.ts";
import { monitor } from "../monitoring/endpoints.ts";
import { inbound, outbound } from "../monitoring/gatewayz.ts";
import type { HostTunnel } from "../topology/host-tunnel.ts";
import type { SuperCluster } from "../topology/super-cluster.ts";
import { until } from "../wait.ts";
import { type Delivery, totalOf } from "./delivery.ts";
import { Flow } from "./flow.ts";

const KINDS = ["messages", "queue group", "requests"] as const;
const EVERY_MILLIS = 20;
export const WATCHED_PER_SECOND = (KINDS.length * 1_000) / EVERY_MILLIS;
/** nats-server gives up a silent gateway after three PINGs, which take up to a minute. */
const RECOVERY_MILLIS = 75_000;

export interface Fared extends Delivery {
  /** The nats-server has another connection than before, or none. */
  readonly wasClosed: boolean;
}

export class Watched {
  private constructor(
    private readonly dialer: Member,
    private readonly region: string,
    private readonly cid: number,
    private readonly flows: readonly Flow[],
  ) {}

  /** Starts messages from a server of one region to the first server of another. */
  static async start(cluster: SuperCluster, from = "east", to = "west", index = 0): Promise<Watched> {
    const [sender, receiver] = [await cluster.client(from, { index }), await cluster.client(to)];
    const started = KINDS.map((kind) =>
      Flow.established(sender, receiver, { kind, everyMillis: EVERY_MILLIS }),
    );
    const flows = await Promise.all(started);
    await Promise.all(flows.map((flow) => flow.flows(10)));
    const dialer = cluster.servers(from)[index]!;
    return new Watched(dialer, to, (await outbound(dialer, to))!.cid, flows);
  }

  /** The same for each nats-server of two regions. */
  static all(cluster: SuperCluster): Promise<Watched[]> {
    const watched = [cluster.regions, cluster.regions.toReversed()].flatMap(([from, to]) =>
      cluster.servers(from).map((_, index) => Watched.start(cluster, from, to, index)),
    );
    return Promise.all(watched);
  }

  /** Waits until messages have flowed for this long. Throws if they do not. */
  async flowing(millis: number): Promise<void> {
    await Promise.all(this.flows.map((flow) => flow.flows(millis / EVERY_MILLIS, RECOVERY_MILLIS)));
  }

  /** Stops the messages when they have flowed for a second. The gap is infinite if they do not. */
  async recovered(): Promise<Fared> {
    const stuck = await this.flowing(1_000).catch(() => ({ longestGapMillis: Number.POSITIVE_INFINITY }));
    const total = totalOf(await Promise.all(this.flows.map((flow) => flow.stop())));
    const wasClosed = (await outbound(this.dialer, this.region))?.cid !== this.cid;
    return { ...total, wasClosed, ...stuck };
  }
}

/** The nats-server in west at which the connection of east's first server ends. The dialer cannot tell:
 *  behind a tunnel it goes on naming the first one. */
export async function remoteServer(cluster: SuperCluster): Promise<Member> {
  const { server_id: id } = await monitor<{ server_id: string }>(cluster.servers("east")[0]!, "varz");
  const only = async (): Promise<Member | false> => {
    const found: Member[] = [];
    for (const server of cluster.servers("west").filter(({ running }) => running))
      if ((await inbound(server, "east")).some(({ name }) => name === id)) found.push(server);
    return found.length === 1 && found[0]!;
  };
  return await until("one server in west has the connection", only, RECOVERY_MILLIS);
}

/** The same server, with the tunnel beside it. */
export async function remoteHost(cluster: SuperCluster): Promise<HostTunnel> {
  const far = await remoteServer(cluster);
  return cluster.hosts("west").find(({ server }) => server === far)!;
}
