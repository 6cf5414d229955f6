// Valid but dangerous settings get a warning with their position and a remedy; similar harmless settings get
// none.

import { expect, test } from "bun:test";
import { isLoopback } from "../../src/config/blocks/listeners.ts";
import { formatDiagnostic, Locations } from "../../src/config/schema/diagnostic.ts";
import { of, table } from "./lint-table.ts";
import { allDiagnostics, dangers } from "./support.ts";

const USERS = "accounts: {A: {users: [{user: u, password: $2a$11$x}]}}";
const TLS = "tls: {cert_file: c, key_file: k}";

table("clear-text", [
  [
    "leafnodes: {remotes: [{url: 'nats://hub', user: u, password: p}]}",
    "1:29 leafnodes.remotes[0].url: warning: password and messages can go to the hub unencrypted; write tls",
    "leafnodes: {remotes: [{url: 'nats://hub', user: u, password: p, tls: {ca_file: c}}]}",
  ],
  [
    "leafnodes: {remotes: [{url: 'ws://token@hub'}]}",
    "1:29 leafnodes.remotes[0].url: warning: password",
    "leafnodes: {remotes: [{url: 'wss://token@hub'}, {url: 'nats://u:p@localhost'}]}",
  ],
  [
    "host: 0.0.0.0",
    "1:7 host: warning: clients send passwords and messages unencrypted on 0.0.0.0:4222; write tls",
    "host: 127.0.0.9",
  ],
  [
    "listen: '[2001:db8::1]:5222'",
    "1:9 listen: warning: clients send passwords and messages unencrypted on [2001:db8::1]:5222",
    "listen: '[::1]:5222'",
  ],
  ["host: gw.example.org", "1:7 host: warning: clients", `host: gw.example.org\n${TLS}`],
  [
    `host: h\n${TLS}\nallow_non_tls: true`,
    "3:16 allow_non_tls: warning: clients may still connect without TLS on",
    `host: localhost\n${TLS}\nallow_non_tls: true`,
  ],
  [
    "gateway: {name: a, listen: '10.0.0.1:7222'}",
    "1:28 gateway.listen: warning: gateways send",
    "gateway: {name: a, listen: 'localhost:7222'}",
  ],
  [
    "gateway: {name: a, host: h}",
    "1:26 gateway.host: warning: gateways send",
    `gateway: {name: a, host: h, ${TLS}}`,
  ],
  [
    "leafnodes: {listen: 'h:7422'}",
    "1:21 leafnodes.listen: warning: leaf nodes send",
    `leafnodes: {listen: 'h:7422', ${TLS}}`,
  ],
  [
    "leafnodes: {host: h, port: 7422}",
    "1:19 leafnodes.host: warning: leaf nodes send",
    "leafnodes: {host: '::1', port: 7422}",
  ],
  [
    "websocket: {listen: 'h:8443', no_tls: true}\nleafnodes: {listen: '127.0.0.1:7422'}",
    "1:21 websocket.listen: warning: leaf nodes over WebSocket send",
    `websocket: {listen: 'h:8443', ${TLS}}\nleafnodes: {listen: '127.0.0.1:7422'}`,
  ],
  [
    "http: 0.0.0.0:8222",
    "1:7 http: warning: monitoring is unencrypted on 0.0.0.0:8222",
    "http: 127.0.0.1:8222",
  ],
  [
    `host: h\n${TLS}\nhttp_port: 8222`,
    "3:12 http_port: warning: monitoring is unencrypted on h:8222; write",
    `host: h\n${TLS}\nhttps_port: 8222`,
  ],
]);

table("anybody", [
  [
    "host: h",
    "1:7 host: warning: clients need no credentials on h:4222; write users in accounts",
    `host: h\n${USERS}`,
  ],
  [
    "host: h\naccounts: [A]",
    "1:7 host: warning: clients need no credentials",
    "host: h\nauthorization: {token: t}",
  ],
  [
    `host: h\n${TLS}`,
    "1:7 host: warning: clients need no credentials",
    "host: h\ntls: {cert_file: c, key_file: k, verify: true}",
  ],
  [
    "gateway: {name: a, host: h}",
    "1:26 gateway.host: warning: gateways need no credentials",
    `gateway: {name: a, host: h, ${TLS}}`,
  ],
  [
    "gateway: {name: a, host: h}",
    "1:26",
    "gateway: {name: a, host: h, authorization: {user: u, password: p}}",
  ],
  [
    "leafnodes: {listen: 'h:7422'}",
    "1:21 leafnodes.listen: warning: leaf nodes need no credentials",
    `leafnodes: {listen: 'h:7422'}\n${USERS}`,
  ],
  [
    "leafnodes: {listen: 'h:7422', authorization: {timeout: 1s}}",
    "1:21 leafnodes.listen: warning: leaf nodes need no credentials",
    "leafnodes: {listen: 'h:7422', authorization: {users: [{user: u, password: p}]}}",
  ],
  [
    `host: h\nno_auth_user: u\n${USERS}`,
    "2:15 no_auth_user: warning: clients without credentials log in as u,",
    `no_auth_user: u\n${USERS}`,
  ],
  [
    `websocket: {listen: 'h:1', ${TLS}, no_auth_user: u}\nleafnodes: {port: 7422}\n${USERS}`,
    "1:76 websocket.no_auth_user: warning: clients without credentials",
    `websocket: {listen: 'localhost:1', ${TLS}, no_auth_user: u}\nleafnodes: {port: 7422}\n${USERS}`,
  ],
]);

table("unreachable", [
  [
    "client_advertise: 0.0.0.0",
    "1:19 client_advertise: warning: 0.0.0.0 is a listen address, which peers",
    "client_advertise: 10.0.0.1",
  ],
  [
    "gateway: {name: a, host: h, advertise: '[::]:7222'}",
    "1:40 gateway.advertise: warning: :: is a listen address, which peers",
    "gateway: {name: a, host: h, advertise: '[2001:db8::]:7222'}",
  ],
  [
    "gateway: {name: a, host: h, advertise: localhost}",
    "1:40 gateway.advertise: warning: localhost is the loopback address, which peers",
    "gateway: {name: a, host: localhost, advertise: localhost}",
  ],
  [
    "leafnodes: {listen: 'h:1', advertise: '127.0.0.1:7422'}",
    "1:39 leafnodes.advertise: warning: 127.0.0.1 is the loopback address, which peers",
    "leafnodes: {listen: '127.0.0.1:1', advertise: '127.0.0.1:7422'}",
  ],
  [
    "websocket: {listen: 'h:1', no_tls: true, advertise: gw.local}\nleafnodes: {port: 7422}",
    "1:53 websocket.advertise: warning: gw.local is a name that only",
    "websocket: {listen: 'h:1', no_tls: true, advertise: gw.example.org}\nleafnodes: {port: 7422}",
  ],
  [
    "client_advertise: 169.254.1.2",
    "1:19 client_advertise: warning: 169.254.1.2 is an address that only works in",
    "client_advertise: 169.253.1.2",
  ],
]);

const one = (keys: string): string => `accounts: {A: {users: [${keys}]}}`;

table("plain-password", [
  [
    `host: h\n${one("{user: u, password: p}")}`,
    "2:44 accounts.A.users[0].password: warning: a password in plain text; write its bcrypt hash",
    `host: h\n${USERS}`,
  ],
  [`host: h\n${one("{user: u, password: p}")}`, "2:44", one("{user: u, password: p}")],
  [`host: h\n${one("{user: u, password: p}")}`, "2:44", `host: h\n${one("{user: u, password: $PASSWORD}")}`],
  [
    "host: h\nauthorization: {user: u, password: p}",
    "2:36 authorization.password: warning: a password",
    "host: h\nauthorization: {user: u, password: $2b$11$x}",
  ],
  [
    // Leaf nodes log in like clients unless the leafnodes block has its own users.
    `leafnodes: {listen: 'h:1'}\n${one("{user: u, password: p}")}`,
    "2:44 accounts.A.users[0].password",
    `leafnodes: {listen: 'h:1', authorization: {user: l, password: $2a$11$x}}\n${one("{user: u, password: p}")}`,
  ],
  [
    "leafnodes: {listen: 'h:1', authorization: {users: [{user: u, password: p}]}}",
    "1:72 leafnodes.authorization.users[0].password: warning: a password",
    "leafnodes: {listen: 'localhost:1', authorization: {users: [{user: u, password: p}]}}",
  ],
  [
    // This password is not sent to a remote whose URL has a user, so it can be a hash.
    "gateway: {name: a, host: h, authorization: {user: u, password: p}, gateways: [{name: b, url: nats://u:p@b}]}",
    "1:64 gateway.authorization.password: warning: a password",
    "gateway: {name: a, host: h, authorization: {user: u, password: p}, gateways: [{name: b, url: nats://b}]}",
  ],
]);

table("shared-token", [
  [
    "host: h\nauthorization: {token: t}",
    "2:24 authorization.token: warning: all clients share one token",
    "authorization: {token: t}",
  ],
]);

const TWO = "S: {users: [{user: s, password: p}]}";

table("system-account", [
  [
    `system_account: S\naccounts: {${TWO}, A: {}}`,
    "2:24 accounts.S.users[0]: warning: all users are in the system account, S; give applications",
    `system_account: S\naccounts: {${TWO}, A: {users: [{user: u, password: p}]}}`,
  ],
  [
    `system_account: S\nno_auth_user: s\naccounts: {${TWO}, A: {users: [{user: u, password: p}]}}`,
    "2:15 no_auth_user: warning: clients without credentials are in the system account, S",
    `system_account: S\nno_auth_user: u\naccounts: {${TWO}, A: {users: [{user: u, password: p}]}}`,
  ],
  [
    "system_account: S\naccounts: [S, A]\nleafnodes: {port: 7422, authorization: {account: S}}",
    "3:50 leafnodes.authorization.account: warning: all these leaf nodes are in the system account",
    "system_account: S\naccounts: [S, A]\nleafnodes: {port: 7422, authorization: {account: A}}",
  ],
]);

table("large-payload", [
  [
    "max_payload: 9MB",
    "1:14 max_payload: warning: 9437184 bytes: messages over 8MB delay",
    "max_payload: 8MB",
  ],
]);

test("an invalid value gives an error and no warning about the same setting", () => {
  expect(of("clear-text", "host: h\ntls: 5")).toEqual([]);
  expect(of("anybody", "gateway: {name: a, host: h, authorization: {user: 5}}")).toEqual([]);
  expect(of("single-url", "leafnodes: {remotes: [{urls: [nats://h, 5]}]}")).toEqual([]);
  expect(of("clear-text", "host: 5")).toEqual([]);
});

test("warnings are reported together with errors", () => {
  expect(allDiagnostics("host: h\nprot: 1").map(({ path, severity }) => `${path} ${severity}`)).toEqual([
    "host warning",
    "host warning",
    "prot error",
  ]);
});

test("a timeout of 0 is an error", () => {
  for (const text of [
    ...["ping_interval: 0", "ping_max: 0", "authorization: {timeout: 0}", "write_deadline: 0"],
    ...["gateway: {name: a, host: h, authorization: {timeout: 0}}", "tls: {timeout: 0}"],
    ...["leafnodes: {port: 7422, authorization: {timeout: 0}}", "websocket: {handshake_timeout: 0}"],
  ]) {
    expect(
      allDiagnostics(text)
        .filter(({ severity }) => severity === "error")
        .map(formatDiagnostic),
    ).toEqual(expect.arrayContaining([expect.stringMatching(/: too small: the minimum is /)]));
  }
});

test("the same warning in a thousand locations is reported once with their number", () => {
  const users = Array.from({ length: 1_000 }, (_, at) => `{user: u${at}, password: p}`);
  const told = of("plain-password", `host: h\naccounts: {A: {users: [${users.join(", ")}]}}`);
  expect(told).toEqual([expect.stringContaining("(and in 999 more locations)")]);
  const remotes = Array.from({ length: 1_000 }, (_, at) => `{url: nats://h${at}}`);
  expect(of("single-url", `leafnodes: {remotes: [${remotes.join(", ")}]}`)).toEqual([
    expect.stringContaining("(and in 999 more locations)"),
  ]);
});

test("omitted warnings do not make a configuration invalid", () => {
  const locations = new Locations("isthmus.yaml");
  for (let at = 0; at < 300; at++) locations.onKey(["port"], "unwise", "warning");
  expect(locations.hasErrors).toBe(false);
  expect(locations.diagnostics().at(-1)).toMatchObject({
    message: "100 more diagnostics are not shown",
    severity: "warning",
  });
  locations.onKey(["port"], "wrong");
  expect(locations.hasErrors).toBe(true);
  expect(locations.diagnostics().at(-1)?.severity).toBe("error");
});

test("listeners opened by flags give the same warnings", () => {
  expect(dangers("", { overrides: { host: "0.0.0.0" } })[0]).toBe(
    "clear-text command line host: warning: clients send passwords and messages unencrypted on 0.0.0.0:4222; " +
      "write tls, or listen on 127.0.0.1",
  );
  expect(dangers("host: 0.0.0.0", { overrides: { host: "localhost" } })).toEqual([]);
});

test.each([
  ...["127.0.0.1", "127.1", "127.255.0.9", "localhost", "LOCALHOST", "a.localhost", "::1", "0:0:0:0:0:0:0:1"],
  ...["::ffff:127.0.0.1", "[::1]"],
])("%p is loopback", (host) => expect(isLoopback(host)).toBe(true));

test.each([
  ...["0.0.0.0", "::", "10.0.0.1", "128.0.0.1", "1127.0.0.1", "127.example.org", "localhost.example.org"],
  ...["h", "::2", "::11", "1::1", "fe80::1"],
])("%p is not loopback", (host) => expect(isLoopback(host)).toBe(false));
