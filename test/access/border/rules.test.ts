// Rules for what may cross to and from other regions: denied interest is never sent, and denied messages are
// counted per rule.

import { describe, expect, test } from "bun:test";
import type {
  DirectionRules,
  GatewayRuleOptions,
  RemoteRuleOptions,
} from "../../../src/access/border/rules.ts";
import { hash6 } from "../../../src/lib/digest.ts";
import { complete, MAPPED, readable, start, TestServer } from "../../support/test-server.ts";

const rule = (name: string, allow: string[] | null, deny: string[] = []) => ({
  name,
  permission: { allow, deny },
});

function remote(
  more: Partial<DirectionRules>,
  accounts: Record<string, Partial<DirectionRules>> | null = null,
): RemoteRuleOptions {
  const filled = (of: Partial<DirectionRules>): DirectionRules => ({ in: [], out: [], ...of });
  const map = accounts && new Map(Object.entries(accounts).map(([name, of]) => [name, filled(of)]));
  return { ...filled(more), accounts: map, accountsName: "gateways[B].accounts" };
}

const ruleOptions = (b: RemoteRuleOptions, others: RemoteRuleOptions | null = null): GatewayRuleOptions => ({
  others,
  remotes: new Map([["B", b]]),
});

function serverOf(b: RemoteRuleOptions, others: RemoteRuleOptions | null = null): TestServer {
  return new TestServer({ gateway: { rules: ruleOptions(b, others) } });
}

/** A remote with interest in these subjects of an account. */
function wanting(server: TestServer, name: string, account: string, ...subjects: string[]) {
  const peer = server.outbound(name);
  peer.send(
    start(name, account),
    ...subjects.map((each) => `RS+ ${account} ${each}`),
    complete(name, account),
  );
  return peer;
}

const state = (server: TestServer, name: string) => {
  server.core.forwarder.flushCounters();
  const session = server.core.outbounds.find(({ gateway }) => gateway === name)!;
  return [...session.accounts.values()][0]!;
};

test("an export rule lets only its subjects of account ACC out, and counts dropped messages", () => {
  const server = serverOf(remote({}, { ACC: { out: [rule("accounts.ACC.export", ["orders.>"])] } }));
  const peer = wanting(server, "B", "ACC", ">");
  const client = server.client({ user: "a", pass: "a" });
  client.send("PUB orders.eu.1 1", "x", "PUB secret 1", "y", "PUB secret 1", "z");
  expect(peer.received()).toEqual(["RMSG ACC orders.eu.1 1", "x"]);
  const { messages, wireBytes, ruleHits } = state(server, "B");
  expect([messages, wireBytes]).toEqual([1, "RMSG ACC orders.eu.1 1\r\nx\r\n".length]);
  expect([ruleHits.total, ruleHits.last]).toEqual([2, "accounts.ACC.export"]);
});

test("messages are counted for the rule that dropped them, and rules without any are listed too", () => {
  const rules = [rule("first", null, ["a.>"]), rule("second", null, ["b.>"]), rule("third", null, ["c.>"])];
  const server = serverOf(remote({ out: rules, in: rules }));
  const peer = wanting(server, "B", "$G", ">");
  const client = server.client();
  client.send("PUB a.1 1", "x", "PUB b.1 1", "x", "PUB a.1 1", "x", "PUB d 1", "x");
  expect(peer.received()).toEqual(["RMSG $G d 1", "x"]);
  const counts = { first: 2, second: 1, third: 0 };
  expect(Object.fromEntries(state(server, "B").ruleHits.byRule())).toEqual(counts);
  const dialer = server.inbound("B");
  dialer.send("RMSG $G a.1 1", "x", "RMSG $G b.1 1", "x", "RMSG $G a.2 1", "x");
  const [account] = [...[...server.core.inbounds][0]!.accounts.values()];
  expect(Object.fromEntries(account!.ruleHits.byRule())).toEqual(counts);
});

test("if a remote lists accounts, no other account crosses in either direction", () => {
  const server = serverOf(remote({}, { ACC: {} }));
  const peer = wanting(server, "B", "$G", ">");
  const client = server.client();
  client.send("SUB here 1", "PUB there 1", "x");
  expect(peer.received()).toEqual([]);
  const { ruleHits, deniedInterest } = state(server, "B");
  expect([ruleHits.total, ruleHits.last, deniedInterest]).toEqual([1, "gateways[B].accounts", 1]);
  const dialer = server.inbound("B");
  expect(readable(dialer.received()).filter((line) => line.startsWith("RS+"))).toEqual([]);
  dialer.send("RMSG $G here 1", "!");
  client.received();
  expect(client.received()).toEqual([]);
});

test("interest that a rule denies is not sent, neither in a list nor as a change", () => {
  const server = serverOf(remote({ in: [rule("import", ["a.>", "b"], ["a.secret"])] }));
  const client = server.client();
  client.send("SUB a.1 1", "SUB c 2", "SUB a.secret 3", "SUB a.* q 4");
  const dialer = server.inbound("B");
  const advertised = () => readable(dialer.received()).filter((line) => /^RS. \S+ [^_]/.test(line));
  expect(advertised().sort()).toEqual(["RS+ $G a.* q 1", "RS+ $G a.1"]);
  client.send("SUB b 5", "SUB d 6", "UNSUB 2", "UNSUB 5");
  expect(advertised()).toEqual(["RS+ $G b", "RS- $G b"]);
});

test("an incoming message that a rule denies is dropped, counted, and answered by RS-", () => {
  const server = serverOf(remote({ in: [rule("gateways[B].import", null, ["secret.>"])] }));
  const client = server.client();
  client.send("SUB > 1");
  const dialer = server.inbound("B");
  dialer.received();
  dialer.send("RMSG $G secret.1 1", "x", "RMSG $G open 1", "y");
  expect(client.received()).toEqual(["MSG open 1 1", "y"]);
  const [account] = [...[...server.core.inbounds][0]!.accounts.values()];
  const { messages, wireBytes, ruleHits } = account!;
  expect([messages, wireBytes]).toEqual([1, "RMSG $G open 1\r\ny\r\n".length]);
  expect([ruleHits.total, ruleHits.last]).toEqual([1, "gateways[B].import"]);
});

test("responses return to the requester, unless a rule denies inboxes", () => {
  for (const deny of [[], ["_INBOX.>"]]) {
    const server = serverOf(
      remote({ out: [rule("export", ["svc"], deny)], in: [rule("import", ["svc"], deny)] }),
    );
    const peer = wanting(server, "B", "$G", "svc");
    const dialer = server.inbound("B");
    const client = server.client();
    client.send("SUB _INBOX.x.* 1", "PUB svc _INBOX.x.1 1", "?");
    const [line = ""] = peer.received();
    expect(line).toStartWith(`RMSG $G svc ${MAPPED}`);
    client.received();
    dialer.send(`RMSG $G ${line.split(" ")[3]} 1`, "!");
    expect(client.received()).toEqual(deny.length === 0 ? ["MSG _INBOX.x.1 1 1", "!"] : []);
  }
});

test("a routed reply cannot bring in a subject that an import rule denies", () => {
  const server = serverOf(remote({ in: [rule("import", ["svc"])] }));
  const client = server.client();
  client.send("SUB secret 1");
  const dialer = server.inbound("B");
  dialer.send(`RMSG $G ${MAPPED}dddddd.secret 1`, "!");
  client.received();
  expect(client.received()).toEqual([]);
});

test("remotes without their own rules use the default rules, also remotes learned by gossip", () => {
  const server = serverOf(remote({}), remote({ out: [rule("gateways[*]", ["open"])] }));
  const b = wanting(server, "B", "$G", ">");
  const c = wanting(server, "C", "$G", ">");
  server.client().send("PUB open 1", "1", "PUB closed 1", "2");
  expect(b.received()).toEqual(["RMSG $G open 1", "1", "RMSG $G closed 1", "2"]);
  expect(c.received()).toEqual(["RMSG $G open 1", "1"]);
});

test("leaf nodes do not receive interest in subjects that a rule denies", () => {
  const server = serverOf(remote({ out: [rule("export", ["open.>"])] }));
  const spoke = server.spoke("edge");
  wanting(server, "B", "$G", "open.1", "closed.1");
  expect(spoke.received().filter((line) => line.startsWith("LS"))).toEqual(["LS+ open.1"]);
});

describe("a routed reply cannot carry a denied subject to another region", () => {
  const TO_B = `_GR_.${hash6("B")}.dddddd.`;
  const rules = [
    ["deny", rule("export", null, ["secret.>"])],
    ["allow", rule("export", ["orders.>"])],
  ] as const;
  const refused = (server: TestServer) => state(server, "B").ruleHits.total;

  test.each(rules)("if a region uses the subject as its reply subject (%s)", (_, out) => {
    for (const express of [false, true]) {
      const server = new TestServer({
        gateway: { rules: ruleOptions(remote({ out: [out] })) },
        fastPath: express,
      });
      const peer = wanting(server, "B", "$G", "secret.plan", "_INBOX.>");
      const [service, watcher] = [server.client(), server.client()];
      service.send("SUB orders.new 1");
      watcher.send("SUB secret.plan 1");
      server.inbound("B").send(`RMSG $G orders.new ${TO_B}secret.plan 1`, "?");
      expect(service.received()).toEqual(["MSG orders.new 1 secret.plan 1", "?"]);
      for (let i = 0; i < 10; i++) service.send("PUB secret.plan 1", "!");
      expect(peer.received()).toEqual([]);
      // In its own region it is a message like any other.
      expect(watcher.received().filter((line) => line === "MSG secret.plan 1 1")).toHaveLength(10);
      expect(refused(server)).toBe(10);
    }
  });

  test.each(rules)("if a leaf node invents the routed reply (%s)", (_, out) => {
    const server = serverOf(remote({ out: [out] }));
    const peer = wanting(server, "B", "$G", "secret.plan");
    server.spoke("edge").send(`LMSG ${TO_B}secret.plan 1`, "!", `LMSG ${TO_B}${TO_B}secret.plan 1`, "!");
    expect([peer.received(), refused(server)]).toEqual([[], 2]);
  });

  test.each(rules)("but real responses cross (%s)", (_, out) => {
    const server = serverOf(remote({ out: [out] }));
    const peer = wanting(server, "B", "$G", "x");
    const [service, spoke, dialer] = [server.client(), server.spoke("edge"), server.inbound("B")];
    service.send("SUB orders.new 1");
    spoke.send("LS+ orders.old");
    dialer.send(`RMSG $G orders.new ${TO_B}_INBOX.a.b 1`, "?", `RMSG $G orders.old ${TO_B}_INBOX.c 1`, "?");
    service.send(`PUB ${service.received()[0]!.split(" ")[3]} 1`, "!");
    spoke.send(`LMSG ${spoke.received().at(-2)!.split(" ")[2]} 1`, "!");
    expect(peer.received()).toEqual([`RMSG $G ${TO_B}_INBOX.a.b 1`, "!", `RMSG $G ${TO_B}_INBOX.c 1`, "!"]);
  });

  test("if the account does not cross at all", () => {
    const server = serverOf(remote({}, { ACC: {} }));
    const peer = wanting(server, "B", "$G", ">");
    server.spoke("edge").send(`LMSG ${TO_B}_INBOX.a 1`, "!");
    expect([peer.received(), refused(server)]).toEqual([[], 1]);
  });
});

test.each([
  [{ ACC: {} }, "$SYS"],
  [{ ACC: {}, ACC2: {} }, "ACC2"],
])("with the accounts %j, a region in optimistic mode is asked for interest in %s", (accounts, system) => {
  const gateway = { rules: ruleOptions(remote({}, accounts)) };
  const server = new TestServer({ gateway, accounts: { systemAccount: "ACC2" }, leaf: {} });
  const old = server.outbound("B", { gateway_iom: false });
  server.spoke("edge", { user: "a", pass: "a" });
  expect(old.received()[0]).toStartWith(`RMSG ${system} $SYS.ACCOUNT.ACC.LEAFNODE.CONNECT `);
});

test("a region does not receive the names of accounts that do not cross to it", () => {
  for (const gateway_iom of [true, false]) {
    const server = serverOf(remote({}, { ACC: {} }));
    const client = server.client({ user: "b", pass: "b" });
    client.send("SUB plan 1", "SUB plan group 2", "SUB $LDS.x 3");
    const old = server.outbound("B", { gateway_iom });
    const dialer = server.inbound("B", { gateway_iom });
    client.send("SUB more 4", "SUB more group 5", "UNSUB 1");
    server.spoke("edge", { user: "b", pass: "b" });
    const heard = readable([...dialer.received(), ...old.received()]).join();
    expect(heard).not.toContain("ACC2");
    // A peer that names the account first gets the same answer as for an account that doesn't exist.
    dialer.send("RMSG ACC2 plan 1", "x");
    expect([client.received().filter((line) => line.startsWith("MSG")), dialer.received()]).toEqual([
      [],
      ["A- ACC2"],
    ]);
  }
});
