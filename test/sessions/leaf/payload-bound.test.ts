// Messages that are too large for a peer. After it has refused one, no message of that size or larger is sent
// to it, but all smaller ones are.

import { expect, test } from "bun:test";
import { REFUSED_SIZE_MILLIS } from "../../../src/lib/limits.ts";
import { TestServer } from "../../support/test-server.ts";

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
