// Sends known traffic through the fast path of a server without sockets, in virtual time, and compares the
// counted rows with the truth.

import { heapStats } from "bun:jsc";
import { SeededRandom } from "../../src/lib/random.ts";
import { CountingServer, wordOf } from "../../test/monitoring/status/traffic-support.ts";
import { complete, start } from "../../test/support/test-server.ts";

interface Message {
  readonly subject: string;
  /** The pattern that should have it; "" for noise. */
  readonly pattern: string;
  readonly size: number;
}

export interface Workload {
  readonly name: string;
  /** The messages are spread evenly over this time. */
  readonly seconds: number;
  /** `draw` returns a random number from 0 to 1. */
  messageOf(at: number, draw: () => number): Message;
}

const MESSAGES = 1_000_000;
const BATCH = 2_000;
const DAY_SECONDS = 28 * 3_600;

/** The rank of a Zipf distribution over `count` values. */
const zipf = (draw: () => number, count: number): number => Math.floor((count + 1) ** draw()) - 1;

/** One pattern has just over 1 % of the bytes, and all of it comes last. */
function withLateComer(noise: Workload["messageOf"]): Workload["messageOf"] {
  return (at, draw) =>
    at < MESSAGES * 0.989
      ? noise(at, draw)
      : { subject: `late.${wordOf(at)}.x`, pattern: "late.*.x", size: 100 };
}

function ofService(at: number, draw: () => number): Message {
  const service = wordOf(zipf(draw, 300));
  const size = Math.floor(draw() ** 3 * 2_000);
  return { subject: `${service}.${wordOf(at)}.created`, pattern: `${service}.*.created`, size };
}

function randomWords(count: number, values: number, padding = ""): Workload["messageOf"] {
  return (_at, draw) => {
    const tokens = Array.from({ length: count }, () => padding + wordOf(Math.floor(draw() * values)));
    return { subject: tokens.join("."), pattern: "", size: 100 };
  };
}

export const WORKLOADS: readonly Workload[] = [
  { name: "300 services, a new subject each, in 5 s", seconds: 5, messageOf: ofService },
  { name: "the same in a day", seconds: DAY_SECONDS, messageOf: ofService },
  {
    name: "four random words, then one pattern, in 5 s",
    seconds: 5,
    messageOf: withLateComer(randomWords(4, 40)),
  },
  {
    name: "twelve long random words, then one pattern, in a day",
    seconds: DAY_SECONDS,
    messageOf: withLateComer(randomWords(12, 4, "abcdefghijk")),
  },
];

/** `error`: the largest relative error in the bytes of a pattern that has 1 % of all. `heapBytes`: the growth
 *  of the whole heap. */
export function accuracyOf({ seconds, messageOf }: Workload) {
  const server = new CountingServer({ fastPath: true });
  const region = server.outbound("B", { gateway_iom: true });
  region.send(start("B", "$G"), "RS+ $G >", complete("B", "$G"));
  const client = server.client();
  const random = new SeededRandom(1);
  const heapBefore = heapBytes(server);
  const truth = new Map<string, number>();
  for (let from = 0; from < MESSAGES; from += BATCH) {
    const lines = Array.from({ length: BATCH }, (_, at) => {
      const { subject, pattern, size } = messageOf(from + at, () => random.uint32() / 2 ** 32);
      truth.set(pattern, (truth.get(pattern) ?? 0) + size);
      return `PUB ${subject} ${size}\r\n${"x".repeat(size)}\r\n`;
    });
    server.advance(timeOfBatch(from, seconds), timeOfBatch(from, seconds));
    client.sendRaw(lines.join(""));
    region.receivedRaw();
  }
  const counted = new Map(
    server.report({ period: "day" }).rows.map(({ pattern, bytes }) => [pattern, bytes]),
  );
  const total = truth.values().reduce((sum, bytes) => sum + bytes);
  const heavy = [...truth].filter(([pattern, bytes]) => pattern !== "" && bytes >= total / 100);
  const error = Math.max(
    ...heavy.map(([pattern, bytes]) => Math.abs((counted.get(pattern) ?? 0) / bytes - 1)),
  );
  counted.clear();
  return {
    messages: MESSAGES,
    heavyPatterns: heavy.length,
    error,
    heapBytes: heapBytes(server) - heapBefore,
  };
}

/** The last batches of a long run are ten seconds apart, so that the buckets of the minute fill too. */
function timeOfBatch(from: number, seconds: number): number {
  const batches = MESSAGES / BATCH;
  const isLast = from >= MESSAGES - 10 * BATCH;
  return Math.min(isLast ? 10_000 : Number.POSITIVE_INFINITY, (1_000 * seconds) / batches);
}

export function heapBytes(server: CountingServer): number {
  Bun.gc(true);
  const { heapSize } = heapStats();
  // The server must outlive the collection.
  server.settle();
  return heapSize;
}
