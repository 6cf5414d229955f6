// TLS settings for clients and monitoring, and the common TLS options: parsing and errors.

import { describe, expect, test } from "bun:test";
import { configuration, diagnostics } from "./support.ts";

const FILES = "cert_file: c, key_file: k";

test("without a tls block, client connections are not encrypted", () => {
  const { client, monitor } = configuration("http: 'h:1'");
  expect(client.tls).toBeNull();
  expect(client.authTimeoutMillis).toBe(2_000);
  expect(monitor).toEqual({ listen: { host: "h", port: 1 }, secureListen: null, basePath: "" });
});

test("a tls block of nats-server works unchanged", () => {
  const pin = "AB".repeat(32);
  const json = JSON.stringify({
    host: "h",
    tls: {
      cert_file: "c",
      key_file: "k",
      ca_file: "a",
      verify_and_map: true,
      timeout: 3,
      pinned_certs: [pin],
      handshake_first: "auto",
      connection_rate_limit: 100,
      min_version: "1.3",
      cipher_suites: ["TLS_AES_128_GCM_SHA256"],
      curve_preferences: ["CurveP384", "X25519"],
    },
    allow_non_tls: true,
    authorization: { users: [{ user: "CN=a" }] },
    https: "h:8443",
  });
  const built = configuration(json);
  expect(built.client.tls).toEqual({
    certFile: "c",
    keyFile: "k",
    caFile: "a",
    insecure: false,
    timeoutMillis: 3_000,
    pinnedCerts: [pin.toLowerCase()],
    minVersion: "1.3",
    ciphers: null,
    curves: ["P-384", "X25519"],
    verify: true,
    verifyAndMap: true,
    handshakeFirst: 50,
    handshakesPerSecondMax: 100,
    allowClear: true,
  });
  expect(built.client.authTimeoutMillis).toBe(4_000);
  expect(built.monitor).toEqual({ listen: null, secureListen: { host: "h", port: 8_443 }, basePath: "" });
  expect(built.accounts.users).toMatchObject([{ user: "CN=a", password: null }]);
});

test("a configured auth timeout is used also with TLS", () => {
  const text = `tls: {${FILES}, timeout: 5}\nauthorization: {timeout: 1}`;
  expect(configuration(text).client.authTimeoutMillis).toBe(1_000);
});

test("with handshake_first, unencrypted connections are refused", () => {
  const { client } = configuration(`tls: {${FILES}, first: true}\nallow_non_tls: true`);
  expect(client.tls).toMatchObject({ handshakeFirst: true, allowClear: false });
});

test("https_port listens on the host of clients, together with http_port", () => {
  const { monitor } = configuration(`listen: '10.1.1.1:1'\ntls: {${FILES}}\nhttp_port: 1111\nhttps_port: -1`);
  expect(monitor?.listen).toEqual({ host: "10.1.1.1", port: 1_111 });
  expect(monitor?.secureListen).toEqual({ host: "10.1.1.1", port: 0 });
});

describe("TLS versions and cipher suites", () => {
  const gatewayTls = (more: string) =>
    configuration(`gateway: {name: a, host: h, tls: {${FILES}, ${more}}}`).gateway?.tls;

  test("cipher suites get their OpenSSL names, and those of TLS 1.3 are always on", () => {
    const suites = "[TLS_AES_128_GCM_SHA256, TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256]";
    expect(gatewayTls(`cipher_suites: ${suites}`)).toMatchObject({
      minVersion: "1.2",
      ciphers: ["ECDHE-RSA-CHACHA20-POLY1305"],
    });
  });

  test("with only cipher suites of TLS 1.3, TLS 1.2 is off", () => {
    expect(gatewayTls("cipher_suites: [TLS_AES_128_GCM_SHA256]")).toMatchObject({
      minVersion: "1.3",
      ciphers: null,
    });
  });

  test("a version may be written without quotes", () => {
    for (const [written, version] of [
      ["1.2", "1.2"],
      ["1.3", "1.3"],
      ['"1.3"', "1.3"],
    ] as const) {
      expect(gatewayTls(`min_version: ${written}`)?.minVersion).toBe(version);
    }
  });

  test("insecure cipher suites are accepted with allow_insecure_cipher_suites", () => {
    const more = "cipher_suites: [TLS_RSA_WITH_AES_128_GCM_SHA256], allow_insecure_cipher_suites: true";
    expect(gatewayTls(more)?.ciphers).toEqual(["AES128-GCM-SHA256"]);
  });

  const BLOCKS: [string, (tls: string) => string][] = [
    ["tls", (tls) => `tls: {${FILES}, ${tls}}`],
    ["gateway.tls", (tls) => `gateway: {name: a, host: h, tls: {${FILES}, ${tls}}}`],
    [
      "gateway.gateways[0].tls",
      (tls) => `gateway: {name: a, host: h, gateways: [{name: b, url: 'nats://b', tls: {${tls}}}]}`,
    ],
    ["leafnodes.tls", (tls) => `leafnodes: {listen: 'h:1', tls: {${FILES}, ${tls}}}`],
    ["leafnodes.remotes[0].tls", (tls) => `leafnodes: {remotes: [{url: 'tls://h', tls: {${tls}}}]}`],
    [
      "leafnodes.remotes[0].proxy.tls",
      (tls) => `leafnodes: {remotes: [{url: 'nats://h', proxy: {url: 'https://p', tls: {${tls}}}}]}`,
    ],
    [
      "websocket.tls",
      (tls) => `leafnodes: {listen: 'h:1'}\nwebsocket: {listen: 'h:2', tls: {${FILES}, ${tls}}}`,
    ],
  ];

  /** The diagnostics of a tls block at each position where one is allowed, without the position. */
  function everywhere(tls: string): string[] {
    const all = BLOCKS.map(([path, text]) =>
      diagnostics(text(tls)).map((line) => line.replace(/^\S+ /, "").replace(`${path}.`, "")),
    );
    for (const each of all) expect(each).toEqual(all[0]!);
    return all[0]!;
  }

  test.each<[string, string[]]>([
    [
      "min_version: '1.3', cipher_suites: [TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256]",
      ["cipher_suites[0]: warning: without effect: it is a TLS 1.2 suite, and min_version is 1.3"],
    ],
    [
      "cipher_suites: [TLS_AES_256_GCM_SHA384, TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256]",
      ["cipher_suites[0]: warning: without effect: all TLS 1.3 suites are always enabled"],
    ],
    [
      "cipher_suites: [TLS_RSA_WITH_AES_256_CBC_SHA]",
      [
        "cipher_suites[0]: TLS_RSA_WITH_AES_256_CBC_SHA is insecure; write allow_insecure_cipher_suites: true to allow it",
      ],
    ],
    [
      "cipher_suites: [TLS_RSA_WITH_RC4_128_SHA]",
      [
        'cipher_suites[0]: not supported: Bun does not have the cipher suite TLS_RSA_WITH_RC4_128_SHA, got "TLS_RSA_WITH_RC4_128_SHA"',
      ],
    ],
    [
      "cipher_suites: [TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA265]",
      [
        'cipher_suites[0]: unknown cipher suite, got "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA265"; did you mean TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256?',
      ],
    ],
    ["cipher_suites: []", ["cipher_suites: cannot be empty; remove it for the default"]],
    ["curve_preferences: []", ["curve_preferences: cannot be empty; remove it for the default"]],
    [
      "curve_preferences: [SecP256r1MLKEM768]",
      [
        'curve_preferences[0]: not supported: Bun does not have the curve SecP256r1MLKEM768, got "SecP256r1MLKEM768"',
      ],
    ],
    [
      "curve_preferences: [CurveP265]",
      ['curve_preferences[0]: unknown curve, got "CurveP265"; did you mean CurveP256?'],
    ],
    ["min_version: 1.1", ['min_version: too low: the minimum version is "1.2", got 1.1']],
    ["min_version: TLS", ['min_version: expected a TLS version, got the text "TLS"; use "1.3"']],
  ])("%s", (tls, wanted) => {
    expect(everywhere(tls)).toEqual(wanted);
  });
});

describe("diagnostics", () => {
  const told = (text: string): string[] =>
    diagnostics(`host: h\n${text}`).map((line) => line.replace(/^isthmus\.yaml:/, ""));
  const PIN = "ab".repeat(32);

  test.each<[string, string[]]>([
    ["tls: {}", ["2:6 tls: a listener with TLS requires a certificate; write cert_file and key_file"]],
    ["allow_non_tls: true\ntls: {}", []],
    [
      "https: 8443\nallow_non_tls: true\ntls: {}",
      ["2:1 https: requires a certificate; write tls with cert_file and key_file"],
    ],
    [
      "tls: {handshake_first: true}\nallow_non_tls: true",
      [
        "2:6 tls: a listener with TLS requires a certificate; write cert_file and key_file",
        "3:1 allow_non_tls: warning: without effect: tls.handshake_first requires TLS from all clients",
      ],
    ],
    ["tls: {cert_file: c}", ["2:7 tls.cert_file: cert_file needs key_file beside it"]],
    [
      `tls: {${FILES}, pinned_certs: [${PIN}]}`,
      ["2:34 tls.pinned_certs: requires verify: true, because clients send certificates only on request"],
    ],
    [
      `tls: {${FILES}, insecure: true}`,
      ["2:34 tls.insecure: not supported yet: insecure for a listener (only for outgoing connections)"],
    ],
    ["allow_non_tls: true", ["2:1 allow_non_tls: warning: without effect: tls is not configured"]],
    [
      `allow_non_tls: true\ntls: {${FILES}, handshake_first: true}`,
      ["2:1 allow_non_tls: warning: without effect: tls.handshake_first requires TLS from all clients"],
    ],
    [
      `tls: {${FILES}, verify_and_map: true}`,
      ["2:34 tls.verify_and_map: warning: without effect: there are no users for the names in certificates"],
    ],
    ["https: 8443", ["2:1 https: requires a certificate; write tls with cert_file and key_file"]],
    ["https_port: 8443", ["2:1 https_port: requires a certificate; write tls with cert_file and key_file"]],
    [
      `tls: {${FILES}}\nhttps: 1\nhttps_port: 2`,
      ["4:1 https_port: contradicts https; remove one of the two"],
    ],
    [
      `tls: {${FILES}}\nhttps: 4222`,
      ["3:8 https: monitoring with TLS cannot listen on h:4222, where clients do"],
    ],
    [
      `tls: {${FILES}}\nhttp: 1\nhttps: 1`,
      ["4:8 https: monitoring with TLS cannot listen on h:1, where monitoring is"],
    ],
    [
      "authorization: {users: [{user: a}]}",
      ['2:25 authorization.users[0].password: a user without a password; write password: "..."'],
    ],
    [
      `tls: {${FILES}, verify: true}\nauthorization: {users: [{user: a}]}`,
      ['3:25 authorization.users[0].password: a user without a password; write password: "..."'],
    ],
    [`tls: {${FILES}, verify_and_map: true}\nauthorization: {users: [{user: a}]}`, []],
    [
      `leafnodes: {listen: 'h:1'}\nwebsocket: {listen: 'h:2', tls: {${FILES}, verify_and_map: true}}`,
      [
        "3:61 websocket.tls.verify_and_map: warning: without effect: there are no users for the names in certificates",
      ],
    ],
  ])("%s", (text, wanted) => {
    expect(told(text)).toEqual(wanted);
  });

  test("files that cannot be read are reported", () => {
    const unreadable = (file: string): string | null => (file === "k" ? "k: no such file" : null);
    expect(diagnostics(`host: h\ntls: {${FILES}}`, { unreadable })).toEqual([
      "isthmus.yaml:2:31 tls.key_file: k: no such file",
    ]);
  });
});
