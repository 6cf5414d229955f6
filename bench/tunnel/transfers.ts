// Large transfers of incompressible data from west into JetStream in east. Is everything stored, and how
// soon?

import type { NatsConnection } from "@nats-io/transport-node";
import { figureText } from "../../src/cli/load/chart.ts";
import type { SuperCluster } from "../../test/lab/topology/super-cluster.ts";
import { sum } from "../../test/lab/traffic/delivery.ts";
import { reaches } from "../../test/lab/traffic/messages.ts";
import { until } from "../../test/lab/wait.ts";
import type { Both, SuiteOptions } from "../lib/report.ts";
import { both } from "../lib/systems.ts";
import { type Case, type Loss, lostRow, type Outcome, type Row, together } from "./case.ts";
import { managerOf, payloadsOf, store } from "./fillers.ts";
import {
  placedOn,
  receivedBytes,
  requirePacketNetwork,
  SERVER_COUNT,
  startJetStream,
  storedIn,
} from "./regions.ts";

const STREAM = "FAR";
const TRANSFER_MILLIS_MAX = 150_000;
const MOVE_RATIO_MAX = 1.2;
const POLL_MILLIS = 250;
const BURST = { count: 10_000, bytes: 10_000 };
/** By default, nats-server refuses a batch of more than 1,000 messages. */
const BATCH = { count: 1_000, bytes: 32_000, millisMax: 45_000 };
const MOVED_COUNT = 20_000;

/** Prepares a stream, and returns the transfer. That throws if it fails, or does not end in time. */
type Transfer = (cluster: SuperCluster, west: NatsConnection) => Promise<() => Promise<unknown>>;

/** Plain publishes, which nothing repeats if they are lost. */
const burst: Transfer = async (cluster, west) => {
  const [payloads, east] = [payloadsOf("random", BURST.bytes), await cluster.client("east")];
  await addRemoteStream(cluster, west);
  return async () => {
    for (let at = 0; at < BURST.count; at++) west.publish(STREAM, payloads[at % payloads.length]);
    await reaches(west, east, TRANSFER_MILLIS_MAX);
  };
};

/** nats-server abandons a batch when none of its messages has come for 10 s. */
const batch: Transfer = async (cluster, west) => {
  const payloads = payloadsOf("random", BATCH.bytes);
  const publisher = (await addRemoteStream(cluster, west)).jetstream();
  return async () => {
    const staged = await publisher.startBatch(STREAM, payloads[0]);
    for (let at = 1; at < BATCH.count - 1; at++) staged.add(STREAM, payloads[at % payloads.length]);
    await staged.commit(STREAM, payloads.at(-1), { timeout: BATCH.millisMax });
  };
};

/** The move is over when each server in east has all messages, and none in west has any. */
const move: Transfer = async (cluster, west) => {
  const { streams } = await managerOf(west);
  await streams.add({ name: STREAM, subjects: [STREAM], num_replicas: SERVER_COUNT, ...placedOn("west") });
  await store(west, STREAM, payloadsOf("random"), MOVED_COUNT);
  const hasMoved = async (): Promise<boolean> => {
    await Bun.sleep(POLL_MILLIS);
    const [near, far] = [await storedIn(cluster, "west"), await storedIn(cluster, "east")];
    return sum(near) === 0 && far.every((count) => count === MOVED_COUNT);
  };
  return () =>
    Promise.all([
      streams.update(STREAM, placedOn("east")),
      until("the stream has moved", hasMoved, TRANSFER_MILLIS_MAX),
    ]);
};

export const TRANSFER_CASES: readonly Case[] = [
  {
    ...caseOf("transfer: burst", "A burst of 100 MB into a remote stream", burst, BURST.count),
    group: "uploads",
  },
  { ...caseOf("transfer: batch", "An atomic batch of 32 MB", batch, BATCH.count), group: "uploads" },
  caseOf("transfer: move", "A stream of 20 MB with three replicas moves", move, MOVED_COUNT),
];

interface Measured extends Loss {
  /** Infinite if the transfer has failed. */
  readonly seconds: number;
  readonly wanBytes: number;
}

function caseOf(name: string, says: string, transfer: Transfer, sent: number): Case {
  const measure = async (options: SuiteOptions): Promise<Outcome> => {
    requirePacketNetwork();
    await using stack = new AsyncDisposableStack();
    const prepared = await together(async (system) => {
      const { cluster, sites } = await startJetStream(stack, system, options);
      return { cluster, east: sites!.east, run: await transfer(cluster, await cluster.client("west")) };
    });
    const measured = await together(async (system): Promise<Measured> => {
      const { cluster, east, run } = prepared[system];
      const [before, begunAt] = [receivedBytes(east), performance.now()];
      const seconds = await run().then(
        () => (performance.now() - begunAt) / 1_000,
        () => Number.POSITIVE_INFINITY,
      );
      const wanBytes = receivedBytes(east) - before;
      // A server stores a message some time after it has received it.
      const missing = async () => sent - Math.max(...(await storedIn(cluster, "east")));
      await until("all is stored", async () => (await missing()) === 0, 5_000).catch(() => {});
      return { sent, lost: await missing(), seconds, wanBytes };
    });
    return { rows: rowsOf(measured, transfer === move) };
  };
  return { name, says, measure };
}

async function addRemoteStream(cluster: SuperCluster, west: NatsConnection) {
  const manager = await managerOf(west);
  await manager.streams.add({ name: STREAM, subjects: [STREAM], allow_atomic: true, ...placedOn("east-1") });
  // The stream's interest has reached west when that of a later subscription of its server has.
  await reaches(west, await cluster.client("east"));
  return manager;
}

function rowsOf(measured: Both<Measured>, isTimed: boolean): Row[] {
  const { nats, isthmus } = measured;
  const holds = Number.isFinite(isthmus.seconds) && isthmus.seconds <= MOVE_RATIO_MAX * nats.seconds;
  const secondsText = ({ seconds }: Measured) =>
    Number.isFinite(seconds) ? figureText(seconds) : "unfinished";
  return [
    lostRow("messages that are not stored in east", measured),
    {
      name: "time, s",
      ...both((system) => secondsText(measured[system])),
      ...(isTimed ? { goal: { wanted: `≤ ${MOVE_RATIO_MAX}×`, holds } } : {}),
    },
    { name: "MB on the WAN from west", ...both((system) => figureText(measured[system].wanBytes / 1e6)) },
  ];
}
