// The log warns about two leaf node connections over which the messages of one cluster arrive twice, also if
// one of them belongs to another region.

import { describe, expect, spyOn, test } from "bun:test";
import { problemsOf } from "../../../src/monitoring/status/problems/problems.ts";
import { complete, SERVER_ID, start, TestServer, type TestServerOptions } from "../../support/test-server.ts";

test("two connections of one account to one cluster are logged, others are not", () => {
  const server = new TestServer({ leaf: { remotes: [{}, { account: "ACC" }, {}, {}] } });
  const hubs = [
    ["h1", "H"],
    ["h2", "H"],
    ["i1", "I"],
    ["h3", "H"],
  ] as const;
  const sessions = hubs.map(([name, cluster]) => server.hub(name, { cluster }).session);
  const told = server.logged("warn", 'of one cluster, "H": its messages arrive twice');
  expect(told).toHaveLength(1);
  expect(told[0]).toContain('links to "h1" and "h3"');
  expect(
    sessions.map((session) => server.core.leafs?.duplicates.findAll().get(session)?.peer.serverName),
  ).toEqual(["h3", undefined, undefined, "h1"]);
  expect(problemsOf(server.core).map(({ kind }) => kind)).toContain("duplicate link");
});

test("connections of two accounts to one cluster are logged if one imports a stream of the other", () => {
  const streams = [{ account: "ACC", subject: "news.>", to: "news.>" }];
  const traffic = [{ account: "$G", streams, services: [], mappings: [] }];
  const twinsOf = (more: object): unknown[] => {
    const server = new TestServer({ leaf: { remotes: [{}, { account: "ACC" }] }, ...more });
    const sessions = ["h1", "h2"].map((name) => server.hub(name, { cluster: "H" }).session);
    return [
      ...sessions.map((session) => server.core.leafs?.duplicates.findAll().get(session)?.peer.serverName),
      server.logged("warn", 'have links to one cluster, "H", and one imports from the other').length,
    ];
  };
  expect(twinsOf({ traffic })).toEqual(["h2", "h1", 1]);
  expect(twinsOf({})).toEqual([undefined, undefined, 0]);
});

test("checking 100 accounts for duplicate connections does not compare every pair of accounts", () => {
  const names = Array.from({ length: 100 }, (_, i) => `T${i}`);
  const server = new TestServer({
    accounts: { names: ["$G", ...names], users: [], noAuthUser: null },
    leaf: { remotes: names.map((account) => ({ account })) },
  });
  for (const _ of names) server.hub("h", { cluster: "H" });
  const lookups = spyOn(server.core.traffic, "streamsOf");
  expect(problemsOf(server.core)).toEqual([]);
  expect(lookups).toHaveBeenCalledTimes(names.length);
});

describe("a cluster with leaf node connections to two regions", () => {
  const C = { cluster: "C" };
  const TOLD = 'links to one cluster, "C", here and in region "B": its messages arrive twice';

  /** Isthmus with connections to region B in both directions, and interest in the system account. */
  function regions(options: TestServerOptions = {}) {
    const server = new TestServer(options);
    const ignore = (): void => {};
    server.core.system.events = {
      joined: ignore,
      ended: ignore,
      tick: ignore,
      stopping: ignore,
      traced: () => "",
    };
    const [inbound, outbound] = [server.inbound("B"), server.outbound("B")];
    inbound.received();
    outbound.send(start("B", "$SYS"), complete("B", "$SYS"));
    const marks = (): string[] => inbound.received().filter((line) => line.includes("$SYS.ISTHMUS."));
    const told = (): string[] => {
      server.wait(2_000);
      return [...(server.core.leafs?.duplicates.regions.values() ?? [])];
    };
    return { server, outbound, marks, told };
  }

  /** The subject that server NB would send instead of the one in this line. */
  const ofB = (line: string): string => line.split(" ")[2]!.replace(SERVER_ID, "NB");

  test("is logged once while both connections exist", () => {
    const { server, outbound, marks, told } = regions();
    const spoke = server.spoke("c1", C);
    server.spoke("d1", { cluster: "D" });
    const [mark] = marks();
    expect(mark).toStartWith(`RS+ $SYS $SYS.ISTHMUS.LEAFNODE.${SERVER_ID}.`);
    expect(told()).toEqual([]);
    outbound.send(`RS+ $SYS ${ofB(mark!)}`);
    expect([told(), told(), server.logged("warn", TOLD).length]).toEqual([["B"], ["B"], 1]);
    outbound.send(`RS- $SYS ${ofB(mark!)}`);
    expect(told()).toEqual([]);
    outbound.send(`RS+ $SYS ${ofB(mark!)}`);
    expect(told()).toEqual(["B"]);
    spoke.session.close("Client Closed");
    expect(told()).toEqual([]);
    expect(marks()).toEqual([mark!.replace("RS+", "RS-")]);
  });

  test("is found among hundreds of connections", () => {
    const { server, outbound, marks, told } = regions();
    for (let i = 0; i < 350; i++) server.spoke(`e${i}`);
    server.spoke("c1", C);
    outbound.send(`RS+ $SYS ${ofB(marks().at(-1)!)}`);
    for (let second = 0; second < 5; second++) server.wait(1_000);
    expect(told()).toEqual(["B"]);
  });

  test("is not reported because of clients, wildcards or the server's own subject", () => {
    const { server, outbound, marks, told } = regions();
    server.spoke("c1", C);
    const [mark] = marks();
    const subject = ofB(mark!);
    outbound.send(start("B", "$G"), `RS+ $G ${subject}`, complete("B", "$G"));
    outbound.send("RS+ $SYS $SYS.>", mark!);
    server.client().send(`SUB ${subject} 1`);
    server.client({ user: "s", pass: "s" }).send(`SUB ${subject} 1`);
    expect(told()).toEqual([]);
  });

  test("is not reported if the account does not cross, or for hubs, whose names are often equal", () => {
    const rules = { out: [], in: [], accounts: new Map([["$SYS", { out: [], in: [] }]]), accountsName: "a" };
    const closed = regions({ gateway: { rules: { others: rules, remotes: new Map() } } });
    closed.server.spoke("c1", C);
    closed.outbound.send(`RS+ $SYS ${ofB(closed.marks()[0]!)}`);
    expect(closed.told()).toEqual([]);
    const beside = regions({ leaf: { remotes: [{}] } });
    beside.server.hub("h1", C);
    expect(beside.marks()).toEqual([]);
  });
});
