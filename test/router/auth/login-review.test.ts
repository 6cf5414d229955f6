// After a reload the login of each connection is checked again with its original credentials and certificate.
// If the login would now be refused or lead to another account, the connection is closed.

import { describe, expect, test } from "bun:test";
import type { Session } from "../../../src/connection/session/session.ts";
import type { CertificateNames } from "../../../src/connection/session/transport.ts";
import type { AccountsOptions, UserOptions } from "../../../src/router/auth/options.ts";
import type { Peer } from "../../support/peer.ts";
import { TestServer } from "../../support/test-server.ts";

const GUEST: UserOptions = { user: "guest", password: "g", account: "ACC" };
const BOSS: UserOptions = { user: "boss", password: "b", account: "ACC" };
const OTHER: UserOptions = { user: "other", password: "o", account: "ACC2" };
const USERS = { users: [GUEST, BOSS, OTHER], noAuthUser: null };

function reload(server: TestServer, accounts: Partial<AccountsOptions>): void {
  const { options } = server.core;
  server.core.reconfigure({ ...options, accounts: { ...options.accounts, ...accounts } });
  server.settle();
}

const AUTH = "Authentication Failure";
const CHANGED = "Configuration Changed";

type Come = (server: TestServer) => Peer<Session>;
const asClient =
  (said: object): Come =>
  (server) =>
    server.client({ user: undefined, pass: undefined, ...said });
const asLeaf =
  (said: object): Come =>
  (server) =>
    server.spoke("edge", said);

const CASES: [string, Partial<AccountsOptions>, Partial<AccountsOptions>, Come, string | null][] = [
  [
    "a client without credentials is closed if no_auth_user is removed",
    { ...USERS, noAuthUser: "guest" },
    USERS,
    asClient({}),
    AUTH,
  ],
  [
    "a client without credentials is closed if no_auth_user has another account",
    { ...USERS, noAuthUser: "guest" },
    { ...USERS, noAuthUser: "other" },
    asClient({}),
    CHANGED,
  ],
  [
    "a client without credentials stays if no_auth_user has the same account",
    { ...USERS, noAuthUser: "guest" },
    { ...USERS, noAuthUser: "boss" },
    asClient({}),
    null,
  ],
  [
    "a client is closed if the token changes",
    { users: [], token: "one", noAuthUser: null },
    { users: [], token: "two", noAuthUser: null },
    asClient({ auth_token: "one" }),
    AUTH,
  ],
  [
    "a client without credentials is closed if users are added",
    { users: [], noAuthUser: null },
    USERS,
    asClient({}),
    AUTH,
  ],
  [
    "a client whose credentials match an added user stays",
    { users: [], noAuthUser: null },
    { ...USERS, users: [{ ...GUEST, account: "$G" }] },
    asClient({ user: "guest", pass: "g" }),
    null,
  ],
  [
    "a leaf node is closed if its user is removed",
    USERS,
    { users: [BOSS, OTHER] },
    asLeaf({ user: "guest", pass: "g" }),
    AUTH,
  ],
  [
    "a leaf node is closed if its user's password changes",
    USERS,
    { users: [{ ...GUEST, password: "h" }] },
    asLeaf({ user: "guest", pass: "g" }),
    AUTH,
  ],
  [
    "a leaf node is closed if its user moves to another account",
    USERS,
    { users: [{ ...GUEST, account: "ACC2" }] },
    asLeaf({ user: "guest", pass: "g" }),
    CHANGED,
  ],
  [
    "a leaf node stays if its user is unchanged",
    USERS,
    { users: [GUEST] },
    asLeaf({ user: "guest", pass: "g" }),
    null,
  ],
];

for (const isBound of [false, true]) {
  describe(isBound ? "with leafnodes.authorization.account" : "without leafnodes.authorization", () => {
    test.each(CASES)("%s", (_, before, after, come, ended) => {
      const authorization = isBound ? { users: [], nkey: null, account: "ACC" } : null;
      const server = new TestServer({ accounts: before, leaf: { listen: { authorization } } });
      const peer = come(server);
      expect(peer.ended).toBeNull();
      reload(server, after);
      expect(peer.ended as string | null).toBe(ended);
      expect(peer.received().includes("-ERR 'Authorization Violation'")).toBe(ended === AUTH);
      if (ended !== null) expect(server.logged("Closed after the reload: ")).toHaveLength(1);
    });
  });
}

test("new permissions apply immediately: a client stays connected, and a leaf node reconnects", () => {
  const server = new TestServer({ accounts: USERS, leaf: { listen: {} } });
  const client = server.client({ user: "guest", pass: "g" });
  const leaf = server.spoke("edge", { user: "guest", pass: "g" });
  client.received();
  const permissions = { publish: { allow: ["x"], deny: [] }, subscribe: { allow: null, deny: [] } };
  reload(server, { users: [{ ...GUEST, permissions }] });
  client.send("PUB y 1", "1");
  expect(client.received()).toEqual([`-ERR 'Permissions Violation for Publish to "y"'`]);
  expect([client.ended, leaf.ended]).toEqual([null, "Configuration Changed"]);
});

test("a client that has not logged in yet, or that is exactly at its limit of subscriptions, stays", () => {
  const bounds = (subs: number) => new Map([["ACC", { connections: -1, leafs: -1, subs, payload: -1 }]]);
  const server = new TestServer({ accounts: USERS });
  const [early, client] = [server.rawClient(), server.client({ user: "guest", pass: "g" })];
  client.send("SUB x 1", "SUB y 2");
  reload(server, { bounds: bounds(2) });
  expect([early.ended, client.ended]).toEqual([null, null]);
  reload(server, { bounds: bounds(1) });
  expect(client.received().at(-1)).toBe("-ERR 'maximum subscriptions exceeded'");
  expect(client.ended).toBe("Maximum Subscriptions Exceeded");
});

test("a client may still answer a request from before the reload", () => {
  const [publish, subscribe] = [
    { allow: [], deny: [] },
    { allow: null, deny: [] },
  ];
  const permissions = { publish, subscribe, responses: { max: 1, expiresMillis: 5_000 } };
  const server = new TestServer({ accounts: { ...USERS, users: [{ ...GUEST, permissions }, BOSS] } });
  const service = server.client({ user: "guest", pass: "g" });
  const asker = server.client({ user: "boss", pass: "b" });
  service.send("SUB svc 1");
  asker.send("SUB in 1", "PUB svc in 1", "?");
  const wider = { ...permissions, publish: { allow: ["x"], deny: [] } };
  reload(server, { users: [{ ...GUEST, permissions: wider }, BOSS] });
  service.send("PUB in 1", "!");
  expect(asker.received()).toEqual(["MSG in 1 1", "!"]);
});

test("a verified password is not hashed again, however many connections there are", () => {
  const server = new TestServer({ accounts: USERS });
  const peers = Array.from({ length: 20 }, () => server.client({ user: "guest", pass: "g" }));
  let asked = 0;
  Object.assign(server.core.environment, {
    passwordMatches: (given: string, wanted: string) => ++asked > 0 && given === wanted,
  });
  reload(server, { users: [GUEST, BOSS] });
  expect([asked, peers.every(({ ended }) => ended === null)]).toEqual([0, true]);
});

test("a connection is closed if its certificate no longer names a user", () => {
  const mallory = { user: "mallory", password: null, account: "ACC" };
  const server = new TestServer({ accounts: { users: [mallory], mapsCertificates: true, noAuthUser: null } });
  const named: CertificateNames = { hosts: ["mallory"], all: ["mallory"] };
  const client = server.rawClient();
  client.session.tlsEstablished(named, server.now);
  client.send('CONNECT {"verbose":false}', "PING");
  expect(client.received().at(-1)).toBe("PONG");
  reload(server, { users: [{ ...mallory, user: "alice" }] });
  expect(client.ended).toBe(CHANGED);
});

test("gateways are checked again too: their credentials, certificates and names", () => {
  const remotes = [{ name: "B", urls: [] }];
  const server = new TestServer({ gateway: { user: "gate", password: "one", remotes } });
  const come = (gateway: string, pass: string) => {
    const peer = server.rawInbound();
    const said = { gateway, user: "gate", pass, verbose: false, pedantic: false };
    peer.send(`CONNECT ${JSON.stringify(said)}`, "PING");
    return peer;
  };
  const change = (gateway: object): void => {
    const { options } = server.core;
    server.core.reconfigure({ ...options, gateway: { ...options.gateway!, ...gateway } });
    server.settle();
  };
  const [b, c] = [come("B", "one"), come("C", "one")];
  expect([b.ended, c.ended]).toEqual([null, null]);
  change({ rejectUnknown: true });
  expect([b.ended, c.ended]).toEqual([null, "Wrong Gateway"]);
  change({ password: "two" });
  expect(b.ended).toBe(AUTH);
  expect(come("B", "two").ended).toBeNull();
});

test("a leaf node that logged in as a leaf node user is checked against the leaf node users", () => {
  const users = [{ user: "edge", password: "e", account: "ACC" }];
  const authorization = { users, nkey: null, account: null };
  const server = new TestServer({ accounts: USERS, leaf: { listen: { authorization } } });
  const leaf = server.spoke("edge", { user: "edge", pass: "e" });
  reload(server, { users: [BOSS] });
  expect(leaf.ended).toBeNull();
});

test("a connection stays open while its password is compared with a new hash, and afterwards if it matches", async () => {
  const server = new TestServer({ accounts: USERS });
  const [right, wrong] = [
    server.client({ user: "guest", pass: "g" }),
    server.client({ user: "boss", pass: "b" }),
  ];
  Object.assign(server.core.environment, {
    passwordMatches: (given: string, wanted: string) => () => Promise.resolve(`hash of ${given}` === wanted),
  });
  reload(server, {
    users: [
      { ...GUEST, password: "hash of g" },
      { ...BOSS, password: "hash of c" },
    ],
  });
  expect([right.ended, wrong.ended]).toEqual([null, null]);
  for (let i = 0; i < 20; i++) await Promise.resolve();
  server.settle();
  expect([right.ended, wrong.ended]).toEqual([null, AUTH]);
});
