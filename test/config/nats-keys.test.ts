// Isthmus knows every key of nats-server. A key that cannot change who connects or who receives a message
// does not keep the server from starting.

import { expect, test } from "bun:test";
import { formatDiagnostic } from "../../src/config/schema/diagnostic.ts";
import { imported } from "./import-support.ts";
import { configuration, diagnostics, isNoDanger, read } from "./support.ts";

/** Blocks and their keys; 0 is an entry of a list. Source: nats-server 2.15.4, server/opts.go. */
const KEYS: readonly (readonly [blocks: readonly string[], keys: string])[] = [
  [
    [""],
    `listen client_advertise port server_name host net debug trace trace_verbose trace_headers logtime
    logtime_utc mappings maps disable_sublist_cache no_sublist_cache accounts default_sentinel
    authorization http https http_port monitor_port https_port http_base_path cluster gateway leaf
    leafnodes store_dir storedir jetstream logfile log_file logfile_size_limit log_size_limit
    logfile_max_num log_max_num syslog remote_syslog pidfile pid_file ports_file_dir prof_port
    prof_block_rate max_control_line max_payload max_pending proxy_protocol max_connections max_conn
    max_traced_msg_len max_subscriptions max_subs max_sub_tokens max_subscription_tokens ping_interval
    ping_max tls ocsp allow_non_tls write_deadline write_timeout lame_duck_duration
    lame_duck_grace_period operator operators roots root root_operators root_operator resolver
    account_resolver accounts_resolver resolver_tls resolver_preload resolver_pinned_accounts
    no_auth_user system_account system no_system_account no_system no_sys_acc no_header_support trusted
    trusted_keys connect_error_reports reconnect_error_reports websocket ws mqtt server_tags
    server_metadata feature_flags default_js_domain ocsp_cache no_fast_producer_stall max_closed_clients
    proxies max_connect_line allowed_algorithms`,
  ],
  [
    ["cluster"],
    `name listen port host net authorization routes tls cluster_advertise advertise no_advertise
    connect_retries connect_backoff permissions pool_size accounts compression ping_interval ping_max
    write_deadline write_timeout`,
  ],
  [
    ["gateway"],
    `name listen port host net authorization tls advertise connect_retries connect_backoff gateways
    reject_unknown reject_unknown_cluster write_deadline write_timeout ping_interval ping_max`,
  ],
  [["gateway.gateways.0"], `name tls url urls`],
  [
    ["leafnodes"],
    `listen port host net authorization remotes reconnect reconnect_delay reconnect_interval dial_timeout
    tls leafnode_advertise advertise no_advertise min_version minimum_version compression
    isolate_leafnode_interest isolate write_deadline write_timeout ping_interval ping_max`,
  ],
  [["leafnodes.authorization"], `user username pass password nkey timeout users account proxy_required`],
  [["leafnodes.authorization.users.0"], `user username pass password account proxy_required`],
  [
    ["leafnodes.remotes.0"],
    `no_randomize dont_randomize url urls account local creds credentials nkey seed tls hub deny_imports
    deny_import deny_exports deny_export ws_compress ws_compression websocket_compress
    websocket_compression ws_no_masking websocket_no_masking jetstream_cluster_migrate
    js_cluster_migrate isolate_leafnode_interest isolate request_isolation compression
    first_info_timeout dial_timeout disabled proxy ignore_discovered_servers`,
  ],
  [
    ["accounts.A"],
    `nkey imports exports jetstream users default_permissions mappings maps limits msg_trace trace_dest`,
  ],
  [
    ["accounts.A.limits"],
    `max_connections max_conn max_subscriptions max_subs max_payload max_pay max_leafnodes max_leafs`,
  ],
  [
    ["accounts.A.exports.0"],
    `stream service response response_type threshold response_threshold response_max_time response_time
    accounts latency account_token_position allow_trace`,
  ],
  [["accounts.A.imports.0"], `stream service prefix to share allow_trace`],
  [
    ["authorization", "cluster.authorization", "gateway.authorization"],
    `user username pass password token timeout users default_permission default_permissions permissions
    auth_callout auth_hook proxy_required`,
  ],
  [
    ["authorization.users.0"],
    `nkey user username pass password permission permissions authorization allowed_connection_types
    connection_types clients proxy_required`,
  ],
  [
    ["authorization.default_permissions", "cluster.permissions"],
    `pub publish import sub subscribe export publish_allow_responses allow_responses`,
  ],
  [
    ["authorization.default_permissions.allow_responses"],
    `max max_msgs max_messages max_responses expires expiration ttl`,
  ],
  [
    ["websocket"],
    `listen port host net advertise no_tls tls same_origin allowed_origins allowed_origin allow_origins
    allow_origin origins origin handshake_timeout compress compression authorization authentication
    jwt_cookie user_cookie pass_cookie token_cookie no_auth_user headers ping_interval`,
  ],
  [
    [
      "tls",
      "cluster.tls",
      "gateway.tls",
      "gateway.gateways.0.tls",
      "leafnodes.tls",
      "leafnodes.remotes.0.tls",
      "leafnodes.remotes.0.proxy.tls",
      "websocket.tls",
      "resolver_tls",
    ],
    `cert_file key_file ca_file insecure verify verify_and_map verify_cert_and_check_known_urls
    allow_insecure_cipher_suites cipher_suites curve_preferences timeout connection_rate_limit
    pinned_certs cert_store cert_match_by cert_match ca_certs_match handshake_first first immediate
    cert_match_skip_invalid ocsp_peer certs certificates min_version`,
  ],
];

test.each(KEYS.flatMap(([blocks, keys]) => blocks.map((block) => [block, keys])))(
  "no key of %p is unknown",
  (block, keys) => {
    const all = Object.fromEntries(keys.split(/\s+/).map((key) => [key, true]));
    const steps = block.split(".").filter((step) => step !== "");
    const file = steps.reduceRight<object>(
      (inner, step) => (step === "0" ? [inner] : { [step]: inner }),
      all,
    );
    expect(diagnostics(JSON.stringify(file)).filter((line) => line.includes("unknown key"))).toEqual([]);
  },
);

// These texts are valid in both syntaxes.
test.each([
  ...[
    "connect_error_reports: 10",
    "reconnect_error_reports: 10",
    "logtime_utc: false",
    "trace_headers: true",
  ],
  ...[
    "max_traced_msg_len: 100",
    "max_closed_clients: 10",
    "disable_sublist_cache: true",
    "no_sublist_cache: true",
  ],
  ...["no_fast_producer_stall: false", "prof_port: 6060", "prof_block_rate: 1", "ocsp_cache: true"],
  ...[
    "feature_flags: {js_ack_fc_v2: true}",
    "store_dir: data",
    "jetstream: {store_dir: data, Enabled: false}",
  ],
  'leafnodes: {remotes: [{url: "nats://h", jetstream_cluster_migrate: true}]}',
  "gateway: {name: a, host: h, tls: {cert_file: c, key_file: k, connection_rate_limit: 5}}",
])("%p is a warning", (text) => {
  const warning = [expect.stringContaining("warning: without effect: ")];
  expect(read(text).warnings.filter(isNoDanger).map(formatDiagnostic)).toEqual(warning);
  expect(imported(text)).toMatchObject({ notes: warning, isUsable: true });
});

test.each(['allowed_algorithms: ["ed25519"]', "logtime_utc: true", "no_fast_producer_stall: true"])(
  "%p is what Isthmus does anyway",
  (text) => {
    expect(diagnostics(text)).toEqual([]);
  },
);

test.each(["jetstream: {enabled: true}", "jetstream: {store_dir: data}"])("%p is an error", (text) => {
  expect(() => read(text)).toThrow("not supported yet: JetStream");
});

test.each([
  "authorization { permissions { import: a } }",
  "tls { cert_file: c, key_file: k, verify_and_map: true }",
])("an import does not omit the restriction in %p of routes", (keys) => {
  expect(imported(`cluster { name: a, port: 6222, ${keys} }`).isUsable).toBe(false);
});

const twice = (first: string): string =>
  `gateway:\n name: a\n host: h\n gateways:\n - {name: b, url: nats://one${first}}\n - {name: b, url: nats://two}`;

test("of a region that is listed twice the last entry counts, as in nats-server", () => {
  expect(configuration(twice("")).gateway?.remotes).toMatchObject([{ name: "b", urls: [{ host: "two" }] }]);
  expect(diagnostics(twice(""))).toEqual([
    "isthmus.yaml:6:11 gateway.gateways[1].name: warning: the gateway b is already listed as gateways[0]; only the last entry counts",
  ]);
});

test("a second entry for a region cannot remove its rules", () => {
  expect(() => read(twice(", deny: secret"))).toThrow("already listed as gateways[0]; merge the two entries");
});

test.each([
  ["max_connect_line", "max_connect_line: 1024"],
  ["allowed_algorithms", 'allowed_algorithms: ["ML-DSA-44"]'],
  ["allowed_algorithms", 'allowed_algorithms: ["ed25519", "ML-DSA-44"]'],
  ["tls.verify", "tls: {cert_file: c, key_file: k, verify: optional}"],
  [
    "leafnodes.tls.verify",
    "leafnodes: {host: h, port: 1, tls: {cert_file: c, key_file: k, verify: optional}}",
  ],
  [
    "websocket.tls.verify",
    "websocket: {host: h, port: 1, tls: {cert_file: c, key_file: k, verify: optional}}",
  ],
  ["default_sentinel", "default_sentinel: eyJ"],
])("%s changes who may connect, so it is refused, also after an import: %s", (key, text) => {
  expect(() => read(text)).toThrow(` ${key}: `);
  expect(imported(text).isUsable).toBe(false);
});

test("websocket.ping_interval is refused, and an import reports that it drops the key", () => {
  const text = "websocket: {host: h, port: 80, no_tls: true, ping_interval: 5}";
  expect(() => read(text)).toThrow("websocket.ping_interval: not supported yet");
  expect(imported(text)).toMatchObject({
    notes: [expect.stringContaining("websocket.ping_interval")],
    isUsable: true,
  });
});

test("gateways and leaf nodes can have PINGs of their own", () => {
  const text = `ping_max: 9
gateway: {name: a, host: h, ping_interval: "3s"}
leafnodes: {host: h, port: 7422, ping_interval: "4s", ping_max: 5}`;
  expect(configuration(text)).toMatchObject({
    gateway: { pingMillis: 3_000, pingMax: 9 },
    leaf: { limits: { pingMillis: 4_000, pingMax: 5 } },
  });
  expect(imported(text)).toMatchObject({ notes: [], isUsable: true });
});

test.each([
  [
    'gateway: {name: a, host: h, gateways: [{name: b, urls: ["nats-gw://b:80", "http://c:80"]}]}',
    { gateway: { remotes: [{ urls: [{ scheme: "nats" }, { scheme: "nats", port: 80 }] }] } },
  ],
  [
    'leafnodes: {remotes: [{url: ["leafnode://a", "nats-leaf2://b"]}]}',
    { leaf: { remotes: [{ urls: [{ scheme: "nats", host: "a" }, { host: "b" }] }] } },
  ],
  ['listen: "h:4333"\nport: 4333\nhost: h', { client: { listen: { host: "h", port: 4333 } } }],
  [
    "gateway: {name: a, listen: 7333, port: 7333, host: h}",
    { gateway: { listen: { host: "h", port: 7333 } } },
  ],
  ['http: "localhost:8333"\nhttp_port: 8333', { monitor: { listen: { host: "localhost", port: 8333 } } }],
  ["authorization: {users: [{user: u, password: p, permissions: {publish_allow_responses: true}}]}", {}],
])("%p is accepted, as by nats-server", (text, built) => {
  expect(configuration(text)).toMatchObject(built);
  expect(imported(text).isUsable).toBe(true);
});

const importing = (keys: string): string =>
  `accounts: {A: {exports: [{stream: a}]}, B: {imports: [{stream: {account: A, subject: a}, ${keys}}]}}`;

test.each([
  'mappings: {"a.{{account-hash()}}": b}',
  importing('to: "b.{{account-hash()}}"'),
  importing('prefix: "{{account-hash-import()}}"'),
])("a function that nats-server expands is not taken for a literal token in %p", (text) => {
  expect(() => read(text)).toThrow("not supported yet: the account-hash function");
});
