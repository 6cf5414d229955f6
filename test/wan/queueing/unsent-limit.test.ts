// The kernel's queue of a link to another server is as long as the link needs, so that the rest can still be
// put in order.

import { expect, test } from "bun:test";
import { fdOf } from "../../../src/connection/link/transport.ts";
import { SocketOptions } from "../../../src/connection/linux/socket-options.ts";
import type { Millis } from "../../../src/lib/clock.ts";
import { UnsentLimit } from "../../../src/wan/queueing/unsent-limit.ts";
import { testUnless, whyNoLinux } from "../../lab/skip.ts";

const KIB = 1024;

/** A socket over a link of this rate, whose queue the limit decides. Returns the limits that were set. */
function limits(bytesPerMilli: number, seconds: number): number[] {
  let now: Millis = 0;
  const set: number[] = [];
  const limiter = {
    limitUnsent: (_fd: number, bytes: number) => void set.push(bytes),
    sendBufferBytes: () => 0,
  };
  const limit = new UnsentLimit(limiter, 1, { now: () => now });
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

test("a link that becomes slow gets a short queue again, also if its output never stops", () => {
  let now: Millis = 0;
  const set: number[] = [];
  const limiter = {
    limitUnsent: (_fd: number, bytes: number) => void set.push(bytes),
    sendBufferBytes: () => 0,
  };
  const limit = new UnsentLimit(limiter, 1, { now: () => now });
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
