// No line to another server exceeds its maximum length: the server would close the connection, repeatedly.

import { describe, expect, test } from "bun:test";
import { Count } from "../../../src/lib/counters.ts";
import { SERVER_LINE_BYTES } from "../../../src/lib/limits.ts";
import { gossipLine } from "../../../src/protocol/gateway-writer.ts";
import { complete, start, TestServer } from "../../support/test-server.ts";

const GROUPS = Array.from({ length: 2_500 }, (_, n) => `a-queue-group-with-a-usual-name-${n}`);

/** Names of the queue groups in the only received message line. */
function named(heard: readonly string[]): string[] {
  const lines = heard.filter((line) => /^(L|R)MSG /.test(line));
  expect(lines).toHaveLength(1);
  expect(lines[0]!.length).toBeLessThanOrEqual(SERVER_LINE_BYTES);
  const words = lines[0]!.split(" ");
  return words.slice(words.indexOf("|") + 1, -1);
}

describe("a message for more queue groups than fit in a line", () => {
  test.each([false, true])(
    "names as many groups as a gateway accepts, and counts the others (fast path: %p)",
    (express) => {
      const server = new TestServer({ fastPath: express });
      const remote = server.outbound("B");
      remote.send(start("B", "$G"), complete("B", "$G"), ...GROUPS.map((group) => `RS+ $G foo ${group} 1`));
      for (let times = 1; times <= 5; times++) {
        server.client().send("PUB foo 1\r\nx");
        const groups = named(remote.received());
        expect(groups.length).toBeGreaterThan(1_000);
        expect(groups.filter((group) => !GROUPS.includes(group))).toEqual([]);
        expect(remote.session.counters[Count.TooLarge]).toBe(times);
      }
    },
  );

  test("names as many groups as a leaf node accepts, and counts the others", () => {
    const server = new TestServer();
    const spoke = server.spoke("edge");
    spoke.send(...GROUPS.map((group) => `LS+ foo ${group} 1`));
    spoke.received();
    server.client().send("PUB foo 1\r\nx");
    const groups = named(spoke.received());
    expect(groups.length).toBeGreaterThan(1_000);
    expect(groups.filter((group) => !GROUPS.includes(group))).toEqual([]);
    expect(spoke.session.counters[Count.TooLarge]).toBe(1);
  });
});

test("interest is not sent if its line would be too long, but other interest still is", () => {
  const server = new TestServer({ client: { maxControlLine: 2 * SERVER_LINE_BYTES } });
  const [before, leaf] = [server.inbound("B"), server.spoke("edge")];
  for (const peer of [before, leaf]) peer.received();
  const long = "x".repeat(SERVER_LINE_BYTES - 12);
  server.client().send(`SUB ${long} 1`, `SUB ${long} group 2`, "SUB short 3");
  const after = server.inbound("C");
  for (const peer of [before, leaf, after]) {
    const heard = peer.received();
    expect(heard.filter((line) => line.length > SERVER_LINE_BYTES)).toEqual([]);
    expect(heard.some((line) => /^(RS\+ \$G|LS\+) short/.test(line))).toBe(true);
  }
});

test("a gossip line has as many gateway URLs as fit", () => {
  const urls = Array.from({ length: 1_000 }, (_, n) => `${"host".repeat(30)}-${n}:7222`);
  const said = gossipLine("N", "B", urls);
  expect(said.length).toBeLessThanOrEqual(SERVER_LINE_BYTES);
  expect(JSON.parse(said.slice(5)).gateway_urls.length).toBeGreaterThan(100);
});

test("the fast path sends no line that is too long for a server", () => {
  const server = new TestServer({ fastPath: true });
  const region = server.outbound("B");
  region.send(start("B", "$G"), "RS+ $G a", complete("B", "$G"));
  const leaf = server.spoke("s1");
  // From then on, replies need no routing prefix.
  server.wait(20_000);
  leaf.send(...Array<string>(4).fill("LMSG a r 1\r\nx"));
  expect(server.core.fastPath?.messages).toBeGreaterThan(0);
  region.received();
  leaf.send(`LMSG a ${"r".repeat(65_525)} 1`, "x");
  expect([region.receivedRaw().length, server.dropped, leaf.ended]).toEqual([0, 1, null]);
});
