// The kernel's queue of a link to another server is as long as the link needs, so that the rest can still be
// put in order.

import { expect, test } from "bun:test";
import { fdOf } from "../../../src/connection/link/transport.ts";
import { SocketOptions } from "../../../src/connection/linux/socket-options.ts";
import type { Millis } from "../../../src/lib/clock.ts";
import { UnsentLimit, type UnsentLimiter } from "../../../src/wan/queueing/unsent-limit.ts";
import { testUnless, whyNoLinux } from "../../lab/skip.ts";

const KIB = 1024;

function recordingIn(limits: number[], unsentBytes = () => 1): UnsentLimiter {
  return {
    limitUnsent: (_fd, bytes) => void limits.push(bytes),
    sendBufferBytes: () => 0,
    tcpInfo: () => ({ unsentBytes: unsentBytes(), pacingBytesPerSecond: 0 }),
  };
}

/** A socket over a link of this rate, whose queue the limit decides. Returns the limits that were set. */
function limits(bytesPerMilli: number, seconds: number): number[] {
  let now: Millis = 0;
  const set: number[] = [];
  const limit = new UnsentLimit(recordingIn(set), 1, { now: () => now }, () => {});
  while (now < seconds * 1_000) {
    const room = set.at(-1)!;
    limit.wrote(room, 1e9);
    now += room / 2 / bytesPerMilli;
    limit.drained();
  }
  return set;
}

test("the queue holds what the link sends in 20 ms, and at least 12 KiB", () => {
  expect(limits(125, 60)).toEqual([12 * KIB]);
  const fast = limits(10_000, 5);
  expect(fast.at(-1)).toBeGreaterThan(100_000);
  expect(fast.at(-1)).toBeLessThan(400_000);
  expect(fast.length).toBeLessThan(10);
  expect(limits(1e9, 1).at(-1)).toBe(3 * KIB * KIB);
});

test.each(["drained", "isExceeded"] as const)(
  "the queue grows until it lasts for a busy server's turn, which begins with %s()",
  (event) => {
    const [bytesPerMilli, turnMillis] = [5_000, 100];
    let now: Millis = 0;
    const set: number[] = [];
    const unsentBytes = () => Math.max(0, set.at(-1)! - bytesPerMilli * turnMillis);
    const limit = new UnsentLimit(recordingIn(set, unsentBytes), 1, { now: () => now }, () => {});
    while (unsentBytes() === 0 && now < 1_000) {
      limit.wrote(set.at(-1)!, 1e9);
      now += turnMillis;
      limit[event]();
    }
    expect(set.at(-1)).toBe(768 * KIB);
  },
);

test("a link that becomes slow gets a short queue again, also if its output never stops", () => {
  let now: Millis = 0;
  const set: number[] = [];
  const limit = new UnsentLimit(recordingIn(set), 1, { now: () => now }, () => {});
  const send = (bytesPerMilli: number): void => {
    for (let i = 0; i < 1_000; i++) {
      now += 1;
      limit.wrote(bytesPerMilli, 1e9);
    }
  };
  send(50_000);
  expect(set.at(-1)).toBeGreaterThan(500_000);
  send(100);
  expect(set.at(-1)).toBe(12 * KIB);
});

/** Offers 4 KiB at a time for ten seconds to a kernel that accepts up to 64 KiB, whatever its limit is. */
function saturate(bytesPerSecond: number, pacingBytesPerSecond = 1.2 * bytesPerSecond) {
  let [now, retryAt, unsentBytes] = [0, 0, 0];
  const seen = { mostUnsentBytes: 0, idleMillis: 0, questions: 0 };
  const after = (millis: Millis) => {
    retryAt = now + millis;
    return () => {};
  };
  const tcpInfo = () => {
    seen.questions++;
    return { unsentBytes, pacingBytesPerSecond };
  };
  const limit = new UnsentLimit({ ...recordingIn([]), tcpInfo }, 1, { now: () => now, after }, () => {});
  for (; now < 10_000; now++) {
    if (now >= retryAt) limit.drained();
    for (; unsentBytes < 64 * KIB && !limit.isExceeded(); unsentBytes += 4 * KIB)
      limit.wrote(4 * KIB, 4 * KIB);
    seen.mostUnsentBytes = Math.max(seen.mostUnsentBytes, unsentBytes);
    if (unsentBytes === 0) seen.idleMillis++;
    unsentBytes = Math.max(0, unsentBytes - bytesPerSecond / 1_000);
  }
  return seen;
}

test.each([
  [50, 7],
  [400, 16],
  [2_000, 16],
  [4_000, 16],
])("a link of %d kbit/s stays busy with at most %d KiB in the kernel", (kbits, kib) => {
  const { mostUnsentBytes, idleMillis } = saturate(kbits * 125);
  expect(mostUnsentBytes).toBeLessThanOrEqual(kib * KIB);
  expect(idleMillis).toBe(0);
});

test("a slow link stays busy while the server's turns are long, and then gets a short queue again", () => {
  const bytesPerMilli = 400;
  let [now, unsentBytes] = [0, 0];
  let timer: { at: Millis; act: () => void } | null = null;
  const after = (millis: Millis, act: () => void) => {
    timer = { at: now + millis, act };
    return () => {
      timer = null;
    };
  };
  const tcpInfo = () => ({ unsentBytes, pacingBytesPerSecond: 1_000 * bytesPerMilli });
  const limiter = { ...recordingIn([]), tcpInfo };
  const limit: UnsentLimit = new UnsentLimit(limiter, 1, { now: () => now, after }, () => limit.drained());
  /** Returns the share of the link's rate that is used in ten seconds of such turns. */
  const usedShare = (turnMillis: Millis): number => {
    let sentBytes = 0;
    for (const until = now + 10_000; now < until; now += turnMillis) {
      if (timer !== null && now >= timer.at) timer.act();
      for (; unsentBytes < 64 * KIB && !limit.isExceeded(); unsentBytes += 4 * KIB)
        limit.wrote(4 * KIB, 4 * KIB);
      const bytes = Math.min(unsentBytes, bytesPerMilli * turnMillis);
      sentBytes += bytes;
      unsentBytes -= bytes;
    }
    return sentBytes / (bytesPerMilli * 10_000);
  };
  expect(usedShare(100)).toBeGreaterThan(0.85);
  expect(usedShare(1)).toBe(1);
  expect(unsentBytes).toBeLessThanOrEqual(16 * KIB);
});

test("a fast link, and one whose rate the kernel does not report, are left to the kernel's own limit", () => {
  expect(saturate(12_500_000).mostUnsentBytes).toBeGreaterThanOrEqual(64 * KIB);
  expect(saturate(6_250, 0).mostUnsentBytes).toBeGreaterThanOrEqual(64 * KIB);
});

test("a peer that stops reading costs about ten wake-ups per second", () => {
  expect(saturate(0, 600_000).questions).toBeLessThan(120);
});

testUnless(whyNoLinux(), "a socket with a limit takes little more than its peer does", async () => {
  const taken: number[] = [];
  for (const isLimited of [false, true]) {
    const listener = Bun.listen({
      hostname: "127.0.0.1",
      port: 0,
      socket: { open: (socket) => void socket.pause(), data: () => {} },
    });
    const socket = await Bun.connect({
      hostname: "127.0.0.1",
      port: listener.port,
      socket: { data: () => {} },
    });
    if (isLimited) SocketOptions.open()!.limitUnsent(fdOf(socket), 16 * KIB);
    const chunk = new Uint8Array(16 * KIB);
    let sum = 0;
    for (let wrote = chunk.length; wrote === chunk.length; sum += wrote) wrote = socket.write(chunk);
    taken.push(sum);
    socket.terminate();
    listener.stop(true);
  }
  const [free, limited] = taken as [number, number];
  expect(limited).toBeLessThan(free / 2);
});
