// One publisher sends far more than the link carries. Do its messages keep their order, how many are lost,
// how soon is the connection of its server usable again, and do other tenants suffer?

import { figureText } from "../../src/cli/load/chart.ts";
import { monitor } from "../../test/lab/monitoring/endpoints.ts";
import { outbound } from "../../test/lab/monitoring/gatewayz.ts";
import type { SuperCluster } from "../../test/lab/topology/super-cluster.ts";
import { type Delivery, deliveryOf } from "../../test/lab/traffic/delivery.ts";
import { Flow } from "../../test/lab/traffic/flow.ts";
import { until } from "../../test/lab/wait.ts";
import type { Both, SuiteOptions } from "../lib/report.ts";
import { both } from "../lib/systems.ts";
import { type Application, application, callRows, TIMEOUT_MILLIS } from "./application.ts";
import {
  type Case,
  type Loss,
  lostCells,
  lostRow,
  noWorse,
  type Outcome,
  orderRows,
  type Row,
  secondsRow,
  together,
} from "./case.ts";
import { consumedStream, skippedRows } from "./consumed-stream.ts";
import { payloadsOf } from "./fillers.ts";
import { DRAIN_MILLIS, Numbered, paced } from "./numbered.ts";
import { LINK_BYTES_PER_SECOND, startJetStream } from "./regions.ts";

const [FLOOD_BYTES, MESSAGE_BYTES] = [500_000_000, 10_000];
const BYTES_PER_SECOND = 3 * LINK_BYTES_PER_SECOND;
/** A response or a message is timely within this time. */
const TIMELY_MILLIS = 1_000;
/** The long flood sends more than four times the default `max_backlog`. */
const LONG_SECONDS = 300;
const DEFAULT_BACKLOG_BYTES = 512 << 20;

export const FLOOD_CASES: readonly Case[] = [
  { name: "flood: 500 MB", says: "500 MB at three times the link's rate", measure: shortFlood },
  {
    name: "flood: past max_backlog",
    says: "A flood at three times the link's rate, well past max_backlog, one server per region",
    measure: longFlood,
  },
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

async function shortFlood(options: SuiteOptions): Promise<Outcome> {
  const seconds = Number(options.seconds ?? FLOOD_BYTES / BYTES_PER_SECOND);
  await using stack = new AsyncDisposableStack();
  const prepared = await together(async (system) => {
    const { cluster } = await startJetStream(stack, system, options);
    // The first publisher and the application's service are clients of the same server.
    const [events] = await Numbered.fromWest(cluster, "events");
    return [cluster, events!, await application(cluster, "PAY")] as const;
  });
  const payloads = payloadsOf("random", MESSAGE_BYTES);
  return { rows: rowsOf(await together((system) => flood(...prepared[system], payloads, seconds))) };
}

/** Does not wait for the flooding tenant's backlog to drain, so it does not count that tenant's losses. */
async function longFlood(options: SuiteOptions): Promise<Outcome> {
  const seconds = Number(options.seconds ?? LONG_SECONDS);
  // A shorter run gets a smaller backlog, so that it exceeds the limit by the same factor.
  const max_backlog = Math.round((DEFAULT_BACKLOG_BYTES * seconds) / LONG_SECONDS);
  await using stack = new AsyncDisposableStack();
  const prepared = await together(async (system) => {
    const { cluster } = await startJetStream(stack, system, options, {
      servers: 1,
      tunnelTop: { max_backlog },
    });
    const [events] = await Numbered.fromWest(cluster, "events");
    return { cluster, events: events!, work: await application(cluster, "PAY") };
  });
  const payloads = payloadsOf("random", MESSAGE_BYTES);
  const measured = await together(async (system) => {
    const { cluster, events, work } = prepared[system];
    const stream = await consumedStream(stack, cluster, "PAY");
    const [west, east] = await Promise.all(
      ["west", "east"].map((region) => cluster.client(region, { account: "PAY" })),
    );
    const flow = await Flow.established(west!, east!, { everyMillis: 20 });
    const requests = await work("requests", publishFlood(events, payloads, seconds));
    const { in_bytes: acceptedBytes } = await monitor<{ in_bytes: number }>(
      cluster.servers("west")[0]!,
      "varz",
    );
    const [messages, consumers] = await Promise.all([flow.stop(TIMEOUT_MILLIS), stream.finish()]);
    return { requests, acceptedBytes, messages, consumers, flood: deliveryOf(events.fates) };
  });
  const consumers = both((system) => measured[system].consumers);
  const gapMillis = both((system) =>
    Math.max(consumers[system].push.longestGapMillis, consumers[system].pull.longestGapMillis),
  );
  const rows = [
    {
      name: `MB that the nats-server accepts; max_backlog is ${figureText(max_backlog / 1e6)}`,
      ...both((system) => figureText(measured[system].acceptedBytes / 1e6)),
    },
    ...orderRows(both((system) => measured[system].flood)),
    lostRow(
      "another tenant's messages lost",
      both((system) => measured[system].messages),
    ),
    ...callRows(
      "its requests",
      both((system) => measured[system].requests),
    ),
    ...skippedRows(consumers),
    secondsRow("longest time that a consumer gets nothing", gapMillis, TIMEOUT_MILLIS),
  ];
  return { rows };
}

function publishFlood(events: Numbered, payloads: readonly Buffer[], seconds: number): Promise<void> {
  return paced(BYTES_PER_SECOND / MESSAGE_BYTES, seconds, (at) =>
    events.publish(payloads[at % payloads.length]),
  );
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
  await publishFlood(events, payloads, seconds);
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
  const cells = (key: keyof Measured & `${string}Seconds`) =>
    both((system) => (Number.isFinite(measured[system][key]) ? figureText(measured[system][key]) : "never"));
  return [
    {
      name: "messages lost",
      ...lostCells(both((system) => measured[system].load)),
      goal: noWorse(both((system) => measured[system].load.lost)),
    },
    ...orderRows(both((system) => measured[system].all)),
    { name: "the load takes, s", ...cells("loadSeconds") },
    {
      name: "then another tenant's requests are timely after, s",
      ...cells("requestsSeconds"),
      goal: noWorse(both((system) => measured[system].requestsSeconds)),
    },
    { name: "and the publisher's own messages after, s", ...cells("freshSeconds") },
    {
      name: "its nats-server has dialed again",
      ...both((system) => (measured[system].wasClosed ? "yes" : "no")),
    },
  ];
}
