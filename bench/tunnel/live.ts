// Live traffic takes part of the link from west to east while JetStream consumers or mirrors catch up. The
// readers slow down when their messages wait, and the publisher does not. Does the live traffic stay timely,
// and do the readers get the rest of the link?

import { randomBytes } from "node:crypto";
import { AckPolicy, type JetStreamManager } from "@nats-io/jetstream";
import { figureText } from "../../src/cli/load/chart.ts";
import type { SuperCluster } from "../../test/lab/topology/super-cluster.ts";
import { deliveryOf, type Fate, sum } from "../../test/lab/traffic/delivery.ts";
import { until } from "../../test/lab/wait.ts";
import type { SuiteOptions } from "../lib/report.ts";
import { both } from "../lib/systems.ts";
import { application, callRows, p99Row, TIMEOUT_MILLIS } from "./application.ts";
import { type Case, faultsOf, lostRow, type SharingCase, sharing, together } from "./case.ts";
import { MESSAGE_BYTES, managerOf, payloadsOf, store } from "./fillers.ts";
import { DRAIN_MILLIS, Numbered, paced } from "./numbered.ts";
import {
  LINK_BYTES_PER_SECOND,
  placedOn,
  receivedBytes,
  requirePacketNetwork,
  startJetStream,
  storedIn,
} from "./regions.ts";

const SECONDS = 15;
/** The readers start when the live traffic is flowing. Link use is measured once they are running. */
const [READERS_FROM_SECONDS, LINK_USE_FROM_SECONDS] = [1, 3];
const USED_PERCENT_MIN = 90;
const READER_COUNTS = [1, 4, 16];
/** The payload of the live messages, as a percentage of the link's rate. */
const LIVE_PERCENTS = [40, 75];
/** The streams belong to SHOP. */
const LIVE_ACCOUNTS = { "same account": "SHOP", "other account": "PAY" };
/** Each stream holds this many messages more than its reader can get, to keep the reader's window full. */
const SPARE_COUNT = 4_000;

/** Starts to read these streams in east. The result stops, and returns the number of messages read. */
type Readers = (
  manager: JetStreamManager,
  streams: readonly string[],
  cluster: SuperCluster,
) => Promise<() => Promise<number>>;

/** Pull consumers with the client library's default settings. */
const pullConsumers: Readers = async (manager, streams) => {
  let count = 0;
  const started = streams.map(async (stream) => {
    const config = { name: `reader_${crypto.randomUUID()}`, ack_policy: AckPolicy.Explicit };
    const consumer = manager
      .jetstream()
      .consumers.getConsumerFromInfo(await manager.consumers.add(stream, config));
    return await consumer.consume({
      callback: (message) => {
        message.ack();
        count++;
      },
    });
  });
  const reading = await Promise.all(started);
  return async () => {
    for (const each of reading) each.stop();
    return count;
  };
};

/** The mirrors keep running until their servers stop. */
const mirrors: Readers = async (manager, streams, cluster) => {
  const copy = (name: string) =>
    manager.streams.add({ name: `COPY_OF_${name}`, mirror: { name }, ...placedOn("east-1") });
  await Promise.all(streams.map(copy));
  return async () => sum(await storedIn(cluster, "east"));
};

/** Each mirror case gets new servers. Draining the mirrors' backlog would take longer than starting again,
 *  and gateways can lose the meta leader that is needed to delete the mirrors. */
export const LIVE_CASES: readonly Case[] = [
  ...sharing(
    (stack, options) => setUp(stack, options, READER_COUNTS),
    READER_COUNTS.flatMap((count) => casesOf("pull consumer", pullConsumers, count)),
  ),
  ...READER_COUNTS.flatMap((count) =>
    casesOf("mirror", mirrors, count).flatMap((each) =>
      sharing((stack, options) => setUp(stack, options, [count]), [each]),
    ),
  ),
];

type Setup = Awaited<ReturnType<typeof setUp>>;

/** Starts one server per region, and fills enough streams for each of `readerCounts`, which must ascend. */
async function setUp(stack: AsyncDisposableStack, options: SuiteOptions, readerCounts: readonly number[]) {
  requirePacketNetwork();
  const seconds = Number(options.seconds ?? SECONDS);
  const readableCount =
    (seconds * LINK_BYTES_PER_SECOND * (1 - Math.min(...LIVE_PERCENTS) / 100)) / MESSAGE_BYTES;
  // No two stored payloads are equal, because streams with the same content would compress each other.
  const contents = Array.from({ length: readerCounts.at(-1)! }, (_, at) => {
    const length = Math.ceil(readableCount / readerCounts.find((count) => count > at)!) + SPARE_COUNT;
    return Array.from({ length }, () => randomBytes(MESSAGE_BYTES));
  });
  const streams = contents.map((_, at) => `ORDERS_${at}`);
  const systems = await together(async (system) => {
    const { cluster, sites } = await startJetStream(stack, system, options, { servers: 1 });
    const west = await cluster.client("west");
    const origin = await managerOf(west);
    await Promise.all(
      streams.map((name) => origin.streams.add({ name, subjects: [name], ...placedOn("west-1") })),
    );
    for (const [at, payloads] of contents.entries())
      await store(west, streams[at]!, payloads, payloads.length);
    const tenants = Object.values(LIVE_ACCOUNTS).map(async (account) => {
      const [events] = await Numbered.fromWest(cluster, "live", account);
      return { account, events: events!, work: await application(cluster, account) };
    });
    return {
      cluster,
      east: sites!.east,
      manager: await managerOf(await cluster.client("east")),
      tenants: await Promise.all(tenants),
    };
  });
  return { systems, streams, seconds, payloads: payloadsOf("random") };
}

function casesOf(reader: string, readers: Readers, count: number): SharingCase<Setup>[] {
  const readersText = `${count} ${reader}${count === 1 ? "" : "s"}`;
  return LIVE_PERCENTS.flatMap((percent) =>
    Object.entries(LIVE_ACCOUNTS).map(([whose, account]) => ({
      name: `live: ${readersText}, ${percent}%, ${whose}`,
      says: `Live traffic at ${percent}% next to ${readersText}, ${whose}, one server per region`,
      measure: (setup: Setup) => measure(setup, readers, count, percent, account),
    })),
  );
}

async function measure(
  { systems, streams, seconds, payloads }: Setup,
  readers: Readers,
  readerCount: number,
  percent: number,
  account: string,
) {
  await together((system) =>
    Promise.all(systems[system].tenants.map(({ events }) => arrival(events.fates, DRAIN_MILLIS))),
  );
  const measured = await together(async (system) => {
    const { cluster, east, manager, tenants } = systems[system];
    const { events, work } = tenants.find((tenant) => tenant.account === account)!;
    const earlierCount = events.fates.length;
    const perSecond = (LINK_BYTES_PER_SECOND * percent) / 100 / MESSAGE_BYTES;
    const publishing = paced(perSecond, seconds, (at) => events.publish(payloads[at % payloads.length]));
    const reading = Bun.sleep(READERS_FROM_SECONDS * 1_000).then(() =>
      readers(manager, streams.slice(0, readerCount), cluster),
    );
    const linkBytes = Bun.sleep(LINK_USE_FROM_SECONDS * 1_000).then(async () => {
      const before = receivedBytes(east);
      await publishing;
      return receivedBytes(east) - before;
    });
    const [requests, readCount, fates, bytes] = await Promise.all([
      work("requests", publishing),
      Promise.all([reading, publishing]).then(([stop]) => stop()),
      publishing.then(() => arrival(events.fates.slice(earlierCount), TIMEOUT_MILLIS)),
      linkBytes,
    ]);
    const delays = fates.map(({ sentAt, arrivedAt }) => arrivedAt - sentAt).sort((a, b) => a - b);
    return {
      requests,
      live: deliveryOf(fates),
      p99Millis: delays[Math.ceil(delays.length * 0.99) - 1]!,
      readPerSecond: readCount / (seconds - READERS_FROM_SECONDS),
      usedPercent: (100 * bytes) / LINK_BYTES_PER_SECOND / (seconds - LINK_USE_FROM_SECONDS),
    };
  });
  const rows = [
    lostRow(
      `live messages missing ${TIMEOUT_MILLIS / 1_000} s after the end`,
      both((system) => measured[system].live),
    ),
    p99Row(both((system) => measured[system].p99Millis)),
    ...callRows(
      "requests",
      both((system) => measured[system].requests),
    ),
    {
      name: "stored messages read per second",
      ...both((system) => figureText(measured[system].readPerSecond)),
    },
    {
      name: "use of the link from west, %",
      ...both((system) => figureText(measured[system].usedPercent)),
      goal: { wanted: `≥ ${USED_PERCENT_MIN}`, holds: measured.isthmus.usedPercent >= USED_PERCENT_MIN },
    },
  ];
  return { rows, failures: faultsOf({ ...measured.isthmus.live, lost: 0 }) };
}

/** Waits until the last of these messages has arrived or the time is up, and returns them. */
async function arrival(fates: readonly Fate[], withinMillis: number): Promise<readonly Fate[]> {
  await until("the last live message has arrived", () => fates.at(-1)?.copies !== 0, withinMillis).catch(
    () => {},
  );
  return fates;
}
