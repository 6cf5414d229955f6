// What waits for a slow link is sent by traffic class and account, and every message is sent, dropped or
// still waiting.

import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { Count } from "../../../src/lib/counters.ts";
import type { Encoder } from "../../../src/lib/encoder.ts";
import { OFFERED_BYTES_MAX } from "../../../src/wan/queueing/egress.ts";
import {
  DEFAULT_TRAFFIC_CLASS,
  type LinkOptions,
  ONE_TRAFFIC_CLASS,
  type TrafficClassOptions,
} from "../../../src/wan/queueing/options.ts";
import { countBlocks } from "../../support/blocks.ts";
import { joined, latin } from "../../support/bytes.ts";
import { DEFAULT_LEAF } from "../../support/default-options.ts";
import { ACCOUNTS, blocked, cameOf, LATE, Link } from "./slow-link.ts";

const HEAD_BYTES = 4;

/** Puts the length before each chunk, so that a chunk that was cut or changed later cannot be decoded. */
const FRAMES: Encoder = {
  chunkBytes: 2 ** 20,
  maxBytes: (length) => length + HEAD_BYTES,
  encode(buf, from, to, target, at) {
    new DataView(target.buffer, target.byteOffset).setUint32(at, to - from);
    target.set(buf.subarray(from, to), at + HEAD_BYTES);
    return at + HEAD_BYTES + to - from;
  },
};

function decoded(wire: Uint8Array): Uint8Array {
  const chunks: Uint8Array[] = [];
  for (let at = 0; at < wire.length;) {
    const from = at + HEAD_BYTES;
    at = from + new DataView(wire.buffer, wire.byteOffset).getUint32(at);
    chunks.push(wire.subarray(from, at));
  }
  return joined(chunks);
}

const trafficClass = (name: string, more: Partial<TrafficClassOptions>): TrafficClassOptions => ({
  ...DEFAULT_TRAFFIC_CLASS,
  name,
  ...more,
});

const TRAFFIC_CLASSES: LinkOptions = {
  ...DEFAULT_LEAF.limits.link,
  trafficClasses: [
    trafficClass("alarms", { subjects: ["alarms.>"], priority: 10, maxAgeMillis: 2_000 }),
    trafficClass("logs", {
      subjects: ["logs.>"],
      accounts: ["ONE", "TWO"],
      priority: -10,
      pendingMax: 50_000,
    }),
    trafficClass("news", { subjects: ["news"], pendingMax: 30_000, drops: "newest" }),
    trafficClass("default", { maxAgeMillis: 5_000 }),
  ],
  weights: new Map([["TWO", 3]]),
};

type Step =
  { account: string; subject: string; size: number } | { line: number } | { take: number } | { wait: number };

const step: fc.Arbitrary<Step> = fc.oneof(
  {
    weight: 6,
    arbitrary: fc.record({
      account: fc.constantFrom(...ACCOUNTS),
      subject: fc.constantFrom(
        "alarms.fire",
        "logs.a",
        "logs.b",
        "news",
        "orders.eu",
        "_GR_.abcdef.ghijkl.news",
      ),
      size: fc.oneof(fc.nat(200), fc.nat(200), fc.nat(100_000)),
    }),
  },
  { weight: 1, arbitrary: fc.record({ line: fc.oneof(fc.constant(0), fc.nat(3_000)) }) },
  { weight: 2, arbitrary: fc.record({ take: fc.oneof(fc.nat(50), fc.nat(300_000)) }) },
  { weight: 2, arbitrary: fc.record({ wait: fc.oneof(fc.nat(30), fc.nat(4_000)) }) },
);

for (const how of ["with TLS", "without TLS", "encoded", "in fragments"] as const) {
  test(`${how}: messages stay whole and in order, and each is sent, dropped or waiting`, async () => {
    const property = fc.property(fc.array(step, { maxLength: 80 }), fc.boolean(), (steps, isLost) => {
      const link = new Link(TRAFFIC_CLASSES, 400_000);
      const before = countBlocks(link.arena);
      const { egress, queue } = link;
      if (how === "encoded") egress.encodeWith(FRAMES);
      if (how === "without TLS" || how === "in fragments") egress.inFlightBytesMax = 0;
      if (how === "in fragments") queue.inFlight.bytesMax = 200_000;
      let [sent, lines] = [0, 0];
      for (const each of steps) {
        if ("take" in each) link.take(each.take);
        else if ("wait" in each) link.now += each.wait;
        else if ("line" in each) egress.text(`LINE ${lines++} ${"x".repeat(each.line)}\r\n`);
        else link.send(each.account, each.subject, sent++, each.size);
      }
      if (!isLost) link.takeAll();
      const left = egress.pendingBytes;
      egress.clear();
      const { usedBytes } = queue.core.backlogBound;
      expect([egress.pendingBytes, usedBytes, countBlocks(link.arena)]).toEqual([0, 0, before]);
      if (isLost && left > 0) return;
      const came = cameOf(latin(how === "encoded" ? decoded(link.stream) : link.stream));
      expect(came.lines.map((line) => Number(line.split(" ")[1]))).toEqual([...Array(lines).keys()]);
      expect(came.messages.length + queue.drops.losses.messages).toBe(sent);
      const last = new Map<string, number>();
      for (const { account, subject, id } of came.messages) {
        const of = `${account} ${subject}`;
        expect(id).toBeGreaterThan(last.get(of) ?? -1);
        last.set(of, id);
      }
    });
    // The second message waits in a traffic class when the third one is written.
    const reordered: Step[] = [
      { account: "ONE", subject: "alarms.fire", size: 0 },
      { take: 0 },
      { account: "SIX", subject: "logs.a", size: 4_043 },
      { wait: 20 },
      { take: 28 },
      { account: "SIX", subject: "logs.a", size: 0 },
    ];
    await fc.assert(property, { numRuns: 300, examples: [[reordered, false]] });
  });
}

describe("on a slow link", () => {
  test("protocol lines come first, then traffic classes by priority", () => {
    const link = blocked(TRAFFIC_CLASSES);
    link.send("ONE", "logs.a", 1);
    link.send("ONE", "orders", 2);
    link.send("ONE", "alarms.fire", 3);
    link.egress.text("PONG\r\n");
    link.takeAll();
    const text = latin(link.stream);
    expect(cameOf(text).messages.map(({ id }) => id)).toEqual([-1, 3, 2, 1]);
    expect(text.indexOf("PONG")).toBeLessThan(text.indexOf("alarms"));
  });

  test("a reply belongs to the traffic class of its own subject, without the prefix that routes it", () => {
    const link = blocked(TRAFFIC_CLASSES);
    link.send("ONE", "orders", 1);
    link.send("ONE", "_GR_.abcdef.ghijkl.alarms.fire", 2);
    link.takeAll();
    expect(cameOf(latin(link.stream)).messages.map(({ id }) => id)).toEqual([-1, 2, 1]);
  });

  test("accounts share the link by weight, whatever they offer", () => {
    const link = blocked({ ...ONE_TRAFFIC_CLASS, weights: new Map([["TWO", 3]]) });
    const offered = { ONE: 0, TWO: 0, SIX: 0 };
    for (let i = 0; i < 3_000; i++) {
      offered.ONE += link.send("ONE", "a", i, 300);
      if (i % 2 === 0) offered.TWO += link.send("TWO", "a", i, 900);
      if (i % 3 === 0) offered.SIX += link.send("SIX", "a", i, 3_000);
    }
    while (link.egress.sentBytes < OFFERED_BYTES_MAX + 500_000) link.take(10_000);
    const sent = { ...offered };
    for (const { account, bytes } of link.queue.trafficClasses[0]!.backlogs)
      sent[account.name as keyof typeof sent] -= bytes;
    expect(sent.TWO / sent.ONE).toBeCloseTo(3, 0);
    expect(sent.SIX / sent.ONE).toBeCloseTo(1, 0);
  });

  test("an account that sends one large message after the other gets no more than its share", () => {
    const link = blocked(ONE_TRAFFIC_CLASS);
    const offered = { ONE: 0, TWO: 0 };
    for (let i = 0; i < 4_000; i++) offered.TWO += link.send("TWO", "a", i, 1_000);
    const waiting = (account: string): number =>
      [...link.queue.trafficClasses[0]!.backlogs].find((each) => each.account.name === account)?.bytes ?? 0;
    for (let i = 0; link.egress.sentBytes < OFFERED_BYTES_MAX + 3_000_000; i++) {
      if (waiting("ONE") === 0) offered.ONE += link.send("ONE", "a", i, 50_000);
      link.take(100_000);
      // A transport that has taken everything is offered more at once.
      link.egress.head();
    }
    expect((offered.TWO - waiting("TWO")) / (offered.ONE - waiting("ONE"))).toBeCloseTo(1, 0);
  });

  test("the account that uses most of a traffic class loses first, and every loss has a class, account and cause", () => {
    const link = blocked({
      ...ONE_TRAFFIC_CLASS,
      trafficClasses: [trafficClass("small", { pendingMax: 10_000 })],
    });
    for (let i = 0; i < 100; i++) link.send("ONE", "a", i, 500);
    for (let i = 0; i < 5; i++) link.send("TWO", "a", i, 500);
    link.takeAll();
    const [loss, ...others] = link.queue.drops.losses.counts();
    expect(loss).toMatchObject({ trafficClass: "small", account: "ONE", cause: "max_pending" });
    expect(others).toEqual([]);
    const ids = cameOf(latin(link.stream)).messages.filter(({ account }) => account === "ONE");
    expect(ids.at(-1)!.id).toBe(99);
  });

  test("a message that waited longer than its traffic class allows is dropped when its turn comes", () => {
    const link = blocked(TRAFFIC_CLASSES);
    for (let i = 0; i < 100; i++) link.send("ONE", "orders", i, 5_000);
    for (let seconds = 0; seconds < 7; seconds++, link.now += 1_000) link.take(100_000);
    link.send("ONE", "orders", 100);
    link.takeAll();
    const ids = cameOf(latin(link.stream)).messages.map(({ id }) => id);
    const [loss] = link.queue.drops.losses.counts();
    expect(loss).toMatchObject({ trafficClass: "default", account: "ONE", cause: "max_age" });
    expect([ids.at(-1), ids.length + loss!.messages]).toEqual([100, 102]);
  });

  test("no message is dropped for its age or for max_pending unless its traffic class sets that limit", () => {
    const link = blocked(ONE_TRAFFIC_CLASS, 100_000);
    for (let i = 0; i < 100; i++, link.now += 60_000) {
      link.send("ONE", "orders", i, 9_000);
      link.egress.age(link.now, 0);
    }
    link.takeAll();
    expect(link.ids).toEqual([...Array(100).keys()]);
  });

  test("changed traffic classes apply to messages that are already queued", () => {
    const link = blocked(ONE_TRAFFIC_CLASS);
    link.send("ONE", "orders", 1);
    link.send("ONE", "alarms.fire", 2);
    link.take(0);
    link.queue.configure(TRAFFIC_CLASSES);
    link.takeAll();
    expect(cameOf(latin(link.stream)).messages.map(({ id }) => id)).toEqual([-1, 2, 1]);
  });

  test("equal options leave the traffic classes as they are, because sorting a backlog delays new messages", () => {
    const { queue } = blocked(TRAFFIC_CLASSES);
    const before = queue.trafficClasses;
    queue.configure(structuredClone(TRAFFIC_CLASSES));
    expect(queue.trafficClasses).toBe(before);
  });

  test("messages that are still queued when the connection ends are counted", () => {
    const link = blocked(TRAFFIC_CLASSES);
    for (let i = 0; i < 10; i++) link.send("ONE", "orders", i, 10_000);
    link.take(0);
    link.egress.clear();
    const [loss] = link.queue.drops.losses.counts();
    expect(loss).toMatchObject({ trafficClass: "default", account: "ONE", cause: "closed", messages: 10 });
    expect(link.queue.drops.counters[Count.Dropped]).toBe(10);
  });
});

test("without TLS, only a message in flight is sent before an urgent one", () => {
  const link = new Link(TRAFFIC_CLASSES);
  link.egress.inFlightBytesMax = 0;
  for (let i = 0; i < 50; i++) link.send("ONE", "orders", i, 1_000);
  link.take(1_500);
  link.now += LATE;
  while (link.egress.head(false) !== null) link.take(10_000);
  link.send("ONE", "alarms.fire", 99);
  link.takeAll();
  const ids = cameOf(latin(link.stream)).messages.map(({ id }) => id);
  expect(ids.slice(0, 4)).toEqual([0, 1, 99, 2]);
  expect(ids).toHaveLength(51);
});

test("the transport gets what the link sends in 5 ms at a time, but 4 to 32 KiB", () => {
  const lastBatch = (bytesPerMilli: number): number => {
    const link = blocked({
      ...ONE_TRAFFIC_CLASS,
      trafficClasses: [trafficClass("default", { maxAgeMillis: 0 })],
    });
    for (let i = 0; i < 10_000; i++) link.send("ONE", "a", i, 400);
    let size = 0;
    while (link.egress.pendingBytes > 500_000) {
      const before = link.egress.sentBytes;
      link.take(OFFERED_BYTES_MAX);
      size = link.egress.sentBytes - before;
      link.now += size / bytesPerMilli;
    }
    return size / 1_024;
  };
  expect(lastBatch(125)).toBeWithin(3, 4.01);
  expect(lastBatch(2_000)).toBeWithin(7, 8.01);
  expect(lastBatch(50_000)).toBeWithin(30, 32.01);
});

test("a link that takes everything at once never uses the queue", () => {
  const link = new Link(TRAFFIC_CLASSES);
  for (let i = 0; i < 1_000; i++) {
    link.send("ONE", i % 2 === 0 ? "logs.a" : "alarms.a", i, 100);
    link.now += 15;
    if (i % 3 === 0) link.takeAll();
    expect(link.queue.bytes).toBe(0);
  }
  expect(cameOf(latin(link.stream)).messages.map(({ id }) => id)).toEqual([...Array(1_000).keys()]);
});
