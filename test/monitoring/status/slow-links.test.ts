// Who is blamed when a link is slow, and which remedy a failed connection gets.

import { expect, test } from "bun:test";
import { Keepalive } from "../../../src/connection/session/keepalive.ts";
import { bytesOf } from "../../../src/lib/bytes.ts";
import { dialFault } from "../../../src/lib/system-error.ts";
import { remedyOf } from "../../../src/monitoring/status/problems/kinds.ts";
import { CongestedLinks } from "../../../src/server/statistics/congested-links.ts";
import { ownConnection } from "../../../src/server/statistics/region-connection.ts";
import { TestServer } from "../../support/test-server.ts";

/** Returns the accounts that are blamed while a message waits for 7 s, and then for a moment after it. */
function blamed(isMoving: boolean): string[] {
  const server = new TestServer();
  const connection = ownConnection(server.outbound("B").session);
  const queue = connection.session.egress.queue!;
  const line = bytesOf("RMSG $G x 1\r\na\r\n");
  queue.add(line, 0, line.length);
  const links = new CongestedLinks();
  const accounts = new Set<string>();
  for (let step = 0; step < 30; step++) {
    server.now += 250;
    if (isMoving || step >= 28) queue.noteProgress();
    links.tick(() => [connection], server.now);
    for (const { account } of links.all.values()) accounts.add(account);
  }
  return [...accounts];
}

test("an account fills a link that sends, but not one whose remote end is frozen", () => {
  expect([blamed(true), blamed(false)]).toEqual([["$G"], []]);
});

/** Sends a PING every 15 s, each with this round trip in seconds. Returns the steady delay in each second. */
function delays(roundTrips: readonly number[]): number[] {
  const keepalive = new Keepalive(15_000, 2);
  return Array.from({ length: 15 * roundTrips.length }, (_, second) => {
    if (second % 15 === 0) {
      keepalive.asked();
      keepalive.sent();
      keepalive.flushed(1_000 * second);
    }
    if (roundTrips.some((trip, at) => 15 * at + trip === second)) keepalive.pong(1_000 * second);
    return keepalive.steadyDelayMillis(1_000 * second);
  });
}

test("a round trip counts as steady from the second PING on, also if it is longer than their interval", () => {
  expect(Math.max(...delays([0, 9, 0, 0]))).toBe(0);
  expect(Math.min(...delays([0, 13, 13, 13]).slice(32))).toBe(2_000);
  expect(Math.min(...delays([0, 16, 16, 16, 16, 16]).slice(47))).toBe(2_000);
  expect(delays([13, 13, 0]).at(-1)).toBe(0);
});

test("a failed look-up, a closed port and a silent or unreachable host each have their own remedy", () => {
  const remedies = [
    { code: "ENOTFOUND", message: "" },
    { code: "ECONNREFUSED", message: "" },
    "i/o timeout",
    { code: "EHOSTUNREACH", message: "" },
    { code: "ENETUNREACH", message: "" },
  ].map((cause) =>
    remedyOf("region down", "Dial Failed", `not connected to B: ${dialFault("b:7222", cause)}`),
  );
  expect(remedies).toEqual(["DNS", "port", "firewalls", "routes", "routes"].map(expect.stringContaining));
});
