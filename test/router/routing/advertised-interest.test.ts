// The server advertises the right interest to regions when accounts, connections and rules change at the same
// time.

import { expect, test } from "bun:test";
import type { CoreOptions } from "../../../src/server/options.ts";
import { complete, infoOf, readable, start, TestServer } from "../../support/test-server.ts";

function accounts(server: TestServer, names: readonly string[]): void {
  const { options } = server.core;
  const changed: CoreOptions = {
    ...options,
    accounts: {
      ...options.accounts,
      names,
      users: names.map((account) => ({ user: account, password: "p", account })),
    },
  };
  server.core.reconfigure(changed);
  server.settle();
}

test("an account that was removed and added again gets its messages from regions", () => {
  const server = new TestServer();
  accounts(server, ["$G", "ACC"]);
  const remote = server.inbound("B");
  expect(readable(remote.received())).toContain("complete ACC");
  accounts(server, ["$G"]);
  // A message that was on its way.
  remote.send("RMSG ACC x 1", "!");
  // After A-, a region ignores interest until there is a new list, which an account gets once.
  expect(remote.received()).not.toContain("A- ACC");
  accounts(server, ["$G", "ACC"]);
  server.client({ user: "ACC", pass: "p" }).send("SUB x 1");
  expect(readable(remote.received())).toEqual(["RS+ ACC x"]);
});

test("a region gets the queue groups of an account that is added after it connected", () => {
  const server = new TestServer({ route: {} });
  accounts(server, ["$G"]);
  const route = server.route("n2");
  route.send("RS+ NEW work q 1", "RS+ NEW plain");
  const remote = server.inbound("B");
  remote.received();
  accounts(server, ["$G", "NEW"]);
  const advertised = readable(remote.received());
  expect(advertised).toContain("RS+ NEW plain");
  expect(advertised).toContain("RS+ NEW work q 1");
});

test("in optimistic mode, a subscriber gets a subject that is denied to another with the same wildcard", () => {
  const server = new TestServer({
    accounts: {
      names: ["$G"],
      noAuthUser: null,
      users: [
        { user: "all", password: "p", account: "$G" },
        {
          user: "some",
          password: "p",
          account: "$G",
          permissions: { publish: { allow: null, deny: [] }, subscribe: { allow: null, deny: ["a.secret"] } },
        },
      ],
    },
  });
  const remote = server.inbound("B", { gateway_iom: false, version: "2.8.4" });
  server.client({ user: "some", pass: "p" }).send("SUB a.* 1");
  remote.received();
  remote.send("RMSG $G a.secret 1", "!");
  // An RS- would stay when the next client subscribes, because the region has interest in a.* already.
  expect(remote.received()).toEqual([]);
  const all = server.client({ user: "all", pass: "p" });
  all.send("SUB a.* 1");
  expect(remote.received()).toEqual([]);
});

test("in optimistic mode, a client that reconnects before its old subscriptions are removed gets messages", () => {
  const server = new TestServer();
  const remote = server.inbound("B", { gateway_iom: false, version: "2.8.4" });
  const first = server.client();
  for (let i = 0; i < 1_000; i++) first.send(`SUB s.${i} ${i + 1}`);
  remote.received();
  first.disconnect();
  expect(server.core.cleanup.isIdle).toBe(false);
  remote.send("RMSG $G s.999 1", "!", "RMSG $G s.0 1", "!");
  const refused = remote.received();
  server.client().send("SUB s.999 1", "SUB s.0 2");
  while (server.core.cleanup.step());
  // Whatever was refused is wanted again.
  expect(
    remote
      .received()
      .map((line) => line.replace("RS+", "RS-"))
      .sort(),
  ).toEqual(refused.sort());
});

const CROSSES = { in: [], out: [] };

test("reloaded rules apply to a region that was about to log in", () => {
  const server = new TestServer();
  const remote = server.rawInbound();
  const { options } = server.core;
  const deny = { name: "r", permission: { allow: null, deny: ["secret"] } };
  const rules = { in: [deny], out: [], accounts: null, accountsName: "" };
  server.core.reconfigure({
    ...options,
    gateway: { ...options.gateway!, rules: { others: null, remotes: new Map([["B", rules]]) } },
  });
  server.settle();
  const client = server.client();
  client.send("SUB secret 1");
  remote.send(`CONNECT ${JSON.stringify({ gateway: "B" })}`, infoOf("B"), "RMSG $G secret 1", "!");
  expect([client.received(), remote.ended]).toEqual([[], null]);
});

test("a new account does not inherit the rules of a removed account whose id it reuses", () => {
  const accountsThatCross = new Map([["NEW", CROSSES]]);
  const others = { ...CROSSES, accounts: accountsThatCross, accountsName: "accounts" };
  const server = new TestServer({ route: {}, gateway: { rules: { others, remotes: new Map() } } });
  accounts(server, ["$G"]);
  const remote = server.inbound("B");
  const route = server.route("n2");
  route.send("RS+ GONE x");
  route.disconnect();
  while (server.core.cleanup.step());
  remote.received();
  accounts(server, ["$G", "NEW"]);
  expect(readable(remote.received())).toEqual(["start NEW", "complete NEW"]);
});

test("a region that connects gets no queue groups of a leaf node that is disconnected", () => {
  const server = new TestServer();
  const spoke = server.spoke("L");
  spoke.send("LS+ work q 1");
  // What DisconnectedQueues does after a second without a connection.
  for (const row of spoke.session.rows) server.core.interest.changeWeight(row, 0);
  const remote = server.inbound("B");
  expect(readable(remote.received())).not.toContain("RS+ $G work q 1");
});

test("a closed client's interest is withdrawn before a disconnected region's interest is removed", () => {
  const server = new TestServer();
  const region = server.outbound("B");
  const lines = Array.from({ length: 5_000 }, (_, i) => `RS+ $G far.${i}`);
  region.send(start("B", "$G"), ...lines, complete("B", "$G"));
  const other = server.inbound("C");
  const client = server.client();
  client.send("SUB work q 1");
  other.received();
  region.disconnect();
  client.disconnect();
  server.core.cleanup.step();
  expect(server.core.cleanup.isIdle).toBe(false);
  expect(other.received()).toContain("RS- $G work q");
});
