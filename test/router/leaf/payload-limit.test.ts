// Messages that are too large for a peer. After it has refused one, no message of that size or larger is sent
// to it, but all smaller ones are.

import { expect, test } from "bun:test";
import { createUser } from "@nats-io/nkeys";
import { claimsOf } from "../../../src/appliance/secrets/credentials-file.ts";
import { REFUSED_SIZE_MILLIS } from "../../../src/lib/limits.ts";
import type { LeafRemoteOptions } from "../../../src/router/leaf/options.ts";
import { connectOf, TestServer } from "../../support/test-server.ts";

const REFUSED = "-ERR 'Maximum Payload Violation'";

test("message sizes that a leaf node refused are not sent on its next connections for an hour", () => {
  const server = new TestServer();
  const client = server.client();
  const joins = () => {
    const leaf = server.spoke("edge");
    leaf.send("LS+ big");
    return leaf;
  };
  /** The sizes of the messages that arrive. */
  const sent = (leaf: ReturnType<typeof joins>, ...sizes: number[]): number[] => {
    for (const size of sizes) client.send(`PUB big ${size}`, "x".repeat(size));
    return leaf
      .received()
      .flatMap((line) => (line.startsWith("LMSG big ") ? [Number(line.split(" ")[2])] : []));
  };
  const first = joins();
  // Twice, because later messages take the fast path.
  expect(sent(first, 10, 90_000, 90_000, 80_000, 10)).toEqual([10, 90_000, 90_000, 80_000, 10]);
  first.send(REFUSED);
  expect(first.ended).toBe("Maximum Message Payload Exceeded");
  const second = joins();
  expect(sent(second, 90_000, 89_999, 90_001, 90_000, 10)).toEqual([89_999, 10]);
  second.send(REFUSED);
  const third = joins();
  expect(sent(third, 89_999, 70_000)).toEqual([70_000]);
  third.session.close("Client Closed");
  server.wait(REFUSED_SIZE_MILLIS);
  expect(joins().ended).toBeNull();
  expect([...server.core.leafsOf(server.core.accounts.idOf("$G"))][0]?.payload.max).toBe(
    Number.MAX_SAFE_INTEGER,
  );
});

/** A server with a hub that wants all messages. */
function beside(remote: Partial<LeafRemoteOptions> = {}) {
  const server = new TestServer({ gateway: null, fastPath: true, leaf: { remotes: [remote] } });
  const client = server.client();
  const joins = (second: object = {}) => {
    server.wait(2_000);
    const hub = server.hub("H", {}, second);
    hub.send("LS+ big");
    const sent = (...sizes: number[]): number[] => {
      for (const size of sizes) client.send(`PUB big ${size}`, "x".repeat(size));
      return hub.received().flatMap((line) => (line.startsWith("LMSG ") ? [Number(line.split(" ")[2])] : []));
    };
    return { hub, sent };
  };
  return { server, joins };
}

test("a hub's small payload limit is learned too, and expires even if the connection stays open", () => {
  const { server, joins } = beside();
  for (let i = 0; i < 2; i++) {
    const { hub, sent } = joins();
    expect(sent(10, 10, 10, 2_000)).toEqual([10, 10, 10, 2_000]);
    hub.send(REFUSED);
  }
  const { sent } = joins();
  expect(sent(10, 10, 10, 2_000, 1_999)).toEqual([10, 10, 10, 1_999]);
  server.wait(REFUSED_SIZE_MILLIS + 120_000);
  expect(sent(2_000)).toEqual([2_000]);
});

test("the payload limit in the INFO that follows CONNECT applies", () => {
  expect(beside().joins({ max_payload: 100 }).sent(100, 100, 100, 101, 1)).toEqual([100, 100, 100, 1]);
});

test("the payload limit of the user in our credentials applies", () => {
  const user = createUser();
  const claims = { sub: user.getPublicKey(), nats: { type: "user", version: 2, payload: 100 } };
  const parts = [JSON.stringify({ typ: "JWT", alg: "ed25519-nkey" }), JSON.stringify(claims), "s".repeat(64)];
  const jwt = parts.map((part) => Buffer.from(part).toString("base64url")).join(".");
  const seed = Buffer.from(user.getSeed()).toString();
  const { joins } = beside({ credentials: { jwt, seed, ...claimsOf(jwt) } });
  expect(joins().sent(100, 101, 1)).toEqual([100, 1]);
});

test("the hub sends a leaf node its account's payload limit", () => {
  const bounds = new Map([["$G", { connections: -1, leafs: -1, subs: -1, payload: 100 }]]);
  const leaf = new TestServer({ accounts: { bounds } }).rawLeaf();
  leaf.received();
  leaf.send(connectOf("edge"));
  expect(leaf.received()[0]).toContain('"max_payload":100,');
});
