// The tenant PAY, which goes on with its work in east: requests to west, and new consumers of a stream in its
// own region. Those need the meta leader, which is in west.

import { AckPolicy, jetstreamManager } from "@nats-io/jetstream";
import type { SuperCluster } from "../../test/lab/topology/super-cluster.ts";
import { reaches } from "../../test/lab/traffic/messages.ts";
import { placedOn } from "./fillers.ts";

export const TIMEOUT_MILLIS = 5_000;
const REQUEST_EVERY_MILLIS = 100;
const CONSUMER_EVERY_MILLIS = 500;

export interface Calls {
  readonly count: number;
  readonly failed: number;
  /** A call that failed counts with the timeout. */
  readonly p99Millis: number;
  /** For each call: the second of the load in which it began, and the seconds that it took. */
  readonly times: readonly (readonly [at: number, seconds: number])[];
}

export interface OtherTenant {
  /** Works until `load` settles, and waits for the calls that are under way. */
  during(load: Promise<unknown>): Promise<{ requests: Calls; consumers: Calls }>;
}

export async function otherTenant(cluster: SuperCluster): Promise<OtherTenant> {
  const east = await cluster.client("east", { account: "PAY" });
  const west = await cluster.client("west", { account: "PAY" });
  west.subscribe("pay", { callback: (_, message) => void message.respond("paid") });
  await reaches(east, west);
  const manager = await jetstreamManager(east, { timeout: TIMEOUT_MILLIS });
  await manager.streams.add({ name: "PAYMENTS", ...placedOn("east-1") });
  const request = () => east.request("pay", "", { timeout: TIMEOUT_MILLIS });
  const addConsumer = (number: number) =>
    manager.consumers.add("PAYMENTS", { durable_name: `worker${number}`, ack_policy: AckPolicy.Explicit });
  return {
    async during(load) {
      const [requests, consumers] = await Promise.all([
        repeated(request, REQUEST_EVERY_MILLIS, load),
        repeated(addConsumer, CONSUMER_EVERY_MILLIS, load),
      ]);
      return { requests, consumers };
    },
  };
}

async function repeated(
  call: (number: number) => Promise<unknown>,
  everyMillis: number,
  load: Promise<unknown>,
): Promise<Calls> {
  const calls: Promise<number | null>[] = [];
  const timer = setInterval(() => {
    const sentAt = performance.now();
    calls.push(
      call(calls.length).then(
        () => performance.now() - sentAt,
        () => null,
      ),
    );
  }, everyMillis);
  await Promise.allSettled([load]);
  clearInterval(timer);
  const results = await Promise.all(calls);
  const millis = results.map((each) => each ?? TIMEOUT_MILLIS).sort((a, b) => a - b);
  return {
    times: results.map((each, at) => [((at + 1) * everyMillis) / 1e3, (each ?? TIMEOUT_MILLIS) / 1e3]),
    count: results.length,
    failed: results.filter((each) => each === null).length,
    p99Millis: millis[Math.ceil(millis.length * 0.99) - 1]!,
  };
}
