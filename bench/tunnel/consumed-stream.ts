// A stream in west that is written to steadily, with a push and a pull consumer whose clients are in east.
// The server gives up on a message after three deliveries, including those that never reach the client.

import { AckPolicy, type JsMsg, jetstream } from "@nats-io/jetstream";
import { nanos } from "@nats-io/transport-node";
import type { SuperCluster } from "../../test/lab/topology/super-cluster.ts";
import { type Delivery, deliveryOf, type Fate } from "../../test/lab/traffic/delivery.ts";
import { until } from "../../test/lab/wait.ts";
import type { Both } from "../lib/report.ts";
import { both } from "../lib/systems.ts";
import { lostRow, type Row } from "./case.ts";
import { managerOf } from "./fillers.ts";
import { placedOn } from "./regions.ts";

const STREAM = "TASKS";
const WRITE_EVERY_MILLIS = 200;
const [ACK_WAIT_MILLIS, MAX_DELIVER] = [5_000, 3];
/** A client notices a lost pull request after two missed heartbeats, which can take 45 s. */
const RECOVERY_MILLIS = 60_000;
const KINDS = ["push", "pull"] as const;

/** What each consumer received of the stored messages. */
export type Consumed = Record<(typeof KINDS)[number], Delivery>;

export interface ConsumedStream {
  /** Waits until both consumers get a new message, stops writing, and waits for redeliveries. A message that
   *  has not arrived by then counts as lost. */
  finish(): Promise<Consumed>;
}

/** Returns when both consumers receive messages. `stack` stops the writer and the consumers. */
export async function consumedStream(
  stack: AsyncDisposableStack,
  cluster: SuperCluster,
  account: string,
): Promise<ConsumedStream> {
  const [west, east] = [await cluster.client("west", { account }), await cluster.client("east", { account })];
  const manager = await managerOf(west);
  await manager.streams.add({ name: STREAM, subjects: [STREAM], ...placedOn("west-1") });
  const config = {
    ack_policy: AckPolicy.Explicit,
    ack_wait: nanos(ACK_WAIT_MILLIS),
    max_deliver: MAX_DELIVER,
  };
  await manager.consumers.add(STREAM, { ...config, durable_name: "push", deliver_subject: "deliveries" });
  await manager.consumers.add(STREAM, { ...config, durable_name: "pull" });

  const fates = { push: [] as Fate[], pull: [] as Fate[] };
  const { consumers } = jetstream(east);
  const readers = {
    push: await consumers.getPushConsumer(STREAM, "push"),
    pull: await consumers.get(STREAM, "pull"),
  };
  for (const kind of KINDS) {
    const callback = (message: JsMsg): void => {
      const fate = fates[kind][Number(message.string())]!;
      if (fate.copies++ === 0) fate.arrivedAt = performance.now();
      message.ack();
    };
    const reading = await readers[kind].consume({ callback });
    stack.defer(() => reading.stop());
  }
  const writer = setInterval(() => {
    const sentAt = performance.now();
    west.publish(STREAM, `${fates.push.length}`);
    for (const kind of KINDS)
      fates[kind].push({ since: sentAt, sentAt, arrivedAt: Number.POSITIVE_INFINITY, copies: 0 });
  }, WRITE_EVERY_MILLIS);
  stack.defer(() => clearInterval(writer));

  const hasArrived = (fate: Fate | undefined): boolean => fate !== undefined && fate.copies > 0;
  await until("both consumers receive messages", () => KINDS.every((kind) => fates[kind].some(hasArrived)));
  return {
    async finish() {
      const written = fates.push.length;
      const hasResumed = () => KINDS.every((kind) => fates[kind].slice(written).some(hasArrived));
      await until("both consumers get a new message", hasResumed, RECOVERY_MILLIS).catch(() => {});
      clearInterval(writer);
      const isComplete = () => KINDS.every((kind) => fates[kind].every(hasArrived));
      await until("both consumers have every message", isComplete, MAX_DELIVER * ACK_WAIT_MILLIS).catch(
        () => {},
      );
      return { push: deliveryOf(fates.push), pull: deliveryOf(fates.pull) };
    },
  };
}

export function skippedRows(consumed: Both<Consumed>): Row[] {
  return KINDS.map((kind) =>
    lostRow(
      `stored messages that a ${kind} consumer never gets`,
      both((system) => consumed[system][kind]),
    ),
  );
}
