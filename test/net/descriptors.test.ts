// The last file descriptors are not used for accepted connections. An operation that fails for lack of a
// descriptor is repeated.

import { expect, test } from "bun:test";
import { SystemClock } from "../../src/lib/clock.ts";
import { Log } from "../../src/lib/log.ts";
import { Descriptors } from "../../src/net/descriptors.ts";
import { DirectSocketReader } from "../../src/net/link/direct-socket-reader.ts";
import type { Link } from "../../src/net/link/link.ts";
import { Epoll } from "../../src/net/linux/epoll.ts";
import { testUnless, whyNoLinux } from "../lab/skip.ts";
import { TestServer } from "../support/test-server.ts";

test("the last 64 file descriptors are reserved, or an eighth if there are few", () => {
  const many = new Descriptors(1_024);
  expect([many.isReserved(959), many.isReserved(960)]).toEqual([false, true]);
  const few = new Descriptors(80);
  expect([few.isReserved(69), few.isReserved(70)]).toEqual([false, true]);
  expect(new Descriptors(Number.POSITIVE_INFINITY).isReserved(1_000_000)).toBe(false);
});

test("refused connections are logged once a minute", () => {
  const lines: string[] = [];
  const log = new Log({ write: (_level, _at, line) => void lines.push(line) }, { now: () => 0 });
  const descriptors = new Descriptors(1_024);
  for (let second = 0; second < 90; second++) descriptors.logRefusal(second * 1_000, log);
  expect(lines).toHaveLength(2);
  expect(lines[0]).toContain("1024 file descriptors");
});

testUnless(whyNoLinux(), "the direct reader is opened again after a shortage of descriptors", async () => {
  const clock = new SystemClock();
  let now = clock.now();
  const { arena } = new TestServer().core;
  let tries = 0;
  const open = (fd: number): Epoll | null => (++tries === 1 ? null : Epoll.withEventLoop(fd));
  const hot = new DirectSocketReader(arena, { now: () => now }, open);
  const server = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data: () => {} } });
  const socket = await Bun.connect({
    hostname: "127.0.0.1",
    port: server.port,
    socket: { data: () => {} },
  });
  const { fd } = socket as unknown as { fd: number };
  const link = { fd, room: 0, isOver: false, transport: socket } as unknown as Link;
  hot.add(link);
  now += 1_000;
  hot.add(link);
  expect([tries, hot.isActive]).toEqual([1, false]);
  now += 10_000;
  hot.add(link);
  expect([tries, hot.isActive]).toEqual([2, true]);
  hot.close();
  socket.end();
  server.stop(true);
});
