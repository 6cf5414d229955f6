// What all resumable links of a server may take together.

import { heapStats } from "bun:jsc";
import { expect, spyOn, test } from "bun:test";
import * as bytes from "../../../src/lib/bytes.ts";
import { UnexpectedErrors } from "../../../src/lib/unexpected.ts";
import { End, endFrame, FrameType } from "../../../src/wan/frame.ts";
import type { LinkCompression } from "../../../src/wan/options.ts";
import { retainedBytes } from "../../support/heap.ts";
import { DrivenServer } from "./driven-server.ts";

function hubWith(compression: LinkCompression): DrivenServer {
  const resumable = {
    resumeMillisMax: 30_000,
    unacknowledgedBytesMax: 2 ** 26,
    compression,
    isMetered: false,
  };
  return new DrivenServer({ leaf: { resumable } });
}

test("a hub begins at most 1,000 resumable links, even if it has offered one to more leaf nodes", () => {
  const hub = hubWith("off");
  const leafs = Array.from({ length: 1_005 }, () => hub.leaf());
  for (const leaf of leafs) hub.resumable("PING\r\n", {}, leaf);
  expect(leafs.filter(({ session }) => session.closing === null).length).toBe(1_000);
  const again = hub.leaf();
  hub.settle();
  expect(again.take()).toMatch(/^INFO (?!.*isthmus_link)/);
});

test("a hub with more than 500 leaf nodes offers no resumable link", () => {
  const hub = hubWith("off");
  const isOffered = (): boolean => {
    const leaf = hub.leaf();
    hub.settle();
    return leaf.take().includes("isthmus_link");
  };
  for (let count = 0; count < 500; count++) hub.resumable("PING\r\n");
  expect(isOffered()).toBe(true);
  hub.resumable("PING\r\n");
  expect(isOffered()).toBe(false);
});

test("above 128 MiB, not counting the largest link, disconnected links of the largest login are evicted", () => {
  const hub = hubWith("off");
  const otherLogin = { user: "a", pass: "a" };
  const other = hub.resumable("LS+ big\r\n", otherLogin);
  const many = Array.from({ length: 17 }, () => hub.resumable("LS+ big\r\n"));
  for (const leaf of [other, ...many]) leaf.cut();
  const message = `PUB big 1000000\r\n${"x".repeat(1_000_000)}\r\n`;
  hub.client(message.repeat(11), otherLogin);
  hub.client(message.repeat(10));
  hub.driver.resumableLinks.tick(hub.server.now);
  const lost = many.filter(({ session }) => session.closing === "Not Resumed");
  expect(lost.map(({ session }) => session.egress.queue!.drops.messages)).toEqual([10, 10, 10, 10]);
  expect(other.session.closing).toBeNull();
  expect(hub.server.log.join("\n")).toContain("Link abandoned: too much data is buffered");
});

test("two disconnected leaf nodes are not given up for a backlog that max_backlog allows", () => {
  const hub = hubWith("off");
  const leafs = [hub.resumable("LS+ big\r\n"), hub.resumable("LS+ big\r\n")];
  for (const leaf of leafs) leaf.cut();
  const messages = `PUB big 1000000\r\n${"x".repeat(1_000_000)}\r\n`.repeat(10);
  for (let i = 0; i < 14; i++) hub.client(messages);
  hub.driver.resumableLinks.tick(hub.server.now);
  expect(leafs.map(({ session }) => session.closing)).toEqual([null, null]);
  expect(hub.server.core.backlogBound.usedBytes).toBeGreaterThan(2 * 128 * 1024 * 1024);
});

test("an abandoned link frees its messages, even while cached receivers refer to its session", () => {
  const hub = hubWith("off");
  const leafs = Array.from({ length: 10 }, () => hub.resumable("LS+ big\r\n"));
  for (const leaf of leafs) leaf.cut();
  const heldBytes = (): number => {
    Bun.gc(true);
    return heapStats().extraMemorySize;
  };
  hub.client(`PUB big 1000000\r\n${"x".repeat(1_000_000)}\r\n`.repeat(5));
  const before = heldBytes();
  hub.driver.resumableLinks.tick(hub.server.now + 30_000);
  expect(before - heldBytes()).toBeGreaterThan(35_000_000);
  expect(leafs.every(({ session }) => session.ended)).toBe(true);
});

test("a link that has ended holds no buffers while its socket lingers", () => {
  const hub = hubWith("off");
  const leafs = Array.from({ length: 100 }, () => hub.resumable());
  const ping = Bun.zstdCompressSync("PING\r\n");
  for (const leaf of leafs) leaf.send(Uint8Array.of(FrameType.Compressed, 0, ping.length), ping);
  const grownBytes = retainedBytes(() => {
    for (const leaf of leafs) leaf.send(endFrame(End.Closed));
  });
  expect(leafs.every(({ session }) => session.ended)).toBe(true);
  // Each link has buffers of about 64 KiB for input, decompressed input, output and unacknowledged bytes, and
  // its decoder has about 90 KB. The bound is reached only if all five are released.
  expect(-grownBytes / leafs.length).toBeGreaterThan(315_000);
});

test("a link that ends during a write writes nothing more", () => {
  const hub = hubWith("off");
  const leaf = hub.resumable();
  let writes = 0;
  leaf.onWrite = () => {
    if (++writes > 1) throw new Error("the link still writes");
    leaf.link.data(endFrame(End.Closed));
  };
  leaf.send(Uint8Array.of(FrameType.Plain, 0, 6), "PING\r\n");
  hub.settle();
  expect([writes, leaf.session.closing]).toEqual([1, "Client Closed"]);
});

test("the copies of waiting messages are freed without a garbage collection", () => {
  const hub = hubWith("off");
  hub.resumable("LS+ big\r\n").cut();
  hub.client(`PUB big 1000000\r\n${"x".repeat(1_000_000)}\r\n`.repeat(3));
  using copy = spyOn(bytes, "copyBytes");
  hub.driver.resumableLinks.tick(hub.server.now + 30_000);
  const large = copy.mock.calls.filter(([, from, to]) => to - from > 1_000_000);
  expect(large.flatMap(([source, , , target]) => [source.length, target.length])).toEqual([0, 0, 0, 0, 0, 0]);
});

test.each([
  ["a tenant", "a", FrameType.Compressed],
  ["the system account", "s", FrameType.Plain],
])(
  "a small message to a leaf node of %s is sent in the frame that its context rules require",
  (_what, user, frame) => {
    const hub = hubWith(1);
    const leaf = hub.resumable("LS+ a\r\n", { user, pass: user });
    leaf.take();
    hub.client(`PUB a 50\r\n${"x".repeat(50)}\r\n`, { user, pass: user });
    expect(leaf.take().charCodeAt(0)).toBe(frame);
  },
);

test("an exception while a resumable link begins closes only that link's session", () => {
  const hub = hubWith("off");
  Object.assign(hub.server.core.environment.log, { errors: new UnexpectedErrors() });
  const leaf = hub.leaf();
  spyOn(leaf.session, "resumableBegins").mockImplementation(() => {
    throw new Error("nobody expected this");
  });
  hub.resumable("PING\r\n", {}, leaf);
  expect(leaf.session.closing).toBe("Internal Error");
});
