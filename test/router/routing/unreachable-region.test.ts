// A region whose connection is disconnected and may come back: messages wait for it, requests don't.

import { expect, test } from "bun:test";
import type { GatewayOutbound } from "../../../src/router/gateway/outbound.ts";
import type { Peer } from "../../support/peer.ts";
import { makeResumable } from "../../support/resumable-session.ts";
import { complete, start, TestServer } from "../../support/test-server.ts";
import { service, traffic } from "../../support/traffic.ts";

const STATUS = "NATS/1.0 503";

function regionWith(server: TestServer, name: string, interest: string): Peer<GatewayOutbound> {
  const region = server.outbound(name);
  region.send(start(name, "$G"), `RS+ $G ${interest}`, complete(name, "$G"));
  return region;
}

test("requests fail once a region has been unreachable for a second, but messages are still queued", () => {
  const server = new TestServer({ fastPath: true });
  const region = regionWith(server, "B", "service");
  const client = server.client();
  client.send("SUB inbox 1");
  const answerTo = (line: string): boolean => {
    region.received();
    for (let i = 0; i < 4; i++) client.send(`${line} 2\r\nhi`);
    const reached = region.received().filter((said) => said.startsWith("RMSG")).length;
    const refused = client.received().filter((said) => said === STATUS).length;
    expect([reached, refused]).toContainAllValues([0, 4]);
    return reached === 4;
  };
  expect(answerTo("PUB service inbox")).toBe(true);
  makeResumable(region.session);
  region.session.linkPaused("", server.now);
  server.wait(900);
  expect(answerTo("PUB service inbox")).toBe(true);
  server.wait(200);
  expect(answerTo("PUB service inbox")).toBe(false);
  expect(answerTo("PUB service")).toBe(true);
  region.session.linkResumed(server.now);
  expect(answerTo("PUB service inbox")).toBe(true);
});

test("another region serves a queue group that also has members in the unreachable region", () => {
  const server = new TestServer({ fastPath: true });
  const far = regionWith(server, "FAR", "jobs workers 1");
  const near = regionWith(server, "NEAR", "jobs workers 1");
  const client = server.client();
  const served = (): number[] => {
    for (let i = 0; i < 4; i++) client.send("PUB jobs 2\r\nhi");
    return [near, far].map((region) => region.received().filter((line) => line.startsWith("RMSG")).length);
  };
  expect(served()).toEqual([4, 0]);
  makeResumable(near.session);
  near.session.linkPaused("", server.now);
  server.wait(1_100);
  expect(served()).toEqual([0, 4]);
});

test("a queue group prefers an idle region to a congested one, until the backlog has been gone for 5 s", () => {
  const server = new TestServer({ fastPath: true });
  const far = regionWith(server, "FAR", "jobs workers 1");
  const near = regionWith(server, "NEAR", "jobs workers 1");
  near.send("RS+ $G bulk");
  far.answersPings = false;
  server.wait(2_000);
  far.send("PONG");
  const client = server.client();
  const servedFar = (): number => {
    for (let i = 0; i < 4; i++) client.send("PUB jobs 2\r\nhi");
    return far.received().filter((line) => line.startsWith("RMSG")).length;
  };
  near.readableBytes = 0;
  for (let i = 0; i < 20; i++) client.send("PUB bulk 10000", ".".repeat(10_000));
  server.wait(400);
  expect(servedFar()).toBe(0);
  server.wait(1_000);
  expect(servedFar()).toBe(4);
  near.resumeReading();
  server.wait(4_000);
  expect(servedFar()).toBe(4);
  server.wait(1_500);
  expect(servedFar()).toBe(0);
});

test("a request to an unreachable region through a service import fails at once", () => {
  const server = new TestServer({
    traffic: [traffic("ACC", { services: [service("$G", "service", "my")] })],
  });
  const region = regionWith(server, "B", "service");
  const client = server.client({ user: "a", pass: "a" });
  makeResumable(region.session);
  region.session.linkPaused("", server.now);
  server.wait(1_100);
  region.received();
  client.send("SUB inbox 1", "PUB my inbox 2\r\nhi");
  expect(client.received()).toContain(STATUS);
  expect(region.received()).toEqual([]);
});
