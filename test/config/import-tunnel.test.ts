// The plan of the tunnels of a cluster with gateways: both new files, and what it warns of and refuses.
// ../interop/tunnel/migration.test.ts starts servers with such files.

import { expect, test } from "bun:test";
import { encodeOperator } from "@nats-io/jwt";
import { createAccount, createOperator } from "@nats-io/nkeys";
import { parse } from "yaml";
import { ClusterFile } from "../../src/config/nats-conf/cluster-file.ts";
import { planTunnel } from "../../src/config/nats-conf/tunnel.ts";
import { readConfiguration } from "../../src/config/read/read.ts";
import { formatDiagnostic } from "../../src/config/schema/diagnostic.ts";
import { parseDurationMillis } from "../../src/config/schema/units.ts";

const TLS = 'tls { cert_file: "/pki/e1.crt", key_file: "/pki/e1.key", ca_file: "/pki/ca.crt" }';
const OWN_ENTRY = '{ name: east, urls: ["nats://e1:7222", "nats://e2:7222"] }';
const CONF = `cluster { name: east, routes: ["nats://10.0.0.1:6222", "nats://10.0.0.2:6222"] }
gateway {
  name: east
  listen: 10.0.0.1:7222 # the second card
  authorization { user: gw, password: secret }
  ${TLS}
  gateways: [
    ${OWN_ENTRY}
    { name: west, urls: ["nats://w1:7222", "nats://w2:7222"] }
  ]
}
`;
const OWN_HOSTS = "east=ge1,ge2,ge3 west=gw1";

interface Given {
  readonly regions?: string;
  readonly files?: Readonly<Record<string, string>>;
  readonly environment?: Readonly<Record<string, string>>;
}

/** Also checks that Isthmus accepts its file, and that the nats-server's can be read. */
function plan(text: string, { regions = "", files = {}, environment = {} }: Given = {}) {
  const readFile = (name: string) => (name in files ? { text: files[name]! } : { problem: "no such file" });
  const source = { file: "nats.conf", environment, readFile };
  const words = regions.split(" ").filter((word) => word !== "");
  const named = words.map((word) => {
    const [name, ...hosts] = word.split(/[=,]/);
    const addresses = hosts.map((each) => each.split(":"));
    return [name!, addresses.map(([host, port]) => ({ host: host!, port: Number(port) || null }))] as const;
  });
  const planned = planTunnel(new ClusterFile(text, source), { regions: new Map(named), servers: [] });
  const written = planned.files.get("appliance.yaml")!;
  readConfiguration(written, { file: "appliance.yaml", environment: {} });
  const conf = planned.changed.get("nats.conf") ?? text;
  const after = new ClusterFile(conf, source).root.get("gateway");
  const remotes = after
    .get("gateways")
    .items.map((entry) => [entry.get("name").text, entry.get("urls").plain]);
  const warnings = planned.warnings.map(formatDiagnostic).join("\n");
  return {
    ...planned,
    tunnel: parse(written).gateway,
    conf,
    after,
    remotes: Object.fromEntries(remotes),
    warnings,
  };
}

const withTls = (keys: string): string => CONF.replace("tls { ", `tls { ${keys}, `);
const withLogins = (login: string): string => CONF.replaceAll(/nats:\/\/(?=[ew]\d)/g, `nats://${login}@`);

test("without further arguments, each host of the list gets a tunnel with its server's certificate", () => {
  const { tunnel, conf, files, warnings } = plan(CONF);
  expect(tunnel).toEqual({
    name: "east",
    listen: "0.0.0.0:7300",
    authorization: { user: "gw", password: "secret" },
    tls: { cert_file: "tls/tls.crt", key_file: "tls/tls.key", ca_file: "tls/ca.crt" },
    tunnel: {
      urls: ["nats://e1:7223", "nats://e2:7223", "nats://e1:7222", "nats://e2:7222"],
      system_account: "$SYS",
    },
    gateways: [
      { name: "east", urls: ["nats://e1:7300", "nats://e2:7300"] },
      { name: "west", urls: ["nats://w1:7300", "nats://w2:7300"], tunnel_port: 7301 },
    ],
  });
  expect(conf.split("\n").slice(1)).toEqual([
    "gateway {",
    '  advertise: "e1:7300"',
    "  name: east",
    '  listen: "10.0.0.1:7223" # the second card',
    "  authorization { user: gw, password: secret }",
    `  ${TLS}`,
    "  gateways: [",
    '    { name: "west", urls: ["nats://e1:7301", "nats://e2:7301"] }',
    "  ]",
    "}",
    "",
  ]);
  expect(files.get("tls.sources")).toBe("tls.crt /pki/e1.crt\ntls.key /pki/e1.key\nca.crt /pki/ca.crt\n");
  expect(warnings).toBe("");
});

test("a region gets no more URLs than it had, and one if the servers have only learned of it", () => {
  expect(plan(CONF, { regions: `${OWN_HOSTS} north=gn1,gn2` }).remotes).toEqual({
    west: ["nats://ge1:7301", "nats://ge2:7301"],
    north: ["nats://ge1:7302"],
  });
});

test("the nats-servers are those of the routes, if the own entry is missing or names a load balancer", () => {
  for (const entry of ["", '{ name: east, url: "nats://balancer:7222" }']) {
    const { tunnel } = plan(CONF.replace(OWN_ENTRY, entry), { regions: OWN_HOSTS });
    expect(tunnel.tunnel.urls.slice(0, 2)).toEqual(["nats://10.0.0.1:7223", "nats://10.0.0.2:7223"]);
  }
});

test("a region without tunnels is dialed at its nats-servers", () => {
  const { tunnel, warnings } = plan(CONF, { regions: "east=ge1" });
  expect(tunnel.gateways[1].urls).toEqual(["nats://w1:7222", "nats://w2:7222"]);
  expect(warnings).toContain("west gets no tunnels");
});

test("the new ports avoid those of the nats-server", () => {
  const { after, tunnel } = plan(`leafnodes { port: 7223 }\nhttp: "0.0.0.0:7301"\n${CONF}`);
  expect([after.get("listen").text, tunnel.gateways[1].tunnel_port]).toEqual(["10.0.0.1:7224", 7302]);
});

test("a block in an included file, in one line or as JSON, is changed where it is", () => {
  const list = [{ name: "west", url: "nats://w1:7222" }];
  const block = JSON.stringify({ gateway: { name: "east", port: 7222, advertise: "e1", gateways: list } });
  const main = `${CONF.split("\n")[0]}\ninclude gateway.conf\n`;
  const { changed } = plan(main, { regions: OWN_HOSTS, files: { "gateway.conf": block } });
  expect([...changed.keys()]).toEqual(["gateway.conf"]);
  expect(changed.get("gateway.conf")!.replaceAll(/\s/g, "")).toBe(
    '{"gateway":{"name":"east",port:7223,advertise:"ge1:7300",' +
      'gateways:[{name:"west",urls:["nats://ge1:7301"]}]}}',
  );
});

test("a variable of the file stays in use, because nats-server refuses an unused one", () => {
  const urls = '["nats://w1:7222", "nats://w2:7222"]';
  const { conf, remotes } = plan(`WEST: ${urls}\n${CONF.replace(urls, "$WEST")}`);
  expect(conf).toContain("urls: $WEST");
  expect(remotes).toEqual({ west: ["nats://e1:7301", "nats://e2:7301"] });
});

test("a variable of the environment is needed only if the tunnels depend on it", () => {
  const conf = `server_name: $NAME\n${CONF.replace("password: secret", "password: $PASSWORD, timeout: 3")}`;
  expect(() => plan(conf)).toThrow("set PASSWORD as it is set for nats-server");
  const { tunnel, conf: after } = plan(conf, { environment: { PASSWORD: "other" } });
  expect(tunnel.authorization).toEqual({ user: "gw", password: "other", timeout: 3 });
  expect(after).not.toContain("other");
});

test("the system account has its name, or with an operator its public key", async () => {
  const system = createAccount().getPublicKey();
  const jwt = await encodeOperator("acme", createOperator(), { system_account: system });
  const accountOf = (keys: string, files = {}) =>
    plan(`${keys}\n${CONF}`, { files }).tunnel.tunnel.system_account;
  expect(accountOf("system_account: SYS")).toBe("SYS");
  expect(accountOf(`operator: "/far/away.jwt"\nsystem_account: ${system}`)).toBe(system);
  expect(accountOf(`operator: ${jwt}`)).toBe(system);
  expect(accountOf('operator: "/etc/nats/keys/acme.jwt"', { "keys/acme.jwt": jwt })).toBe(system);
  expect(() => accountOf('operator: "/far/away.jwt"')).toThrow("write system_account: PUBLIC_KEY");
});

test("a URL's login that equals authorization is left out, and another one moves to the tunnels", () => {
  const same = plan(withLogins("gw:secret"));
  expect([same.tunnel, same.remotes, same.warnings]).toEqual([plan(CONF).tunnel, plan(CONF).remotes, ""]);
  const other = plan(CONF.replace("nats://w1", "nats://west:p%40ss@w1"));
  expect(other.tunnel.gateways[1].urls).toEqual(["nats://west:p%40ss@w1:7300", "nats://west:p%40ss@w2:7300"]);
  expect(other.remotes).toEqual(same.remotes);
  expect(other.warnings).toContain("let the regions take turns");
});

test("with a hash, the nats-servers send the password of the URLs to their tunnels", () => {
  const hashed = (conf: string) =>
    conf.replace("password: secret", () => `password: "$2a$04$${"a".repeat(53)}"`);
  const { tunnel, remotes, warnings } = plan(hashed(withLogins("gw:secret")));
  expect(remotes.west[0]).toBe("nats://gw:secret@e1:7301");
  expect(tunnel.gateways[0].urls[0]).toBe("nats://gw:secret@e1:7300");
  expect(warnings).toContain("let the regions take turns");
  expect(() => plan(hashed(CONF))).toThrow("is a hash, and no URL has the password");
});

test("a tunnel that checks no password does not get that of another region", () => {
  const { tunnel, remotes } = plan(withLogins("west:secret").replace(/ {2}authorization.*\n/, ""));
  expect(JSON.stringify(tunnel)).not.toContain("secret");
  expect(remotes.west[0]).toBe("nats://west:secret@e1:7301");
});

test("the tunnels check certificates as the nats-servers do", () => {
  const pin = "ab".repeat(32);
  const keys = `verify_cert_and_check_known_urls: true, pinned_certs: ["${pin}"], timeout: 5, verify: true`;
  const conf = withTls(keys).replace("name: west,", 'name: west, tls { ca_file: "/pki/west.crt" },');
  const { tunnel, remotes, files, warnings } = plan(conf);
  expect(tunnel.tls).toMatchObject({
    verify_cert_and_check_known_urls: true,
    pinned_certs: [pin],
    timeout: 5,
  });
  expect(tunnel.gateways[1].tls).toEqual({ ca_file: "tls/west-ca.crt", pinned_certs: [pin] });
  expect(files.get("tls.sources")).toContain("west-ca.crt /pki/west.crt");
  expect(remotes.east).toEqual(["nats://e1:7300", "nats://e2:7300"]);
  expect(warnings).toContain("must list the certificates of all tunnels");
});

test.each([
  ['write_deadline: "1m"', "", "1m"],
  ["write_deadline: 30", "", "30s"],
  ['write_deadline: "1m"', 'write_deadline: "5m"', "5m"],
  ['write_deadline: "24h"', "", "1h"],
])("the tunnels wait for a nats-server as long as its gateways did: %s %s", (top, own, wanted) => {
  const { tunnel } = plan(`${top}\n${CONF.replace("  name: east\n", `$&  ${own}\n`)}`);
  expect(parseDurationMillis(tunnel.write_deadline)).toBe(parseDurationMillis(wanted));
});

test.each([
  [CONF.replace(TLS, ""), "", "gateway: warning: has no tls"],
  [`max_control_line: 128KB\n${CONF}`, "", "max_control_line: warning: a tunnel drops"],
  [`max_payload: 100MB\nmax_pending: 200MB\n${CONF}`, "", "max_payload: warning: a tunnel drops"],
  [`ocsp: true\n${CONF}`, "", "Must-Staple"],
  [withTls("verify_and_map: true"), "", "must name the users"],
  [
    CONF.replace("  name: east\n", "$&  reject_unknown_cluster: true\n"),
    `${OWN_HOSTS} north=n`,
    "has no entry north",
  ],
])("warning %#", (conf, regions, warning) => {
  expect(plan(conf, { regions }).warnings).toContain(warning);
});

const KNOWN_URLS = withTls("verify_cert_and_check_known_urls: true");

test.each([
  ["port: 4222", "", "gateway: is missing: a tunnel is for a cluster with gateways. Use --sidecar"],
  [CONF.replace(OWN_ENTRY, ""), "", "east has no tunnels; name the tunnels of each region"],
  [CONF, "eats=a west=b", "east has no tunnels"],
  [CONF.replace(/.*name: west.*/, ""), "", "names no other region"],
  [CONF, "east=a:7400,b:7500 west=c", "they need the same port"],
  [CONF, "east=e1:7222 west=c", "the nats-servers use port 7222"],
  [CONF, "east=a west=w1:7222", "the nats-servers of west use the address of its tunnels"],
  [CONF.replace("10.0.0.1:7222", '"10.0.0.1:-1"'), "", "need a fixed gateway port"],
  [CONF.replace("nats://w1", "w1"), "", "gateway.gateways[1].urls[0]: a URL needs a scheme"],
  [plan(CONF).conf, "east=e1,e2 west=w1,w2", "is the address of a tunnel already"],
  [`ocsp { mode: always }\n${CONF}`, "", "ocsp: a tunnel staples no OCSP response"],
  [withTls("ocsp_peer: true"), "", "gateway.tls.ocsp_peer: a tunnel does not support this"],
  [KNOWN_URLS, "east=a west=w1,w2", "the running nats-servers would refuse the tunnels"],
  [KNOWN_URLS, "east=e1,e2 west=w1", "the tunnels would refuse the nats-servers of west"],
])("refusal %#", (conf, regions, refusal) => {
  expect(() => plan(conf, { regions })).toThrow(refusal);
});
