// What no budget counts is freed at once. A region sends hundreds of megabytes between two garbage
// collections.

import { expect, test } from "bun:test";
import type { Socket } from "bun";
import type { Link } from "../../../src/connection/link/link.ts";
import { socketHandlers } from "../../../src/connection/net/socket-handlers.ts";
import { Frame } from "../../../src/protocol/frame.ts";
import { rewrite } from "../../../src/router/routing/delivery/rewrite.ts";
import { DrivenServer } from "../../connection/net/driven-server.ts";
import { complete, start, TestServer, url } from "../../support/test-server.ts";

const MIB = 1024 * 1024;
const remotes = ["B", "C"].map((name) => ({ name, urls: [url(name.toLowerCase())] }));

test("a read of a connection that is being closed", () => {
  const hub = new DrivenServer();
  const { link } = hub.unauthenticated();
  link.endOutput();
  const chunk = new Uint8Array(MIB / 2);
  socketHandlers(hub.driver).data({ data: link } as Socket<Link>, chunk);
  expect(chunk.length).toBe(0);
});

test("the deferred input of a closed connection, also behind the others of its region", () => {
  const hub = new DrivenServer({ gateway: { remotes } });
  const sockets = Array.from({ length: 20 }, (_, i) => hub.inbound("B", `B${i}`));
  hub.settle();
  for (const socket of sockets) {
    socket.session.observe({ read: () => void hub.server.now++, written() {} });
    socket.send("PING\r\n".repeat(10_000));
  }
  const { session, link } = sockets.at(-1)!;
  expect(link.heldBytes).toBeGreaterThan(0);
  session.closeBlocked();
  hub.driver.turn();
  expect(link.heldBytes).toBe(0);
});

test("the output buffer of a large message, whether it has waited in a traffic class or not", () => {
  const server = new TestServer({ gateway: { remotes } });
  const peer = server.outbound("B");
  peer.send(start("B", "ACC"), "RS+ ACC a", complete("B", "ACC"));
  const [client, { egress }] = [server.client({ user: "a", pass: "a" }), peer.session];
  const publish = (bytes: number) => client.send(`PUB a ${bytes}`, "x".repeat(bytes));
  const take = (): Uint8Array => {
    const { buf, from, to } = egress.head()!;
    egress.consumed(to - from);
    return buf;
  };
  peer.readableBytes = 0;
  publish(900_000);
  expect(take().length).toBe(0);
  for (const bytes of [900_000, 900_001, 900_002]) publish(bytes);
  server.now += 100;
  expect([take(), take(), take()].map(({ length }) => length > 0)).toEqual([false, false, true]);
});

test("the copy of a large message with a new subject, when a usual one follows", () => {
  const [from, frame] = [new Frame(new Int32Array(0)), new Frame(new Int32Array(0))];
  const changed = { account: 1, subject: Buffer.from("a"), reply: Buffer.alloc(0), header: null };
  const copy = (size: number) =>
    rewrite(frame, Object.assign(from, { buf: new Uint8Array(size), size }), changed, 0).buf;
  const large = copy(8 * MIB);
  expect(copy(4 * MIB)).toBe(large);
  expect([copy(10).length < 100, large.length]).toEqual([true, 0]);
});
