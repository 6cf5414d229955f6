// Messages in both directions over a link that is disconnected for a while.

import type { NatsConnection } from "@nats-io/transport-node";
import { cut, during } from "../faults/faults.ts";
import type { LinkTap } from "../faults/link-tap.ts";
import { Flow } from "./flow.ts";

const OUTAGE_MILLIS = 3_000;
const WITHIN_MILLIS = 30_000;

/** Resets all connections of the taps for 300 messages each way. All must arrive once and in order. */
export async function losesNothing([one, other]: readonly NatsConnection[], taps: readonly LinkTap[]) {
  const established = (from: NatsConnection, to: NatsConnection) =>
    Flow.established(from, to, { everyMillis: 10 });
  const flows = await Promise.all([established(one!, other!), established(other!, one!)]);
  const allFlow = () => Promise.all(flows.map((flow) => flow.flows(50, WITHIN_MILLIS)));
  await allFlow();
  await during(
    cut(
      "sever",
      taps.map((tap) => [tap]),
    ),
    OUTAGE_MILLIS,
  );
  await allFlow();
  await Promise.all(flows.map((flow) => flow.intact()));
}
