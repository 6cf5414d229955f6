// The cache of the fast path has a maximum size, however often interest changes and however many subjects
// there are, and a client with too many takes nothing from others.

import { expect, test } from "bun:test";
import { complete, start, TestServer } from "../../support/test-server.ts";

test("the cache stays within a few thousand plans while interest changes, and counters are exact", () => {
  const server = new TestServer({ fastPath: true });
  const remote = server.outbound("B");
  remote.send(start("B", "$G"), "RS+ $G new.>", complete("B", "$G"));
  const [publisher, other] = [server.client(), server.client()];
  let sent = 0;
  for (let change = 1; change <= 5_000; change++) {
    other.send(`SUB w.* ${change}`, `UNSUB ${change}`);
    // Enough messages for the fast path to look for plans that subjects can share.
    const lines = Array.from({ length: 300 }, () => `PUB new.${sent++} 1\r\nx`);
    publisher.send(...lines);
    remote.receivedRaw();
  }
  const express = server.core.forwarder.fastPath!;
  expect(express.messages).toBeGreaterThan(sent / 2);
  expect(express.size).toBeLessThan(4_200);
  express.flushCounters();
  expect(remote.session.state(server.account("$G")).messages).toBe(sent);
}, 0);

/** A steady client whose subjects are cached, and another one that sends to a region. */
class Scene {
  readonly server = new TestServer({ fastPath: true });
  readonly fastPath = this.server.core.forwarder.fastPath!;
  readonly remote = this.server.outbound("B");
  /** It has a subscription for each subject, so that none can use the plan of another one. */
  readonly subscriber = this.server.client();
  readonly #subjects = Array.from({ length: 2_000 }, (_, i) => `steady.${i}`);
  readonly #other = this.server.client();
  sent = 0;

  constructor() {
    this.remote.send(start("B", "$G"), "RS+ $G new.>", "RS+ $G $KV.>", complete("B", "$G"));
    this.subscriber.send(...this.#subjects.map((subject) => `SUB ${subject} ${subject}`));
    for (let pass = 0; pass < 2; pass++) this.slowCount();
  }

  /** Sends once to each subject, and returns how many of the messages took the slow path. */
  slowCount(subjects = this.#subjects): number {
    const before = this.fastPath.messages;
    // A new connection has not backed off from the fast path.
    const publisher = this.server.client();
    publisher.send(...subjects.map((subject) => `PUB ${subject} 1\r\nx`));
    publisher.disconnect();
    const lines = subjects.map((subject) => `MSG ${subject} ${subject} 1\r\nx\r\n`);
    expect(this.subscriber.receivedRaw()).toBe(lines.join(""));
    return subjects.length - (this.fastPath.messages - before);
  }

  /** The other client sends `times` messages to each of `count` new subjects. */
  flood(prefix: string, count: number, times: number): void {
    for (let done = 0; done < count; done += 1_000) {
      let text = "";
      for (let i = 0; i < 1_000; i++) text += `PUB ${prefix}.${this.sent + i} 0\r\n\r\n`.repeat(times);
      this.#other.sendRaw(text);
      this.remote.receivedRaw();
      this.sent += 1_000 * times;
    }
  }

  get heapBytes(): number {
    const { words, layout } = this.server.core.fastPathMemory!;
    return words[layout.HEAP_USED >> 2]!;
  }
}

test.each([
  ["share their receivers", "new", 700_000],
  ["take the slow path", "$KV", 100_000],
])(
  "subjects that never repeat and %s displace no others, and nothing is kept for them",
  (_, prefix, count) => {
    const scene = new Scene();
    scene.flood(prefix, 1_000, 1);
    const kept = () => [scene.heapBytes, scene.fastPath.size, scene.server.core.forwarder.cache.count];
    const before = kept();
    scene.flood(prefix, count, 1);
    expect(kept()).toEqual(before);
    expect(scene.slowCount()).toBe(0);
  },
  0,
);

test("a full cache keeps its subjects up to date, and admits new subjects again after a minute", () => {
  const scene = new Scene();
  const { server, subscriber, fastPath, remote } = scene;
  scene.flood(`new.${"x".repeat(230)}`, 120_000, 2);
  expect(scene.slowCount()).toBe(0);
  subscriber.send("SUB other.* other", "SUB comes.late comes.late");
  expect([scene.slowCount(), scene.slowCount()]).toEqual([2_000, 0]);
  const lateCounts = () => Array.from({ length: 3 }, () => scene.slowCount(["comes.late"]));
  expect(lateCounts()).toEqual([1, 1, 1]);
  fastPath.flushCounters();
  expect(remote.session.state(server.account("$G")).messages).toBe(scene.sent);
  server.wait(60_000);
  subscriber.received();
  expect(lateCounts()).toEqual([1, 1, 0]);
  expect(fastPath.size).toBe(1);
}, 0);

test("a cache that is full of outdated plans is cleared at once", () => {
  const scene = new Scene();
  let used = 0;
  for (let change = 0; change < 1_000 && scene.heapBytes >= used; change++) {
    used = scene.heapBytes;
    scene.subscriber.send("SUB other.* other", "UNSUB other");
    scene.slowCount();
  }
  expect(scene.heapBytes).toBeLessThan(used);
  for (let pass = 0; pass < 2; pass++) scene.slowCount();
  expect(scene.slowCount()).toBe(0);
}, 0);

test.each([7, 8, 9, 16])("subjects of %i bytes that differ at their end are all cached", (length) => {
  const scene = new Scene();
  const subjects = Array.from({ length: 2_000 }, (_, i) => `${i}`.padStart(length, "x"));
  scene.subscriber.send(...subjects.map((subject) => `SUB ${subject} ${subject}`));
  expect(Array.from({ length: 3 }, () => scene.slowCount(subjects))).toEqual([2_000, 2_000, 0]);
});

test("auto-unsubscribe collects the counts of its own account's plans, and leaves other accounts' plans cached", () => {
  const { server, fastPath, subscriber, remote } = new Scene();
  const publisher = server.client();
  publisher.send(...Array<string>(10).fill("PUB new.1 0\r\n"));
  const plans = fastPath.size;
  const counted = () => remote.session.state(server.account("$G")).messages;
  const before = counted();
  const limit = (client: typeof subscriber) =>
    client.send("SUB x 1", ...Array<string>(10).fill("PUB x 0\r\n"), "UNSUB 1 10");
  limit(server.client({ user: "a", pass: "a" }));
  expect([fastPath.size, counted()]).toEqual([plans, before]);
  limit(subscriber);
  expect([fastPath.size, counted()]).toEqual([0, 10]);
  expect(before).toBeLessThan(10);
});

test("a flush in slices credits no count to the wrong subscription if the cache is cleared meanwhile", () => {
  const scene = new Scene();
  const { server, subscriber, fastPath, remote } = scene;
  // A region would count each message as not sent, and those plans are flushed in one step.
  remote.disconnect();
  for (let pass = 0; pass < 2; pass++) scene.slowCount();
  const slices = fastPath.flushDeliveries();
  expect(slices.next().done).toBe(false);
  // So many receivers leave that the cache is cleared.
  while (scene.heapBytes > 0) {
    const client = server.client();
    client.send("SUB gone 1", ...Array<string>(3).fill("PUB gone 0\r\n"));
    client.disconnect();
  }
  const others = Array.from({ length: 2_000 }, (_, i) => `other.${i}`);
  subscriber.send(...others.map((subject) => `SUB ${subject} ${subject}`));
  expect(Array.from({ length: 3 }, () => scene.slowCount(others))).toEqual([2_000, 2_000, 0]);
  Array.from(slices);
  Array.from(fastPath.flushDeliveries());
  const counts = [...subscriber.session.subscriptions.values()].map(({ name, delivered }) => {
    return `${name.split(".")[0]} ${delivered}`;
  });
  expect(new Set(counts)).toEqual(new Set(["steady 4", "other 3"]));
});
