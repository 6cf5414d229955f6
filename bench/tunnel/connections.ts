// The gateway connections of a super-cluster, each with numbered messages on it. A nats-server has one
// outbound connection to the other region, so the messages of its client show that connection's state.

import type { Member } from "../../test/lab/member.ts";
import { outbound } from "../../test/lab/monitoring/gatewayz.ts";
import type { SuperCluster } from "../../test/lab/topology/super-cluster.ts";
import { type Delivery, deliveryOf } from "../../test/lab/traffic/delivery.ts";
import { Flow } from "../../test/lab/traffic/flow.ts";
import { figureText } from "../lib/ratios.ts";

const EVERY_MILLIS = 20;
/** nats-server gives up a silent gateway after three PINGs, which take up to a minute. */
const RECOVERY_MILLIS = 75_000;

export interface Fared extends Delivery {
  /** The nats-server has another connection than before, or none. */
  readonly wasClosed: boolean;
}

export class Watched {
  private constructor(
    readonly dialer: Member,
    private readonly region: string,
    private readonly cid: number,
    private readonly flow: Flow,
  ) {}

  /** Starts messages on the connections of all nats-servers. `spared` gets no client. */
  static async all(cluster: SuperCluster, spared?: Member): Promise<Watched[]> {
    const serversOf = (region: string) => cluster.servers(region).filter((server) => server !== spared);
    const clientAt = ({ name }: Member) => cluster.world.client(name, { account: "APP" });
    const watched = cluster.regions.flatMap((region) => {
      const other = cluster.regions.find((each) => each !== region)!;
      return serversOf(region).map(async (dialer) => {
        const [from, to] = [await clientAt(dialer), await clientAt(serversOf(other)[0]!)];
        const flow = await Flow.established(from, to, { everyMillis: EVERY_MILLIS });
        await flow.flows(1_000 / EVERY_MILLIS);
        return new Watched(dialer, other, (await outbound(dialer, other))!.cid, flow);
      });
    });
    return await Promise.all(watched);
  }

  /** Stops the messages when they have flowed for two seconds. The gap is infinite if they do not. */
  async recovered(): Promise<Fared> {
    const { flow } = this;
    const isBack = await flow.flows(2_000 / EVERY_MILLIS, RECOVERY_MILLIS).then(
      () => true,
      () => false,
    );
    await flow.stop();
    const wasClosed = (await outbound(this.dialer, this.region))?.cid !== this.cid;
    return {
      ...deliveryOf(flow.fates),
      wasClosed,
      ...(isBack ? {} : { longestGapMillis: Number.POSITIVE_INFINITY }),
    };
  }
}

/** The longest time without a message on any of these connections, in seconds. */
export function gapText(connections: readonly Fared[]): string {
  if (connections.length === 0) return "–";
  const millis = Math.max(...connections.map(({ longestGapMillis }) => longestGapMillis));
  return Number.isFinite(millis) ? figureText(millis / 1_000) : "stays down";
}
