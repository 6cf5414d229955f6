// A region gets the same part of a turn however many connections it has, and long work is divided. The clock
// advances by the work itself, so nothing here depends on the machine.

import { expect, spyOn, test } from "bun:test";
import { Cluster } from "../../../src/router/sidecar/failover/cluster.ts";
import type { Election } from "../../../src/router/sidecar/failover/election.ts";
import type { Hub } from "../../../src/router/sidecar/failover/hub.ts";
import { TurnQueue } from "../../../src/wan/queueing/turn-queue.ts";
import { complete, start, type TestServerOptions, url } from "../../support/test-server.ts";
import { DrivenServer, MemorySocket } from "./driven-server.ts";

const CONNECTIONS = 150;
const MESSAGE = "RMSG $G a 0\r\n\r\n";

class RegionServer extends DrivenServer {
  constructor(options: TestServerOptions = {}) {
    const remotes = ["B", "C"].map((name) => ({ name, urls: [url(name.toLowerCase())] }));
    super({ gateway: { remotes }, ...options });
  }

  /** Connections of a region, under two names. */
  region(name: string, count: number): MemorySocket[] {
    return Array.from({ length: count }, (_, i) => this.inbound(`${name}/${i % 2}`, `${name}${i}`));
  }

  /** Makes each line of these connections take a millisecond. Returns the count of lines. */
  slowLines(sockets: readonly MemorySocket[]): { lines: number } {
    this.settle();
    const count = { lines: 0 };
    const read = (): void => {
      this.server.now++;
      count.lines++;
    };
    for (const socket of sockets) {
      socket.take();
      socket.session.observe({ read, written() {} });
    }
    return count;
  }

  /** Runs `act` and all turns that follow. Returns the longest time in which no socket was read. */
  longestTurn(act: () => void): number {
    let [longest, since] = [0, this.server.now];
    act();
    for (let hasMore = true; hasMore; since = this.server.now) {
      hasMore = this.driver.turn();
      longest = Math.max(longest, this.server.now - since);
    }
    return longest;
  }

  /** The outbound connection to B, which has sent this interest. */
  outbound(lines: readonly string[]): MemorySocket {
    const peer = this.server.outbound("B");
    peer.send(start("B", "$G"), ...lines.map((line) => `RS+ $G ${line}`), complete("B", "$G"));
    return new MemorySocket(this.driver, peer.session);
  }

  /** Makes each call of this method of the interest store take `millis`. */
  slowStore(method: "match" | "remove" | "writeSnapshot", millis: number) {
    const { store } = this.server.core;
    const original = store[method].bind(store) as (...given: unknown[]) => never;
    return spyOn(store, method).mockImplementation((...given: unknown[]) => {
      this.server.now += millis;
      return original(...given);
    });
  }
}

const numbered = (count: number, text: (i: number) => string): string[] =>
  Array.from({ length: count }, (_, i) => text(i));

test("all items of a region share one place in the turn queue", () => {
  const queue = new TurnQueue<string[]>();
  for (const name of ["b1", "b2", "b3", "x", "c1", "y", "c2"])
    queue.add([name], name.length > 1 ? name[0]! : null);
  const order: string[] = [];
  for (let item = queue.first; item !== undefined; item = queue.first) {
    order.push(...item);
    queue.served(item);
  }
  expect([order, queue.size]).toEqual([["b1", "x", "c1", "y", "b2", "c2", "b3"], 0]);
});

test("a region cannot lengthen a turn by spreading slow lines over many connections", () => {
  const [ofOne, ofMany] = [1, CONNECTIONS].map((count) => {
    const hub = new RegionServer();
    const sockets = hub.region("B", count);
    const read = hub.slowLines(sockets);
    const longest = hub.longestTurn(() => {
      for (const socket of sockets) socket.send(MESSAGE.repeat(CONNECTIONS / count));
    });
    expect([read.lines, sockets.some(({ isPaused }) => isPaused)]).toEqual([CONNECTIONS, false]);
    return longest;
  });
  expect(ofOne).toBeLessThanOrEqual(10);
  expect(ofMany).toBeLessThanOrEqual(10);
});

test("a region with one connection gets as much time as one with many", () => {
  const hub = new RegionServer();
  const [many, one] = [hub.region("B", CONNECTIONS), hub.region("C", 1)];
  const [ofMany, ofOne] = [hub.slowLines(many), hub.slowLines(one)];
  for (const socket of [...many, ...one]) socket.send(MESSAGE.repeat(1_000));
  for (let i = 0; i < 100; i++) hub.driver.turn();
  expect(ofOne.lines).toBeGreaterThanOrEqual(100);
  expect(ofMany.lines).toBeLessThanOrEqual(ofOne.lines + 10);
});

test("the servers of another region are answered in the turn in which they ask", () => {
  const hub = new RegionServer();
  const [hostile, honest] = [hub.region("B", CONNECTIONS), hub.region("C", 9)];
  hub.slowLines(hostile);
  for (const socket of hostile) socket.send(MESSAGE);
  for (const socket of honest) {
    socket.take();
    socket.send("PING\r\n");
  }
  hub.driver.turn();
  expect(honest.map((socket) => socket.take())).toEqual(Array(9).fill("PONG\r\n"));
});

test("one region's snapshot does not wait for the snapshots of all of another region's connections", () => {
  const hub = new RegionServer();
  hub.client(numbered(20_000, (i) => `SUB subject.${i} ${i}\r\n`).join(""));
  hub.region("B", 50);
  const honest = hub.region("C", 1)[0]!;
  const slices = hub.slowStore("writeSnapshot", 1);
  while (!honest.session.isSnapshotSent) hub.driver.turn();
  // It has about ten slices.
  expect(slices.mock.calls.length).toBeLessThan(60);
});

test("the fast path stops matching new subjects when the time of the turn is used up", () => {
  const hub = new RegionServer({ fastPath: true });
  const subscriber = hub.client("SUB a.> 1\r\n");
  hub.outbound(numbered(2_000, (i) => `costly q${i} 1`));
  const socket = hub.region("B", 1)[0]!;
  hub.settle();
  hub.slowStore("match", 1);
  const messages = numbered(200, (i) => `RMSG $G a.${i} 0\r\n\r\n`).join("");
  expect(hub.longestTurn(() => socket.send(messages))).toBeLessThanOrEqual(15);
  expect(subscriber.take()).toBe(numbered(200, (i) => `MSG a.${i} 1 0\r\n\r\n`).join(""));
  expect(hub.server.core.fastPath!.messages).toBeGreaterThan(0);
});

test.each([start("B", "$G"), "A- $G", "A+ $G"])("old interest is removed in slices after %s", (line) => {
  const hub = new RegionServer();
  const { store } = hub.server.core;
  const before = store.rows();
  const socket = hub.outbound(numbered(100, (i) => `s.${i}`));
  hub.slowStore("remove", 1);
  expect(hub.longestTurn(() => socket.send(`${line}\r\n`))).toBeLessThanOrEqual(10);
  expect([store.rows() - before, store.hasOpenCursor, socket.isPaused]).toEqual([0, false, false]);
});

test("interest that follows a restarted snapshot is added only after the old interest is removed", () => {
  const hub = new RegionServer();
  const socket = hub.outbound(numbered(100, (i) => `s.${i}`));
  const publisher = hub.client();
  hub.slowStore("remove", 1);
  socket.send(`${start("B", "$G")}\r\nRS+ $G s.99\r\n${complete("B", "$G")}\r\nPING\r\n`);
  hub.settle();
  publisher.send("PUB s.98 0\r\n\r\nPUB s.99 0\r\n\r\n");
  hub.settle();
  expect(socket.take()).toBe("PONG\r\nRMSG $G s.99 0\r\n\r\n");
});

test("a connection that ends while its old interest is being removed leaves no interest and no cursor", () => {
  const hub = new RegionServer();
  const { store } = hub.server.core;
  const before = store.rows();
  const socket = hub.outbound(numbered(100, (i) => `s.${i}`));
  hub.slowStore("remove", 1);
  socket.send("A- $G\r\n");
  socket.cut();
  expect(store.rows()).toBeGreaterThan(before);
  hub.settle();
  expect([store.rows() - before, store.hasOpenCursor]).toEqual([0, false]);
});

test("the queue groups of one subject are removed in slices when their region is lost", () => {
  const hub = new RegionServer();
  const { store } = hub.server.core;
  const before = store.rows();
  const socket = hub.outbound(["first", ...numbered(5_000, (i) => `jobs q${i} 1`), "last"]);
  hub.slowStore("remove", 1);
  expect(hub.longestTurn(() => socket.cut())).toBeLessThan(500);
  expect(store.rows()).toBe(before);
});

test("a slice of our snapshot ends early at subjects with thousands of queue groups", () => {
  const hub = new RegionServer();
  hub.outbound(numbered(45_000, (i) => `jobs.${i % 5} q${i} 1`));
  hub.client("SUB own workers 1\r\n");
  using visits = spyOn(hub.server.core.store, "nextGroup");
  using slices = spyOn(hub.server.core.store, "writeSnapshot");
  const socket = hub.region("C", 1)[0]!;
  expect(visits.mock.calls.length).toBeLessThan(20_000);
  hub.settle();
  expect(slices.mock.calls.length).toBeGreaterThanOrEqual(5);
  expect(socket.take()).toContain("RS+ $G own workers 1\r\n");
});

test("the small accounts of a snapshot share one slice", () => {
  const names = numbered(40, (i) => `T${i}`);
  const hub = new RegionServer({ accounts: { names: ["$G", "$SYS", ...names] } });
  const interestOf = (name: string) => [start("B", name), ...numbered(2_000, (i) => `RS+ ${name} s.${i}`)];
  hub.server.outbound("B").send(...names.flatMap(interestOf));
  const { store } = hub.server.core;
  const searches = [spyOn(store, "writeWholeSnapshot"), spyOn(store, "writeSnapshot")];
  const socket = hub.region("C", 1)[0]!;
  expect(searches.reduce((sum, { mock }) => sum + mock.calls.length, 0)).toBeLessThan(15);
  hub.settle();
  expect(socket.take().match(/"gateway_cmd":3/g)).toHaveLength(42);
});

test("a hub counts as responding while its PONG waits behind messages that are slow to match", () => {
  const hub = new RegionServer({ leaf: { remotes: [{}] } });
  const { server } = hub;
  const { session } = server.hub("east");
  const socket = new MemorySocket(hub.driver, session);
  const cluster = new Cluster({ needsProbes: () => false } as unknown as Election, () => {});
  cluster.add({ session } as Hub, server.now);
  server.now += 200;
  cluster.send(server.now);
  const respondsAfterFiveSeconds = (step: () => void): boolean => {
    for (let before = server.now, until = before + 5_000; before < until; before = server.now) {
      step();
      cluster.advanceTimers(server.now - before, server.now);
    }
    return cluster.responding.length === 1;
  };
  hub.slowStore("match", 10);
  socket.send(numbered(600, (i) => `LMSG a.${i} 0\r\n\r\n`).join(""));
  expect(respondsAfterFiveSeconds(() => hub.driver.turn())).toBe(true);
  hub.settle();
  const silence = (): void => {
    server.now += 100;
  };
  expect(respondsAfterFiveSeconds(silence)).toBe(false);
});
