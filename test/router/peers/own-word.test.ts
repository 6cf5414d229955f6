// Every field that a peer sends about itself, and what it may change. No field may extend what the peer's
// login or the rules of its region allow.

import { describe, expect, test } from "bun:test";
import { hash6 } from "../../../src/lib/digest.ts";
import { connect } from "../../../src/protocol/connect.ts";
import { gatewayInfo } from "../../../src/protocol/documents.ts";
import { leafConnect } from "../../../src/protocol/leaf-documents.ts";
import { connectOf, infoOf, TestServer } from "../../support/test-server.ts";

/** Fields by their names in the document: what they may change, and values that an attacker would try. */
type Table = Record<string, readonly [mayChange: string, ...tries: unknown[]]>;

const LOGIN: Table = {
  user: ["the login", "boss"],
  pass: ["the login", "b"],
  auth_token: ["the login", "boss"],
  nkey: ["the login", "UBOSS"],
  jwt: ["the login", "e.e.e"],
  sig: ["the login", "AAAA"],
  account: ["nothing: refused", "ACC2", "$SYS"],
};

const CLIENT: Table = {
  ...LOGIN,
  verbose: ["whether +OK is sent", true],
  pedantic: ["whether subjects are checked", true],
  echo: ["whether it gets its own messages", false],
  headers: ["whether it sends and gets headers", false],
  no_responders: ["whether it hears that nobody answers", false],
  protocol: ["which INFO it gets", 0, 9],
  name: ["how it is listed", "boss"],
  lang: ["how it is listed", "go"],
  version: ["how it is listed", "9.9.9"],
  gateway: ["nothing: refused", "B"],
  cluster: ["nothing", "A", "B"],
};

const LEAF: Table = {
  ...LOGIN,
  version: ["whether min_version lets it in", "9.9.9"],
  server_id: ["its origin, when it has no cluster", "NB"],
  name: ["how it is listed; it replaces a leaf of its own account with the same names", "isthmus-1"],
  cluster: ["its origin: it gets nothing from leafs of the same", "B", "two"],
  headers: ["whether it gets headers", false],
  is_hub: ["which interest it is told", true],
  deny_pub: ["what it does not get", [], ["up.>"]],
  isolate: ["it is told less interest", true],
  compress_mode: ["how it is listed", "s2_fast"],
  remote_account: ["how it is listed", "$SYS", "ACC2"],
  protocol: ["whether traces name the next hop", 0, 9],
  gateway: ["nothing: refused", "B"],
  lang: ["nothing: refused", "go"],
  jetstream: ["nothing", true],
  domain: ["nothing", "hub"],
  isthmus_link: ["nothing that is not offered", 2],
};

const GATEWAY_INFO: Table = {
  server_id: ["how it is listed", "NISTHMUS"],
  server_name: ["how it is listed; refused when it is our own", "other"],
  version: ["how it is listed", "9.9.9"],
  proto: ["whether traces name the next hop", 9],
  headers: ["whether it gets headers", false],
  gateway: ["nothing: it must be the name in CONNECT, which goes with the login", "C"],
  gateway_urls: ["where we dial the cluster of that name", ["c:7222"]],
  gateway_url: ["which server of its own region counts as connected", "c:7222"],
  isthmus_tunnel: ["whether the servers of its own region are reported missing", {}],
  gateway_nrp: ["which form of mapped replies it gets", false],
  gateway_iom: ["whether it is told all interest at once", false],
  isthmus_link: ["nothing: only its CONNECT begins a resumable link", 2],
  isthmus_reports: ["whether it gets our report, within its rules", true],
  isthmus_identities: ["whether its accounts wait for a comparison, within its rules", true],
  gateway_cmd: ["nothing before the link is up", 1, 2, 3],
  gateway_cmd_payload: ["nothing before the link is up", "QUND"],
};

const cases = (table: Table) =>
  Object.entries(table).flatMap(([field, [, ...tries]]) => tries.map((value) => [field, value] as const));

/** The field names that a parser looks up. */
function read(reader: (fields: Map<string, unknown>) => unknown): string[] {
  const names = new Set<string>();
  const fields = new Map<string, unknown>();
  fields.get = (name: string) => void names.add(name);
  reader(fields);
  return [...names].filter((name) => name !== "new_account").sort();
}

test("these tests cover every field that is read from a CONNECT or a gateway's INFO", () => {
  expect(read((fields) => connect(fields, false))).toEqual(Object.keys(CLIENT).sort());
  expect(read(leafConnect)).toEqual(Object.keys(LEAF).sort());
  expect(read(gatewayInfo)).toEqual(Object.keys(GATEWAY_INFO).sort());
});

const permissions = {
  publish: { allow: ["up.>"], deny: [] },
  subscribe: { allow: ["down.>"], deny: [] },
};
const users = [
  { user: "edge", password: "e", account: "$G", permissions },
  { user: "boss", password: "b", account: "$G" },
];
const HOME = `_GR_.${hash6("A")}.dddddd.`;
const AWAY = `_GR_.${hash6("B")}.dddddd.`;
const SECRETS = ["secret", `${HOME}secret`, `${AWAY}secret`, "$SYS.secret"];

/** Which of the secret messages the watcher, region B and the peer itself received. */
function leaks(
  join: (server: TestServer) => { send(...lines: string[]): void; received(): string[] },
  verb: string,
): string {
  const server = new TestServer({ accounts: { users, noAuthUser: null } });
  const region = server.outbound("B");
  const watcher = server.client({ user: "boss", pass: "b" });
  watcher.send("SUB > 1");
  const heard: string[] = [];
  for (const subject of SECRETS) {
    const peer = join(server);
    peer.send(`${verb} ${subject} 4`, "loot");
    peer.send(verb === "PUB" ? "SUB secret 7" : "LS+ secret");
    watcher.send("PUB secret 4", "gold");
    heard.push(...peer.received());
  }
  const gold = heard.filter((line) => line === "gold");
  return [...watcher.received(), ...region.received(), ...gold]
    .filter((line) => /loot|^gold$/.test(line))
    .join();
}

/** The watcher receives its own messages. */
const OWN = SECRETS.map(() => "gold").join();

describe("permissions apply whatever the peer claims", () => {
  const login = { user: "edge", pass: "e" };

  test.each(cases(CLIENT))("a client that sends %s: %j", (field, value) => {
    const join = (server: TestServer) => server.client({ ...login, [field]: value });
    expect(leaks(join, "PUB")).toBe(OWN);
  });

  test.each(cases(LEAF))("a leaf node that sends %s: %j", (field, value) => {
    const join = (server: TestServer) => {
      const peer = server.rawLeaf();
      peer.send(connectOf("one", { ...login, [field]: value }));
      return peer;
    };
    expect(leaks(join, "LMSG")).toBe(OWN);
  });
});

test.each(cases(GATEWAY_INFO))("a region's rules apply when it sends %s: %j", (field, value) => {
  const rule = { name: "import", permission: { allow: null, deny: ["secret"] } };
  const of = { in: [rule], out: [], accounts: null, accountsName: "" };
  const server = new TestServer({ gateway: { rules: { others: null, remotes: new Map([["B", of]]) } } });
  const client = server.client();
  client.send("SUB secret 1");
  const dialer = server.rawInbound();
  dialer.send('CONNECT {"gateway":"B"}', infoOf("B", { [field]: value }));
  dialer.send("RMSG $G secret 4", "loot", `RMSG $G ${HOME}secret 4`, "loot");
  expect(client.received()).toEqual([]);
});
