// A push and a pull consumer in another region, during an outage that outlasts all their delivery attempts.
// With plain gateways the server stops delivering, so that no stored message is skipped.

import { expect } from "bun:test";
import { AckPolicy, type ConsumerAPI, type Consumers, type JsMsg } from "@nats-io/jetstream";
import { nanos } from "@nats-io/transport-node";
import { type Cable, cut } from "../faults/faults.ts";
import { until } from "../wait.ts";

const WITHIN_MILLIS = 60_000;
const ACK_WAIT_MILLIS = 2_000;
const MAX_DELIVER = 3;
const OUTAGE_MILLIS = (MAX_DELIVER + 2) * ACK_WAIT_MILLIS;
const MESSAGES = 50;

/** A `max_time` that outlasts the delivery attempts, but expires before the outage ends. */
export const SHORT_MAX_TIME = `${OUTAGE_MILLIS - ACK_WAIT_MILLIS}ms`;

/** An empty stream named ORDERS. */
interface Orders {
  /** Creates consumers, from the stream's own region. */
  readonly consumers: ConsumerAPI;
  /** Reads from consumers, across the WAN. */
  readonly remote: Consumers;
  /** Stores one message, from the stream's own region. */
  readonly publish: () => Promise<unknown>;
}

/** Resets `wan` while the stream is written to, and throws unless both consumers get every message later. */
export async function consumersSkipNothing(orders: Orders, wan: Cable[]): Promise<void> {
  const { consumers, remote, publish } = orders;
  const limits = {
    ack_policy: AckPolicy.Explicit,
    ack_wait: nanos(ACK_WAIT_MILLIS),
    max_deliver: MAX_DELIVER,
  };
  await consumers.add("ORDERS", { ...limits, durable_name: "PULL" });
  await consumers.add("ORDERS", { ...limits, durable_name: "PUSH", deliver_subject: "shipping" });
  const [pulled, pushed] = [new Set<number>(), new Set<number>()];
  const into = (received: Set<number>) => (message: JsMsg) => {
    received.add(message.seq);
    message.ack();
  };
  const pull = await until(
    "the client finds the consumer",
    () => remote.get("ORDERS", "PULL"),
    WITHIN_MILLIS,
  );
  const push = await remote.getPushConsumer("ORDERS", "PUSH");
  const subscriptions = [
    await pull.consume({ callback: into(pulled), expires: 20_000, idle_heartbeat: 2_000 }),
    await push.consume({ callback: into(pushed) }),
  ];
  const haveReceived = (count: number) => {
    const check = (): boolean => {
      expect({ pulled: pulled.size, pushed: pushed.size }).toEqual({ pulled: count, pushed: count });
      return true;
    };
    return until("both consumers have all messages", check, WITHIN_MILLIS);
  };
  try {
    await publish();
    await haveReceived(1);
    const repair = cut("sever", wan);
    for (let i = 0; i < MESSAGES; i++, await Bun.sleep(OUTAGE_MILLIS / MESSAGES)) await publish();
    expect([pulled.size, pushed.size]).toEqual([1, 1]);
    repair();
    await haveReceived(1 + MESSAGES);
  } finally {
    for (const subscription of subscriptions) subscription.stop();
  }
}
