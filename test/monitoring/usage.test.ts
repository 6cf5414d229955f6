// Bytes sent to a remote cluster in /gatewayz: by day and month, and the part of each account.

import { expect, test } from "bun:test";
import { Period } from "../../src/connection/gateway/wire-usage.ts";
import type { Encoder } from "../../src/lib/encoder.ts";
import type { OutboundGateway } from "../../src/monitoring/api/shapes/gatewayz.ts";
import { GATEWAYZ_OPTIONS, gatewayz } from "../../src/monitoring/endpoints/gatewayz.ts";
import { inUrl } from "../../src/monitoring/query/options.ts";
import { runAtOnce } from "../../src/monitoring/query/slices.ts";
import { ONE_TRAFFIC_CLASS } from "../../src/wan/queueing/options.ts";
import { MonitoredInstance, OPTIONS } from "./support.ts";

interface Bytes {
  readonly wire_bytes: number;
  readonly saved_bytes: number;
  readonly cost?: number;
}

const DAY = 86_400_000;
const [TODAY, MONTH] = ["2026-01-02", "2026-01"];

/** EAST wants everything of both accounts. */
function linked(options = OPTIONS) {
  const instance = new MonitoredInstance(options);
  instance.core.start(instance.now);
  const session = instance.dialed("EAST");
  for (const account of ["$G", "SHOP"]) {
    instance.command(session, 2, account);
    instance.feed(session, `RS+ ${account} >\r\n`);
    instance.command(session, 3, account);
  }
  const [ann, sam] = [instance.client("ann"), instance.client("sam")];
  return { instance, session, ann, sam };
}

function shown(instance: MonitoredInstance, query: string): OutboundGateway {
  const options = GATEWAYZ_OPTIONS.read(inUrl(query));
  const response = runAtOnce(gatewayz(instance.source, options));
  return response.outbound_gateways!["EAST"]!;
}

/** What each account sent on a day, if it did. */
function accountsOn(day: string, instance: MonitoredInstance): Record<string, Bytes> {
  const all = shown(instance, "accs=1").accounts!.map(({ name, usage }) => [name, usage!.days[day]] as const);
  return Object.fromEntries(all.filter((one): one is [string, Bytes] => one[1] !== undefined));
}

const LINE = "RMSG SHOP orders 100\r\n".length + 102;
const message = (size: number): string => `PUB orders ${size}\r\n${"x".repeat(size)}\r\n`;

/** As if every byte became half a byte. */
const HALF: Encoder = {
  chunkBytes: 2 ** 20,
  maxBytes: (length) => length,
  encode: (buf, from, to, target, at) => {
    const half = (to - from) >> 1;
    target.set(buf.subarray(from, from + half), at);
    return at + half;
  },
};

test("each account has its messages, and the sum has the protocol lines too", () => {
  const { instance, session, ann, sam } = linked();
  instance.flush(session);
  const before = shown(instance, "").usage.days[TODAY]!;
  for (let i = 0; i < 3; i++) instance.feed(sam, message(100));
  instance.feed(ann, message(100));
  instance.flush(session);
  const { days, months } = shown(instance, "").usage;
  expect(accountsOn(TODAY, instance)).toEqual({
    $G: { wire_bytes: LINE - 2, saved_bytes: 0 },
    SHOP: { wire_bytes: 3 * LINE, saved_bytes: 0 },
  });
  expect(days[TODAY]!.wire_bytes - before.wire_bytes).toBe(4 * LINE - 2);
  expect(days[TODAY]!.wire_bytes).toBe(session.egress.wireBytes);
  expect(months[MONTH]).toEqual(days[TODAY]!);
});

test("compression saves bytes of each account in the proportion of its messages", () => {
  const { instance, session, sam, ann } = linked();
  instance.flush(session);
  shown(instance, "");
  session.egress.encodeWith(HALF);
  for (let i = 0; i < 3; i++) instance.feed(sam, message(100));
  instance.feed(ann, message(102));
  instance.flush(session);
  const { SHOP, $G } = accountsOn(TODAY, instance);
  expect(SHOP).toEqual({ wire_bytes: (3 * LINE) / 2, saved_bytes: (3 * LINE) / 2 });
  expect($G).toEqual({ wire_bytes: LINE / 2, saved_bytes: LINE / 2 });
});

test("bytes have a cost if the link has a price", () => {
  const links = {
    others: ONE_TRAFFIC_CLASS,
    remotes: new Map([["EAST", { ...ONE_TRAFFIC_CLASS, pricePerGb: 20 }]]),
  };
  const { instance, session, sam } = linked({ ...OPTIONS, gateway: { ...OPTIONS.gateway!, links } });
  instance.flush(session);
  shown(instance, "");
  instance.feed(sam, message(100));
  instance.flush(session);
  expect(accountsOn(TODAY, instance)["SHOP"]!.cost).toBeCloseTo((LINE * 20) / 1e9, 12);
});

test("messages that wait are counted when they are sent, and those lost with their connection are not", () => {
  const { instance, session, sam } = linked();
  instance.flush(session);
  expect(accountsOn(TODAY, instance)).toEqual({});
  instance.feed(sam, message(100));
  expect(accountsOn(TODAY, instance)).toEqual({});
  instance.flush(session);
  expect(accountsOn(TODAY, instance)).toEqual({ SHOP: { wire_bytes: LINE, saved_bytes: 0 } });
  instance.feed(sam, message(100));
  session.lost("Client Closed", instance.now);
  const { accounts } = instance.core.gateways!.usage.total.clusters.get("EAST")!;
  expect(accounts.get("SHOP")!.wireBytes).toBe(LINE);
});

test("a new day begins at midnight UTC, and the days before it stay for a month", () => {
  const { instance, session, sam } = linked();
  for (let day = 0; day < 34; day++) {
    instance.feed(sam, message(100));
    instance.flush(session);
    instance.dateAhead += DAY;
    instance.core.tick(instance.now);
  }
  instance.feed(sam, message(100));
  instance.flush(session);
  const { days, months } = shown(instance, "history=1").usage;
  expect(Object.keys(days)).toHaveLength(31);
  expect(Object.keys(days).at(-1)).toBe("2026-02-05");
  expect(Object.keys(months)).toEqual(["2026-01", "2026-02"]);
  expect(Object.keys(shown(instance, "").usage.days)).toEqual(["2026-02-05"]);
});

test("a clock that is set back continues the day that it shows", () => {
  const { instance, session, sam } = linked();
  instance.flush(session);
  for (const ahead of [0, DAY, 0]) {
    instance.dateAhead = ahead;
    instance.core.tick(instance.now);
    instance.feed(sam, message(100));
    instance.flush(session);
  }
  const [{ usage } = { usage: null }] = shown(instance, "acc_name=SHOP").accounts!;
  expect(usage!.days[TODAY]!.wire_bytes).toBe(2 * LINE);
  expect(usage!.days["2026-01-03"]!.wire_bytes).toBe(LINE);
});

test("accounts and clusters beyond the maximum take no memory", () => {
  const period = new Period("2026-01-02");
  for (let i = 0; i < 12_000; i++) period.add("EAST", `A${i}`, 1, 1);
  for (let i = 0; i < 2_000; i++) period.add(`C${i}`, "", 1, 1);
  expect(period.clusters.get("EAST")!.accounts.size).toBe(10_000);
  expect(period.clusters.size).toBe(1_024);
});
