// A configuration file becomes the Configuration of Isthmus, with nats-server's defaults.

import { describe, expect, test } from "bun:test";
import { DEFAULT_BUDGET } from "../../src/access/budgets/region-budget.ts";
import { linkOf, resumableOf } from "../../src/config/blocks/link.ts";
import { PRODUCT_VERSION } from "../../src/lib/version.ts";
import { configuration, diagnostics } from "./support.ts";

/** The other fields of a user with a name and without permissions. */
const NAMED = { nkey: null, permissions: null };

/** The default TLS settings. */
const USUAL = { minVersion: "1.2", ciphers: null, curves: null } as const;

test("an empty file opens only a client listener on loopback", () => {
  expect(configuration("")).toEqual({
    serverName: null,
    labels: { tags: [], metadata: { product: "isthmus", product_version: PRODUCT_VERSION } },
    clusterName: null,
    jetStreamDomain: "",
    client: {
      hasListener: true,
      listen: { host: "127.0.0.1", port: 4222 },
      advertise: null,
      tls: null,
      authTimeoutMillis: 2_000,
      maxConnections: 65_536,
      maxSubscriptions: 0,
      maxSubjectTokens: 0,
      maxPayload: 1_048_576,
      maxControlLine: 4_096,
      pendingMax: 67_108_864,
      writeDeadlineMillis: 10_000,
      pingMillis: 120_000,
      pingMax: 2,
    },
    cluster: null,
    gateway: null,
    leaf: null,
    webSocket: null,
    monitor: null,
    pairs: null,
    letter: "a",
    connectionRates: { client: null, gateway: null, leaf: null, route: null, websocket: null },
    traffic: [],
    accounts: {
      names: ["$G", "$SYS"],
      users: [],
      hasSingleUser: false,
      bounds: new Map(),
      defaultDomains: new Map(),
      webSocketNoAuthUser: null,
      mapsCertificates: false,
      webSocketMapsCertificates: false,
      systemAccount: "$SYS",
      noAuthUser: null,
      admitsGuests: false,
      token: null,
      operator: null,
    },
    log: {
      debug: false,
      trace: false,
      logtime: true,
      file: null,
      format: "text",
      sizeLimit: null,
      filesMax: null,
    },
    fastPath: true,
    countsTraffic: true,
    backlogBytesMax: 512 * 1024 ** 2,
    matchCostMax: 32_768,
    pidFile: null,
    admin: null,
    portsFileDir: null,
    stateDir: null,
    lameDuck: { durationMillis: 120_000, gracePeriodMillis: 10_000 },
  });
});

describe("connections without credentials", () => {
  const SYSTEM = "accounts: { $SYS: { users: [{ user: s, password: s }] } }\n";
  const admits = (text: string): boolean => configuration(text).accounts.admitsGuests;

  test("are accepted in $G if only the system account is configured", () => {
    expect(admits(SYSTEM)).toBe(true);
    expect(admits(`system_account: S\n${SYSTEM.replace("$SYS", "S")}`)).toBe(true);
    expect(admits('accounts: ["$SYS"]')).toBe(true);
  });

  test("are refused if other accounts or any authorization settings are configured", () => {
    expect(admits("")).toBe(false);
    expect(admits(SYSTEM.replace("$SYS", "S"))).toBe(false);
    expect(admits(SYSTEM.replace("} }\n", "}, A: {} }\n"))).toBe(false);
    expect(admits(`${SYSTEM}no_auth_user: s\n`)).toBe(false);
    expect(admits(`${SYSTEM}authorization: { timeout: 1 }\n`)).toBe(false);
  });

  test("use no_auth_user, which needs no password, by its name or its nkey", () => {
    expect(diagnostics("no_auth_user: a\nauthorization: { users: [{ user: a }] }")).toEqual([]);
    expect(diagnostics("no_auth_user: b\nauthorization: { users: [{ user: a }, { user: b }] }")).toEqual([
      expect.stringContaining("users[0].password: a user without a password"),
    ]);
    const nkey = "UBEKJNE75OW7NICZ6IHEBSLCX6IPLGCVWQGLOJX5IKWNN7QA2XXR6PRT";
    expect(diagnostics(`no_auth_user: ${nkey}\nauthorization: { users: [{ nkey: ${nkey} }] }`)).toEqual([]);
  });
});

test("a single URL instead of a list, and nats-server's URL schemes, are accepted", () => {
  const gateways = '[{name: b, urls: "nats-gateway://b:7222"}]';
  const text = `gateway: {name: a, gateways: ${gateways}}\nleafnodes: {remotes: [{urls: "nats+leaf://h:7422"}]}`;
  const { gateway, leaf } = configuration(text);
  expect(gateway?.remotes[0]?.urls).toMatchObject([{ scheme: "nats", host: "b", port: 7222 }]);
  expect(leaf?.remotes[0]?.urls).toMatchObject([{ scheme: "nats", host: "h", port: 7422 }]);
});

const NATS_SERVER_JSON = `{
\t"server_name": "n1",
\t"host": "0.0.0.0", "port": 4333, "http_port": 8333, "http_base_path": "nats/",
\t"max_payload": 2097152, "max_conn": -1, "max_subs": 100, "write_deadline": "2s", "ping_interval": 30,
\t"system": "SYS", "no_auth_user": "bob", "no_header_support": false, "jetstream": false,
\t"accounts": {
\t\t"SYS": {"users": [{"username": "admin", "pass": "s3cr\\u0065t"}]},
\t\t"$ORDERS/x": {"users": [{"user": "bob", "password": "$2a$11$W2zko751KUvVy59mUTWmpO"}]}
\t},
\t"cluster": {"name": "A"},
\t"gateway": {
\t\t"name": "A", "listen": "0.0.0.0:7333", "advertise": "a.example.org", "REJECT_UNKNOWN_CLUSTER": true,
\t\t"authorization": {"username": "gw", "password": "pw", "timeout": 0.5},
\t\t"connect_retries": 3, "connect_backoff": true, "write_deadline": "3s",
\t\t"gateways": [
\t\t\t{"name": "A", "url": "nats://a.example.org:7333"},
\t\t\t{"name": "B", "urls": ["nats:\\/\\/b1:7222", "nats://u:p@b2:7222"]}
\t\t]
\t}
}
`;

test("a nats-server configuration written as JSON works unchanged", () => {
  const { client, gateway, monitor, accounts, serverName, clusterName } = configuration(NATS_SERVER_JSON);
  expect(diagnostics(NATS_SERVER_JSON)).toEqual([]);
  expect([serverName, clusterName]).toEqual(["n1", "A"]);
  expect(client).toMatchObject({
    listen: { host: "0.0.0.0", port: 4333 },
    maxPayload: 2_097_152,
    maxConnections: 0,
    maxSubscriptions: 100,
    writeDeadlineMillis: 2_000,
    pingMillis: 30_000,
  });
  expect(monitor).toEqual({
    listen: { host: "0.0.0.0", port: 8333 },
    secureListen: null,
    basePath: "/nats",
  });
  expect(accounts.names).toEqual(["$G", "SYS", "$ORDERS/x"]);
  expect(accounts.users).toEqual([
    { account: "SYS", user: "admin", password: "s3cret", ...NAMED },
    { account: "$ORDERS/x", user: "bob", password: "$2a$11$W2zko751KUvVy59mUTWmpO", ...NAMED },
  ]);
  expect([accounts.systemAccount, accounts.noAuthUser]).toEqual(["SYS", "bob"]);
  const nobody = { user: null, password: null };
  expect(gateway).toEqual({
    name: "A",
    tunnel: null,
    listen: { host: "0.0.0.0", port: 7333 },
    advertise: { host: "a.example.org", port: null },
    user: "gw",
    password: "pw",
    logins: new Map(),
    verifyAndMap: false,
    knownHosts: null,
    pingMillis: 15_000,
    pingMax: 2,
    authTimeoutMillis: 500,
    tls: null,
    rejectUnknown: true,
    rules: { others: null, remotes: new Map() },
    connectRetries: 3,
    connectBackoff: true,
    writeDeadlineMillis: 3_000,
    pendingMax: 67_108_864,
    links: { others: linkOf(undefined), remotes: new Map() },
    resumable: { others: resumableOf(undefined), remotes: new Map() },
    budgets: { others: DEFAULT_BUDGET, remotes: new Map(["A", "B"].map((name) => [name, DEFAULT_BUDGET])) },
    interestOnlyThreshold: 0,
    remotes: [
      {
        name: "B",
        urls: [
          { scheme: "nats", host: "b1", port: 7222, ...nobody },
          { scheme: "nats", host: "b2", port: 7222, user: "u", password: "p" },
        ],
        tls: null,
      },
    ],
  });
});

test("the gateway uses write_deadline and max_pending of clients by default", () => {
  const { gateway } = configuration("write_deadline: 4s\nmax_pending: 8MB\ngateway: {name: a, host: h}");
  expect(gateway).toMatchObject({ writeDeadlineMillis: 4_000, pendingMax: 8_388_608 });
  expect(gateway?.listen).toEqual({ host: "h", port: 7222 });
});

test("with TLS, the auth timeout is a second longer than the handshake; remotes use the same files", () => {
  const pin = "AB".repeat(32);
  const tls = `{cert_file: c, key_file: k, ca_file: a, timeout: 3, pinned_certs: [${pin}]}`;
  const remotes = "[{name: b, url: tls://b}, {name: c, url: tls://c, tls: {insecure: true}}]";
  const { gateway } = configuration(`gateway: {name: a, host: h, tls: ${tls}, gateways: ${remotes}}`);
  const shared = {
    certFile: "c",
    keyFile: "k",
    caFile: "a",
    insecure: false,
    timeoutMillis: 3_000,
    pinnedCerts: [pin.toLowerCase()],
    ...USUAL,
  };
  expect(gateway?.authTimeoutMillis).toBe(4_000);
  expect(gateway?.tls).toEqual(shared);
  expect(gateway?.remotes[0]?.tls).toEqual(shared);
  expect(gateway?.remotes[1]?.tls).toMatchObject({ certFile: null, insecure: true, timeoutMillis: 2_000 });
});

describe("users", () => {
  test("users of authorization are in $G", () => {
    const { accounts } = configuration("authorization: {users: [{user: a, password: p}], timeout: 5s}");
    expect(accounts.users).toEqual([{ account: "$G", user: "a", password: "p", ...NAMED }]);
  });

  test("a token needs no users", () => {
    const { accounts, client } = configuration("authorization: {token: t, timeout: 5s}");
    expect(accounts).toMatchObject({ token: "t" });
    expect(client.authTimeoutMillis).toBe(5_000);
  });

  test("accounts without users may be a list or empty", () => {
    const names = (text: string): string[] => configuration(text).accounts.names;
    expect(names("accounts: [A, B]")).toEqual(["$G", "A", "B", "$SYS"]);
    expect(names("accounts:\n  A:\n  $SYS:\n  B: {}")).toEqual(["$G", "A", "$SYS", "B"]);
  });
});

test.each([
  ["/", ""],
  ["nats", "/nats"],
  ["/a//b/", "/a/b"],
])("http_base_path %p gives the path prefix %p", (written, base) => {
  expect(configuration(`http: 127.0.0.1:1\nhttp_base_path: ${written}`).monitor?.basePath).toBe(base);
});

test("monitoring listens on the host of clients if only its port is configured", () => {
  expect(configuration("host: 10.1.1.1\nhttp_port: 8222").monitor?.listen).toEqual({
    host: "10.1.1.1",
    port: 8222,
  });
  expect(configuration("listen: 10.1.1.1:1\nhttp: 8222").monitor?.listen).toEqual({
    host: "10.1.1.1",
    port: 8222,
  });
});

describe("flags override the file", () => {
  const FILE = "listen: 10.0.0.1:4333\nhttp: 10.0.0.2:8333\ndebug: true\nserver_name: file";

  test("each flag replaces only its part of an address", () => {
    const overrides = {
      port: 5222,
      httpPort: 8444,
      debug: false,
      serverName: "flag",
      logFile: "l",
      pidFile: "p",
    };
    const built = configuration(FILE, { overrides });
    expect(built.client.listen).toEqual({ host: "10.0.0.1", port: 5222 });
    expect(built.monitor?.listen).toEqual({ host: "10.0.0.2", port: 8444 });
    expect(built.log).toMatchObject({ debug: false, file: "l" });
    expect(built).toMatchObject({ serverName: "flag", pidFile: "p" });
    expect(configuration(FILE, { overrides: { host: "::1" } }).client.listen).toEqual({
      host: "::1",
      port: 4333,
    });
  });

  test("a port from a flag causes no warning about the host", () => {
    expect(diagnostics("", { overrides: { port: 5222 } })).toEqual([]);
  });

  test("a diagnostic caused by a flag names the command line", () => {
    expect(diagnostics(FILE, { overrides: { host: "0.0.0.0", port: 8333 } })).toEqual([
      "isthmus.yaml:2:7 http: monitoring cannot listen on 10.0.0.2:8333, where clients do",
    ]);
    expect(diagnostics("host: h", { overrides: { httpPort: 4222 } })).toEqual([
      "command line http: monitoring cannot listen on h:4222, where clients do",
    ]);
  });
});

test("a sidecar has a client listener only if its file names one", () => {
  const sidecar = "gateway: { name: east }\nleafnodes: { remotes: [{ url: 'nats-leaf://hub:7422' }] }\n";
  const portOf = (text: string) => {
    const { hasListener, listen } = configuration(text).client;
    return hasListener ? listen.port : null;
  };
  const keys = ["", "http: 127.0.0.1:8221", "host: 127.0.0.1", "port: 4222", "listen: 127.0.0.1:4221"];
  expect(keys.map((key) => portOf(sidecar + key))).toEqual([null, null, 4222, 4222, 4221]);
  expect(sidecar.split("\n").map(portOf)).toEqual([4222, 4222, 4222]);
});
