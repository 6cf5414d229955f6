// The rows of the table: what happens to the network, and what is measured meanwhile.

import { randomBytes } from "node:crypto";
import { figureText } from "../../src/cli/load/chart.ts";
import { grouped } from "../../src/monitoring/api/format.ts";
import { during } from "../../test/lab/faults/faults.ts";
import {
  blackHole,
  forget,
  lose,
  mtuBlackHole,
  narrow,
  renumber,
} from "../../test/lab/faults/packet-faults.ts";
import type { WanWorld } from "../../test/lab/topology/wan-world.ts";
import { ageMillis, deliveryOf, totalOf } from "../../test/lab/traffic/delivery.ts";
import type { Flow } from "../../test/lab/traffic/flow.ts";
import type { Site } from "../../test/lab/wan/wan.ts";
import { Load } from "./load.ts";

/** One cell of the table. */
export interface Outcome {
  readonly text: string;
  readonly values: Readonly<Record<string, number | null>>;
  /** Every message arrived once and in order; absent where no system can achieve that. */
  readonly isIntact?: boolean;
}

export interface Case {
  readonly name: string;
  readonly says: string;
  readonly isOutage?: true;
  measure(regions: WanWorld, quick: boolean): Promise<Outcome>;
}

export const TRAFFIC_CLASSES = [{ name: "alarms", subjects: ["alarms"], priority: 10 }];

/** In bytes per second. */
const MBIT = 125_000;

export const CASES: readonly Case[] = [
  {
    name: "no loss",
    says: "Mbit/s delivered of 20",
    measure: (regions, quick) => throughput(regions, 0, quick),
  },
  {
    name: "loss",
    says: "the same with 1 % loss",
    measure: (regions, quick) => throughput(regions, 0.01, quick),
  },
  {
    name: "buffer",
    says: "age of urgent messages on a full 1 Mbit/s link with a 4 s buffer",
    measure: urgent,
  },
  outage(
    "outage: black hole",
    "messages lost of 200 per second, and longest gap: a black hole of 10 s",
    (site) => during(blackHole(site), 10_000),
  ),
  outage("outage: firewall", "a firewall forgets silently", (site) => forget(site, "drop")),
  outage("outage: address", "a new address", renumber),
  { name: "outage: MTU", says: "an MTU black hole", isOutage: true, measure: mtu },
];

/** The payload that arrives while the load lasts, which includes TCP's slow start. */
async function throughput(regions: WanWorld, loss: number, quick: boolean): Promise<Outcome> {
  const [seconds, bodyBytes] = [quick ? 3 : 15, 10_000];
  const load = await Load.connect(regions, [{ subject: "bulk", bytesPerSecond: 20 * MBIT, bodyBytes }]);
  lose(regions.west, loss);
  const endedAt = (await load.run(seconds)) + seconds * 1_000;
  const { length } = load.flows[0]!.fates.filter(({ arrivedAt }) => arrivedAt <= endedAt);
  const mbitPerSecond = (length * bodyBytes) / MBIT / seconds;
  return { text: mbitPerSecond.toFixed(1), values: { mbitPerSecond } };
}

/** The median age of the urgent messages that arrive in the second half, beside 1.6 times the link's rate.
 *  Only sidecars have a traffic class for them. */
async function urgent(regions: WanWorld, quick: boolean): Promise<Outcome> {
  const seconds = quick ? 6 : 30;
  const load = await Load.connect(regions, [
    { subject: "bulk", bytesPerSecond: 1.6 * MBIT, bodyBytes: 1_000 },
    { subject: "alarms", bytesPerSecond: 500, bodyBytes: 100 },
  ]);
  narrow(regions.west, MBIT, 4_000);
  const begunAt = await load.run(seconds);
  const late = load.flows[1]!.fates.filter(({ arrivedAt }) => arrivedAt > begunAt + seconds * 500);
  const millis = ageMillis(late, 50);
  const ageSeconds = millis === null ? null : millis / 1_000;
  return { text: `${figureText(ageSeconds)} s`, values: { ageSeconds } };
}

/** nats-server gives up a silent gateway after three PINGs, which take up to a minute. */
const RECOVERY_MILLIS = 60_000;

/** 100 messages per second. */
const STEADY = { batch: 5, everyMillis: 50 };

/** Small messages in each direction, until both flow again. */
function outage(name: string, says: string, fault: (site: Site) => unknown): Case {
  const measure = async (regions: WanWorld): Promise<Outcome> => {
    const flows = await regions.flows(STEADY);
    await flowing(flows);
    await fault(regions.west);
    const outcome = await recovery(flows);
    const { lost, duplicated, reordered } = outcome.values;
    return { ...outcome, isIntact: [lost, duplicated, reordered].every((count) => count === 0) };
  };
  return { name, says, isOutage: true, measure };
}

/** The same, and one message of 4 kB each second. The MTU falls to 1,400 bytes, and stays there. */
async function mtu(regions: WanWorld): Promise<Outcome> {
  const body = (number: number) => `${number} ${number % 100 === 0 ? randomBytes(3_000).toBase64() : ""}`;
  const flows = await regions.flows({ ...STEADY, body });
  await flowing(flows);
  mtuBlackHole(regions.west);
  return await recovery(flows);
}

function flowing(flows: readonly Flow[]): Promise<unknown> {
  return Promise.all(flows.map((flow) => flow.flows(200, RECOVERY_MILLIS)));
}

async function recovery(flows: readonly Flow[]): Promise<Outcome> {
  const hasRecovered = await flowing(flows).then(
    () => true,
    () => false,
  );
  await Promise.all(flows.map((flow) => flow.stop()));
  const total = totalOf(flows.map(({ fates }) => deliveryOf(fates)));
  const text = `${grouped(total.lost)}, ${Math.round(total.longestGapMillis / 1_000)} s`;
  return { text: hasRecovered ? text : "stays down", values: { ...total } };
}
