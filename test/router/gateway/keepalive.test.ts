// PING, PONG, round-trip time and stale connections on gateways: gateway.md §5.6, §5.7.

import { describe, expect, test } from "bun:test";
import { TestServer } from "../../support/test-server.ts";

/** The times at which a peer that never answers gets a PING within `millis`, with a resolution of 100 ms. */
function pingTimes(server: TestServer, peer: { received(): string[] }, millis: number): number[] {
  const times: number[] = [];
  for (let at = 100; at <= millis; at += 100) {
    server.wait(100);
    for (const line of peer.received()) if (line === "PING") times.push(at);
  }
  return times;
}

for (const kind of ["inbound", "outbound"] as const) {
  describe(`an ${kind} connection`, () => {
    test("is pinged after 1 to 1.2 s, then every 15 s, and is stale after two unanswered PINGs", () => {
      const server = new TestServer();
      const peer = kind === "inbound" ? server.inbound("B") : server.outbound("B");
      peer.answersPings = false;
      peer.received();
      const times = pingTimes(server, peer, 20_000);
      expect(times).toHaveLength(2);
      expect(times[0]!).toBeGreaterThanOrEqual(1_000);
      expect(times[0]!).toBeLessThanOrEqual(1_300);
      expect(times[1]! - times[0]!).toBe(15_000);
      expect(peer.ended).toBeNull();
      server.wait(15_000);
      expect(peer.received()).toEqual(["-ERR 'Stale Connection'"]);
      expect(peer.ended).toBe("Stale Connection");
      expect(server.core.past.staleConnections.gateways).toBe(1);
    });

    test("stays connected for hours if it answers PING, whatever else it sends", () => {
      const server = new TestServer();
      const peer = kind === "inbound" ? server.inbound("B") : server.outbound("B");
      server.wait(4 * 3_600_000);
      expect(peer.ended).toBeNull();
    });

    test("is not stale while it sends data, because its PONG may be queued behind it", () => {
      const server = new TestServer();
      const peer = kind === "inbound" ? server.inbound("B") : server.outbound("B");
      peer.answersPings = false;
      for (let i = 0; i < 40 && peer.ended === null; i++) {
        server.wait(1_000);
        if (peer.ended === null) peer.send("PING");
      }
      expect(peer.ended).toBeNull();
      server.wait(60_000);
      expect(peer.ended).toBe("Stale Connection");
    });
  });
}

test("the round-trip time does not include output queued before the PING", () => {
  const server = new TestServer();
  const remote = server.outbound("B", { gateway_iom: false });
  const client = server.client();
  remote.answersPings = false;
  remote.readableBytes = 0;
  client.send(`PUB foo 100000\r\n${"x".repeat(100_000)}`);
  server.wait(1_300);
  expect(remote.session.egress.pendingBytes).toBeGreaterThan(100_000);
  server.wait(3_000);
  remote.resumeReading();
  server.wait(20);
  remote.send("PONG");
  expect(remote.session.keepalive.rttMillis).toBe(20);
  expect(remote.session.keepalive.distanceMillis).toBe(20);
});

test("outbound connections are ordered by round-trip time; one without a measurement comes first", () => {
  const server = new TestServer();
  const answer = (name: string, millis: number) => {
    const remote = server.outbound(name);
    remote.answersPings = false;
    server.wait(1_300);
    server.wait(millis);
    remote.send("PONG");
    remote.answersPings = true;
    return remote;
  };
  const far = answer("FAR", 900);
  const near = answer("NEAR", 100);
  const names = () => server.core.outbounds.map(({ gateway }) => gateway);
  expect(far.session.keepalive.distanceMillis).toBeGreaterThan(near.session.keepalive.distanceMillis);
  expect(names()).toEqual(["NEAR", "FAR"]);
  server.outbound("NEW");
  expect(names()).toEqual(["NEW", "NEAR", "FAR"]);
  near.disconnect();
  expect(names()).toEqual(["NEW", "FAR"]);
});
