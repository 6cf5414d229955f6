// One publisher sends far more than the link carries. Do its messages keep their order, how many are lost,
// and how soon is the connection of its server usable again?

import type { JsonObject } from "../../test/lab/member.ts";
import { outbound } from "../../test/lab/monitoring/gatewayz.ts";
import type { SuperCluster } from "../../test/lab/topology/super-cluster.ts";
import { type Delivery, deliveryOf } from "../../test/lab/traffic/delivery.ts";
import { until } from "../../test/lab/wait.ts";
import { figureText } from "../lib/ratios.ts";
import type { SuiteOptions } from "../lib/report.ts";
import { type Both, both } from "../lib/systems.ts";
import { type Application, application } from "./application.ts";
import { type Case, type Loss, lostCells, type Outcome, orderRows, type Row, together } from "./case.ts";
import { payloadsOf } from "./fillers.ts";
import { DRAIN_MILLIS, Numbered, paced } from "./numbered.ts";
import { LINK_BYTES_PER_SECOND, startJetStream } from "./regions.ts";

const [FLOOD_BYTES, MESSAGE_BYTES] = [500_000_000, 10_000];
const BYTES_PER_SECOND = 3 * LINK_BYTES_PER_SECOND;
/** A response or a message is timely within this time. */
const TIMELY_MILLIS = 1_000;

export const FLOOD_CASES: readonly Case[] = [
  caseOf("flood: defaults", "500 MB at three times the link's rate", {}),
  // The tunnel pauses the nats-server, which closes the connection at its write deadline and dials again.
  caseOf("flood: small backlog", "The same with max_backlog: 64MB", { max_backlog: "64MB" }),
];

interface Measured {
  /** The messages of the load, and those with the small ones that follow it. */
  readonly load: Loss;
  readonly all: Delivery;
  /** Until the nats-server has read the whole load. The two other times begin then, and can be infinite. */
  readonly loadSeconds: number;
  readonly requestsSeconds: number;
  readonly freshSeconds: number;
  readonly wasClosed: boolean;
}

function caseOf(name: string, says: string, tunnelTop: JsonObject): Case {
  const measure = async (options: SuiteOptions): Promise<Outcome> => {
    const seconds = Number(options.seconds ?? FLOOD_BYTES / BYTES_PER_SECOND);
    await using stack = new AsyncDisposableStack();
    const prepared = await together(async (system) => {
      const { cluster } = await startJetStream(stack, system, options, { tunnelTop });
      // The first publisher and the application's service are clients of the same server.
      const [events] = await Numbered.fromWest(cluster, "events");
      return [cluster, events!, await application(cluster, "PAY")] as const;
    });
    const payloads = payloadsOf("random", MESSAGE_BYTES);
    return { rows: rowsOf(await together((system) => flood(...prepared[system], payloads, seconds))) };
  };
  return { name, says, measure };
}

async function flood(
  cluster: SuperCluster,
  events: Numbered,
  work: Application,
  payloads: readonly Buffer[],
  seconds: number,
): Promise<Measured> {
  const connectionId = async () => (await outbound(cluster.servers("west")[0]!, "east"))?.cid;
  const [firstId, begunAt] = [await connectionId(), performance.now()];
  await paced(BYTES_PER_SECOND / MESSAGE_BYTES, seconds, (at) =>
    events.publish(payloads[at % payloads.length]),
  );
  await events.publisher.flush();
  const [endedAt, count] = [performance.now(), events.fates.length];
  const timely = () => {
    events.publish();
    return events.fates.slice(count).find(({ sentAt, arrivedAt }) => arrivedAt - sentAt < TIMELY_MILLIS);
  };
  const fresh = until("a fresh message is timely", timely, DRAIN_MILLIS).catch(() => null);
  const drained = fresh.then(() => events.drained());
  const { times } = await work("requests", drained);
  const firstTimely = times.findLastIndex(([, took]) => took * 1_000 >= TIMELY_MILLIS) + 1;
  return {
    load: deliveryOf(events.fates.slice(0, count)),
    all: await drained,
    loadSeconds: (endedAt - begunAt) / 1_000,
    requestsSeconds: firstTimely === 0 ? 0 : (times[firstTimely]?.[0] ?? Number.POSITIVE_INFINITY),
    freshSeconds: (((await fresh)?.sentAt ?? Number.POSITIVE_INFINITY) - endedAt) / 1_000,
    wasClosed: (await connectionId()) !== firstId,
  };
}

function rowsOf(measured: Both<Measured>): Row[] {
  const { nats, isthmus } = measured;
  const cells = (key: keyof Measured & `${string}Seconds`) =>
    both((system) => (Number.isFinite(measured[system][key]) ? figureText(measured[system][key]) : "never"));
  const noWorse = (gateways: number, tunnels: number) => ({
    wanted: "≤ gateways",
    holds: Number.isFinite(tunnels) && tunnels <= gateways,
  });
  return [
    {
      name: "messages lost",
      ...lostCells(both((system) => measured[system].load)),
      goal: noWorse(nats.load.lost, isthmus.load.lost),
    },
    ...orderRows(both((system) => measured[system].all)),
    { name: "the load takes, s", ...cells("loadSeconds") },
    {
      name: "then another tenant's requests are timely after, s",
      ...cells("requestsSeconds"),
      goal: noWorse(nats.requestsSeconds, isthmus.requestsSeconds),
    },
    { name: "and the publisher's own messages after, s", ...cells("freshSeconds") },
    {
      name: "its nats-server has dialed again",
      ...both((system) => (measured[system].wasClosed ? "yes" : "no")),
    },
  ];
}
