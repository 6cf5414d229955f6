// A loop over a gateway and a leaf node connection to the same cluster, which would get its messages back and
// send them again. Loop detection subjects don't cross gateways, so the cluster names reveal the loop.

import { describe, expect, test } from "bun:test";
import { complete, start, TestServer } from "../../support/test-server.ts";

const LOOP = "Loop Detected";

describe("a leaf node connection to a cluster that a gateway reaches", () => {
  test("is rejected, for spokes and hubs", () => {
    const server = new TestServer({ leaf: { remotes: [{}] } });
    server.outbound("B");
    expect(server.spoke("edge", { cluster: "B" }).ended).toBe(LOOP);
    // With the server's name, as Isthmus logs in.
    expect(server.spoke("edge", { cluster: "B(server-1)" }).ended).toBe(LOOP);
    expect(server.hub("hub", { cluster: "B" }).ended).toBe(LOOP);
    expect(server.spoke("other").ended).toBeNull();
    expect(server.logged("error", "Loop detected").length).toBe(3);
  });

  test("is closed if the gateway connects later, in either direction", () => {
    for (const joins of [
      (server: TestServer) => server.inbound("B"),
      (server: TestServer) => server.outbound("B"),
    ]) {
      const server = new TestServer();
      const [ring, other] = [server.spoke("edge", { cluster: "B" }), server.spoke("other", { cluster: "C" })];
      expect([ring.ended, other.ended]).toEqual([null, null]);
      joins(server);
      expect([ring.ended, other.ended]).toEqual([LOOP, null]);
    }
  });

  test("stays open if the rules keep its account from crossing", () => {
    const rules = { out: [], in: [], accounts: new Map([["ACC", { out: [], in: [] }]]), accountsName: "a" };
    const server = new TestServer({ gateway: { rules: { others: rules, remotes: new Map() } } });
    server.outbound("B");
    expect(server.spoke("edge", { cluster: "B" }).ended).toBeNull();
  });

  test("forwards no message in a loop", () => {
    const server = new TestServer();
    const east = server.outbound("B");
    east.send(start("B", "$G"), "RS+ $G foo", complete("B", "$G"));
    const inbound = server.inbound("B");
    const edge = server.spoke("edge", { cluster: "B" });
    inbound.send("RMSG $G foo 1", "x");
    expect([edge.ended, edge.received().filter((line) => line.startsWith("LMSG"))]).toEqual([LOOP, []]);
  });
});
