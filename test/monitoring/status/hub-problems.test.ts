// The problems of leaf node connections that are all up, while messages do not pass between them.

import { describe, expect, test } from "bun:test";
import { problemsOf } from "../../../src/monitoring/status/problems/problems.ts";
import { NO_JETSTREAM } from "../../../src/protocol/leaf-writer.ts";
import type { LeafRemoteOptions } from "../../../src/router/leaf/options.ts";
import { TestServer } from "../../support/test-server.ts";

const SIDECAR = { cluster: "east/1", domain: NO_JETSTREAM };
const CLUSTER = { cluster: "WEST", leafnode_urls: ["a:7422", "b:7422"] };

/** A server without gateways whose first remotes are connected to these hubs. */
function connected(remotes: Partial<LeafRemoteOptions>[], ...hubs: object[]): TestServer {
  const server = new TestServer({ gateway: null, leaf: { remotes } });
  for (const [at, info] of hubs.entries()) server.hub(`hub${at}`, info);
  return server;
}

const kindsAt = ({ core }: TestServer): string[] => problemsOf(core).map(({ kind }) => kind);

describe("hubs not joined", () => {
  test("names a sidecar and a cluster that are both hubs of one account", () => {
    expect(problemsOf(connected([{}, {}], SIDECAR, CLUSTER).core)).toMatchObject([
      { kind: "hubs not joined", account: "$G", reason: expect.stringContaining('"hub1" and "hub0"') },
    ]);
  });

  test("cannot be raised by leaf nodes that log in as hubs", () => {
    const server = new TestServer({ gateway: null });
    server.spoke("one", { is_hub: true, domain: NO_JETSTREAM });
    server.spoke("two", { is_hub: true });
    expect(kindsAt(server)).toEqual([]);
  });

  test("is no problem of different accounts, or of an edge server with nats-servers as its hubs", () => {
    expect(kindsAt(connected([{}, { account: "ACC" }], SIDECAR, CLUSTER))).toEqual([]);
    expect(kindsAt(connected([{}, {}], { cluster: "EAST" }, CLUSTER))).toEqual([]);
  });

  test("is no problem while a client or a leaf node can use both hubs", () => {
    for (const join of ["client", "spoke"] as const) {
      const server = connected([{}, {}], SIDECAR, CLUSTER);
      if (join === "client") server.client();
      else server.spoke("edge");
      expect(kindsAt(server)).toEqual([]);
    }
  });
});

describe("cluster partly reached", () => {
  const hub = { hub: true, ignoreDiscovered: true };

  test("counts the remotes of each account against the servers that the cluster announces", () => {
    const server = connected([hub, hub, { ...hub, account: "ACC" }], CLUSTER, CLUSTER, CLUSTER);
    expect(problemsOf(server.core)).toMatchObject([
      { kind: "cluster partly reached", account: "ACC", reason: expect.stringContaining("1 of the 2") },
    ]);
  });

  test("is no problem of a spoke, and a remote that is down is reported only as that", () => {
    expect(kindsAt(connected([{}], CLUSTER))).toEqual([]);
    expect(kindsAt(connected([hub, hub], CLUSTER))).toEqual(["account down"]);
  });
});
