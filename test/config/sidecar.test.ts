// The plan of the sidecars of a nats-server cluster: what it takes from the cluster's file, what it warns of,
// and what it refuses. ../interop/sidecar-import.test.ts starts servers with the files.

import { expect, test } from "bun:test";
import { parse } from "yaml";
import { ClusterFile } from "../../src/config/nats-conf/cluster-file.ts";
import { planSidecar } from "../../src/config/nats-conf/sidecar.ts";
import { formatDiagnostic } from "../../src/config/schema/diagnostic.ts";

const REGIONS = new Map(
  ["east", "west"].map((name) => [name, [1, 2].map((at) => ({ host: `gw-${at}.${name}`, port: null }))]),
);

function plan(text: string, { included = "", servers = ["n1"], environment = {} } = {}) {
  const cluster = new ClusterFile(text, {
    file: "nats.conf",
    environment,
    readFile: () => ({ text: included }),
  });
  const makePassword = () => ({ password: "secret", hash: "hash" });
  const planned = planSidecar(cluster, { region: "east", regions: REGIONS, servers, makePassword });
  const written = planned.files.get("appliance.yaml")!;
  const yaml = parse(written);
  const warnings = planned.warnings.map(formatDiagnostic).join("\n");
  const conf = planned.changed.get("nats.conf") ?? "";
  return { ...planned, written, yaml, remotes: yaml.leafnodes.remotes, conf, warnings };
}

const ACCOUNTS = `accounts { A { users: [{user: a, password: a}] }, SYS { users: [{user: s, password: s}] } }
system_account: SYS`;

test("each account has a connection to every server, and the system account one that inspects", () => {
  const routes = 'cluster { name: nats, routes: ["nats-route://n1:6222", "nats-route://u:p@n2:6222"] }';
  const { remotes, yaml, warnings } = plan(`${routes}\n${ACCOUNTS}`, { servers: [] });
  const hub = {
    urls: ["nats-leaf://n1:7422", "nats-leaf://n2:7422"],
    password: "secret",
    tls: { cert_file: "tls/tls.crt", key_file: "tls/tls.key", ca_file: "tls/region.crt" },
    ignore_discovered_servers: true,
    compression: "off",
  };
  expect(remotes).toEqual([
    { ...hub, user: "isthmus-A", account: "A" },
    { ...hub, user: "isthmus-SYS", inspect: true },
  ]);
  expect([yaml.gateway.name, warnings]).toEqual(["east/*", ""]);
  expect(() => plan(ACCOUNTS, { servers: [] })).toThrow("write --servers HOST,HOST");
});

test("without a user for inspect, the file says that the cluster has no imports, if that is so", () => {
  const importing = ACCOUNTS.replace("A {", "B { imports: [{stream: {account: A, subject: a}}] }, A {");
  const confs = ["", `${ACCOUNTS}\nno_sys_acc: true`, ACCOUNTS, `${importing}\nno_sys_acc: true`];
  const stated = confs.map((conf) => plan(conf).yaml.leafnodes.cluster_has_no_imports);
  expect(stated).toEqual([true, true, undefined, undefined]);
});

test("the sidecars get the max_payload of each account, which the cluster does not announce", () => {
  const limited = ACCOUNTS.replace("A {", "B { users: [] }, A { limits { max_payload: 1KB },");
  expect(plan(limited).yaml.accounts).toEqual({ B: {}, A: { limits: { max_payload: 1_024 } } });
  expect(plan(ACCOUNTS).yaml.accounts).toBeUndefined();
});

test("the cluster's files only get additions, each in the file that has the key", () => {
  const included =
    "accounts {\n  # ours\n  A {\n    users: [\n      {user: a, password: $UNSET}\n    ]\n  }\n}\n";
  const { changed } = plan("server_name: $UNSET # its own\ninclude accounts.conf", { included });
  expect(changed.get("nats.conf")).toStartWith(
    "server_name: $UNSET # its own\ninclude accounts.conf\nleafnodes {",
  );
  const lines = changed.get("accounts.conf")!.split("\n");
  expect(lines.filter((line) => !/isthmus-|default_permissions/.test(line)).join("\n")).toBe(included);
  expect(lines).toContain('    default_permissions { publish { deny: "$SYS.REQ.*.PING.CONNZ" } }');
  expect(lines.filter((line) => line.includes('"hash", allowed_connection_types: [LEAFNODE]')).length).toBe(
    2,
  );
});

test("a variable counts by its value, and a secret stays a variable", () => {
  const conf = `gateway { name: $REGION, authorization { user: '$g', password: $GW }
    gateways: [{name: old, url: u}] }
    cluster { routes: [$ROUTE] }
    leafnodes { port: $PORT }`;
  const environment = { REGION: "old", GW: "hidden", ROUTE: '"nats://n7:6222"', PORT: "7999" };
  const { written, yaml, remotes, steps } = plan(conf, { environment, servers: [] });
  expect(remotes[0].urls).toEqual(["nats-leaf://n7:7999"]);
  expect(yaml.gateway.gateways.map(({ name }: { name: string }) => name)).toEqual(["east", "west", "*"]);
  expect(written).toContain('user: "$g"\n    password: $GW\n');
  expect(steps.join()).toContain("set $GATEWAY_NAME, $GATEWAY_HOST, $GW in");
  expect(() => plan(conf)).toThrow(/leafnodes.port: Isthmus depends on this value; set PORT/);
});

test("a cluster with gateways keeps them until Isthmus takes over, and its regions are listed", () => {
  const gateway =
    'gateway { name: east, tls {}, gateways: [{name: north, url: "nats://n:1"}, {name: west}] }';
  const { yaml, remotes, steps } = plan(`${gateway}\n${ACCOUNTS}`);
  expect(yaml.gateway.gateways.slice(2)).toEqual([{ name: "north", urls: ["nats://n:1"] }, { name: "*" }]);
  expect(remotes.map(({ disabled }: { disabled: boolean }) => disabled)).toEqual([true, true]);
  expect(steps.at(-1)).toContain("sidecars.md#replace-nats-servers-gateways");
});

test("with an operator, the accounts come from a folder, and the cluster gets only a listener", () => {
  const { remotes, conf, files } = plan("operator: some.jwt\nsystem_account: AKEY");
  expect(remotes).toMatchObject([{ credentials: "creds/" }, { credentials: "inspect.creds", inspect: true }]);
  expect(conf).not.toContain("user");
  expect(files.get("users.sh")).toContain("system=AKEY\n");
});

test("the TLS of a listener that exists, and longer control lines, are carried over", () => {
  const { yaml, remotes, changed, steps } = plan(`operator: o, max_control_line: 8KB
    leaf { listen: "0.0.0.0:7999", tls { cert_file: c, verify: true, first: true } }`);
  expect(yaml.max_control_line).toBe(8192);
  expect(remotes[0]).toMatchObject({
    urls: ["nats-leaf://n1:7999"],
    tls: { cert_file: "tls/tls.crt", ca_file: "cluster-ca.crt", handshake_first: true },
  });
  expect(steps.join()).toContain("as cluster-ca.crt");
  expect(changed.size).toBe(0);
});

test("the requests of an auth callout stay in their region", () => {
  const callout = "authorization { auth_callout { account: A, auth_users: [a] } }";
  const subjects = ["$SYS.REQ.USER.AUTH"];
  const { remotes, written } = plan(`${ACCOUNTS}\n${callout}`);
  expect(remotes[0]).toMatchObject({ deny_imports: subjects, deny_exports: subjects });
  expect(written).toContain('["$SYS.REQ.USER.AUTH"]');
});

const account = (keys: string): string => `accounts { A { users: [{user: a, password: a}], ${keys} } }`;

test.each([
  ["max_subs: 1000", "max_subscriptions"],
  ["jetstream: enabled", "jetstream"],
  ["no_sys_acc: true", "no_system_account"],
  ["no_header_support: true", "no_header_support"],
  ["gateway { name: east }", "gateway"],
  ["leafnodes { port: 7422 }", "leafnodes"],
  ["leafnodes { isolate: true }", "leafnodes.isolate_leafnode_interest"],
  ['leafnodes { remotes: [{url: "nats-leaf://hub"}] }', "leafnodes.remotes"],
  ["leafnodes { port: 1, tls { pinned_certs: [a] } }", "leafnodes.tls.pinned_certs"],
  ["leafnodes { authorization { users: [] } }", "leafnodes.authorization.users"],
  ['mappings { "log.>": "log.east.>" }', 'mappings["log.>"]'],
  [account("limits { max_subs: 10 }"), "accounts.A.limits.max_subscriptions"],
  [account("limits { max_leafs: 1 }"), "accounts.A.limits.max_leafnodes"],
  [account("users: [{user: u, permissions: {publish: '$SYS.>'}}]"), "accounts.A.users[0].permissions"],
  [`leaf { port: 1, tls {} }, ${account("")}`, "accounts.A.users[0]"],
  [account("limits { max_payload: 1KB }"), "accounts.A.limits.max_payload"],
  [account('mappings { a: [{dest: b, weight: "20%"}] }'), "accounts.A.mappings.a"],
  [account('mappings { "a.*": "b.{{wildcard(1)}}", "b.x": c }'), 'accounts.A.mappings["a.*"]'],
  [account("exports: [{service: s, latency: l}]"), "accounts.A.exports[0].latency"],
  [account('imports: [{stream: {account: B, subject: ">"}}]'), "accounts.A.imports[0]"],
  [account('imports: [{stream: {account: B, subject: "_INBOX.>"}}]'), "accounts.A.imports[0]"],
  [account('imports: [{stream: {account: B, subject: ">"}, prefix: _INBOX_a}]'), "accounts.A.imports[0]"],
  [account('jetstream: on, imports: [{service: {account: B, subject: "$JS.>"}}]'), "accounts.A.imports[0]"],
  [account('imports: [{stream: {account: "$SYS", subject: "$SYS.ACCOUNT.>"}}]'), "accounts.A.imports[0]"],
  ['mappings { "a.*": "b.{{split(1,-)}}", "b.*.*": c }', 'mappings["a.*"]'],
])("a warning names the key: %s", (conf, key) => {
  expect(plan(conf).warnings).toMatch(/^nats.conf:1:\d+ /);
  expect(plan(conf).warnings).toContain(` ${key}: warning: `);
});

test.each([
  "max_subs: -1, max_connections: 10, max_payload: 8MB, jetstream { domain: east }",
  "jetstream: disabled, leafnodes { min_version: 2.9.0, isolate: false }",
  account('mappings { "a.*": "b.$1", c: [{dest: d, weight: 20}, {dest: e, weight: 80}] }'),
  account('imports: [{stream: {account: B, subject: ">"}, prefix: b}]'),
  account('jetstream: on, imports: [{service: {account: B, subject: "$JS.FC.>"}}]'),
  account('imports: [{service: {account: B, subject: "$O.>"}}]'),
  account('imports: [{stream: {account: "$SYS", subject: "$SYS.ACCOUNT.>"}, prefix: all}]'),
  'mappings { "a.*": "a.{{split(1,-)}}", same: same }',
])("no warning: %s", (conf) => {
  expect(plan(conf).warnings).toBe("");
});

test.each([
  [
    "jetstream { domain: east }, gateway { name: east }",
    "gateway: these gateways join several clusters into one JetStream system",
  ],
  ["leafnodes { tls { cert_file: c } }", "leafnodes.tls: is unused without a port"],
  ["leafnodes { min_version: 2.100.0 }", "Isthmus connects as version"],
  ["leafnodes { tls { verify_and_map: true } }", "a certificate names one user"],
  ["leafnodes { authorization { user: edge, password: edge } }", "admits a single user"],
  ["authorization { proxy_required: true }", "without a proxy"],
  ['leafnodes { port: 1 }, authorization { token: "$2a$11$x" }', "has only a hash"],
  ["U: [{user: a, password: a}], accounts { A { users: $U } }", "accounts.A.users: Isthmus needs an entry"],
  ["accounts { A { users: [{user: isthmus-A, password: a}] } }", "has the user isthmus-A already"],
  ["# Z\uFFFDrich\nport: 4222", "nats.conf cannot be copied, because it is not UTF-8 text"],
])("refused: %s", (conf, reason) => {
  expect(() => plan(conf)).toThrow(reason);
});

test("the host of a route cannot become a variable of the sidecars", () => {
  const conf = `cluster { routes: ["nats-route://$\{SECRET}.example.com:6222"] }`;
  expect(() => plan(conf, { servers: [] })).toThrow("is not a host name");
});

test("gateways without TLS and login get a warning that anyone can join", () => {
  expect(plan("gateway { name: east }").warnings).toContain("can join as a region");
  expect(plan("gateway { name: east, tls {} }").warnings).not.toContain("can join as a region");
});
