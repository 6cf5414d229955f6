// Messages that a link cannot carry: what is lost of them, and what the servers say that they have dropped.

import { countedAt } from "../../monitoring/endpoints.ts";
import { seededBytes } from "../../seed.ts";
import { type Delivery, deliveryOf } from "../../traffic/delivery.ts";
import { Flow } from "../../traffic/flow.ts";
import { reaches } from "../../traffic/messages.ts";
import { until } from "../../wait.ts";
import { ACCOUNTS, FULL_BYTES_PER_SECOND, PLACES, type Place, type Topology } from "./topology.ts";
import { TICK_MILLIS } from "./traffic.ts";

export class BulkOutcome {
  constructor(
    readonly delivery: Delivery,
    /** What the servers have counted as dropped. */
    readonly counted: number,
    /** When the link was restored. */
    readonly overAt: number,
  ) {}
}

const MESSAGE_BYTES = 5_000;
const MESSAGES_A_TICK = (2 * FULL_BYTES_PER_SECOND * TICK_MILLIS) / 1_000 / MESSAGE_BYTES;
const LAST_MILLIS = 500;
const WITHIN_MILLIS = 30_000;
const DROPPED = /^isthmus_(?:gateway|leaf)_traffic_class_dropped_messages_total\{.*traffic_class="bulk"/;

/** `disturb` does something to the link, and restores it. Its `send` offers twice the rate of a congested
 *  link. */
export async function withBulk(
  topology: Topology,
  from: Place,
  to: Place,
  disturb: (send: (millis: number) => Promise<void>) => Promise<void>,
): Promise<BulkOutcome> {
  await using sender = await topology.client(from, ACCOUNTS[1]);
  await using receiver = await topology.client(to, ACCOUNTS[1]);
  let isOffering = true;
  const body = (number: number): string => `${number} ${isOffering ? noise() : ""}`;
  const flow = new Flow(sender, [receiver], { subject: `bulk.${Date.now()}`, body });
  await reaches(sender, receiver, WITHIN_MILLIS);
  const servers = [from, to]
    .flatMap((place) => topology.serversOf(PLACES[place][0]))
    .filter(({ kind }) => kind === "isthmus");
  const before = await countedAt(servers, DROPPED);
  await disturb(async (millis) => {
    for (const end = performance.now() + millis; performance.now() < end; await Bun.sleep(TICK_MILLIS))
      for (let i = 0; i < MESSAGES_A_TICK; i++) flow.send();
  });
  const overAt = performance.now();
  isOffering = false;
  await reaches(sender, receiver, WITHIN_MILLIS);
  const sendLast = async (): Promise<boolean> => {
    flow.send();
    await Bun.sleep(LAST_MILLIS);
    return flow.hasLastArrived;
  };
  await until("the link has caught up", sendLast, WITHIN_MILLIS);
  return new BulkOutcome(deliveryOf(flow.fates), (await countedAt(servers, DROPPED)) - before, overAt);
}

/** A payload that compression does not make much shorter. */
function noise(): string {
  return seededBytes((MESSAGE_BYTES * 3) / 4).toBase64();
}
