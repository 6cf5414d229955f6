// Whatever a tenant writes into subjects, replies and headers, the work stays linear in the bytes, and
// `max_backlog` counts the memory. The input follows TEST_SEED.

import { heapStats } from "bun:jsc";
import { expect, spyOn, test } from "bun:test";
import * as callers from "../../../src/protocol/caller.ts";
import { EncoderPool } from "../../../src/wan/compression/compression.ts";
import { carriedBy } from "../../../src/wan/compression/line-owners.ts";
import { DEFAULT_TRAFFIC_CLASS, ONE_TRAFFIC_CLASS } from "../../../src/wan/queueing/options.ts";
import { overdueIn } from "../../../src/wan/queueing/overdue.ts";
import { topTalkerOf } from "../../../src/wan/queueing/top-talker.ts";
import { ChunkWriter } from "../../../src/wan/resumption/chunk-writer.ts";
import { seededInteger } from "../../lab/seed.ts";
import { bytes } from "../../support/bytes.ts";
import { ACCOUNTS, blocked, type Link } from "./slow-link.ts";

const pick = <T>(items: readonly T[]): T => items[seededInteger(items.length)]!;

const HEADER_PIECES = [
  "\r\n",
  "Nats-Request-Info",
  '\r\nNats-Request-Info: {"acc":"\xff',
  '"acc":"\xff',
  '"}',
  "N",
  "\xff",
  "\\",
];
const SUBJECT_PIECES = ["_GR_.abcdef.ghijkl.", "$JS.ACK.", "$JS.API.", "$JSC.R.", "_R_.", "1.", "@"];

/** A few of the pieces, each repeated up to `bytesMax` bytes. */
function textOf(pieces: readonly string[], bytesMax: number): string {
  const run = (piece: string) => piece.repeat(pick([1, 1, 2, Math.ceil(bytesMax / piece.length)]));
  return Array.from({ length: 1 + seededInteger(5) }, () => run(pick(pieces))).join("");
}

test("the search for a caller reads each byte of the headers only a few times", () => {
  for (let run = 0; run < 200; run++) {
    const headers = bytes(`NATS/1.0${textOf(HEADER_PIECES, 1_000)}\r\n\r\n`);
    let reads = 0;
    const counting = new Proxy(headers, {
      get(target, key) {
        reads++;
        return key === "subarray" ? target.subarray.bind(target) : Reflect.get(target, key);
      },
    });
    callers.callerOf(counting, 0, headers.length);
    expect(reads).toBeLessThan(6 * headers.length + 50);
  }
});

test("headers are searched twice at most, however long a message waits and in however many fragments it crosses", () => {
  using search = spyOn(callers, "callerOf");
  const link = blocked();
  const { queue, egress } = link;
  const writer = new ChunkWriter({ write() {} }, carriedBy(queue.core), new EncoderPool());
  queue.inFlight.bytesMax = 64_000_000;
  link.writeFragment = (fragment) => writer.writeFragment(fragment, 0);
  let sentBytes = 0;
  for (let id = 0; id < 60; id++) {
    const words = `${textOf(SUBJECT_PIECES, 400)}a ${textOf(SUBJECT_PIECES, 400)}b`;
    sentBytes += link.send(pick(["ONE", "SYS"]), words, id, 0, `\r\nX: ${textOf(HEADER_PIECES, 50_000)}`);
  }
  egress.sort(queue);
  while (queue.bytes > 0) {
    link.now += 3_000;
    overdueIn(queue, 0, link.now);
    topTalkerOf([queue])?.busiestSubject();
    link.takeBytes(100_000);
  }
  const searchedBytes = search.mock.calls.reduce((sum, [, from, to]) => sum + to - from, 0);
  expect(searchedBytes).toBeWithin(sentBytes / 4, 2 * sentBytes);
});

const call = (account: string): string => `\r\nNats-Request-Info: {"acc":"${account}"}`;
const tenant = (): string => `T${seededInteger(900)}`;

test.each<[string, number, (link: Link, id: number) => void]>([
  ["invented callers", 10_000, (link, id) => link.send("SYS", "$JS.API.INFO _R_.a.b", id, 0, call(`X${id}`))],
  ["forged callers", 3_000, (link, id) => link.send(tenant(), "a", id, 0, call(tenant()))],
  ["statuses", 10_000, (link, id) => link.send(tenant(), `inbox.${id}`, id, 0, " 404 No Messages")],
  [
    "consumers that share inboxes",
    20_000,
    (link, id) => link.send("ONE", `i.${seededInteger(50)} $JS.ACK.S.c${seededInteger(2_000)}.1.1.1.1.0`, id),
  ],
  [
    "many flows that have just begun a new buffer",
    6_600,
    (link, id) => link.send("ONE", `i.${id % 100} $JS.ACK.S.c${id % 100}.1.1.1.1.0`, id, 3_900),
  ],
  [
    "messages that fill half a buffer",
    100,
    (link, id) => link.send("ONE", "a", id, 131_100 + seededInteger(1_000)),
  ],
])("max_backlog counts the memory for %s", (_, count, send) => {
  const heapBytes = (): number => {
    Bun.gc(true);
    return heapStats().heapSize;
  };
  const link = blocked();
  for (let at = 0; at < 900; at++) link.names.intern(`T${at}`);
  const before = heapBytes();
  for (let id = 0; id < count; id++) {
    send(link, id);
    if ((id + 1) % (count / 100) === 0) link.egress.sort(link.queue);
  }
  const { backlogBound } = link.queue.core;
  // The margin is for what the JIT allocates, and for buffers that are partly filled.
  expect(heapBytes() - before).toBeLessThan(1.25 * backlogBound.usedBytes + 1_000_000);
  link.egress.clear();
  expect(backlogBound.usedBytes).toBe(0);
});

test("no message breaks an invariant of a congested queue, even between drops, reloads and new limits", () => {
  const link = blocked();
  const { egress, queue } = link;
  egress.inFlightBytesMax = 0;
  const count = 500;
  for (let id = 0; id < count; id++) {
    const words = `${textOf(SUBJECT_PIECES, 50)}a ${textOf(SUBJECT_PIECES, 50)}b`;
    const caller = `\r\nNats-Request-Info: {"acc":"${pick(ACCOUNTS)}"}`;
    const headers = pick(["", caller, " 100 Idle Heartbeat", `\r\n${textOf(HEADER_PIECES, 50)}`]);
    link.send(pick(["SYS", ...ACCOUNTS]), words, id, pick([0, 10, 100, 40_000]), headers);
    egress.sort(queue);
    link.now += seededInteger(20);
    link.take(pick([0, 100, 100_000]));
    if (id % 20 !== 0) continue;
    const limits = { pendingMax: pick([0, 100_000]), maxAgeMillis: pick([0, 200]) };
    const trafficClass = { ...DEFAULT_TRAFFIC_CLASS, ...limits, drops: pick(["oldest", "newest"] as const) };
    queue.configure({ ...ONE_TRAFFIC_CLASS, trafficClasses: [trafficClass] });
    queue.inFlight.bytesMax = pick([0, 50_000, 2 ** 64]);
  }
  link.takeAll();
  expect(link.mostUnfinishedBytes).toBeGreaterThan(0);
  expect([link.ids.length + queue.drops.messages, queue.bytes, queue.heldBytes]).toEqual([count, 0, 0]);
});
