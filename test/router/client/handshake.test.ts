// The handshake of a client, from the first byte to the login: client-and-auth.md §1.2–§1.4.

import { describe, expect, test } from "bun:test";
import { SERVER_ID, SERVER_NAME, TestServer, type TestServerOptions } from "../../support/test-server.ts";

/** Users of two accounts; a login without credentials is refused. */
const LOCKED: TestServerOptions = { accounts: { noAuthUser: null } };
const OPEN: TestServerOptions = { accounts: { users: [], noAuthUser: null } };
const TOKEN: TestServerOptions = { accounts: { users: [], token: "s3cr3t", noAuthUser: null } };

test("the server sends INFO first, with all fields that client libraries need", () => {
  const client = new TestServer(OPEN).rawClient();
  const raw = client.receivedRaw();
  expect(raw.startsWith("INFO {")).toBe(true);
  expect(raw.endsWith("\r\n")).toBe(true);
  expect(JSON.parse(raw.slice(5))).toEqual({
    server_id: SERVER_ID,
    server_name: SERVER_NAME,
    version: "2.15.2",
    proto: 1,
    go: "",
    host: "127.0.0.1",
    port: 4222,
    headers: true,
    max_payload: 1_048_576,
    client_id: client.session.id,
    client_ip: "10.0.0.1",
    cluster: "A",
  });
  const locked = new TestServer(LOCKED).rawClient().received()[0]!;
  expect(JSON.parse(locked.slice(5))).toMatchObject({ auth_required: true });
});

test("the INFO after the first PING says whether the account is the system account", () => {
  const server = new TestServer({ accounts: { systemAccount: "ACC" } });
  const isSystem = (user: string): unknown => {
    const client = server.client({ user, pass: user, protocol: 1 });
    client.send("PING");
    return JSON.parse(client.received().at(-1)!.slice(5)).acc_is_sys;
  };
  expect(["a", "b"].map(isSystem)).toEqual([true, undefined]);
});

test.each([
  ["no logins", OPEN, {}],
  ["no_auth_user", { accounts: { noAuthUser: "a" } }, { user: "a", pass: "a" }],
])("with %s, a client may publish without CONNECT, in the other clients' account", (_, options, login) => {
  const server = new TestServer(options);
  const [subscriber, other] = [server.client(login), server.rawClient()];
  subscriber.send("SUB foo 1");
  other.send("PUB foo 2", "hi");
  expect(subscriber.received()).toEqual(["MSG foo 1 2", "hi"]);
});

describe("CONNECT", () => {
  test("is answered by +OK if it sets verbose or omits the field", () => {
    const server = new TestServer();
    for (const [document, answer] of [
      ["{}", ["+OK"]],
      ['{"verbose":true}', ["+OK"]],
      ['{"verbose":false}', []],
      ['{"VERBOSE":false,"unknown":{"a":[1]}}', []],
    ] as const) {
      const client = server.rawClient();
      client.received();
      client.send(`CONNECT ${document}`);
      expect([document, client.received()]).toEqual([document, [...answer]]);
      expect(client.ended).toBeNull();
    }
  });

  test("a verbose client gets only -ERR for a PUB that is denied", () => {
    const publish = { allow: ["yes"], deny: [] };
    const subscribe = { allow: null, deny: [] };
    const user = { user: "v", password: "v", account: "$G", permissions: { publish, subscribe } };
    const server = new TestServer({ accounts: { users: [user], noAuthUser: null } });
    const client = server.client({ user: "v", pass: "v", verbose: true });
    client.received();
    client.send("PUB no 1", "x", "PUB yes 1", "x");
    expect(client.received()).toEqual([`-ERR 'Permissions Violation for Publish to "no"'`, "+OK"]);
  });

  test("a verbose client gets +OK for CONNECT, SUB, UNSUB and PUB, but not for PING", () => {
    const client = new TestServer().rawClient();
    client.received();
    client.send('CONNECT {"pedantic":false}', "SUB foo 1", "UNSUB 1", "PUB foo 1\r\nx", "PING", "UNSUB nope");
    expect(client.received()).toEqual(["+OK", "+OK", "+OK", "+OK", "PONG", "+OK"]);
  });

  test("the session stores name, language, version and features of the client", () => {
    const client = new TestServer().client({ name: "n", lang: "l", version: "v", echo: false });
    const { clientName, lang, version, echo, headers, noResponders } = client.session;
    expect([clientName, lang, version, echo, headers, noResponders]).toEqual([
      "n",
      "l",
      "v",
      false,
      true,
      true,
    ]);
  });

  test("with protocol 1, the first PING is answered by PONG and an INFO with the account", () => {
    const client = new TestServer().client({ protocol: 1, user: "a", pass: "a" });
    client.send("PING");
    const [pong, info] = client.received();
    expect(pong).toBe("PONG");
    expect(JSON.parse(info!.slice(5))).toMatchObject({ connect_info: true, remote_account: "ACC" });
    client.send("PING");
    expect(client.received()).toEqual(["PONG"]);
  });

  test("a second CONNECT removes all subscriptions and keeps options that it does not contain", () => {
    const client = new TestServer().client({ user: "a", pass: "a", name: "n" });
    const account = client.session.account;
    client.send("SUB foo 1", 'CONNECT {"verbose":true,"pass":"a","echo":false}', "PUB foo 1", "x");
    expect(client.received()).toEqual(["+OK", "+OK"]);
    const { account: now, echo, clientName, headers, subscriptions } = client.session;
    expect([now, echo, clientName, headers, subscriptions.size]).toEqual([account, false, "n", true, 0]);
  });

  test.each([{ user: "b", pass: "b" }, { pass: "wrong" }, { account: "ACC" }])(
    "a second CONNECT with other credentials is refused: %p",
    (other) => {
      const client = new TestServer().client({ user: "a", pass: "a" });
      client.send(`CONNECT ${JSON.stringify(other)}`, "PING");
      expect(client.received()).toEqual(["-ERR 'Authorization Violation'"]);
      expect(client.ended).toBe("Authentication Failure");
    },
  );
});

/** The first lines of a client, the -ERR that it gets, and the close reason in the monitoring. */
const REFUSALS: [string, TestServerOptions, string, string | null, string][] = [
  ["no credentials", LOCKED, "CONNECT {}", "Authorization Violation", "Authentication Failure"],
  [
    "a wrong password",
    LOCKED,
    'CONNECT {"user":"a","pass":"b"}',
    "Authorization Violation",
    "Authentication Failure",
  ],
  [
    "an unknown user",
    LOCKED,
    'CONNECT {"user":"x","pass":"-"}',
    "Authorization Violation",
    "Authentication Failure",
  ],
  [
    "a wrong password although no_auth_user is set",
    {},
    'CONNECT {"user":"a","pass":"b"}',
    "Authorization Violation",
    "Authentication Failure",
  ],
  ["a wrong token", TOKEN, 'CONNECT {"auth_token":"x"}', "Authorization Violation", "Authentication Failure"],
  ["no token", TOKEN, "CONNECT {}", "Authorization Violation", "Authentication Failure"],
  [
    "a token where users are asked for",
    LOCKED,
    'CONNECT {"auth_token":"a"}',
    "Authorization Violation",
    "Authentication Failure",
  ],
  ["an account", OPEN, 'CONNECT {"account":"ACC"}', "Authorization Violation", "Authentication Failure"],
  [
    "a new account",
    OPEN,
    'CONNECT {"new_account":true}',
    "Authorization Violation",
    "Authentication Failure",
  ],
  ["PING before CONNECT", LOCKED, "PING", "Authorization Violation", "Authentication Failure"],
  ["SUB before CONNECT", LOCKED, "SUB foo 1", "Authorization Violation", "Authentication Failure"],
  ["PUB before CONNECT", LOCKED, "PUB foo 1\r\nx", "Authorization Violation", "Authentication Failure"],
  ["a protocol of 2", OPEN, 'CONNECT {"protocol":2}', "invalid client protocol", "Protocol Violation"],
  [
    "no_responders without headers",
    OPEN,
    'CONNECT {"no_responders":true}',
    "no responders requires headers support",
    "Protocol Violation",
  ],
  ["invalid JSON", OPEN, "CONNECT {user}", null, "Protocol Violation"],
  ["JSON that is no object", OPEN, "CONNECT [1]", null, "Protocol Violation"],
  ["CONNECT without a document", OPEN, "CONNECT", null, "Protocol Violation"],
  ["a JSON bomb", OPEN, `CONNECT ${'{"a":'.repeat(2_000)}1${"}".repeat(2_000)}`, null, "Protocol Violation"],
];

for (const [what, options, line, answer, reason] of REFUSALS) {
  test(`a client is refused for ${what}: ${answer}`, () => {
    const server = new TestServer(options);
    const client = server.rawClient();
    client.received();
    client.send(line);
    const heard = client.received().filter((text) => text !== "+OK");
    expect([heard, client.ended]).toEqual([
      answer === null ? [] : [`-ERR '${answer}'`],
      reason as typeof client.ended,
    ]);
    expect(server.core.clients.all.size).toBe(0);
    expect(server.core.past.recent.toArray().at(-1)!.reason).toBe(reason as never);
  });
}

describe("the account and user of a client after login", () => {
  test.each([
    ["a user of one account", LOCKED, { user: "a", pass: "a" }, "ACC", "a"],
    ["a user of another", LOCKED, { user: "b", pass: "b" }, "ACC2", "b"],
    ["a user of the system account", LOCKED, { user: "s", pass: "s" }, "$SYS", "s"],
    ["no credentials, if no users are configured", OPEN, {}, "$G", ""],
    ["any credentials, if no users are configured", OPEN, { user: "x", pass: "y" }, "$G", ""],
    ["no_auth_user without credentials", {}, {}, "$G", "g"],
    ["a user beside no_auth_user", {}, { user: "a", pass: "a" }, "ACC", "a"],
    ["the holder of the token", TOKEN, { auth_token: "s3cr3t" }, "$G", ""],
  ])("%s", (_what, options, credentials, account, user) => {
    const server = new TestServer(options);
    const client = server.client(credentials);
    expect(client.ended).toBeNull();
    expect([server.core.accounts.text(client.session.account), client.session.user]).toEqual([account, user]);
  });
});

describe("timeouts", () => {
  test("a client that does not log in within the auth timeout is disconnected", () => {
    const server = new TestServer(LOCKED);
    const client = server.rawClient();
    client.received();
    server.wait(1_999);
    expect(client.ended).toBeNull();
    server.wait(1);
    expect(client.received()).toEqual(["-ERR 'Authentication Timeout'"]);
    expect(client.ended).toBe("Authentication Timeout");
  });

  test("a client is pinged after two seconds, then every interval, and is stale after ping_max", () => {
    const server = new TestServer({ client: { pingMillis: 10_000, pingMax: 2 } });
    const client = server.client();
    client.answersPings = false;
    const pings: number[] = [];
    for (let at = 100; at <= 21_900; at += 100) {
      server.wait(100);
      if (client.received().includes("PING")) pings.push(at);
    }
    expect(pings).toEqual([2_000, 12_000]);
    expect(client.ended).toBeNull();
    server.wait(100);
    expect(client.received()).toEqual(["-ERR 'Stale Connection'"]);
    expect(client.ended).toBe("Stale Connection");
    expect(server.core.past.staleConnections.clients).toBe(1);
  });

  test("a client that answers PING stays connected", () => {
    const server = new TestServer({ client: { pingMillis: 10_000, pingMax: 2 } });
    const client = server.client();
    server.wait(3_600_000);
    expect(client.ended).toBeNull();
  });
});

test("passwords and tokens are never logged, whatever invalid input contains them", () => {
  const secrets = ["hunter2", "s3cr3t"];
  for (const options of [LOCKED, OPEN, TOKEN]) {
    const server = new TestServer(options);
    for (const secret of secrets) {
      for (const line of [
        `CONNECT {"user":"a","pass":"${secret}"}`,
        `CONNECT {"pass":"${secret}","user":a}`,
        `connect {"auth_token":"${secret}",}`,
        `CONNECT {"pass":"${secret}","x":"${"y".repeat(20_000)}"}`,
        `CONNECT {"pass":"${secret}","account":"X"}`,
        `CONNECT {"pass":"${secret}","gateway":"B"}`,
        `CONNECT  \t{"pass":"${secret}"`,
      ]) {
        server.rawClient().send(line);
      }
    }
    expect(server.log.length).toBeGreaterThan(5);
    for (const secret of secrets) expect(server.logged(secret)).toEqual([]);
  }
});

test("a refused login is logged with the user's name and the address", () => {
  const server = new TestServer(LOCKED);
  const client = server.rawClient();
  client.send('CONNECT {"user":"mallory","pass":"x"}');
  expect(server.logged("authentication error", "mallory", client.session.name)).toHaveLength(1);
});

test("a connection over max_connections gets -ERR and is closed; later ones are accepted if there is room", () => {
  const server = new TestServer({ maxConnections: 2 });
  const [one, two] = [server.client(), server.client()];
  const third = server.rawClient();
  expect(third.received().at(-1)).toBe("-ERR 'maximum connections exceeded'");
  expect(third.ended).toBe("Maximum Connections Exceeded");
  one.send("PING");
  expect([one.received(), two.ended]).toEqual([["PONG"], null]);
  two.disconnect();
  expect(server.client().ended).toBeNull();
});

test("the handshake gives the same result however it is split into chunks", () => {
  const client = new TestServer(LOCKED).rawClient();
  client.received();
  const all =
    'CONNECT {"user":"a","pass":"a","verbose":false,"pedantic":false}\r\nSUB foo 1\r\nPUB foo 2\r\nhi\r\nPING\r\n';
  for (const byte of Buffer.from(all)) client.sendRaw(Uint8Array.of(byte));
  expect(client.received()).toEqual(["MSG foo 1 2", "hi", "PONG"]);
});
