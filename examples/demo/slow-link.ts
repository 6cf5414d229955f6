// The last part of the demo: two regions with a thin link between them that is full, and interrupted for a
// while.

import { table } from "../../src/cli/output.ts";
import { LinkWorld } from "../../test/lab/topology/link-world.ts";
import { Load, type Offer } from "../../test/lab/traffic/load.ts";
import { until } from "../../test/lab/wait.ts";
import type { Steps } from "./terminal.ts";

/** 1 Mbit/s. */
const BYTES_PER_SECOND = 125_000;
const SECONDS = 8;
const CUT_FROM_MILLIS = 3_000;
const CUT_MILLIS = 2_000;
const PRICE_PER_GB = 0.05;
const MONTH_SECONDS = 30 * 86_400;

const LINK = {
  max_age: "2s",
  lanes: [{ name: "alarms", subjects: ["alarms.>"], priority: 10, max_age: "60s" }],
  price_per_gb: PRICE_PER_GB,
};

const ALARMS: Offer = {
  account: "A",
  subject: "alarms.fire",
  perSecond: 5,
  body: "event",
  from: 0,
  to: SECONDS,
};
const REPORTS: Offer = { ...ALARMS, subject: "reports.daily", perSecond: 100 };
/** Random bytes, which can't be compressed, as much as 1.6 such links take. */
const PHOTOS: Offer = { ...ALARMS, account: "B", subject: "photos.new", perSecond: 200, body: 1_000 };

export async function showSlowLink(output: Steps): Promise<void> {
  output.section("A link of 1 Mbit/s that gets 1.8 times as much, and is disconnected for 2 seconds");
  const world = await LinkWorld.start("isthmus", BYTES_PER_SECOND, LINK);
  try {
    const load = await Load.connect(world, [ALARMS, REPORTS, PHOTOS]);
    const ended = load.run(0);
    await Bun.sleep(CUT_FROM_MILLIS);
    world.sever();
    await Bun.sleep(CUT_MILLIS);
    world.restore();
    await ended;
    await showArrivals(output, load, world);
    await showCost(output, world);
  } finally {
    await world.stop();
  }
}

async function showArrivals(output: Steps, { flows }: Load, world: LinkWorld): Promise<void> {
  const lost = (): number => flows.reduce((sum, sent) => sum + sent.delivery.lost, 0);
  await until("everything has arrived or was dropped", async () => lost() === (await world.dropped())).catch(
    () => {},
  );
  const rows = flows.map((sent) => [
    sent.offer.subject,
    grouped(sent.delivery.sent),
    grouped(sent.delivery.sent - sent.delivery.lost),
    secondsText(sent.age(50)),
    secondsText(sent.age(100)),
  ]);
  const head = ["", "published", "arrived", "median age", "highest age"];
  output.show(table([head, ...rows], 1).join("\n"));
  const alarms = flows[0]!.delivery;
  output.check(
    "every alarm arrived once and in order, before all that waited",
    alarms.lost + alarms.duplicated + alarms.reordered === 0,
  );
  output.check(
    `${grouped(lost())} messages waited for over 2 s and were dropped; the server counts each of them`,
    lost() === (await world.dropped()),
  );
}

async function showCost(output: Steps, world: LinkWorld): Promise<void> {
  const answer = await fetch(`${world.member("EAST").monitorUrl}/gatewayz`);
  const { outbound_gateways: regions } = (await answer.json()) as {
    outbound_gateways: { WEST: { usage: { days: Record<string, { wire_bytes: number }> } } };
  };
  const wire = Object.values(regions.WEST.usage.days).reduce((sum, day) => sum + day.wire_bytes, 0);
  const month = (wire / SECONDS) * MONTH_SECONDS;
  const cost = ((month * PRICE_PER_GB) / 1e9).toFixed(2);
  output.show(
    `sent over the link: ${grouped(wire / 1e3)} kB; at ${PRICE_PER_GB} per GB, a month like this costs ${cost}`,
  );
}

function grouped(count: number): string {
  return Math.round(count).toLocaleString("en-US");
}

function secondsText(seconds: number | null): string {
  return seconds === null ? "–" : `${seconds.toFixed(1)} s`;
}
