import { describe, expect, test } from "bun:test";
import { Link } from "../../../src/connection/link/link.ts";
import { aliveAt } from "../../../src/connection/session/keepalive.ts";
import type { Session } from "../../../src/connection/session/session.ts";
import type { Millis } from "../../../src/lib/clock.ts";
import { Count } from "../../../src/lib/counters.ts";
import { BytePeer } from "../../support/leaf-peer.ts";
import type { Peer } from "../../support/peer.ts";
import { complete, connectOf, start, TestServer } from "../../support/test-server.ts";

/** A connection to a remote that sends interest snapshots, or to another peer; each reading of the clock
 *  takes a tenth of a millisecond. */
function reading(
  peerOf = (server: TestServer): Peer<Session> => server.outbound("B", { gateway_iom: true }),
  express = false,
) {
  const compression = { mode: "s2_fast", rttThresholdsMillis: [10, 50, 100] } as const;
  const server = new TestServer({ fastPath: express, leaf: { listen: { compression } } });
  const peer = peerOf(server);
  let now: Millis = 1_000;
  const clock = {
    now: () => {
      now += 0.1;
      return now;
    },
  };
  const said: string[] = [];
  const link = new Link(clock, {
    write: (_buf, _from, length) => length,
    end: () => {},
    terminate: () => {},
    pause: () => said.push("pause"),
    resume: () => said.push("resume"),
  });
  link.attach(peer.session, null);
  return { server, link, said, rows: () => server.core.store.rows() };
}

const list = (count: number): Uint8Array =>
  Buffer.from(
    [
      start("B", "ACC"),
      ...Array.from({ length: count }, (_, at) => `RS+ ACC foo.${at}`),
      complete("B", "ACC"),
      "",
    ].join("\r\n"),
  );

test("a peer does not count as silent while its socket is paused", () => {
  const { link } = reading();
  link.data(list(10_000));
  expect(aliveAt(link.session!, 60_000)).toBe(60_000);
  link.readAll();
  expect(aliveAt(link.session!, 60_000)).toBeLessThan(10_000);
});

test("long input is read in steps while the socket is paused", () => {
  const { link, said, rows } = reading();
  link.data(list(10_000));
  expect([rows(), said]).toEqual([0, ["pause"]]);
  let turns = 0;
  let before = 0;
  for (; link.hasDeferredInput; turns++) {
    link.drain();
    expect(rows() - before).toBeLessThan(1_000);
    before = rows();
  }
  expect(turns).toBeGreaterThan(10);
  // With far fewer lines in a turn, the turns would cost more than the lines.
  expect(turns).toBeLessThan(50);
  expect([rows(), said]).toEqual([10_000, ["pause", "resume"]]);
});

test("data received despite the pause is read after the deferred input", () => {
  const { link, said, rows } = reading();
  const bytes = list(2_000);
  for (const cut of [0, 1_000, 9_999, 20_000]) {
    const next = [1_000, 9_999, 20_000, bytes.length].find((to) => to > cut);
    link.data(bytes.subarray(cut, next));
  }
  while (link.hasDeferredInput) link.drain();
  expect([rows(), said]).toEqual([2_000, ["pause", "resume"]]);
});

test("deferred input is a copy, so the caller can reuse its buffer", () => {
  const { link, rows } = reading();
  const bytes = list(5_000);
  link.data(bytes);
  bytes.fill(0);
  while (link.hasDeferredInput) link.drain();
  expect(rows()).toBe(5_000);
});

test("a closed connection reads only a limited amount of its deferred input", () => {
  const { link, rows } = reading();
  link.data(list(200_000));
  link.close("Client Closed");
  const before = rows();
  expect(before).toBeLessThan(100_000);
  link.drain();
  expect([link.hasDeferredInput, rows()]).toEqual([false, before]);
});

test("the reason for a rejection is read even if the peer disconnects immediately", () => {
  const { link } = reading();
  const { session } = link;
  link.data(Buffer.from("-ERR 'Authorization Violation'\r\n"));
  link.close("Client Closed");
  expect([session!.closing, session!.lastError]).toEqual([
    "Authentication Failure",
    "'Authorization Violation'",
  ]);
});

/** A leaf node with compression, after its login. */
function compressedLeaf(server: TestServer): BytePeer {
  const leaf = server.rawLeaf();
  leaf.received();
  const end = new BytePeer(leaf);
  leaf.send('INFO {"compression":"s2_fast"}');
  end.send(connectOf("S"));
  return end;
}

type Encoded = (plain: Uint8Array) => Uint8Array;

describe.each([
  ["a client", (server: TestServer) => [server.client()], (i: number) => `SUB foo.${i} ${i}\r\n`],
  ["a leaf node", (server: TestServer) => [server.spoke("S")], (i: number) => `LS+ foo.${i}\r\n`],
  [
    "a leaf node with S2",
    (server: TestServer) => {
      const end = compressedLeaf(server);
      return [end.peer, (plain: Uint8Array) => end.encoded(plain)];
    },
    (i: number) => `LS+ foo.${i}\r\n`,
  ],
] as const)("%s that sends 10,000 subscriptions at once", (_, endOf, line) => {
  const lines = Buffer.from(Array.from({ length: 10_000 }, (_, i) => line(i)).join(""));
  let bytes: Uint8Array = lines;
  const peerOf = (server: TestServer): Peer<Session> => {
    const [peer, encoded] = endOf(server) as [Peer<Session>, Encoded?];
    bytes = encoded?.(lines) ?? lines;
    return peer;
  };

  test("is read in steps, and no subscription is lost", () => {
    const { link, said, rows } = reading(peerOf);
    const first = rows();
    const cut = bytes.length - 1_000;
    link.data(bytes.subarray(0, cut));
    link.data(bytes.subarray(cut));
    expect(rows() - first).toBeLessThan(300);
    for (let before = rows(); link.hasDeferredInput; before = rows()) {
      link.drain();
      expect(rows() - before).toBeLessThan(3_000);
    }
    expect([rows() - first, said.at(-1)]).toEqual([10_000, "resume"]);
  });

  test("is read completely after it disconnects", () => {
    const { link, rows } = reading(peerOf);
    const first = rows();
    link.data(bytes);
    link.close("Client Closed");
    let most = 0;
    while (link.hasDeferredInput) {
      link.drain();
      most = Math.max(most, rows() - first);
    }
    expect(most).toBeGreaterThan(8_000);
    expect([link.isClosed, link.session!.closing]).toEqual([true, "Client Closed"]);
  });
});

test("a full read of the smallest messages is not deferred, and a compressed block of a megabyte is", () => {
  const messages = (bytes: number): Buffer => Buffer.alloc(bytes, "LMSG a 0\r\n\r\n");
  const plain = reading((server) => server.spoke("S"), true);
  plain.link.data(messages(12 * 32_000));
  const { counters } = plain.link.session!;
  expect([plain.link.hasDeferredInput, counters[Count.InMessages]]).toEqual([false, 32_000]);

  let bytes = new Uint8Array(0);
  const compressed = reading((server) => {
    const end = compressedLeaf(server);
    bytes = end.encoded(messages(12 * 85_000)) as typeof bytes;
    return end.peer;
  }, true);
  compressed.link.data(bytes);
  const { session } = compressed.link;
  expect(compressed.link.hasDeferredInput).toBe(true);
  expect(session!.counters[Count.InMessages]).toBeLessThan(85_000);
  compressed.link.readAll();
  expect(session!.counters[Count.InMessages]).toBe(85_000);
});
