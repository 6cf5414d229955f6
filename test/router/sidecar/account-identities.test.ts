// What a sidecar does with the identities that regions and its peer send, also with false ones.

import { expect, test } from "bun:test";
import { createUser } from "@nats-io/nkeys";
import type { RemoteRuleOptions } from "../../../src/access/border/rules.ts";
import { problemsOf } from "../../../src/monitoring/status/problems/problems.ts";
import { IDENTITIES_FIELD, IDENTITY_FIELD } from "../../../src/protocol/account-identity.ts";
import { REPORTS_FIELD } from "../../../src/protocol/report.ts";
import { complete, leafInfoOf, readable, start, TestServer, url } from "../../support/test-server.ts";

const [RIGHT, WRONG] = ["R", "W"].map((letter) => `A${letter.repeat(55)}`) as [string, string];
const seed = new TextDecoder().decode(createUser().getSeed());

/** The region `us` may exchange only some subjects of ACC. */
const ALLOW = [{ name: "rule", permission: { allow: ["public.>"], deny: [] } }];
const UNTRUSTED: RemoteRuleOptions = {
  in: [],
  out: [],
  accounts: new Map([["ACC", { in: ALLOW, out: ALLOW }]]),
  accountsName: "accounts",
};

const says = (account: unknown, identity: unknown): string =>
  `INFO ${JSON.stringify({ [IDENTITY_FIELD]: [account, identity] })}`;

/** The server `A/1`, with a credentials file for each account. */
function sidecar(names = ["ACC", "ACC2"]) {
  const credentials = { jwt: "a.b.c", seed, clusterAccount: RIGHT, expiresAt: Infinity, payloadMax: -1 };
  const server = new TestServer({
    accounts: { names: [...new Set(["$G", "ACC", "ACC2", ...names])] },
    gateway: {
      identity: { ...new TestServer().core.gateways!.options.identity, gateway: "A/1" },
      remotes: [{ name: "A/2", urls: [url("a2")] }],
      sameOperator: { others: true, remotes: new Map([["foreign", false]]) },
      rules: { others: null, remotes: new Map([["us", UNTRUSTED]]) },
    },
    leaf: {
      remotes: names.map((account) => ({ account, credentials, credentialsFile: `${account}.creds` })),
    },
  });
  server.core.start(server.now);
  const client = server.client({ user: "a", pass: "a" });
  client.send("SUB public.a 1");
  const logIn = (key: string) => {
    const hub = server.rawHub();
    hub.send(leafInfoOf("hub"), leafInfoOf("hub", { connect_info: true, remote_account: key }));
    return hub.session;
  };
  const connect = (name: string) => {
    const outbound = server.rawOutbound(name);
    outbound.send(
      `INFO ${JSON.stringify({ gateway: name, gateway_iom: true, [REPORTS_FIELD]: true })}`,
      "PING",
    );
    const inbound = server.inbound(name, { [IDENTITIES_FIELD]: true });
    const told = () => outbound.received().filter((line) => line.includes(`"${IDENTITY_FIELD}"`));
    /** Whether our interest in ACC was sent since the last call, and whether a message of ACC arrives. */
    const crosses = () => {
      const hasInterest = inbound.received().includes("RS+ ACC public.a");
      inbound.send("RMSG ACC public.a 0", "");
      return [hasInterest, client.received().length > 0];
    };
    return { outbound, inbound, told, crosses };
  };
  const differing = () => problemsOf(server.core).filter(({ kind }) => kind === "account differs");
  return { server, logIn, connect, differing };
}

test("an account does not cross until both regions' identities for it are known, in either order", () => {
  const { logIn, connect } = sidecar();
  const [early, late] = [connect("B"), connect("C")];
  early.inbound.send(says("ACC", RIGHT));
  expect(early.crosses()).toEqual([false, false]);
  logIn(RIGHT);
  expect(early.crosses()).toEqual([true, true]);
  late.inbound.send(says("ACC", "unknown"));
  expect(late.crosses()).toEqual([false, false]);
  late.inbound.send(says("ACC", RIGHT));
  expect(late.crosses()).toEqual([true, true]);
});

test("once the account is open, a denied message is counted under the rule that denies it", () => {
  const { server, logIn, connect } = sidecar();
  logIn(RIGHT);
  const { inbound } = connect("us");
  inbound.send(says("ACC", RIGHT), "RMSG ACC secret 0", "");
  const { ruleHits } = inbound.session.accounts.state(server.core.accounts.idOf("ACC"));
  expect([...ruleHits.byRule()]).toEqual([["rule", 1]]);
});

test("an account is matched by name if it has no key or belongs to another operator", () => {
  const { logIn, connect } = sidecar();
  logIn(RIGHT);
  const [passwords, foreign] = [connect("B"), connect("foreign")];
  passwords.inbound.send(says("ACC", "none"));
  foreign.inbound.send(says("ACC", WRONG));
  expect([...passwords.crosses(), ...foreign.crosses()]).toEqual([true, true, true, true]);
  expect(foreign.told()).toEqual([]);
});

test("a region that sends a false identity blocks the account only on its own link", () => {
  const { logIn, connect, differing } = sidecar();
  const hub = logIn(RIGHT);
  const [honest, peer, liar] = [connect("B"), connect("A/2"), connect("us")];
  for (const { inbound } of [honest, peer]) inbound.send(says("ACC", RIGHT));
  liar.inbound.send(says("ACC", WRONG), says("ACC", 7), says(null, RIGHT), says("ACC", "\u001b"));
  expect([hub.closing, liar.crosses(), honest.crosses()]).toEqual([null, [false, false], [true, true]]);
  expect(differing().map(({ reason }) => reason)).toEqual([
    `ACC.creds belongs to account ${RIGHT}, but ACC is ${WRONG} at us; B agrees with this server, so the file of us is wrong`,
  ]);
  liar.inbound.send(says("ACC", RIGHT), says("ACC", WRONG));
  expect([liar.inbound.session.closing, honest.inbound.session.closing]).toEqual(["Account Mismatch", null]);
});

test("a region learns nothing about accounts that do not cross to it, whatever it claims about them", () => {
  const { server, logIn, connect, differing } = sidecar();
  const { inbound, told } = connect("us");
  logIn(RIGHT);
  logIn(RIGHT);
  expect(told()).toEqual([says("ACC", "unknown"), says("ACC", RIGHT)]);
  inbound.received();
  inbound.send(says("ACC2", RIGHT), says("ACC2", WRONG), says("INVENTED", RIGHT));
  expect([told(), inbound.received(), differing()]).toEqual([[], [], []]);
  expect(server.core.gateways!.identities.isAt("us", "INVENTED")).toBe(false);
});

test.each([
  ["B", "us", "open"],
  ["us", "B", "Account Mismatch"],
  ["us", "foreign", "Account Mismatch"],
  ["B", "C", "Account Mismatch"],
])("if %s agrees with this server and %s with its peer, the login is: %s", (ours, theirs, closing) => {
  const { logIn, connect } = sidecar();
  const hub = logIn(RIGHT);
  connect(ours).inbound.send(says("ACC", RIGHT));
  connect(theirs).inbound.send(says("ACC", WRONG));
  connect("A/2").inbound.send(says("ACC", WRONG));
  expect<string>(hub.closing ?? "open").toBe(closing);
});

test("the peer's identity for an account outlasts its connection, until the peer removes the account", () => {
  const { server, logIn, connect } = sidecar(["ACC"]);
  const { inbound } = connect("A/2");
  inbound.send(says("ACC", RIGHT));
  inbound.session.close("Client Closed");
  server.settle();
  const again = server.inbound("A/2", { [IDENTITIES_FIELD]: true });
  again.send(says("ACC", "unknown"));
  expect(logIn(WRONG).closing).toBe("Account Mismatch");
  again.send(says("ACC", "removed"));
  server.wait(1_500);
  expect(logIn(WRONG).closing).toBeNull();
});

test("a new tenant inherits no interest from the old tenant, even from a link that is down", () => {
  const { server, logIn, connect } = sidecar(["ACC"]);
  logIn(RIGHT).close("Client Closed");
  server.wait(1_500);
  const [interested, cut, without] = [connect("B"), connect("C"), connect("D")];
  interested.outbound.send(start("B", "ACC"), "RS+ ACC secret", complete("B", "ACC"));
  Object.defineProperty(cut.outbound.session, "disconnectedAt", { value: server.now });
  logIn(WRONG);
  const closings = [interested, cut, without].map(({ outbound }) => outbound.session.closing);
  expect(closings).toEqual(["Account Mismatch", "Account Mismatch", null]);
});

test("a new tenant sends no interest on a connection that was opened for the old one", () => {
  const { server, logIn, connect } = sidecar(["ACC"]);
  logIn(RIGHT).close("Client Closed");
  server.wait(1_500);
  const { inbound } = connect("B");
  inbound.send(says("ACC", RIGHT), says("ACC", "removed"));
  expect(inbound.session.closing).toBeNull();
  logIn(WRONG);
  expect(inbound.session.closing).toBe("Account Mismatch");
});

test("an account that returns does not cross to a region that has given its name to a new tenant", () => {
  const { server, logIn, connect } = sidecar(["ACC"]);
  logIn(RIGHT);
  const { inbound } = connect("B");
  inbound.send(says("ACC", RIGHT));
  const { options } = server.core;
  const accounts = { ...options.accounts, names: ["$G"], users: [] };
  server.core.reconfigure({ ...options, accounts, leaf: { ...options.leaf!, remotes: [] } });
  server.settle();
  inbound.send(says("ACC", "removed"), says("ACC", WRONG));
  server.core.reconfigure(options);
  server.wait(1_500);
  logIn(RIGHT);
  expect(inbound.session.closing).toBe("Account Mismatch");
});

test.each([
  ["B", "us", true],
  ["us", "foreign", true],
  ["us", "B", false],
  ["B", "C", false],
])("if %s has the new key and %s the old one, a file may change its tenant: %p", (withNew, withOld, may) => {
  const { server, logIn, connect } = sidecar();
  logIn(WRONG);
  connect(withNew).inbound.send(says("ACC", RIGHT));
  connect(withOld).inbound.send(says("ACC", WRONG));
  expect(server.core.gateways!.identities.isExpected("ACC", RIGHT)).toBe(may);
});

test("a login with a corrected credentials file takes effect before the options are reloaded", () => {
  const { server, logIn } = sidecar(["ACC"]);
  const { remote } = server.leafDials[0]!;
  const credentials = { ...remote.options.credentials!, clusterAccount: WRONG };
  remote.options = { ...remote.options, credentials };
  logIn(WRONG);
  expect<string | null>(server.core.gateways!.identities.keyOf("ACC")).toBe(WRONG);
});

test("of 1,000 accounts, only the one that differs stays closed, and each takes a few lines", () => {
  const names = Array.from({ length: 1_000 }, (_, at) => `T${at}`);
  const { logIn, connect, differing } = sidecar(names);
  const { inbound, told } = connect("B");
  inbound.send(...names.map((name) => says(name, name === "T7" ? WRONG : RIGHT)));
  for (const _ of names) logIn(RIGHT);
  expect(readable(inbound.received()).filter((line) => line.startsWith("complete T"))).toHaveLength(999);
  expect(told().filter((line) => line.includes('["T'))).toHaveLength(3_000);
  expect(differing().map(({ account }) => account)).toEqual(["T7"]);
});
