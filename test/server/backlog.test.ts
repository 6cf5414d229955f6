// What a peer receives first when many messages wait for it: a PONG that comes too late makes the peer close
// the connection as stale.

import { describe, expect, test } from "bun:test";
import type { Session } from "../../src/connection/session/session.ts";
import { BytePeer } from "../support/leaf-peer.ts";
import type { Peer } from "../support/peer.ts";
import { connectOf, TestServer } from "../support/test-server.ts";

const COUNT = 100;
const BODY = "x".repeat(60_000);
/** Messages in the block that the transport has begun to send, and in the one before it if they are
 *  compressed. */
const IN_FLIGHT_MAX = 20;

/** Messages that wait for less are not reordered. */
const SLOW_MILLIS = 100;

const publish = (client: { send(...lines: string[]): void }): void => {
  for (let i = 0; i < COUNT; i++) client.send(`PUB foo ${BODY.length}\r\n${BODY}`);
};

/** The received lines without payloads; messages are shortened to their verb. */
const short = (lines: readonly string[]): string[] =>
  lines.filter((line) => line !== BODY).map((line) => line.replace(/^([A-Z]?MSG) .*/, "$1"));

/** Reads everything in chunks of different sizes. */
function reads(peer: Peer<Session>): string[] {
  let heard = "";
  for (let i = 1; peer.session.egress.pendingBytes > 0; i++) {
    peer.resumeReading((i * 7_919) % 300_000);
    heard += peer.receivedRaw();
  }
  return short(heard.replace(/\r\n$/, "").split("\r\n"));
}

const messagesBefore = (line: string, lines: readonly string[]): number =>
  lines.slice(0, lines.indexOf(line)).filter((each) => each.endsWith("MSG")).length;

const total = (lines: readonly string[]): number => lines.filter((line) => line.endsWith("MSG")).length;

for (const express of [false, true]) {
  describe(express ? "with the fast path" : "without the fast path", () => {
    test("an outbound gateway connection receives PONG and PING before pending messages", () => {
      const server = new TestServer({ fastPath: express });
      const remote = server.outbound("B", { gateway_iom: false });
      remote.answersPings = false;
      remote.readableBytes = 0;
      publish(server.client());
      remote.send("PING");
      server.wait(1_300);
      const lines = reads(remote);
      expect(total(lines)).toBe(COUNT);
      expect(messagesBefore("PONG", lines)).toBeLessThan(IN_FLIGHT_MAX);
      expect(messagesBefore("PING", lines)).toBeLessThan(IN_FLIGHT_MAX);
    });

    for (const side of ["spoke", "hub"] as const) {
      test(`a leaf node's ${side} receives protocol lines before pending messages, in their order`, () => {
        const server = new TestServer({ fastPath: express, leaf: { remotes: side === "hub" ? [{}] : [] } });
        const leaf = side === "hub" ? server.hub("L") : server.spoke("L");
        leaf.send("LS+ foo");
        leaf.received();
        leaf.readableBytes = 0;
        const client = server.client();
        client.send("SUB first 1");
        publish(client);
        client.send("SUB second 2");
        leaf.send("PING");
        client.send("UNSUB 1", "SUB third 3", "UNSUB 2");
        server.wait(SLOW_MILLIS);
        const lines = reads(leaf);
        expect(total(lines)).toBe(COUNT);
        expect(messagesBefore("PONG", lines)).toBeLessThan(IN_FLIGHT_MAX);
        expect(lines.filter((line) => !line.endsWith("MSG") && line !== "PING")).toEqual([
          "LS+ first",
          "LS+ second",
          "PONG",
          "LS- first",
          "LS+ third",
          "LS- second",
        ]);
      });
    }
  });
}

test("a compressed leaf node receives protocol lines before messages that are not compressed yet", () => {
  const compression = { mode: "s2_fast", rttThresholdsMillis: [10, 50, 100] } as const;
  const server = new TestServer({ leaf: { listen: { compression } } });
  const leaf = server.rawLeaf();
  leaf.received();
  const end = new BytePeer(leaf);
  leaf.send(`INFO ${JSON.stringify({ client_id: 5, compression: "s2_fast" })}`);
  end.received();
  end.send(connectOf("one"), "LS+ foo");
  end.received();
  const client = server.client();
  publish(client);
  client.send("SUB bar 1");
  end.send("PING");
  server.wait(SLOW_MILLIS);
  const lines = short(end.received());
  expect(total(lines)).toBe(COUNT);
  expect(messagesBefore("PONG", lines)).toBeLessThan(IN_FLIGHT_MAX);
  expect(lines.indexOf("PONG")).toBe(lines.indexOf("LS+ bar") + 1);
});

test("an inbound gateway connection receives PONG after the interest sent before it", () => {
  const server = new TestServer();
  const remote = server.inbound("B");
  remote.received();
  remote.readableBytes = 0;
  const client = server.client();
  const subjects = Array.from({ length: 10_000 }, (_, i) => `subject.${i}`);
  client.send(...subjects.map((subject, i) => `SUB ${subject} ${i}`));
  remote.send("PING");
  client.send("SUB last last");
  const expected = [...subjects.map((subject) => `RS+ $G ${subject}`), "PONG", "RS+ $G last"];
  expect(reads(remote)).toEqual(expected);
});

test("a client receives PONG after all earlier messages, because it waits for them", () => {
  const server = new TestServer();
  const client = server.client();
  client.send("SUB foo 1");
  client.readableBytes = 0;
  publish(server.client());
  client.send("PING");
  const lines = reads(client);
  expect([total(lines), lines.at(-1)]).toEqual([COUNT, "PONG"]);
});

test("a peer receives the reason for a close after its pending messages, which would be lost otherwise", () => {
  const server = new TestServer();
  const leaf = server.spoke("L");
  leaf.send("LS+ foo");
  leaf.received();
  leaf.readableBytes = 0;
  publish(server.client());
  leaf.send("NONSENSE");
  const lines = reads(leaf);
  expect([total(lines), lines.at(-1)?.startsWith("-ERR")]).toEqual([COUNT, true]);
});
