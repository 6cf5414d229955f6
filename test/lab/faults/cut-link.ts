// Messages in both directions over a link that is cut and away for a while.

import { expect } from "bun:test";
import type { NatsConnection } from "@nats-io/transport-node";
import { reaches } from "../traffic/messages.ts";
import { until } from "../wait.ts";
import type { LinkTap } from "./link-tap.ts";

const INTERVAL_MILLIS = 10;

/** Publishes at both ends, and resets all connections of the taps while the link is disconnected for 300
 *  messages. All must arrive once and in order. */
export async function losesNothing(
  clients: readonly [NatsConnection, NatsConnection],
  taps: readonly LinkTap[],
): Promise<void> {
  const received: number[][] = [[], []];
  for (const [i, client] of clients.entries())
    client.subscribe(`from.${1 - i}`, {
      callback: (_, message) => void received[i]!.push(Number(message.string())),
    });
  await reaches(clients[0], clients[1]);
  await reaches(clients[1], clients[0]);
  let sent = 0;
  const timer = setInterval(() => {
    for (const [i, client] of clients.entries()) client.publish(`from.${i}`, String(sent));
    sent++;
  }, INTERVAL_MILLIS);
  const countTo = (count: number) => until(`${count} messages are sent`, () => sent >= count, 30_000);
  try {
    await countTo(50);
    for (const tap of taps) tap.sever();
    await countTo(350);
    for (const tap of taps) tap.restore();
    await countTo(400);
  } finally {
    clearInterval(timer);
  }
  await until("all messages arrive", () => received.every((some) => some.length >= sent), 20_000);
  const numbers = Array.from({ length: sent }, (_, i) => i);
  expect(received).toEqual([numbers, numbers]);
}
