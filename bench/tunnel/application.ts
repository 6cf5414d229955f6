// An application that goes on with its work in east while the link is congested. Its service and one stream
// are in west. Its new consumers are in its own region, but need the meta leader, which is in west.

import { AckPolicy, jetstreamManager } from "@nats-io/jetstream";
import { figureText } from "../../src/cli/load/chart.ts";
import type { SuperCluster } from "../../test/lab/topology/super-cluster.ts";
import { reaches } from "../../test/lab/traffic/messages.ts";
import { type Call, repeatDuring } from "../lib/calls.ts";
import type { Both } from "../lib/report.ts";
import { both } from "../lib/systems.ts";
import { none, type Row } from "./case.ts";
import { placedOn } from "./regions.ts";

export const TIMEOUT_MILLIS = 5_000;
const P99_MILLIS_MAX = 1_000;
const EVERY_MILLIS = { requests: 100, publishes: 100, "stream infos": 100, "new consumers": 500 };

export type CallKind = keyof typeof EVERY_MILLIS;

export interface Calls {
  readonly count: number;
  readonly failed: number;
  /** A call that failed counts with the timeout. */
  readonly medianMillis: number;
  readonly p99Millis: number;
  /** For each call: the second of the load in which it began, and the seconds that it took. */
  readonly times: readonly (readonly [at: number, seconds: number])[];
}

/** Repeats a call until `load` settles, and waits for the calls that are under way. */
export type Application = (kind: CallKind, load: Promise<unknown>) => Promise<Calls>;

export async function application(cluster: SuperCluster, account: string): Promise<Application> {
  const east = await cluster.client("east", { account });
  const west = await cluster.client("west", { account });
  west.subscribe("pay", { callback: (_, message) => void message.respond("paid") });
  await reaches(east, west);
  const manager = await jetstreamManager(east, { timeout: TIMEOUT_MILLIS });
  await manager.streams.add({ name: "PAYMENTS", ...placedOn("east-1") });
  const ledgerServer = cluster.servers("west").length > 1 ? "west-2" : "west-1";
  await manager.streams.add({ name: "LEDGER", subjects: ["ledger"], ...placedOn(ledgerServer) });
  const publisher = manager.jetstream();
  const calls: Record<CallKind, (number: number) => Promise<unknown>> = {
    requests: () => east.request("pay", "", { timeout: TIMEOUT_MILLIS }),
    publishes: () => publisher.publish("ledger", "paid"),
    "stream infos": () => manager.streams.info("LEDGER"),
    "new consumers": (number) =>
      manager.consumers.add("PAYMENTS", { durable_name: `worker${number}`, ack_policy: AckPolicy.Explicit }),
  };
  return async (kind, load) => summaryOf(await repeatDuring(load, EVERY_MILLIS[kind], calls[kind]));
}

/** The rows for the calls that failed and for the 99th percentile of their response times. */
export function callRows(name: string, calls: Both<Calls>): Row[] {
  const failed = both((system) => failedText(calls[system]));
  const p99Millis = both((system) => calls[system].p99Millis);
  return [{ name: `${name} that fail`, ...failed, goal: none(calls.isthmus.failed) }, p99Row(p99Millis)];
}

export function p99Row(millis: Both<number>): Row {
  return {
    name: "their p99, s",
    ...both((system) => (millis[system] < TIMEOUT_MILLIS ? figureText(millis[system] / 1e3) : "timeout")),
    goal: { wanted: `< ${P99_MILLIS_MAX / 1e3}`, holds: millis.isthmus < P99_MILLIS_MAX },
  };
}

export function failedText({ failed, count }: Calls): string {
  return `${failed} of ${count}`;
}

function summaryOf(calls: readonly Call[]): Calls {
  const millisOf = ({ millis }: Call): number => (Number.isFinite(millis) ? millis : TIMEOUT_MILLIS);
  const sorted = calls.map(millisOf).sort((a, b) => a - b);
  return {
    times: calls.map((call) => [call.sentAt / 1e3, millisOf(call) / 1e3]),
    count: calls.length,
    failed: calls.filter(({ millis }) => !Number.isFinite(millis)).length,
    medianMillis: sorted[sorted.length >> 1]!,
    p99Millis: sorted[Math.ceil(sorted.length * 0.99) - 1]!,
  };
}
