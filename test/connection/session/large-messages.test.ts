// What a server sends over our limits is left out, and the lines behind it are read.

import { expect, test } from "bun:test";
import { bytesOf } from "../../../src/lib/bytes.ts";
import { Count } from "../../../src/lib/counters.ts";
import { problemsOf } from "../../../src/monitoring/status/problems/problems.ts";
import { TestServer } from "../../support/test-server.ts";

const LONG = "x".repeat(70_000);

const PEERS = {
  hub: { options: { gateway: null, leaf: { remotes: [{}] } }, head: "LMSG" },
  inbound: { options: {}, head: "RMSG $G" },
  route: { options: { gateway: null, route: {} }, head: "RMSG $G" },
} as const;

for (const kind of ["hub", "inbound", "route"] as const) {
  test(`${kind}: a message over a limit is dropped, counted and listed, however its bytes are cut`, () => {
    const { options, head } = PEERS[kind];
    const server = new TestServer({ ...options, fastPath: true });
    const client = server.client();
    client.send("SUB > 1");
    const peer = server[kind]("B");
    const { reader, counters } = peer.session;
    reader.payloadMax = 50_000;
    const small = `${head} a 2\r\nhi\r\n`.repeat(5);
    // It looks like messages to a reader that has lost its place.
    const body = `${head} a 2\r\nno\r\n`.repeat(4_000);
    const dropped = [`a ${body.length}\r\n${body}`, `${LONG} 4\r\nPING`, `a | ${"q ".repeat(40_000)}0\r\n`];
    const bytes = bytesOf(small + dropped.map((rest) => `${head} ${rest}\r\n${small}`).join(""));
    const cuts = [bytes.length, 65_537, 4_096, 1_000];
    for (const size of cuts) {
      for (let at = 0; at < bytes.length; at += size) peer.sendRaw(bytes.subarray(at, at + size));
      expect(client.receivedRaw()).toBe("MSG a 1 2\r\nhi\r\n".repeat(20));
    }
    expect([peer.ended, counters[Count.TooLarge]]).toEqual([null, cuts.length * dropped.length]);
    server.wait(1_000);
    // The gateway of this test connects in one direction only.
    const kinds = () => problemsOf(server.core).flatMap(({ kind }) => (kind === "region down" ? [] : kind));
    expect(kinds()).toEqual(["message too large"]);
    server.wait(60_000);
    expect([peer.ended, kinds()]).toEqual([null, []]);
  });
}

test("interest is skipped if its line exceeds the size limit", () => {
  const server = new TestServer();
  const region = server.outbound("B");
  region.send(`RS+ $G ${LONG}`, "PING");
  expect([region.received(), region.ended, server.core.store.rows()]).toEqual([["PONG"], null, 0]);
});
