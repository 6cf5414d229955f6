// The situations in which a link between regions is slow, shared, metered or interrupted, and the figures of
// one system in each.

import type { JsonObject, Kind } from "../../test/lab/member.ts";
import { ACCOUNTS, LinkWorld } from "../../test/lab/topology/link-world.ts";
import { Load, type Offer, type Sent } from "../../test/lab/traffic/load.ts";
import { interest } from "./interest.ts";
import type { Measured } from "./measured.ts";

/** 1 Mbit/s. */
const THIN = 125_000;
/** 8 Mbit/s. */
const WIDE = 1_000_000;
const BODY_BYTES = 1_000;

/** A figure of a situation. Lower is better. */
export interface Figure {
  readonly name: string;
  readonly unit: string;
}

export interface Situation {
  readonly name: string;
  readonly says: string;
  readonly figures: readonly Figure[];
  readonly plot?: { readonly title: string; readonly unit: string };
  /** It needs much processor time, and would delay the messages of the others. */
  readonly isBusy?: true;
  measure(kind: Kind, quick: boolean): Promise<Measured>;
}

export const SITUATIONS: readonly Situation[] = [
  {
    name: "overload",
    says: "1 Mbit/s, 50 ms, offered 4× as much in a traffic class with max_age: 1s; then 10 messages per second for 30 s",
    figures: [
      { name: "age p50", unit: "s" },
      { name: "age p99", unit: "s" },
      { name: "not delivered", unit: "%" },
      { name: "of these not counted", unit: "%" },
      { name: "connections lost", unit: "" },
      { name: "messages on time again after", unit: "s" },
    ],
    plot: { title: "Age of messages on a link that is offered four times its rate", unit: "s" },
    measure: overload,
  },
  {
    name: "urgent",
    says: "1 Mbit/s, 50 ms, offered 1.6× as much; urgent messages twice a second",
    figures: [
      { name: "age p50", unit: "s" },
      { name: "age p99", unit: "s" },
      { name: "not delivered", unit: "messages" },
    ],
    plot: { title: "Age of urgent messages beside bulk on a congested link", unit: "s" },
    measure: urgent,
  },
  {
    name: "accounts",
    says: "1 Mbit/s, 50 ms, accounts A, B and C offer 3:1:1 of 2× as much",
    figures: ACCOUNTS.map((account) => ({ name: `share of ${account}`, unit: "%" })),
    measure: accounts,
  },
  {
    name: "weights",
    says: "the same, and A has the weight 3",
    figures: ACCOUNTS.map((account) => ({ name: `share of ${account}`, unit: "%" })),
    measure: (kind, quick) => accounts(kind, quick, { weights: { A: 3 } }),
  },
  {
    name: "json",
    says: "events in JSON, sent one by one",
    figures: [
      { name: "bytes on the wire ÷ payload, 10 per second", unit: "" },
      { name: "bytes on the wire ÷ payload, 100 per second", unit: "" },
    ],
    plot: { title: "Bytes on the wire for the same events, 100 per second", unit: "kB" },
    measure: json,
  },
  {
    name: "outage",
    says: "100 messages per second, all connections reset, the link disconnected for 10 s",
    figures: [
      { name: "not delivered", unit: "messages" },
      { name: "of these not counted", unit: "messages" },
      { name: "delivered twice", unit: "messages" },
      { name: "out of order", unit: "messages" },
    ],
    plot: { title: "Messages delivered, by the second in which they were published", unit: "%" },
    measure: outage,
  },
  {
    name: "interest",
    says: "50,000 subscriptions, 8 Mbit/s, 50 ms",
    figures: [
      { name: "sent at connect", unit: "kB" },
      { name: "sent at connect, time", unit: "s" },
      { name: "sent again after an outage", unit: "kB" },
      { name: "sent again after an outage, time", unit: "s" },
    ],
    isBusy: true,
    measure: interest,
  },
];

/** Connects the flows over a new link and passes them to `play`. */
async function across<T>(
  kind: Kind,
  bytesPerSecond: number,
  flows: readonly Offer[],
  play: (load: Load, world: LinkWorld) => Promise<T>,
  link: JsonObject = {},
): Promise<T> {
  const world = await LinkWorld.start(kind, bytesPerSecond, link);
  try {
    return await play(await Load.connect(world, flows), world);
  } finally {
    await world.stop();
  }
}

/** Noise in the first account that would use `times` the rate of the thin link. */
function bulk(times: number, from: number, to: number): Offer {
  const perSecond = (times * THIN) / BODY_BYTES;
  return { account: ACCOUNTS[0], subject: "bulk", perSecond, body: BODY_BYTES, from, to };
}

/** Four times what the link transports, and then only a few messages. */
function overload(kind: Kind, quick: boolean): Promise<Measured> {
  const [full, end] = quick ? [6, 12] : [100, 130];
  const few: Offer = { ...bulk(1, full, end), subject: "after", perSecond: 10, body: 100 };
  const play = async (load: Load, world: LinkWorld): Promise<Measured> => {
    const opened = world.connections;
    await load.run(0);
    const [many, after] = load.flows as [Sent, Sent];
    const onTime = after.arrivals.find(({ at, sentAt }) => at - sentAt < 1);
    return {
      values: {
        "age p50": many.age(50),
        "age p99": many.age(99),
        "not delivered": (100 * many.delivery.lost) / many.delivery.sent,
        "of these not counted": (100 * (await uncounted(many, world))) / many.delivery.sent,
        "connections lost": world.connections - opened,
        "messages on time again after": (onTime?.at ?? end) - full,
      },
      points: medianAges(many),
    };
  };
  return across(kind, THIN, [bulk(4, 0, full), few], play, {
    traffic_classes: [{ name: "all", max_age: "1s" }],
  });
}

/** Two urgent messages per second beside 1.6 times what the link transports. */
function urgent(kind: Kind, quick: boolean): Promise<Measured> {
  const seconds = quick ? 6 : 40;
  const alarms: Offer = { ...bulk(1, 0, seconds), subject: "alarms.fire", perSecond: 2, body: 100 };
  const play = async (load: Load): Promise<Measured> => {
    await load.run(quick ? 0 : 10);
    const alarm = load.flows[1]!;
    const values = {
      "age p50": alarm.age(50),
      "age p99": alarm.age(99),
      "not delivered": alarm.delivery.lost,
    };
    return { values, points: medianAges(alarm) };
  };
  const trafficClasses = [{ name: "alarms", subjects: ["alarms.>"], priority: 10 }];
  return across(kind, THIN, [bulk(1.6, 0, seconds), alarms], play, { traffic_classes: trafficClasses });
}

/** Three accounts offer 3:1:1 of twice what the link transports. */
function accounts(kind: Kind, quick: boolean, link: JsonObject = {}): Promise<Measured> {
  const seconds = quick ? 6 : 25;
  const flows = ACCOUNTS.map((account, at) => ({ ...bulk(at === 0 ? 1.2 : 0.4, 0, seconds), account }));
  const play = async (load: Load): Promise<Measured> => {
    await load.run(0);
    // The first seconds fill the buffers, which says nothing about shares.
    const counts = load.flows.map(({ arrivals }) => arrivals.filter(({ at }) => at > seconds / 4).length);
    const all = counts.reduce((sum, count) => sum + count, 0);
    const shares = ACCOUNTS.map((account, at) => [`share of ${account}`, (100 * counts[at]!) / all] as const);
    return { values: Object.fromEntries(shares), points: [] };
  };
  return across(kind, THIN, flows, play, link);
}

/** Events in JSON, which are short, similar and sent one by one. */
async function json(kind: Kind, quick: boolean): Promise<Measured> {
  const both = [10, 100].map((perSecond) => wireBytes(kind, perSecond, quick ? 4 : 10));
  await Promise.allSettled(both);
  const [few, many] = await Promise.all(both);
  const values = {
    "bytes on the wire ÷ payload, 10 per second": few!.ratio,
    "bytes on the wire ÷ payload, 100 per second": many!.ratio,
  };
  return { values, points: many!.points };
}

/** Bytes on the wire for each byte of payload, and how their number rises, in kB. */
function wireBytes(kind: Kind, perSecond: number, to: number) {
  const events: Offer = {
    account: ACCOUNTS[0],
    subject: "devices.report",
    perSecond,
    body: "event",
    from: 0,
    to,
  };
  return across(kind, WIDE, [events], async (load, world) => {
    const points: [number, number][] = [];
    const before = world.wireBytes;
    const ended = load.run(1);
    for (; load.now < to; await Bun.sleep(200)) points.push([load.now, (world.wireBytes - before) / 1_000]);
    await ended;
    return { points, ratio: (world.wireBytes - before) / load.flows[0]!.flow.sizes.reduce((a, b) => a + b) };
  });
}

/** All connections are reset, and for some seconds there is no link. */
function outage(kind: Kind, quick: boolean): Promise<Measured> {
  const [from, to, end] = quick ? [2, 6, 8] : [5, 15, 20];
  const flow: Offer = {
    account: ACCOUNTS[0],
    subject: "orders",
    perSecond: 100,
    body: "event",
    from: 0,
    to: end,
  };
  return across(kind, WIDE, [flow], async (load, world) => {
    const ended = load.run(5);
    await Bun.sleep(from * 1_000);
    world.sever();
    await Bun.sleep((to - from) * 1_000);
    world.restore();
    await ended;
    const [orders] = load.flows as [Sent];
    const values = {
      "not delivered": orders.delivery.lost,
      "of these not counted": await uncounted(orders, world),
      "delivered twice": orders.delivery.duplicated,
      "out of order": orders.delivery.reordered,
    };
    return { values, points: deliveredBySecond(orders) };
  });
}

/** Messages that did not arrive, and that the sending server doesn't count as dropped either. */
async function uncounted({ delivery: { lost } }: Sent, world: LinkWorld): Promise<number> {
  return Math.max(0, lost - (await world.dropped()));
}

/** The median age of the messages that arrived in each second. */
function medianAges({ arrivals }: Sent): [number, number][] {
  const bySecond = new Map<number, number[]>();
  for (const { at, sentAt } of arrivals) {
    const second = Math.floor(at);
    const ages = bySecond.get(second) ?? [];
    ages.push(at - sentAt);
    bySecond.set(second, ages);
  }
  return [...bySecond].map(([second, ages]) => [second, ages.sort((a, b) => a - b)[ages.length >> 1]!]);
}

/** The share of messages that arrived sooner or later, by the second in which they were due. */
function deliveredBySecond({ arrivals, offer, delivery }: Sent): [number, number][] {
  const counts = Array.from({ length: offer.to }, () => 0);
  for (const { number } of arrivals) counts[Math.floor(number / offer.perSecond)]!++;
  return counts.map((count, second) => {
    const due = Math.min(offer.perSecond, delivery.sent - second * offer.perSecond);
    return [second, (100 * count) / due];
  });
}
