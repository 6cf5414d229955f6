// Each kind of invalid input for leaf nodes and WebSocket is reported with its position, its key and a
// correction.

import { describe, expect, test } from "bun:test";
import { createAccount, createUser } from "@nats-io/nkeys";
import { diagnostics } from "./support.ts";

type Case = [text: string, diagnostics: string[]];

/** Diagnostics about the text after `before`, with columns counted from there; 0 is a position before it. */
function told(before: string, keys: string, after: string): string[] {
  const prefix = "isthmus.yaml:2:";
  return diagnostics(`accounts: [A]\n${before}${keys}${after}`).map((line) => {
    expect(line).toStartWith(prefix);
    const [column, ...rest] = line.slice(prefix.length).split(" ");
    return [Math.max(0, Number(column) - before.length), ...rest].join(" ");
  });
}

/** Diagnostics for keys beside a listener that has none itself. */
function advertisedToLeafs(keys: string): string[] {
  return told("leafnodes: {listen: '127.0.0.1:7422', ", keys, "}");
}

const ACCOUNT_KEY = createAccount().getPublicKey();
const NKEY = createUser().getPublicKey();
const SEED = new TextDecoder().decode(createUser().getSeed());

describe("leaf nodes together with other blocks", () => {
  test.each<Case>([
    [
      "leafnodes: {}",
      ["isthmus.yaml:1:1 leafnodes: warning: without effect: it has neither a port nor remotes"],
    ],
    [
      "leaf: {remotes: []}",
      ["isthmus.yaml:1:1 leafnodes: warning: without effect: it has neither a port nor remotes"],
    ],
    [
      "leafnodes: {port: 7422}",
      [
        "isthmus.yaml:1:1 leafnodes: warning: without a host leaf nodes are accepted on 127.0.0.1 only; write host: " +
          "0.0.0.0 for all",
      ],
    ],
    [
      "leafnodes: {listen: 'h:1', port: 2}",
      ["isthmus.yaml:1:28 leafnodes.port: contradicts listen; remove one of the two"],
    ],
    [
      "leafnodes: {host: h, compression: off, remotes: [{url: nats://h}]}",
      [
        "isthmus.yaml:1:13 leafnodes.host: warning: without effect: leaf nodes are not accepted without a port; write " +
          "port: 7422",
        "isthmus.yaml:1:22 leafnodes.compression: warning: without effect: leaf nodes are not accepted without a port; " +
          "write port: 7422",
      ],
    ],
    ["leafnodes: {reconnect: 5s, dial_timeout: 2s, remotes: [{url: nats://h}]}", []],
    [
      "leafnodes: {port: high, remotes: 5}",
      [
        'isthmus.yaml:1:19 leafnodes.port: expected a port, got the text "high"; use 4222',
        'isthmus.yaml:1:34 leafnodes.remotes: expected a list of hubs, got the number 5; use [{urls: ["nats://host:7422"]}]',
      ],
    ],
    [
      "listen: 10.0.0.1:7422\nleafnodes: {listen: '0.0.0.0:7422'}",
      ["isthmus.yaml:2:21 leafnodes.listen: leaf nodes cannot listen on 0.0.0.0:7422, where clients do"],
    ],
    [
      "leafnodes: {host: h, port: 7422}\nwebsocket: {listen: 'h:7422', no_tls: true}",
      ["isthmus.yaml:2:21 websocket.listen: WebSocket peers cannot listen on h:7422, where leaf nodes do"],
    ],
  ])("%p", (text, expected) => expect(diagnostics(text)).toEqual(expected));
});

describe("keys of leaf nodes", () => {
  test.each<Case>([
    ["isolated: true", ["1 leafnodes.isolated: unknown key; did you mean isolate?"]],
    [
      "jetstream: true",
      [
        "1 leafnodes.jetstream: not supported yet: JetStream; keep it on a nats-server, either behind a gateway box (docs/how-to/storage.md) or beside a sidecar (docs/tutorials/sidecar.md)",
      ],
    ],
    [
      "write_timeout: retry",
      ["1 leafnodes.write_timeout: not supported yet: other behaviour on slow writes"],
    ],
    ["remotes: [{url: nats://h, reconnect: 5s}]", ["27 leafnodes.remotes[0].reconnect: unknown key"]],
    [
      "remotes: [{url: nats://h, credentails: x}]",
      ["27 leafnodes.remotes[0].credentails: unknown key; did you mean credentials?"],
    ],
    [
      "remotes: [{url: nats://h, js_cluster_migrate: true}]",
      [
        "27 leafnodes.remotes[0].js_cluster_migrate: warning: without effect: Isthmus has no JetStream of its own",
      ],
    ],
    [
      "tls: {cert_file: c, key_file: k, insecure: true}",
      [
        "34 leafnodes.tls.insecure: not supported yet: insecure for a listener (only for outgoing connections)",
      ],
    ],
    [
      "remotes: [{url: nats://h, tls: {verify: false, verify_and_map: true}}]",
      [
        "48 leafnodes.remotes[0].tls.verify_and_map: not supported yet: verify_and_map for a remote (set it in " +
          "leafnodes.tls)",
      ],
    ],
  ])("%p", (keys, expected) => expect(advertisedToLeafs(keys)).toEqual(expected));
});

describe("values of leaf nodes", () => {
  test.each<Case>([
    ["min_version: 2.10.0", []],
    ['min_version: "2.8.0-rc1"', []],
    [
      'min_version: "2.7.99"',
      ['14 leafnodes.min_version: too low: the minimum version is 2.8.0, got "2.7.99"'],
    ],
    [
      "min_version: 2.10",
      ['14 leafnodes.min_version: expected a version in quotes, got the number 2.10; use "2.10.0"'],
    ],
    ['min_version: "2.10"', ['14 leafnodes.min_version: not a version, got "2.10"; write "2.10.0"']],
    [
      "compression: s2_fats",
      ['14 leafnodes.compression: unknown compression mode, got "s2_fats"; did you mean s2_fast?'],
    ],
    [
      "compression: {mode: zstd}",
      [
        '21 leafnodes.compression.mode: unknown compression mode, got "zstd"; write off, accept, s2_auto, s2_fast, ' +
          "s2_better or s2_best",
      ],
    ],
    [
      "compression: 5",
      ["14 leafnodes.compression: expected a compression mode, got the number 5; use s2_auto"],
    ],
    [
      "compression: {rtt: [9ms, 1ms]}",
      [
        "20 leafnodes.compression.rtt_thresholds: the durations must be in ascending order; write [10ms, 50ms, 100ms]",
      ],
    ],
    ["compression: {rtt: [10ms, 0, 0, 100ms, 0]}", []],
    [
      "compression: {rtt: [1ms, 2ms, 3ms, 4ms, 5ms]}",
      ["20 leafnodes.compression.rtt_thresholds: at most 4 durations"],
    ],
    [
      "compression: {rtt: [0, 0]}",
      ["20 leafnodes.compression.rtt_thresholds: at least one duration must be above 0"],
    ],
    [
      "compression: {rtt: []}",
      ["20 leafnodes.compression.rtt_thresholds: at least one duration is needed; write [10ms, 50ms, 100ms]"],
    ],
    [
      "compression: {rtt: [x]}",
      [
        "21 leafnodes.compression.rtt_thresholds[0]: expected a duration such as 500ms, 2s or 1m30s, got the " +
          'text "x"; use 2s',
      ],
    ],
    [
      "compression: {mode: fast, rtt: [1ms]}",
      [
        "27 leafnodes.compression.rtt_thresholds: warning: without effect: only s2_auto uses round-trip times",
      ],
    ],
    [
      "tls: {cert_file: c, key_file: k, first: maybe}",
      [
        "41 leafnodes.tls.handshake_first: expected true, false, auto or a duration such as 300ms, got the " +
          'text "maybe"; use auto',
      ],
    ],
  ])("%p", (keys, expected) => expect(advertisedToLeafs(keys)).toEqual(expected));
});

describe("TLS of leaf nodes", () => {
  const FILES = "cert_file: c, key_file: k";
  test.each<Case>([
    [
      "tls: {}",
      ["6 leafnodes.tls: a listener with TLS requires a certificate; write cert_file and key_file"],
    ],
    ["tls: {key_file: k}", ["7 leafnodes.tls.key_file: key_file needs cert_file beside it"]],
    // As in nats-server, the system's certificate authorities are then used.
    [`tls: {${FILES}, verify: true}`, []],
    [
      `tls: {${FILES}, pinned_certs: [${"ab".repeat(32)}]}`,
      [
        "34 leafnodes.tls.pinned_certs: requires verify: true, because clients send certificates only on request",
      ],
    ],
    [`tls: {${FILES}, verify: true, pinned_certs: [${"ab".repeat(32)}]}`, []],
    [
      "remotes: [{url: tls://h, tls: {cert_file: c, insecure: true}}]",
      [
        "32 leafnodes.remotes[0].tls.cert_file: cert_file needs key_file beside it",
        "56 leafnodes.remotes[0].tls.insecure: warning: the hub's certificate is not verified",
      ],
    ],
    ["remotes: [{url: tls://h}, {url: nats://g, tls: {}}]", []],
  ])("%p", (keys, expected) => expect(advertisedToLeafs(keys)).toEqual(expected));
});

describe("authorization of leaf nodes", () => {
  test.each<Case>([
    ["user: u, password: p, account: A", []],
    [
      "user: u, password: p, account: B",
      ["32 leafnodes.authorization.account: there is no account B; write it in accounts"],
    ],
    ['account: "$SYS"', []],
    ["user: u", ['0 leafnodes.authorization.password: a user without a password; write password: "..."']],
    ["password: p", ["0 leafnodes.authorization.user: a user without a name; write user: NAME"]],
    [
      `user: u, password: p, nkey: ${NKEY}`,
      ["23 leafnodes.authorization.nkey: cannot be combined with user and password"],
    ],
    [
      `nkey: ${ACCOUNT_KEY}`,
      [
        "7 leafnodes.authorization.nkey: not the public key of a user: 56 letters and digits that begin " +
          `with U, got "${ACCOUNT_KEY}"`,
      ],
    ],
    [
      "user: u, password: p, users: [{user: a, password: b}]",
      ["23 leafnodes.authorization.users: cannot be combined with user and password"],
    ],
    [
      `nkey: ${NKEY}, users: [{user: a, password: b}]`,
      ["65 leafnodes.authorization.users: cannot be combined with nkey"],
    ],
    [
      "users: [{user: a, password: b, account: A}, {user: a, password: c, account: X}]",
      [
        "52 leafnodes.authorization.users[1].user: the user a is already listed as users[0]",
        "77 leafnodes.authorization.users[1].account: there is no account X; write it in accounts",
      ],
    ],
    [
      "users: [{user: a}, {password: b}]",
      [
        '9 leafnodes.authorization.users[0].password: a user without a password; write password: "..."',
        "20 leafnodes.authorization.users[1].user: a user without a name; write user: NAME",
      ],
    ],
    [
      "account: A, users: [{user: a, password: b}]",
      [
        "1 leafnodes.authorization.account: warning: does not apply to the users below, as in nats-server; " +
          "write it in each of them",
      ],
    ],
    ["users: [{user: a, password: b, nkey: c}]", ["32 leafnodes.authorization.users[0].nkey: unknown key"]],
    [
      "proxy_required: true",
      ["1 leafnodes.authorization.proxy_required: not supported yet: trusted proxies"],
    ],
  ])("%p", (keys, expected) => {
    const before = "leafnodes: {listen: '127.0.0.1:7422', authorization: {";
    expect(told(before, keys, "}}")).toEqual(expected);
  });

  test("a user that is mapped from a certificate needs no password", () => {
    const tls = "tls: {cert_file: c, key_file: k, verify_and_map: true}";
    expect(advertisedToLeafs(`${tls}, authorization: {users: [{user: CN=a}]}`)).toEqual([]);
  });
});

describe("remotes", () => {
  const NO_URL = 'a remote needs a URL; write urls: ["nats://host:7422"]';
  test.each<Case>([
    [
      "{}, {urls: []}, {account: A}",
      [
        `1 leafnodes.remotes[0].urls: ${NO_URL}`,
        `12 leafnodes.remotes[1].urls: ${NO_URL}`,
        `17 leafnodes.remotes[2].urls: ${NO_URL}`,
      ],
    ],
    ["{urls: [5]}", ["9 leafnodes.remotes[0].urls[0]: expected a URL, got a number; use nats://host:7422"]],
    [
      "{url: nats://h, account: 5}, {url: nats://h}",
      ['26 leafnodes.remotes[0].account: expected an account name, got the number 5; use "5"'],
    ],
    ["7", ["1 leafnodes.remotes[0]: expected a block of keys, got the number 7; use key: value"]],
    ["{url: h}", ["7 leafnodes.remotes[0].url: a URL needs a scheme; write nats://host:7422"]],
    [
      "{urls: [nats://h, ws://h2]}",
      [
        "8 leafnodes.remotes[0].urls: WebSocket URLs (ws://, wss://) and other URLs cannot be combined in one remote",
      ],
    ],
    [
      "{url: ws://h, urls: [nats://h2]}",
      [
        "21 leafnodes.remotes[0].urls: WebSocket URLs (ws://, wss://) and other URLs cannot be combined in one remote",
      ],
    ],
    ["{urls: [ws://h, wss://h2], ws_compression: true}", []],
    ["{urls: [nats://H, nats://h:7422]}", ["8 leafnodes.remotes[0].urls: warning: h:7422 is listed twice"]],
    ["{url: nats://token@h}", []],
    [
      "{url: nats://h, account: B}",
      ["26 leafnodes.remotes[0].account: there is no account B; write it in accounts"],
    ],
    ["{url: nats://h, account: A}, {url: nats://h, account: '$SYS'}, {url: nats://h}", []],
    [
      "{url: nats://h}, {url: nats://h, account: A}, {url: 'nats://h:7422', hub: true}",
      ["47 leafnodes.remotes[2]: URLs, account and credentials are the same as in remotes[0] already"],
    ],
    [
      "{urls: [nats://h, nats://g]}, {urls: [nats://g, nats://h]}",
      ["31 leafnodes.remotes[1]: URLs, account and credentials are the same as in remotes[0] already"],
    ],
    ["{url: nats://h, credentials: a}, {url: nats://h, creds: b}", []],
    ["{url: nats://h}, {url: nats://h, inspect: true}", []],
    ["{url: nats://h, user: a, password: p}, {url: nats://h, account: A, user: b, password: p}", []],
    ["{url: nats://h, user: a}", ["17 leafnodes.remotes[0].user: user needs password beside it"]],
    [
      "{url: nats://h, user: a, password: p, token: t}",
      ["39 leafnodes.remotes[0].token: cannot be combined with user and password"],
    ],
    [
      "{url: 'nats://u:p@h', token: t}",
      ["23 leafnodes.remotes[0].token: warning: without effect: every URL has a login of its own"],
    ],
    [
      `{url: nats://h, creds: a, nkey: ${SEED}}`,
      ["27 leafnodes.remotes[0].nkey: cannot be combined with credentials"],
    ],
    [
      `{url: nats://h, seed: ${NKEY}}`,
      ["23 leafnodes.remotes[0].nkey: not the seed of a user: 58 letters and digits that begin with SU"],
    ],
    [
      "{url: nats://h, deny_import: 'a b'}",
      [
        '30 leafnodes.remotes[0].deny_imports: only subscriptions have queue groups, got "a b"; write the ' +
          "subject alone",
      ],
    ],
    [
      "{url: nats://h, deny_exports: [a, b..c]}",
      [
        "35 leafnodes.remotes[0].deny_exports[1]: not a subject: tokens are separated by dots and have no spaces, " +
          'got "b..c"; write "orders.>"',
      ],
    ],
    ["{url: nats://h, hub: true, request_isolation: true, isolate: true}", []],
    [
      "{url: nats://h, ws_compress: true}",
      ["17 leafnodes.remotes[0].ws_compression: warning: without effect: no URL is ws:// or wss://"],
    ],
    [
      "{url: ws://h, compression: fast}",
      [
        "15 leafnodes.remotes[0].compression: warning: without effect over WebSocket; write ws_compression: " +
          "true",
      ],
    ],
    ["{url: ws://h, compression: off}", []],
    [
      "{url: nats://h, proxy: {username: u}}",
      [
        "17 leafnodes.remotes[0].proxy.url: a proxy needs a URL; write url: http://host:3128",
        "25 leafnodes.remotes[0].proxy.username: username needs password beside it",
      ],
    ],
    ["{url: nats://h, proxy: {url: 'https://p', tls: {}}}", []],
    [
      "{url: nats://h, proxy: {url: 'http://p', tls: {cert_file: c, pinned_certs: []}}}",
      [
        "42 leafnodes.remotes[0].proxy.tls: needs a proxy whose URL is https://",
        "48 leafnodes.remotes[0].proxy.tls.cert_file: cert_file needs key_file beside it",
        "62 leafnodes.remotes[0].proxy.tls.pinned_certs: not supported yet: pinned_certs for a proxy " +
          "(nats-server has none either)",
      ],
    ],
  ])("%p", (remotes, expected) => {
    expect(told("leafnodes: {remotes: [", remotes, "]}")).toEqual(expected);
  });
});

describe("WebSocket", () => {
  const LEAFS = "leafnodes: {listen: '127.0.0.1:7422'}\n";
  const FILES = "cert_file: c, key_file: k";
  test.each<Case>([
    ["", ["isthmus.yaml:2:1 websocket: warning: without effect: it has no port; write port: 8443"]],
    ["host: h", ["isthmus.yaml:2:1 websocket: warning: without effect: it has no port; write port: 8443"]],
    [
      "port: 8443, no_tls: true",
      [
        "isthmus.yaml:2:1 websocket: warning: without a host WebSocket is accepted on 127.0.0.1 only; write host: " +
          "0.0.0.0 for all",
      ],
    ],
    [
      "listen: 'h:1'",
      [
        "isthmus.yaml:2:1 websocket.tls: WebSocket requires TLS; write tls, or no_tls: true to allow connections without TLS",
      ],
    ],
    [
      "listen: 'h:1', tls: {}",
      [
        "isthmus.yaml:2:33 websocket.tls: a listener with TLS requires a certificate; write cert_file and key_file",
      ],
    ],
    [
      `listen: 'h:1', no_tls: true, tls: {${FILES}}`,
      ["isthmus.yaml:2:28 websocket.no_tls: warning: without effect if tls is set"],
    ],
    [`listen: 'h:1', tls: {${FILES}, first: true}`, []],
    [
      "listen: 'h:1', no_tls: true, no_auth_user: x",
      [
        "isthmus.yaml:2:56 websocket.no_auth_user: there is no user x; write it in accounts or " +
          "authorization.users",
      ],
    ],
    [
      "listen: 'h:1', no_tls: true, origins: [https://ok, ftp://x]",
      [
        "isthmus.yaml:2:64 websocket.allowed_origins[1]: an origin is a URL with http:// or https://, got " +
          '"ftp://x"; write https://app.example.org',
      ],
    ],
    [
      "listen: 'h:1', no_tls: true, jwt_cookie: x, token: y",
      [
        "isthmus.yaml:2:42 websocket.jwt_cookie: not supported yet: credentials in cookies (send them in CONNECT)",
        "isthmus.yaml:2:57 websocket.token: not supported yet: users for WebSocket only (log in as over TCP)",
      ],
    ],
    [
      "listen: 'h:1', no_tls: true, handshake_timeout: 1h",
      ['isthmus.yaml:2:61 websocket.handshake_timeout: too large: the maximum is 600s, got "1h"'],
    ],
  ])("%p", (keys, expected) => expect(diagnostics(`${LEAFS}websocket: {${keys}}`)).toEqual(expected));

  test("needs no leaf node listener, and then serves clients", () => {
    for (const before of ["", "leafnodes: {remotes: [{url: nats://h}]}"]) {
      expect(diagnostics(`${before}\nwebsocket: {listen: 'h:1', no_tls: true}`)).toEqual([]);
    }
  });
});

test("files of leaf nodes and WebSocket that cannot be read are reported at their keys", () => {
  const text = `
leafnodes:
  listen: 127.0.0.1:7422
  tls: {cert_file: good, key_file: bad1}
  remotes:
    - {url: nats://h, creds: bad2, tls: {ca_file: bad3}}
    - {url: nats://h, account: '$SYS', proxy: {url: 'https://p', tls: {ca_file: bad5}}}
websocket: {listen: 'h:1', tls: {cert_file: bad4, key_file: good}}`;
  const unreadable = (file: string): string | null => (file === "good" ? null : `${file}: no such file`);
  expect(diagnostics(text, { unreadable })).toEqual([
    "isthmus.yaml:4:36 leafnodes.tls.key_file: bad1: no such file",
    "isthmus.yaml:6:30 leafnodes.remotes[0].credentials: bad2: no such file",
    "isthmus.yaml:6:51 leafnodes.remotes[0].tls.ca_file: bad3: no such file",
    "isthmus.yaml:7:81 leafnodes.remotes[1].proxy.tls.ca_file: bad5: no such file",
    "isthmus.yaml:8:45 websocket.tls.cert_file: bad4: no such file",
  ]);
});

test("a second remote with the same credentials to one cluster gives a warning", () => {
  const remotes = (second: string) => `leafnodes: {remotes: [{urls: [nats://h, nats://g]}, ${second}]}`;
  expect(diagnostics(remotes("{url: nats://g}"))).toEqual([
    expect.stringContaining("remotes[1]: warning: connects account $G to the cluster of remotes[0] again"),
  ]);
  for (const other of [
    "{url: nats://u:p@g}",
    "{url: nats://g, account: $SYS}",
    "{url: nats://g, disabled: true}",
  ]) {
    expect(diagnostics(remotes(other).replace("$SYS", '"$SYS"'))).toEqual([]);
  }
});

test("two remotes to one cluster give a warning if the account of one imports from that of the other", () => {
  const text = (remote: string, kind: string) => `
accounts:
  A: {exports: [{${kind}: news.>}]}
  B: {imports: [{${kind}: {account: A, subject: news.>}}]}
leafnodes: {remotes: [{urls: [nats://h, nats://g], account: A}, ${remote}]}`;
  expect(diagnostics(text("{url: nats://u:p@g, account: B}", "stream"))).toEqual([
    expect.stringContaining(
      "remotes[1]: warning: account B imports from account A, which remotes[0] connects to the same cluster",
    ),
  ]);
  expect(diagnostics(text("{url: nats://other, account: B}", "stream"))).toEqual([]);
  expect(diagnostics(text("{url: nats://g, account: B, disabled: true}", "stream"))).toEqual([]);
  expect(diagnostics(text("{url: nats://g, account: B}", "service"))).toEqual([]);
});

test("request_isolation gives a warning to any server with gateways", () => {
  const isolationOf = (gateway: string, remote: string): string[] =>
    diagnostics(`${gateway}leafnodes: {remotes: [{url: nats://h, ${remote}}]}`).filter((line) =>
      line.includes("request_isolation"),
    );
  const [single] = isolationOf("gateway: {name: a}\n", "request_isolation: true");
  expect(single).toContain(
    "request_isolation: warning: a second server for this cluster, such as a standby,",
  );
  expect(isolationOf("", "request_isolation: true")).toEqual([]);
  expect(isolationOf("gateway: {name: a}\n", "request_isolation: true, disabled: true")).toEqual([]);
});
