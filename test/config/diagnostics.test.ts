// Each kind of invalid input is reported with its position, its key, the expected value and a correction.

import { describe, expect, test } from "bun:test";
import { diagnostics } from "./support.ts";

type Case = [text: string, diagnostics: string[]];

describe("keys", () => {
  const CASES: Case[] = [
    ["gatway: {}", ["isthmus.yaml:1:1 gatway: unknown key; did you mean gateway?"]],
    ["zzzzzzzz: 1", ["isthmus.yaml:1:1 zzzzzzzz: unknown key"]],
    ["leafnode: {}", ["isthmus.yaml:1:1 leafnode: unknown key; did you mean leafnodes?"]],
    ["websockets: {}", ["isthmus.yaml:1:1 websockets: unknown key; did you mean websocket?"]],
    [
      "mqtt: {port: 1883}",
      [
        "isthmus.yaml:1:1 mqtt: not supported yet: MQTT; keep it on a nats-server, either behind a gateway box (docs/how-to/storage.md) or beside a sidecar (docs/tutorials/sidecar.md)",
      ],
    ],
    [
      "authorization: {auth_callout: {}}",
      [
        "isthmus.yaml:1:17 authorization.auth_callout: not supported yet: auth callout; keep it on a nats-server, either behind a gateway box (docs/how-to/storage.md) or beside a sidecar (docs/tutorials/sidecar.md)",
      ],
    ],
    [
      "jetstream: true",
      [
        "isthmus.yaml:1:1 jetstream: not supported yet: JetStream; keep it on a nats-server, either behind a gateway box (docs/how-to/storage.md) or beside a sidecar (docs/tutorials/sidecar.md). To only name a domain, add enabled: false",
      ],
    ],
    [
      "cluster: {write_timeout: close}",
      ["isthmus.yaml:1:11 cluster.write_timeout: not supported yet: other behaviour on slow writes"],
    ],
    [
      "accounts: {A: {exports: [{service: s, latency: l}]}}",
      ["isthmus.yaml:1:39 accounts.A.exports[0].latency: not supported yet: latency samples of services"],
    ],
    [
      "gateway:\n  name: a\n  host: h\n  tsl: {}",
      ["isthmus.yaml:4:3 gateway.tsl: unknown key; did you mean tls?"],
    ],
    ["port: 1\nhost: h\nport: 2", ["isthmus.yaml:3:1 port: duplicate key: line 1 already has it as port"]],
    ["host: h\nNet: g", ["isthmus.yaml:2:1 host: duplicate key: line 1 already has it as host"]],
    ["? [a]\n: 1", ["isthmus.yaml:1:3: a key must be a plain name"]],
    ["__proto__: {}", ["isthmus.yaml:1:1 __proto__: unknown key"]],
    ["accounts: {__proto__: {}}", ["isthmus.yaml:1:12 accounts: a key must be a plain name"]],
    [
      "gateway: {name: a, host: h, link: {weights: {$G: }}}",
      ["isthmus.yaml:1:46 gateway.link.weights.$G: expected a whole number of shares, got nothing; use 1000"],
    ],
    ["constructor: {}", ["isthmus.yaml:1:1 constructor: unknown key"]],
  ];
  test.each(CASES)("%p", (text, expected) => expect(diagnostics(text)).toEqual(expected));

  test.each(["jetstream: false", "jetstream: disabled", "syslog: false", "no_system_account: false"])(
    "%p gives a warning, because it has no effect",
    (text) => expect(diagnostics(text)).toEqual([]),
  );
});

describe("values", () => {
  const CASES: Case[] = [
    [
      "gateway:\n  name: a\n  host: h\n  gateways:\n    - name: b\n      urls: 5",
      ["isthmus.yaml:6:13 gateway.gateways[0].urls: expected a URL, got a number; use nats://host:7222"],
    ],
    [
      "max_payload: 1XB",
      [
        "isthmus.yaml:1:14 max_payload: expected a size in bytes such as 64KB or 1MB, got the " +
          'text "1XB"; use 1MB',
      ],
    ],
    ["max_payload: 0", ["isthmus.yaml:1:14 max_payload: too small: the minimum is 1 bytes, got 0"]],
    [
      "max_payload: 4GB",
      ['isthmus.yaml:1:14 max_payload: too large: the maximum is 2147483647 bytes, got "4GB"'],
    ],
    ["write_deadline: 10", []],
    [
      "write_deadline: ten",
      [
        "isthmus.yaml:1:17 write_deadline: expected a duration such as 500ms, 2s or 1m30s, got " +
          'the text "ten"; use 2s',
      ],
    ],
    [
      "lame_duck_duration: 5s",
      ['isthmus.yaml:1:21 lame_duck_duration: too small: the minimum is 30s, got "5s"'],
    ],
    [
      "debug: yes",
      [
        'isthmus.yaml:1:8 debug: expected true or false, got the text "yes"; use true (YAML has ' +
          "no yes, no, on and off)",
      ],
    ],
    [
      "debug: OFF",
      [
        'isthmus.yaml:1:8 debug: expected true or false, got the text "OFF"; use false (YAML ' +
          "has no yes, no, on and off)",
      ],
    ],
    ["debug: 1", ["isthmus.yaml:1:8 debug: expected true or false, got the number 1; use true"]],
    [
      "server_name: 0123",
      ['isthmus.yaml:1:14 server_name: expected a name for this server, got the number 0123; use "0123"'],
    ],
    [
      "server_name: true",
      ['isthmus.yaml:1:14 server_name: expected a name for this server, got the boolean true; use "true"'],
    ],
    [
      "server_name: a b",
      ['isthmus.yaml:1:14 server_name: a name cannot contain spaces or control characters, got "a b"'],
    ],
    [
      'server_name: "a\\r\\nb"',
      ['isthmus.yaml:1:14 server_name: a name cannot contain spaces or control characters, got "a\\r\\nb"'],
    ],
    [
      "server_name:",
      ["isthmus.yaml:1:1 server_name: expected a name for this server, got nothing; use isthmus-1"],
    ],
    ["gateway:", ["isthmus.yaml:1:1 gateway: expected a block of keys, got nothing; use key: value"]],
    ["gateway: [a]", ["isthmus.yaml:1:10 gateway: expected a block of keys, got a list; use key: value"]],
    ['port: "5222"\nhost: h', ['isthmus.yaml:1:7 port: expected a port, got the text "5222"; use 5222']],
    [
      "port: 99999\nhost: h",
      ["isthmus.yaml:1:7 port: a port must be between 1 and 65535, or -1 for a free port, not 99999"],
    ],
    [
      "port: 0\nhost: h",
      ["isthmus.yaml:1:7 port: a port must be between 1 and 65535, or -1 for a free port, not 0"],
    ],
    [
      "http: localhost",
      ['isthmus.yaml:1:7 http: expected a port or host:port, got "localhost"; write 127.0.0.1:4222'],
    ],
    ["max_sub_tokens: 256", ["isthmus.yaml:1:17 max_sub_tokens: too large: the maximum is 255, got 256"]],
    [
      "max_connections: 1.5",
      [
        "isthmus.yaml:1:18 max_connections: expected a whole number of connections, got the number 1.5; use 1000",
      ],
    ],
    ["hello", ['isthmus.yaml:1:1: expected a block of keys, got the text "hello"; use key: value']],
    ["- a", ["isthmus.yaml:1:1: expected a block of keys, got a list; use key: value"]],
  ];
  test.each(CASES)("%p", (text, expected) => expect(diagnostics(text)).toEqual(expected));

  test("a password or URL of a wrong type is not repeated in the message", () => {
    const text = [
      "accounts: {A: {users: [{user: u, password: 987654}]}}",
      "gateway: {name: a, host: h, gateways: [{name: b, url: hunter2}]}",
    ].join("\n");
    const told = diagnostics(text).join("\n");
    expect(told).toContain(
      'accounts.A.users[0].password: expected a password in quotes, got a number; use "..."',
    );
    expect(told).toContain("gateway.gateways[0].url: a URL needs a scheme; write nats://host:7222");
    expect(told).not.toContain("987654");
    expect(told).not.toContain("hunter2");
  });
});

describe("the file as a whole", () => {
  const CASES: Case[] = [
    ["listen: h:1\nport: 2", ["isthmus.yaml:2:1 port: contradicts listen; remove one of the two"]],
    ["http: h:1\nhttp_port: 2", ["isthmus.yaml:2:1 http_port: contradicts http; remove one of the two"]],
    [
      "listen: localhost:4222\nhttp: 127.0.0.1:4222",
      ["isthmus.yaml:2:7 http: monitoring cannot listen on 127.0.0.1:4222, where clients do"],
    ],
    [
      "listen: 10.0.0.1:7222\ngateway: {name: a, listen: '0.0.0.0:7222'}",
      ["isthmus.yaml:2:28 gateway.listen: gateways cannot listen on 0.0.0.0:7222, where clients do"],
    ],
    ["listen: 10.0.0.1:7222\ngateway: {name: a, listen: '10.0.0.2:7222'}", []],
    ["listen: h:-1\nhttp: h:-1", []],
    [
      "max_payload: 128MB",
      ["isthmus.yaml:1:14 max_payload: max_payload (134217728) cannot be larger than max_pending (67108864)"],
    ],
    [
      "lame_duck_duration: 30s\nlame_duck_grace_period: 30s",
      ["isthmus.yaml:2:25 lame_duck_grace_period: must be shorter than lame_duck_duration"],
    ],
    [
      "port: 4222",
      [
        "isthmus.yaml:1:1 port: warning: without a host clients are accepted on 127.0.0.1 " +
          "only; write host: 0.0.0.0 for all",
      ],
    ],
    ["server_name: _", []],
    [
      'server_name: _\nleafnodes: {remotes: [{url: "nats://h"}]}',
      ["isthmus.yaml:1:14 server_name: the name _ is reserved"],
    ],
    ["cluster: {name: _}", ["isthmus.yaml:1:17 cluster.name: the name _ is reserved"]],
    [
      'cluster: {name: a, routes: ["nats://b:6222"]}',
      ["isthmus.yaml:1:20 cluster.routes: routes need a listener for the other servers; write port: 6222"],
    ],
    [
      "cluster: {listen: 127.0.0.1:6222}",
      ["isthmus.yaml:1:1 cluster.name: the servers of a cluster need a common name; write name: region-a"],
    ],
    [
      'cluster: {name: a, listen: 127.0.0.1:6222}\nleafnodes: {remotes: [{urls: ["nats://h:7422"]}]}',
      [
        "isthmus.yaml:2:13 leafnodes.remotes: cannot be combined with cluster.port: messages would reach the hub " +
          "once from every server in this cluster; connect the hub's servers by routes or a gateway, or remove cluster.port",
      ],
    ],
    [
      "no_auth_user: x",
      ["isthmus.yaml:1:15 no_auth_user: there is no user x; write it in accounts or authorization.users"],
    ],
    [
      "system_account: SYS",
      ["isthmus.yaml:1:17 system_account: there is no account SYS; write it in accounts"],
    ],
    ["system_account: SYS\naccounts: [SYS]", []],
    ["accounts: [A, A]", ["isthmus.yaml:1:15 accounts[1]: the account A is listed twice"]],
    [
      "accounts: {$G: {}}",
      ["isthmus.yaml:1:12 accounts.$G: $G is reserved; write its users in authorization.users"],
    ],
    [
      "accounts: {a b: {}}",
      ['isthmus.yaml:1:12 accounts["a b"]: a name cannot contain spaces or control characters'],
    ],
    [
      "accounts:\n  A: {users: [{user: u, password: p}]}\n  B: {users: [{user: u, password: q}]}",
      ["isthmus.yaml:3:22 accounts.B.users[0].user: the user u already exists in account A"],
    ],
    [
      "accounts: {A: {users: [{user: u}, {password: p}]}}",
      [
        'isthmus.yaml:1:24 accounts.A.users[0].password: a user without a password; write password: "..."',
        "isthmus.yaml:1:35 accounts.A.users[1].user: a password without a user; write user: NAME",
      ],
    ],
    [
      "authorization: {user: u, password: p, users: [], token: t}",
      [
        "isthmus.yaml:1:39 authorization.users: cannot be combined with user and password",
        "isthmus.yaml:1:50 authorization.token: cannot be combined with user and password",
      ],
    ],
    [
      "authorization: {token: t}\naccounts: {A: {users: [{user: u, password: p}]}}",
      [
        "isthmus.yaml:1:17 authorization.token: cannot be combined with users in accounts; move it to a list of users",
      ],
    ],
  ];
  test.each(CASES)("%p", (text, expected) => expect(diagnostics(text)).toEqual(expected));
});

describe("the gateway", () => {
  const inGateway = (keys: string): string => `gateway: {name: a, host: h, ${keys}}`;
  const FILES = "cert_file: c, key_file: k";
  const CASES: Case[] = [
    ["gateway: {host: h}", ["isthmus.yaml:1:1 gateway.name: the gateway has no name; write name: region-a"]],
    ["gateway: {host: h, name: _}", ["isthmus.yaml:1:26 gateway.name: the name _ is reserved"]],
    [
      "gateway: {host: h, name: 5}",
      ['isthmus.yaml:1:26 gateway.name: expected the name of this cluster, got the number 5; use "5"'],
    ],
    [
      "gateway: {name: a}",
      [
        "isthmus.yaml:1:1 gateway: warning: without a host gateways are accepted on " +
          "127.0.0.1 only; write host: 0.0.0.0 for all",
      ],
    ],
    [
      `cluster: {name: b, host: h, port: 6222}\n${inGateway("")}`,
      [
        "isthmus.yaml:1:17 cluster.name: differs from gateway.name, which is a; write the same name. If the nats-servers of this cluster have no gateways, remove the cluster block and use sidecars: docs/tutorials/sidecar.md",
      ],
    ],
    [`cluster: {name: a}\n${inGateway("")}`, []],
    [
      inGateway("gateways: [{url: 'nats://x'}, {name: b}, {name: b, urls: []}]"),
      [
        "isthmus.yaml:1:40 gateway.gateways[0].name: a remote gateway needs a name; write name: region-b",
        "isthmus.yaml:1:59 gateway.gateways[1].urls: a remote gateway needs a URL; write urls: " +
          '["nats://host:7222"]',
        "isthmus.yaml:1:77 gateway.gateways[2].name: warning: the gateway b is already listed as gateways[1]; only the last entry counts",
        "isthmus.yaml:1:86 gateway.gateways[2].urls: a remote gateway needs a URL; write urls: " +
          '["nats://host:7222"]',
      ],
    ],
    [
      inGateway("gateways: [7, {name: b, urls: [nats://x, 5]}]"),
      [
        "isthmus.yaml:1:40 gateway.gateways[0]: expected a block of keys, got the number 7; use key: value",
        "isthmus.yaml:1:70 gateway.gateways[1].urls[1]: expected a URL, got a number; use nats://host:7222",
      ],
    ],
    [
      inGateway("gateways: [{name: b, urls: [nats://x, nats://X:7222]}]"),
      ["isthmus.yaml:1:56 gateway.gateways[0].urls: warning: x:7222 is listed twice"],
    ],
    [
      inGateway("gateways: [{name: b, url: 'tls://x'}]"),
      ["isthmus.yaml:1:55 gateway.gateways[0].url: a tls:// URL needs gateway.tls or a tls block beside it"],
    ],
    [inGateway("gateways: [{name: a, url: 'tls://x'}, {name: b, url: 'tls://x', tls: {}}]"), []],
    [
      inGateway("authorization: {user: u}"),
      ['isthmus.yaml:1:29 gateway.authorization.password: a user without a password; write password: "..."'],
    ],
    [
      inGateway("authorization: {users: []}"),
      [
        "isthmus.yaml:1:45 gateway.authorization.users: not supported yet: several users on " +
          "gateways (nats-server accepts one per cluster)",
      ],
    ],
    [
      inGateway("authorization: {user: u, password: $2a$11$x}, gateways: [{name: b, url: nats://x}]"),
      [
        "isthmus.yaml:1:64 gateway.authorization.password: warning: a hash cannot be sent to remote gateways; write user and password in their URLs",
      ],
    ],
    [
      inGateway("tls: {}"),
      [
        "isthmus.yaml:1:29 gateway.tls.cert_file: gateways need a certificate; write cert_file: FILE",
        "isthmus.yaml:1:29 gateway.tls.key_file: gateways need a certificate; write key_file: FILE",
      ],
    ],
    [
      inGateway("tls: {cert_file: c}"),
      ["isthmus.yaml:1:35 gateway.tls.cert_file: cert_file needs key_file beside it"],
    ],
    [
      inGateway(`tls: {${FILES}, verify: false, insecure: true}`),
      [
        "isthmus.yaml:1:62 gateway.tls.verify: warning: without effect: gateways always verify",
        "isthmus.yaml:1:87 gateway.tls.insecure: warning: peers' certificates are not verified",
      ],
    ],
    [
      inGateway(`tls: {${FILES}, verify_and_map: true}`),
      [
        "isthmus.yaml:1:78 gateway.tls.verify_and_map: requires authorization.user, the name in the certificates of peers",
      ],
    ],
    [inGateway(`authorization: {user: CN=b}, tls: {${FILES}, verify_and_map: true}`), []],
    [
      inGateway(`tls: {${FILES}, verify_cert_and_check_known_urls: true}`),
      [
        "isthmus.yaml:1:96 gateway.tls.verify_cert_and_check_known_urls: requires gateways, whose hosts must be in the certificates of peers",
      ],
    ],
    [
      inGateway(`tls: {${FILES}, pinned_certs: [abc]}`),
      [
        "isthmus.yaml:1:77 gateway.tls.pinned_certs[0]: expected a SHA-256 of 64 hexadecimal " +
          'digits, got the text "abc"; use "00000000..."',
      ],
    ],
    [
      inGateway("write_timeout: retry"),
      ["isthmus.yaml:1:29 gateway.write_timeout: not supported yet: other behaviour on slow writes"],
    ],
  ];
  test.each(CASES)("%p", (text, expected) => expect(diagnostics(text)).toEqual(expected));
});

test("all diagnostics are reported at once, in the order of the text", () => {
  const text = [
    "max_paylod: 1MB",
    "port: high",
    "mqtt: {}",
    "gateway:",
    "  name: a b",
    "  host: h",
    "  gateways:",
    "    - url: x",
    "no_auth_user: nobody",
  ].join("\n");
  expect(diagnostics(text).map((line) => line.split(" ", 2).join(" "))).toEqual([
    "isthmus.yaml:1:1 max_paylod:",
    "isthmus.yaml:2:1 port:",
    "isthmus.yaml:2:7 port:",
    "isthmus.yaml:3:1 mqtt:",
    "isthmus.yaml:5:9 gateway.name:",
    "isthmus.yaml:8:7 gateway.gateways[0].name:",
    "isthmus.yaml:8:12 gateway.gateways[0].url:",
    "isthmus.yaml:9:15 no_auth_user:",
  ]);
});

test("a file that cannot be read is reported at the key that names it", () => {
  const text = "gateway:\n  name: a\n  host: h\n  tls:\n    cert_file: c.pem\n    key_file: k.pem";
  const unreadable = (file: string): string | null => (file === "k.pem" ? "k.pem: no such file" : null);
  expect(diagnostics(text, { unreadable })).toEqual([
    "isthmus.yaml:6:15 gateway.tls.key_file: k.pem: no such file",
  ]);
});

test.each([
  ["allow: orders>", "orders> is not a wildcard, because a wildcard must be a whole token; write orders.>"],
  ['deny: ["a.b*.c"]', "b* is not a wildcard, because a wildcard must be a whole token; write b.*"],
])("%s has a warning", (rule, message) => {
  const found = diagnostics(`gateway: {name: A, gateways: [{name: B, url: "nats://h", ${rule}}]}`);
  expect(found.some((each) => each.includes(`warning: ${message}`))).toBe(true);
});

test("a hashed route password gets a warning only if a route's URL has no login", () => {
  const of = (url: string) =>
    diagnostics(`cluster: {name: a, host: h, port: 1, authorization: {user: u, password: $2a$11$x},
      routes: [${url}]}`).filter((line) => line.includes("hash"));
  expect(of("nats://x")).toEqual([expect.stringContaining("with user and password in their URLs")]);
  expect(of("nats://u:p@x")).toEqual([]);
});
